export type Job = 'delay' | 'promise' | 'attempt';

/** An event, which also starts a job of `ms` unless the clerk already has one of that kind. */
export interface Chore {
  readonly type: Job | 'note' | 'throw';
  readonly id: number;
  readonly ms: number;
}

/** The transition for an event, or for the end of its job. The result of a promise is the index of its run. */
export interface ClerkStep {
  readonly id: number;
  readonly atMs: number;
  readonly isEnd: boolean;
  readonly run: number | undefined;
}

export interface ClerkInput {
  readonly run: string;
  /** Differs between the actors that have had one id. */
  readonly incarnation: number;
}

export interface ClerkContext extends ClerkInput {
  readonly log: readonly ClerkStep[];
  readonly jobs: Partial<Record<Job, Chore | undefined>>;
}

export interface ClerkEnvironment {
  /**
   * Receives the context after each transition, including those that a crash undoes. Throws if the transition
   * is to fail.
   */
  noteStep(context: ClerkContext): void;
  work(incarnation: number, chore: Chore, attempt: number, signal: AbortSignal): Promise<number>;
}
