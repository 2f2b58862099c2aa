import type { Operation } from './history.ts';

/** Remembers when each event of a history was recorded. */
export class EventTimes {
  readonly #now: () => number;
  readonly #times: number[] = [];

  constructor(now: () => number) {
    this.#now = now;
  }

  /** Call this for each event, in their order. */
  readonly note = (): void => {
    this.#times.push(this.#now());
  };

  /** Returns the times of the first and the last event of some operations. */
  spanOf(operations: readonly Operation[]): [fromMs: number, toMs: number] {
    const events = operations
      .flatMap(({ invoked, completed }) => [invoked, completed])
      .filter(Number.isFinite);
    events.sort((one, other) => one - other);
    return [this.#times[events[0]!]!, this.#times[events.at(-1)!]!];
  }
}
