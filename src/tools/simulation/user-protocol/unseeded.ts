import { virtualDate } from '../../../../actors/support/virtual-date.ts';
import { userLocationOf } from './mistakes.ts';

/** Detects calls of user code to the sources of randomness and time that no seed controls, until it is disposed. */
export class UnseededWatch implements Disposable {
  /** Describes the first call and its remedy. Undefined if there was none. */
  found: string | undefined;
  readonly #remedy: (substitute: string) => string;
  readonly #restorers: (() => void)[] = [];

  constructor(
    remedy = (substitute: string): string => `Use the \`${substitute}\` that the program receives`,
  ) {
    this.#remedy = remedy;
    const date = virtualDate(Date, this.#watched('Date', 'timeMs', Date.now));
    this.#replace(globalThis, 'Date', date);
    this.#replace(Date.prototype, 'constructor', date);
    this.#watch(Math, 'random', 'Math.random', 'random');
    this.#watch(performance, 'now', 'performance.now', 'clock');
    this.#watch(process.hrtime, 'bigint', 'process.hrtime', 'clock');
    this.#watch(process, 'hrtime', 'process.hrtime', 'clock');
    // Not every runtime has Temporal.
    const now: object = globalThis.Temporal?.Now ?? {};
    for (const name of Object.getOwnPropertyNames(now)) this.#watch(now, name, 'Temporal.Now', 'timeMs');
  }

  [Symbol.dispose](): void {
    for (const restore of this.#restorers) restore();
  }

  #watch(owner: object, key: string, name: string, substitute: string): void {
    const original = Reflect.get(owner, key) as (...args: unknown[]) => unknown;
    this.#replace(owner, key, Object.assign(this.#watched(name, substitute, original.bind(owner)), original));
  }

  #replace(owner: object, key: string, value: unknown): void {
    const original: unknown = Reflect.get(owner, key);
    this.#restorers.push(() => Reflect.set(owner, key, original));
    Reflect.set(owner, key, value);
  }

  #watched<Result>(
    name: string,
    substitute: string,
    original: (...args: unknown[]) => Result,
  ): (...args: unknown[]) => Result {
    return (...args) => {
      const location = this.found === undefined ? userLocationOf(new Error()) : undefined;
      if (location !== undefined)
        this.found = `${location}: ${name} is not deterministic. ${this.#remedy(substitute)}`;
      return original(...args);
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
