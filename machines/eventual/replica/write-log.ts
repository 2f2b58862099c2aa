import { PRIVATE_STATE } from '../../../actors/support/private-state.ts';

/** Consecutive local writes, encoded as one run. */
export interface LoggedRun {
  readonly first: number;
  readonly last: number;
  readonly run: Uint8Array;
}

/**
 * The local writes that some reachable server has not acknowledged, oldest first. When the log exceeds its size limit,
 * it drops the oldest writes. Servers that lack those fetch them by anti-entropy.
 */
export class WriteLog {
  readonly #bytesMax: number;
  #runs: LoggedRun[] = [];
  #next = 0;
  #bytes = 0;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  get [PRIVATE_STATE](): unknown {
    return this.#runs.slice(this.#next);
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** The number of writes in the log. */
  get size(): number {
    const first = this.#runs[this.#next];
    return first === undefined ? 0 : this.#runs.at(-1)!.last - first.first + 1;
  }

  /** The counter of the oldest write, if any. */
  get first(): number | undefined {
    return this.#runs[this.#next]?.first;
  }

  add(logged: LoggedRun): void {
    this.#runs.push(logged);
    this.#bytes += logged.run.byteLength;
    while (this.#bytes > this.#bytesMax && this.#next < this.#runs.length - 1) this.#drop();
  }

  /** Drops the runs up to `counter`, which all reachable servers have acknowledged. */
  acknowledged(counter: number): void {
    while (this.#next < this.#runs.length && this.#runs[this.#next]!.last <= counter) this.#drop();
  }

  /** Returns the runs that contain writes with counters from `first` to `last`, inclusive. */
  between(first: number, last: number): LoggedRun[] {
    const runs: LoggedRun[] = [];
    for (let at = this.#next; at < this.#runs.length; at++) {
      const logged = this.#runs[at]!;
      if (logged.first > last) break;
      if (logged.last >= first) runs.push(logged);
    }
    return runs;
  }

  #drop(): void {
    this.#bytes -= this.#runs[this.#next]!.run.byteLength;
    this.#next += 1;
    if (this.#next < 1024 && this.#next < this.#runs.length) return;
    this.#runs = this.#runs.slice(this.#next);
    this.#next = 0;
  }
}
