import type { JournalView, JournalWrite } from '../../../../actors/storage/journal.ts';
import type { Arrivals } from '../../../../machines/shared/arrivals.ts';
import type { TopicWarnings } from '../../../../machines/shared/topic-warnings.ts';
import { bucketOf } from '../../data/queues/queue-buckets.ts';
import type { EarlierStarts } from '../../messages/limiter-messages.ts';
import { placeActor } from '../../messages/placement.ts';
import type { ShardClock } from '../clock.ts';
import type { Pace } from '../pace.ts';
import type { ActorRecords } from '../storage/actor-records.ts';
import type { Reads } from '../storage/reads.ts';
import type { Transaction } from '../storage/transaction.ts';

/** A lost message delays a permit by up to twice this long. A healthy shard responds sooner, so few resends are needless. */
export const RESEND_MS = 250;

/** A queue that stands still for this long causes a warning. The shards of a killed process usually move sooner. */
export const DELAY_WARNING_MS = 60_000;

/** Yields the earliest place that a remaining start can have, or undefined while that is unknown. */
export type Flushing = Generator<number | undefined, void, void>;

/**
 * The stored waiters for which a new run of a shard has not made requests yet: undefined if they may wait for anything, and
 * otherwise the buckets of their queues. See `bucketOf`.
 */
export type Unlisted = readonly number[] | undefined;

/** Returns whether no stored waiter is missing for a declared queue, or else for the inline limits. */
export function isListed(unlisted: Unlisted, queue: string | undefined): boolean {
  if (unlisted === undefined) return false;
  return unlisted.length === 0 || queue === undefined || !unlisted.includes(bucketOf(queue));
}

export interface ProtocolOptions {
  readonly node: string;
  readonly nodes: readonly string[];
  /** A number that increases with each restart of an in-memory shard. 0 for a durable shard. */
  readonly origin: number;
  readonly journal: JournalView;
  readonly reads: Reads;
  readonly records: Pick<ActorRecords, 'settle' | 'due'>;
  readonly transaction: Transaction;
  readonly clock: ShardClock;
  readonly pace: Pace;
  readonly arrivals: Arrivals;
  /** Waits until none of these starts is left in this shard. */
  readonly untilFlushed: (starts: EarlierStarts) => Flushing;
  /** Adds a write to the next commit, which the messages of this turn wait for. */
  readonly persist: (write: JournalWrite) => void;
  /** On PostgreSQL, the shards of a process share their topics. */
  readonly warnings: TopicWarnings;
}

/** Returns the shard that grants the permits of a semaphore. */
export function coordinatorOf(semaphore: string, nodes: readonly string[]): string {
  return placeActor(['', semaphore], nodes);
}

/** Returns a function that schedules `run` after a delay, unless it is scheduled already. */
export function throttle(clock: ShardClock, delayMs: number, run: () => void): () => void {
  let isScheduled = false;
  return () => {
    if (isScheduled) return;
    isScheduled = true;
    clock.after(delayMs, () => {
      isScheduled = false;
      run();
    });
  };
}
