import { RESEND, type TimeLimits, WORK } from '../../actors/core/timeouts.ts';
import {
  anyText,
  countMax,
  milliseconds,
  number,
  type Rules,
  recordOf,
  whole,
} from '../../actors/support/options.ts';

/** The limits and timeouts of a replica, for every protocol. */
export interface ReplicaSettings {
  /** How long to wait for a response before resending a message. */
  readonly retryMs: number;
  /** Maximum size of the commands waiting for a leader. Further commands are rejected. */
  readonly pendingBytesMax: number;
  /**
   * Maximum delay before applied operations are written to the store. They are written sooner if the replica
   * has been idle for a fortieth of this delay, or for 20 ms if that is longer. With the default delay, that
   * idle time is 100 ms.
   */
  readonly writeBehindMs: number;
  /** The store is written as soon as this many bytes are unwritten. */
  readonly writeBehindBytes: number;
  /**
   * How many bytes of applied log entries stay in memory. Older entries are read from the journal when
   * needed.
   */
  readonly logCacheBytes?: number | undefined;
  /** Maximum bytes of log or snapshot data in one message to a lagging node. */
  readonly catchUpBytesMax: number;
  /**
   * A receiver aborts a snapshot transfer that makes no progress for this long. It doubles the time after each aborted
   * transfer, up to 16 times this value. A sender waits that maximum for the request for the next piece.
   */
  readonly snapshotIdleMs: number;
  /** Maximum number of queries waiting at a replica. */
  readonly queriesMax: number;
  /**
   * The minimum time for which the cluster keeps the idempotency key of an operation. The leader's value applies. A change
   * affects only new keys.
   */
  readonly idempotencyKeysMs: number;
  /**
   * An application rejects new idempotency keys while its keys and their results have this size. The leader's value
   * applies. A key counts for 200 bytes plus its result, and an error's message for 1,000 bytes. At the limit, repetitions
   * and calls without a key still work.
   */
  readonly idempotencyBytesMax: number;
  /**
   * Makes the node discard the deferred operations of each named application, up to and including a log position.
   * Use it only for operations that their leader has rejected, because others are acknowledged writes. See docs/upgrading.md.
   * @example { kv: 120 }
   */
  readonly discardDeferredUntil?: Readonly<Record<string, number>> | undefined;
  /**
   * Lets the named version of each application apply the operations of a version that the node lacks, although acknowledged
   * results may change. It has no effect on any other version. Use it to recover from an `apply` that never returns.
   * @example { account: '2' }
   */
  readonly replayWithVersion?: Readonly<Record<string, string>> | undefined;
}

/** Limits on the commands queued at a leader. */
export interface PendingSettings {
  /**
   * Maximum size of the commands queued at the leader for a slot. Further commands are rejected. Clients retry them. So that
   * a busy client cannot starve the others, up to 64 clients may each exceed the limit by one message of up to 64 KiB.
   */
  readonly pendingBytesMax: number;
  /** Maximum size of the commands in one slot. A single larger chunk gets a slot of its own. */
  readonly slotBytesMax: number;
}

/** Validates the settings that all replicated logs share. */
export const LOG_RULES: Rules<ReplicaSettings & PendingSettings> = {
  retryMs: milliseconds(1),
  pendingBytesMax: number(1),
  slotBytesMax: number(1),
  writeBehindMs: milliseconds(0, Number.POSITIVE_INFINITY),
  writeBehindBytes: number(0),
  logCacheBytes: number(0),
  catchUpBytesMax: number(1),
  snapshotIdleMs: milliseconds(1),
  queriesMax: countMax(1),
  idempotencyKeysMs: milliseconds(1),
  idempotencyBytesMax: number(1),
  discardDeferredUntil: recordOf(whole(1)),
  replayWithVersion: recordOf(anyText),
};

/** The time limits of the roles that all replicated logs share. */
export const REPLICA_TIME_LIMITS: TimeLimits = {
  'replica.log.installing': { retryMs: { ...RESEND, awaitsTransfers: true } },
  snapshotSender: { idleMs: WORK },
  primary: { retryMs: RESEND },
};
