import { closeSync, openSync, writeSync } from 'node:fs';
import { BadOptionError } from '../errors.ts';
import { checkOutput, type OutputKind } from '../support/output-file.ts';
import { versionOfPackage } from '../support/version.ts';
import { TraceFailedError } from './errors.ts';
import { relativeModules } from './relative-module.ts';
import { type RunOutcome, TRACE_VERSION, type TraceFileRecord, type TraceHeader } from './trace.ts';
import { TraceLines } from './trace-lines.ts';

export const TRACE_FILE: OutputKind = { name: 'a trace', signature: '{"trace":"synod"' };

/** Lines are buffered until they reach this many characters. */
const CHARACTERS_MAX = 256 * 1024;

/** Writes a trace file, event by event. A trace that is never closed is treated as truncated. */
export class TraceFile implements Disposable {
  readonly path: string;
  readonly #descriptor: number;
  readonly #lines = new TraceLines();
  #buffered: string[] = [];
  #characters = 0;
  #events = 0;
  #failure: unknown;
  #isClosed = false;

  /**
   * Creates the file, or replaces an earlier trace.
   * @throws BadOptionError if the file cannot be opened for writing, or is of another kind.
   */
  constructor(path: string, run: TraceHeader['run']) {
    this.path = path;
    checkOutput('trace', path, TRACE_FILE);
    try {
      this.#descriptor = openSync(path, 'w');
    } catch (cause) {
      throw new BadOptionError('trace', path, `a writable file (${String(cause)})`);
    }
    const header: TraceHeader = { trace: 'synod', version: TRACE_VERSION, program: versionOfPackage(), run };
    this.#write({ ...header, ...relativeModules(path, run.protocol) });
  }

  /** Writes an event. Events after {@link close} are ignored. */
  write(record: TraceFileRecord): void {
    if (this.#isClosed) return;
    this.#events += 1;
    this.#write({ n: this.#events, ...record });
  }

  /**
   * Writes the end record and closes the file.
   * @throws TraceFailedError if any write failed.
   */
  close(outcome: RunOutcome): void {
    if (this.#isClosed) return;
    this.#write({ event: 'end', events: this.#events, ...outcome });
    this.#isClosed = true;
    this.#flush();
    closeSync(this.#descriptor);
    if (this.#failure !== undefined) throw new TraceFailedError(this.path, this.#failure);
  }

  /** Closes the file without an end record, unless {@link close} was already called. */
  [Symbol.dispose](): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#flush();
    closeSync(this.#descriptor);
  }

  #write(value: object): void {
    const line = this.#lines.write(value);
    this.#buffered.push(line, '\n');
    this.#characters += line.length + 1;
    if (this.#characters >= CHARACTERS_MAX) this.#flush();
  }

  #flush(): void {
    const bytes = Buffer.from(this.#buffered.join(''));
    this.#buffered = [];
    this.#characters = 0;
    if (this.#failure !== undefined) return;
    try {
      for (let written = 0; written < bytes.length;) {
        written += writeSync(this.#descriptor, bytes, written);
      }
    } catch (error) {
      this.#failure = error;
    }
  }
}
