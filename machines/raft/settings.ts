import { countMax, milliseconds, number, oneOf, optionsOf } from '../../actors/support/options.ts';
import { LOG_RULES, type PendingSettings, type ReplicaSettings } from '../replication/settings.ts';

/** Limits and timeouts for Raft. */
export interface RaftSettings extends ReplicaSettings, PendingSettings {
  /** Interval between the leader's heartbeats. */
  readonly heartbeatMs: number;
  /**
   * Lower bound of the election timeout, which follows the measured times. After this long without contact with a leader, a server may start an election and vote
   * for other candidates. If the leader's thread exits or its connection closes, a server does not wait this long, unless
   * `reads` is `lease`.
   */
  readonly electionTimeoutMs: number;
  /** Maximum random delay added to the election timeout. */
  readonly electionSpreadMs: number;
  /** A leader steps down if no majority has replied for at least this long. */
  readonly quorumTimeoutMs: number;
  /**
   * Maximum number of unacknowledged AppendEntries messages per follower. `inFlightBytesMax` limits their
   * total size, although a single message may be larger.
   */
  readonly inFlightMessagesMax: number;
  /** Maximum total size of the unacknowledged AppendEntries messages per follower. Defaults to 8 MiB. */
  readonly inFlightBytesMax: number;
  /** Maximum number of uncommitted entries. */
  readonly uncommittedMax: number;
  /**
   * Maximum total size of the entries in a log, in bytes.
   *
   * A node writes its changes to the store at the latest when the log is a quarter full. When the log is half
   * full, the leader adds no more commands until those writes have freed space.
   */
  readonly logBytesMax: number;
  /**
   * Bytes of durably applied entries to retain for slow followers. A follower that is further behind gets a
   * snapshot.
   */
  readonly logKeptBytes: number;
  /**
   * How the leader confirms its leadership before a linearizable read. `readIndex` contacts a majority.
   * `lease` relies on replies from a majority that are less than `leaseMs` old. A lease is safe only if no
   * server's clock runs faster than the leader's by more than a factor of `electionTimeoutMs / leaseMs`.
   */
  readonly reads: 'readIndex' | 'lease';
  /**
   * Duration of the leader's lease with `reads: 'lease'`. Must be less than `electionTimeoutMs`. Defaults to
   * 60 ms.
   */
  readonly leaseMs: number;
}

/** The limits and timeouts that Raft uses unless `settings` overrides them. */
export const RAFT_DEFAULTS: RaftSettings = {
  heartbeatMs: 15,
  electionTimeoutMs: 90,
  electionSpreadMs: 60,
  quorumTimeoutMs: 200,
  retryMs: 60,
  inFlightMessagesMax: 64,
  inFlightBytesMax: 8 * 1024 * 1024,
  uncommittedMax: 256,
  slotBytesMax: 256 * 1024,
  pendingBytesMax: 32 * 1024 * 1024,
  logBytesMax: 256 * 1024 * 1024,
  logKeptBytes: 16 * 1024 * 1024,
  reads: 'readIndex',
  leaseMs: 60,
  writeBehindMs: 4000,
  writeBehindBytes: 32 * 1024 * 1024,
  logCacheBytes: 512 * 1024,
  catchUpBytesMax: 1024 * 1024,
  snapshotIdleMs: 2000,
  queriesMax: 65_536,
  idempotencyKeysMs: 24 * 60 * 60 * 1000,
  idempotencyBytesMax: 1024 * 1024 * 1024,
};

export const RAFT_RULE = optionsOf<RaftSettings>(
  {
    ...LOG_RULES,
    heartbeatMs: milliseconds(1),
    electionTimeoutMs: milliseconds(1),
    electionSpreadMs: milliseconds(0),
    quorumTimeoutMs: milliseconds(1),
    inFlightMessagesMax: countMax(1),
    inFlightBytesMax: number(1),
    uncommittedMax: countMax(1),
    logBytesMax: number(1),
    logKeptBytes: number(0),
    reads: oneOf(['readIndex', 'lease']),
    leaseMs: milliseconds(0),
  },
  {
    defaults: RAFT_DEFAULTS,
    orders: [
      // Otherwise followers would start elections between heartbeats.
      { less: 'heartbeatMs', than: 'electionTimeoutMs' },
      { less: 'heartbeatMs', than: 'quorumTimeoutMs' },
      // Otherwise a new leader could commit writes while the old leader still serves reads.
      { less: 'leaseMs', than: 'electionTimeoutMs', when: ({ reads }) => reads === 'lease' },
    ],
  },
);
