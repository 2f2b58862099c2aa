import { SynodError } from '../../actors/support/errors.ts';
import { isError } from '../../actors/support/realms.ts';

/** Thrown when a trace cannot be parsed. The message has the form `file:line: problem`. */
export class BadTraceError extends SynodError {
  readonly file: string;
  /** The 1-based line number. */
  readonly line: number;

  constructor(file: string, line: number, problem: string) {
    super('SYNOD_BAD_TRACE', `${file}:${line}: ${problem}`);
    this.file = file;
    this.line = line;
  }
}

/**
 * Thrown when replaying a trace of real threads, which are not deterministic, or of `testRaces`, which needs the test.
 */
export class NotReplayableError extends SynodError {
  constructor(file: string, world: 'threads' | 'race' = 'threads') {
    super(
      'SYNOD_NOT_REPLAYABLE',
      world === 'race'
        ? `${file} was written by testRaces. To view the run, use synod replay ${file} --inspect. ` +
            'To repeat it, pass the replay option from the report to testRaces'
        : `${file} was recorded on threads, which are not deterministic, so it cannot be replayed. ` +
            'Use synod export to view it',
    );
  }
}

/** Thrown when a trace could not be written completely. The traced run itself was not interrupted. */
export class TraceFailedError extends SynodError {
  constructor(file: string, cause: unknown) {
    super(
      'SYNOD_TRACE_FAILED',
      `the trace ${file} could not be written (${isError(cause) ? cause.message : String(cause)}); ` +
        'the file is incomplete. Free some disk space, or choose another file',
      { cause },
    );
  }
}
