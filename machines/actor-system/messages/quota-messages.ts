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

/** All that decides when an attempt gets its permit. Its own limits are those of its key. */
export interface Demand extends Limits {
  readonly priority?: number | undefined;
  /** The limits of all keys together, and the name of their semaphore. */
  readonly total?: (Limits & { readonly pool: string }) | undefined;
}

/** Returns whether attempts need a permit. */
export function isLimited({
  concurrencyMax,
  rate,
  total,
}: Limits & { readonly total?: Limits | undefined }): boolean {
  return concurrencyMax < Number.POSITIVE_INFINITY || (rate ?? total) !== undefined;
}

export function hasRate({ rate, total }: Pick<Demand, 'rate' | 'total'>): boolean {
  return (rate ?? total?.rate) !== undefined;
}

/** A step of the limiter's FIFO protocol. A ticket is a request for a permit, numbered by its shard's run. */
export type QuotaNote =
  /** Announces a ticket to the coordinator. It is waiting, unless one of the two shards has restarted. */
  | (Demand & {
      readonly kind: 'opened';
      readonly ticket: number;
      /** The name of the semaphore. */
      readonly pool: string;
      readonly state: 'waiting' | 'granted' | 'started';
      /** When the attempt began to wait, unless that was just now. */
      readonly sinceMs?: number | undefined;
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
