import type { RankedQueues, Rate } from './queues.ts';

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
  /** Names a declared queue. Its coordinator knows the limits, so the attempt brings none. */
  readonly queue?: string | undefined;
}

/** Returns whether attempts need a permit. */
export function isLimited({
  concurrencyMax,
  rate,
  total,
  queue,
}: Omit<Demand, 'total' | 'priority'> & { readonly total?: Limits | undefined }): boolean {
  return concurrencyMax < Number.POSITIVE_INFINITY || (rate ?? total ?? queue) !== undefined;
}

export function hasRate({ rate, total }: Limits & { readonly total?: Limits | undefined }): boolean {
  return (rate ?? total?.rate) !== undefined;
}

/** Where an attempt of a declared queue may run. */
export interface Route {
  /** The process of its actor, or for an attempt that has a permit, the one in which it runs. */
  readonly process?: string | undefined;
  /** The limit that this process has chosen for itself. */
  readonly processMax?: number | undefined;
  /** The name of the machine, if this is a job that another process may borrow. */
  readonly job?: string | undefined;
  /** The processes whose code has turned out not to fit that job. */
  readonly unfit?: readonly string[] | undefined;
}

/** The starts that may become earlier jobs of a queue. See `StartBarrier`. */
export interface EarlierStarts {
  readonly queue: string;
  /** The machines that are known to use the queue. The receiver adds the jobs that its code declares for it. */
  readonly machines: readonly string[];
  readonly untilMs: number;
  /** Where the starts may be: on the way to their shards, or waiting for their executors. */
  readonly place: 'transit' | 'mailboxes';
}

/** A message of the limiter's FIFO protocol. A ticket is a request for a permit, numbered by its shard's run. */
export type FifoNote =
  /** Announces a ticket to the coordinator. It is waiting, unless one of the two shards has restarted. */
  | (Demand &
      Route & {
        readonly kind: 'opened';
        readonly ticket: number;
        readonly semaphore: string;
        readonly state: 'waiting' | 'granted' | 'started';
        /** The place of the attempt in its queue. */
        readonly sinceMs: number;
        /** Makes a waiting ticket a placeholder. See `Semaphore`. */
        readonly isPlaceholder?: true;
        /** The machine of the actor, if the ticket is for a declared queue, and may have the place of the actor's start. */
        readonly startOf?: string;
      })
  | {
      readonly kind: 'granted';
      readonly ticket: number;
      readonly hasRate: boolean;
      readonly borrower?: string;
    }
  | { readonly kind: 'started'; readonly ticket: number }
  /** `unavailable` names a borrower that has declined the ticket's loan, or has not responded. */
  | { readonly kind: 'closed'; readonly ticket: number; readonly unavailable?: string }
  /** Asks for `flushed` once none of these starts is left. Replaces the sender's earlier request for the same queue. */
  | (EarlierStarts & { readonly kind: 'flush'; readonly number: number })
  /** A shard with a backlog responds early. `pendingMs` is then the earliest place that a remaining start can have. */
  | { readonly kind: 'flushed'; readonly queue: string; readonly number: number; readonly pendingMs?: number }
  /** Like `complete`, but the jobs in these buckets are still missing. */
  | {
      readonly kind: 'listed';
      readonly declared?: RankedQueues | undefined;
      readonly unlisted: readonly number[];
    }
  /**
   * Follows the tickets that the sender had when it learned the epoch of the receiver. It is repeated with the sender's
   * declarations once those are known.
   */
  | { readonly kind: 'complete'; readonly declared?: RankedQueues | undefined };

/** Carries the notes that the receiver has not acknowledged, and acknowledges those of the receiver. */
export type FifoNotes = {
  readonly type: 'fifoNotes';
  /** The epoch of the sender, and the latest epoch of the receiver that it knows, or 0. */
  readonly epoch: number;
  readonly peerEpoch: number;
  /** The numbers of notes that precede these, and that the sender has received, in these two epochs. */
  readonly offset: number;
  readonly received: number;
  readonly notes: readonly FifoNote[];
};
