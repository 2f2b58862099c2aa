import type { Address } from '../../../actors/core/address.ts';
import type { Journal, JournalKey } from '../../../actors/storage/journal.ts';
import type { SynodError } from '../../../actors/support/errors.ts';
import type { Arrivals } from '../../../machines/shared/arrivals.ts';
import type { TopicWarnings } from '../../../machines/shared/topic-warnings.ts';
import type { ActorKey } from '../messages/addresses.ts';
import type { WorkerProfile } from '../messages/attempts/loans.ts';
import type { Operation } from '../messages/operations.ts';
import type { TrialLocks } from './probation/trial-locks.ts';

/** An operation that waits in the database. Deleting `key` from the shard's journal removes it. */
export interface StoredOperation {
  readonly key: JournalKey;
  readonly operation: Operation;
  /** When it was written, by the shard's clock. Only the timers that were due before then precede it. */
  readonly writtenMs?: number | undefined;
  /** Its place, which orders the rows of all shards. That is the same time by the database's clock, but never decreases. */
  readonly acceptedMs?: number | undefined;
}

/** The operations that something waits for: those of one actor, or those of the machines that a function selects. */
export type InboxScope = ActorKey | ((machine: string) => boolean);

/** The part of a shard that receives the operations of its inbox. */
export interface InboxReader {
  /** Calls `deleted` when the deletion of the operations is durable, which may be never if the shard has stopped serving. */
  accept(operations: readonly StoredOperation[], deleted: () => void): void;
  /** Returns whether the operations of a machine should stay in the inbox for now, unless something waits for their actors. */
  isBusyWith(machine: string): boolean;
}

/** Holds operations that do not come through a session. Each actor gets its own in order, and the machines take turns. */
export interface Inbox {
  /** Called once the shard can accept the operations. */
  listen(reader: InboxReader): void;
  /** Continues to read the machines that no longer have to wait. Called on every turn. */
  advance(): void;
  /**
   * Returns a function that checks whether the shard has accepted all operations of a scope that were committed before this
   * call. If not, that function requests a read, in which an actor goes ahead of the others of its machine.
   */
  mark(): (scope: InboxScope) => boolean;
  /**
   * Like {@link mark}, but the function returns the place up to which the shard has accepted those operations: undefined
   * at first, and `Infinity` in the end.
   */
  markProgress(machines: (machine: string) => boolean): () => number | undefined;
  /**
   * Returns the place for a call that has waited for a {@link mark}, if the database has reported the time of that read. That time is within
   * the call, so consecutive calls keep their order however the clocks of their shards differ.
   */
  nextPlaceMs(): number | undefined;
  /** Returns the time before which all committed operations of a scope have been accepted. */
  acceptedUntilMs(scope: InboxScope): number;
  /** Returns whether operations of a machine may have been left behind that are older than some accepted ones. */
  isBehindWith(machine: string): boolean;
  /** Returns the machines whose operations have been waiting for this long. Null stands for operations of any machine. */
  delayedFor(ms: number): readonly (string | null)[];
  /** The number of operations that this run of the shard has accepted. */
  readonly acceptedCount: number;
  /** Increases whenever the result of a mark may have changed. */
  readonly changes: number;
}

/** What a shard knows about a table with a row for each actor, which applications query. See `ActorRows`. */
export interface ActorTable {
  /** Undefined while the table is off. */
  epoch: number | undefined;
  /** Whether an earlier commit has completed the rows of the shard in this epoch. */
  isFilled: boolean;
  /** Set by the shard, and called when the epoch has changed. */
  onChange?: () => void;
  /** Checks after all earlier commits whether actors have rows. `done` gets the cause for each row that may remain. */
  findRows(keys: readonly ActorKey[], done: (causes: readonly (SynodError | undefined)[]) => void): void;
}

/** Lets the attempts of steps finish on their executors after the shard has moved. See `RemoteAttempts`. */
export interface Handover {
  /** An attempt that its holder has not confirmed for this long is lost. */
  readonly leaseMs: number;
  /** The records of the runs up to this one are void, because the database has since gone back in time. */
  readonly rewoundRun: number;
  /** The latest time, by the monotonic clock, at which a drain aborts promises. */
  abortAtMs: number;
  /** Set by the shard, and called when that time or one of the next two answers has changed. */
  onChange?: () => void;
  /** Returns whether the process is going to keep running. */
  mayDetach(): boolean;
  /** Returns how long the move waits for a blocked executor, whose attempts would otherwise run again. */
  patienceMs(): number;
  /** Called for each attempt that the last commit of this run records. */
  noteDetached(thread: number, number: number): void;
}

/** A process that runs actors. */
export interface Peer {
  readonly process: string;
  /** Higher for code that has been deployed later. */
  readonly rank: number;
  /** False if it is closing, or cannot use the database. */
  readonly isStaying: boolean;
  /** Undefined until it has arrived. */
  readonly profile: WorkerProfile | undefined;
}

/** What the shards of a process know about all processes that may run their jobs. */
export interface Peers {
  /** Includes this process. */
  readonly all: readonly Peer[];
  /** The queue of each job of this process. Undefined until an executor has described the code. */
  readonly ownJobs: ReadonlyMap<string, string> | undefined;
  /** Increases whenever those may have changed. A turn of the shard follows. */
  readonly changes: number;
  /** The shards of a process share their topics. */
  readonly warnings: TopicWarnings;
}

/** Lets other processes run the jobs of a shard. See `LoanOffer`. */
export interface Lending {
  readonly peers: Peers;
  /** Set by the shard, and called when the peers have changed. */
  onChange?: () => void;
  addressOf(borrower: string, holder: string): Address;
}

/** All that a shard knows about the backend that hosts it. */
export interface ShardBackend {
  /** False if nothing survives a restart. The shard then neither writes to its journal nor evicts actors. */
  readonly isDurable: boolean;
  /**
   * Whether another host takes over when this one closes. Callers on other hosts then depend on the actors, so the
   * shard keeps serving while it waits for running promises, and limits the time for which it does not serve.
   */
  readonly hasSuccessor: boolean;
  /**
   * Whether a release without an index may have written the data between two runs that have one. After
   * a gap in the run numbers, the shard then compares the index with all its actors.
   */
  readonly mayHaveUnindexedRuns: boolean;
  /** Returns whether the journal can store the records of an actor with this key. */
  readonly fitsKey: (key: ActorKey) => boolean;
  /** Takes a snapshot of the journal for a backup. Undefined if the backend makes its backups without the shard. */
  readonly snapshot?: Journal['snapshot'] | undefined;
  /**
   * When this run has started, by a clock that all hosts of the shard share. Idempotency keys derive from it. Defaults
   * to the time of this host.
   */
  readonly startMs?: number;
  /** Orders the operations of all shards. By default, the time of this host does. */
  readonly arrivals?: Arrivals | undefined;
  /** Set if the shards run in several processes. Code that has been deployed later has a higher rank. */
  readonly process?: { readonly id: string; rank(): number };
  /** Returns the number of shards in this process. Defaults to all. */
  readonly countShardsHere?: () => number;
  /** What warnings call a shard. Defaults to `thread`. */
  readonly noun?: string;
  /** Set if the shard outlives its process, and has to find the code that kills it. See `Probation`. */
  readonly probation?:
    | {
        readonly locks: TrialLocks;
        /** False if the process of the previous run is known to have survived it. */
        readonly mayFollowDeath: boolean;
        /** Set if only the journal can show that the previous run was in this process. */
        readonly processId?: string | undefined;
      }
    | undefined;
  readonly handover?: Handover;
  readonly lending?: Lending;
  readonly inbox?: Inbox;
  readonly actorTable?: ActorTable;
  /**
   * Returns whether the operations of a machine must wait, because the shard may move to newer code that has this
   * machine. Only called if there is an inbox.
   */
  readonly leavesToSuccessor?: (machine: string) => boolean;
}
