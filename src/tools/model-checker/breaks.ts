import { nextTurn, realClock } from '../../../actors/platform/real-time.ts';

const MS_BETWEEN_BREAKS = 50;

/** Ends an exploration from wherever it is. The results so far stay valid. */
export class Interrupted extends Error {}

/** Lets timers and signals run during a long computation, and ends that computation on request. */
export class Breaks {
  readonly #isOver: () => boolean;
  #lastMs = realClock.now();

  constructor(isOver: () => boolean) {
    this.#isOver = isOver;
  }

  get isDue(): boolean {
    return realClock.now() - this.#lastMs >= MS_BETWEEN_BREAKS;
  }

  /** @throws Interrupted if the computation is over. */
  async take(): Promise<void> {
    await nextTurn();
    this.#lastMs = realClock.now();
    if (this.#isOver()) throw new Interrupted();
  }
}
