/** No period of `perMs` milliseconds has more than `count` starts. */
export interface Rate {
  /** The maximum number of attempts that start in one period, including retries. */
  readonly count: number;
  /** The length of the period in milliseconds. The window slides, and survives restarts. */
  readonly perMs: number;
}

/** The limits under which an attempt may start. */
export interface Limits {
  readonly concurrencyMax: number;
  readonly rate?: Rate | undefined;
}

/** A step of the limiter's FIFO protocol. A ticket is a request for a permit, numbered by its shard's run. */
export type QuotaNote =
  /** Announces a ticket to the coordinator. Only a coordinator that has restarted receives one that is not waiting. */
  | (Limits & {
      readonly kind: 'opened';
      readonly ticket: number;
      /** The name of the semaphore. */
      readonly pool: string;
      readonly state: 'waiting' | 'granted' | 'started';
    })
  | { readonly kind: 'granted' | 'started' | 'closed'; readonly ticket: number }
  /** Follows the tickets that the sender had when it learned the epoch of the receiver. */
  | { readonly kind: 'complete' };

/** Carries the notes that the receiver has not acknowledged, and acknowledges those of the receiver. */
export type QuotaNotes = {
  readonly type: 'quotaNotes';
  /** The epoch of the sender, and the latest epoch of the receiver that it knows, or 0. */
  readonly epoch: number;
  readonly peerEpoch: number;
  /** The numbers of notes that precede these, and that the sender has received, in these two epochs. */
  readonly offset: number;
  readonly received: number;
  readonly notes: readonly QuotaNote[];
};
