import { SynodError } from '../../../actors/support/errors.ts';
import { inert } from '../../../actors/support/inert.ts';
import { shortened } from '../../support/text.ts';

/** A script line that contains a command. */
export interface CommandLine {
  readonly line: number;
  readonly source: string;
}

const COMMAND_LENGTH_MAX = 120;

/** Returns the start of a message about a command, such as ``a.test:9: `get 1 a` ``. */
export function locationOf(file: string, { line, source }: CommandLine): string {
  return `${file}:${line}: \`${inert(shortened(source, COMMAND_LENGTH_MAX))}\``;
}

/** An error found in a script. */
export interface Mistake {
  /** The 1-based line number, or undefined if the error concerns the whole script. */
  readonly line: number | undefined;
  readonly what: string;
}

/** Thrown when a script is invalid. The message has one `file:line: problem` line per error. */
export class BadScenarioError extends SynodError {
  readonly file: string;
  readonly mistakes: readonly Mistake[];

  constructor(file: string, mistakes: readonly Mistake[]) {
    super('SYNOD_BAD_SCENARIO', mistakes.map((mistake) => describe(file, mistake)).join('\n'));
    this.file = file;
    this.mistakes = mistakes;
  }
}

/** Thrown when a command of a valid script fails at run time. */
export class ScenarioFailedError extends SynodError {
  constructor(file: string, command: CommandLine, cause: unknown) {
    const reason = cause instanceof SynodError ? `${cause.message} (${cause.code})` : String(cause);
    super('SYNOD_SCENARIO_FAILED', `${locationOf(file, command)} failed: ${reason}`, { cause });
  }
}

/** An error in the line being parsed. The parser adds the file name and line number. */
export class LineError extends Error {}

/** A missing or extra argument. The parser adds the command's usage. */
export class UsageError extends LineError {}

/** Returns whether an error is a SynodError with one of these codes. */
export function hasCode(error: unknown, codes: readonly string[]): boolean {
  return error instanceof SynodError && codes.includes(error.code);
}

function describe(file: string, { line, what }: Mistake): string {
  return line === undefined ? `${file}: ${what}` : `${file}:${line}: ${what}`;
}

/** Reads a line. If it is invalid, adds a sentence to the error, unless that is empty. */
export function withHint<Result>(read: () => Result, hint: string): Result {
  try {
    return read();
  } catch (error) {
    throw error instanceof LineError && hint !== '' ? new LineError(`${error.message}. ${hint}`) : error;
  }
}
