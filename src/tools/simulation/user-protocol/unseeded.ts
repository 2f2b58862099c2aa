import { virtualDate } from '../../../../actors/support/virtual-date.ts';
import { userLocationOf } from './mistakes.ts';

/** Detects calls of user code to the sources of randomness and time that no seed controls, until it is disposed. */
export class UnseededWatch implements Disposable {
  /** Describes the first call and its remedy. Undefined if there was none. */
  found: string | undefined;
  readonly #remedy: (substitute: string) => string;
  readonly #originals = { random: Math.random, date: Date, now: performance.now };

  constructor(
    remedy = (substitute: string): string => `Use the \`${substitute}\` that the program receives`,
  ) {
    this.#remedy = remedy;
    const { random, date, now } = this.#originals;
    Math.random = this.#watched('Math.random', 'random', random);
    globalThis.Date = virtualDate(date, this.#watched('Date', 'timeMs', date.now));
    performance.now = this.#watched('performance.now', 'clock', now.bind(performance));
  }

  [Symbol.dispose](): void {
    ({ random: Math.random, date: globalThis.Date, now: performance.now } = this.#originals);
  }

  #watched(name: string, substitute: string, original: () => number): () => number {
    return () => {
      const location = this.found === undefined ? userLocationOf(new Error()) : undefined;
      if (location !== undefined)
        this.found = `${location}: ${name} is not deterministic. ${this.#remedy(substitute)}`;
      return original();
    };
  }
}

/** The end of the last search. Searches replace global functions, so they must not overlap. */
let searched: Promise<unknown> = Promise.resolve();

/** Repeats a run that was not reproducible, and describes the first call in it that no seed controls. */
export function unseededCallIn(run: () => Promise<unknown>): Promise<string | undefined> {
  const searching = searched.then(async () => {
    using watch = new UnseededWatch();
    await run().catch(() => {});
    return watch.found;
  });
  searched = searching;
  return searching;
}
