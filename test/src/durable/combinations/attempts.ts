export interface Attempt {
  readonly run: string;
  readonly node: string;
  /** `ended`: its result may not be stored yet. */
  state: 'running' | 'ended' | 'stored';
  /** Whether a fault has hit the attempt, which excuses one repetition. */
  isHit: boolean;
}

/** Tracks which attempts the manual allows to run again. */
export class Attempts {
  /** The latest execution of each, by its idempotency key and its number. */
  readonly #latest = new Map<string, Attempt>();

  /** The node of each running attempt. */
  get busyNodes(): string[] {
    return [...this.#latest.values()]
      .filter(({ state, isHit }) => state === 'running' && !isHit)
      .map(({ node }) => node);
  }

  /** Returns the earlier execution of the attempt, if there is one. */
  begin(id: string, attempt: Attempt): Attempt | undefined {
    const earlier = this.#latest.get(id);
    this.#latest.set(id, attempt);
    return earlier;
  }

  hit(isHit: (attempt: Attempt) => boolean): void {
    for (const attempt of this.#latest.values()) attempt.isHit ||= isHit(attempt);
  }

  /** A system that has settled has stored all results. */
  noteSettled(ended: readonly Attempt[]): void {
    for (const attempt of ended) attempt.state = 'stored';
  }

  get ended(): Attempt[] {
    return [...this.#latest.values()].filter(({ state }) => state === 'ended');
  }
}
