import type { Journal } from '../../../actors/storage/journal.ts';
import type { ActorKey } from '../messages/operations.ts';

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
   * Whether a release without an index may have run between two runs that have one, as in a rolling upgrade. After
   * a gap in the run numbers, the shard then compares the index with all its actors.
   */
  readonly mayHaveUnindexedRuns: boolean;
  /** Returns whether the journal can store the records of an actor with this key. */
  readonly fitsKey: (key: ActorKey) => boolean;
  /** Takes a snapshot of the journal for a backup. Undefined if the backend makes its backups without the shard. */
  readonly snapshot?: Journal['snapshot'] | undefined;
}
