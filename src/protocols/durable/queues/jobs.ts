/** The order of starts is observable only with a single permit, so one queue tests the order, and one the limits. */
export const LIMITS = {
  ordered: { total: { concurrencyMax: 1 } },
  limited: {
    concurrencyMax: 1,
    rate: { count: 3, perMs: 600 },
    total: { concurrencyMax: 2, rate: { count: 6, perMs: 600 } },
  },
} as const;

/** `paused` and `spread` are the same two as declared queues. A pause holds the first one up, instead of a job. */
export const DECLARED = {
  paused: LIMITS.ordered,
  /** Is usually idle when its jobs arrive. */
  serial: { concurrencyMax: 1 },
  spread: { ...LIMITS.limited, perProcess: { concurrencyMax: 1 } },
} as const;

export interface JobInput {
  readonly run: string;
  readonly id: string;
  readonly queue: keyof typeof LIMITS | keyof typeof DECLARED;
  readonly tenant: string;
  readonly priority: number;
}

export interface Job extends JobInput {
  /** After a crash, the step may run again. `endMs` is `Infinity` until a run has ended. */
  readonly runs: { readonly process: string; readonly startMs: number; endMs: number }[];
}

/** What the invariants of queues are checked against. */
export interface Jobs {
  /** When the `paused` queue was resumed. */
  readonly resumedMs: number;
  /** In the order in which they were enqueued. */
  readonly jobs: readonly Job[];
  /** The jobs that have waited through the faults, in the order of their starts. */
  readonly served: readonly Job[];
}
