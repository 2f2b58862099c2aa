import type { JournalView, JournalWrite } from '../../../../actors/storage/journal.ts';
import type { Arrivals } from '../../../shared/arrivals.ts';
import type { ActorKey } from '../../messages/addresses.ts';
import type { Decline } from '../../messages/attempts/remote-attempts.ts';
import type { Demand, EarlierStarts, Route } from '../../messages/limiter-messages.ts';
import { placeActor } from '../../messages/placement.ts';
import type { JobLabel } from '../../messages/queues.ts';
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
  readonly warnOnce: (topic: string, warning: () => Error) => void;
}

/** The request of one attempt for a permit. It lasts until the permit is released. */
export interface PermitRequest extends Route {
  readonly key: ActorKey;
  /** Identifies the attempt within its actor. */
  readonly ticket: string;
  readonly semaphore: string;
  readonly limits: Demand;
  /** The attempt's place in the queue, which survives a restart and a move. See `SavedPlace`. */
  readonly sinceMs: number;
  label: JobLabel;
  /** See `Routes.routeOf`. */
  mayBeJob?: boolean | undefined;
  /** Set if the permit is for another process. */
  borrower?: string | undefined;
  /** Set while the job is unloaded for its loan, and then until the load with which that loan has begun is complete. */
  lending?: 'unloading' | 'loading' | undefined;
  declined?: Decline;
  /** When the permit has arrived, and whether a rate must learn of its use. */
  grantedMs: number | undefined;
  hasRate: boolean;
  /** Set for a placeholder: a request that keeps its place but gets no permit, because its actor is about to move. */
  readonly isMoving?: boolean;
  /** The request that has taken the place of this one. */
  successor?: PermitRequest;
  /** Whether an earlier activation may have run the attempt. */
  readonly mayHaveRun: boolean;
  readonly client: PermitClient;
  /**
   * - `waiting`: the request has no permit yet.
   * - `granted`: the shard keeps the permit while the actor loads.
   * - `sent`: the executor has the permit, and may run the attempt.
   * - `released`: the request has given up its permit or its place.
   */
  state: 'waiting' | 'granted' | 'sent' | 'released';
}

/** Returns the process in which a request's attempt runs, or would run without a loan. */
export function processOf({ borrower, process }: PermitRequest): string | undefined {
  return borrower ?? process;
}

/** A shard's side of one protocol. It also hosts the coordinators that the shard runs for that protocol. */
export interface PermitClient {
  acquire(request: PermitRequest): void;
  /** Records that the attempt has started, or may have. Only a rate depends on this. */
  noteStarted?(request: PermitRequest): void;
  /** Withdraws a waiting request, or releases the permit of a granted one. */
  release(request: PermitRequest): void;
  /** Processes the messages and changes of this turn, and calls `granted` for each request that gets a permit. */
  advance(granted: (request: PermitRequest) => void): void;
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
