/** No period of `perMs` milliseconds has more than `count` starts. */
export interface Rate {
  readonly count: number;
  readonly perMs: number;
}

/** The limits under which an attempt may start. */
export interface Limits {
  readonly concurrencyMax: number;
  readonly rate?: Rate | undefined;
}

/** A change of one ticket, which stands for an attempt. Each run of a shard numbers its own tickets. */
export type QuotaNote =
  /** Announces a ticket to the home shard. Only a home shard that has restarted receives one that is not waiting. */
  | (Limits & {
      readonly kind: 'opened';
      readonly ticket: number;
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
