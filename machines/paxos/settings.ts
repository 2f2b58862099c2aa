import { countMax, milliseconds, number, optionsOf, type Rules } from '../../actors/support/options.ts';
import { LOG_RULES, type PendingSettings, type ReplicaSettings } from '../replication/settings.ts';

/** Limits and timeouts for Multi-Paxos. */
export interface PaxosSettings extends ReplicaSettings, PendingSettings {
  /** Interval between the active leader's heartbeats. */
  readonly heartbeatMs: number;
  /**
   * Election timeout: a node suspects a leader that has sent nothing for this long. If the leader's thread exits or its
   * connection closes, the node suspects it immediately.
   */
  readonly electionTimeoutMs: number;
  /**
   * Maximum random delay added to the election timeout. While the node keeps failing to become or remain the
   * leader, a back-off factor raises the maximum to up to eight times this value.
   */
  readonly electionSpreadMs: number;
  /** Maximum number of slots that are proposed but not yet decided (WINDOW in PMMC). */
  readonly windowSlots: number;
  /** Maximum bytes that are proposed but not yet decided. A single slot may be larger. */
  readonly windowBytesMax: number;
  /**
   * Maximum bytes that an acceptor keeps for slots that are accepted but not yet durably applied by a
   * majority.
   *
   * A node writes its changes to the store at the latest when the log is a quarter full. When the log is half
   * full, the leader adds no more commands until those writes have freed space.
   */
  readonly acceptedBytesMax: number;
  /** Interval at which replicas exchange their progress. */
  readonly progressMs: number;
  /** How long a replica waits for missing decisions before it requests them. */
  readonly lagMs: number;
  /**
   * Maximum bytes of decisions that a replica keeps in memory for lagging replicas.
   *
   * While a lagging node still needs older decisions, the other nodes also keep those decisions in their
   * journals. That part of the log can grow to three eighths of `acceptedBytesMax`, or 96 MiB with the
   * default settings.
   */
  readonly decisionBytesMax: number;
}

/** Acceptor limits that only Paxos Commit sets. */
export interface AcceptorBounds {
  /** Number of slots below the floor that acceptors retain for phase 1. Defaults to none. */
  readonly slotsRecalled?: number;
  /**
   * Maximum number of slots that an acceptor accepts, counted from the floor. Defaults to
   * `ACCEPTED_SLOTS_MAX`.
   */
  readonly acceptedSlotsMax?: number;
}

/** The limits and timeouts that Multi-Paxos uses unless `settings` overrides them. */
export const PAXOS_DEFAULTS: PaxosSettings = {
  heartbeatMs: 15,
  electionTimeoutMs: 90,
  electionSpreadMs: 40,
  retryMs: 60,
  windowSlots: 64,
  slotBytesMax: 256 * 1024,
  windowBytesMax: 8 * 1024 * 1024,
  pendingBytesMax: 32 * 1024 * 1024,
  acceptedBytesMax: 256 * 1024 * 1024,
  writeBehindMs: 4000,
  writeBehindBytes: 32 * 1024 * 1024,
  progressMs: 40,
  lagMs: 20,
  logCacheBytes: 512 * 1024,
  catchUpBytesMax: 1024 * 1024,
  decisionBytesMax: 96 * 1024 * 1024,
  snapshotIdleMs: 2000,
  queriesMax: 65_536,
  idempotencyKeysMs: 24 * 60 * 60 * 1000,
  idempotencyBytesMax: 1024 * 1024 * 1024,
};

/** Validation rules for the election settings, shared with Paxos Commit. */
export const ELECTION_RULES: Rules<
  Pick<PaxosSettings, 'heartbeatMs' | 'electionTimeoutMs' | 'electionSpreadMs' | 'acceptedBytesMax'>
> = {
  heartbeatMs: milliseconds(1),
  electionTimeoutMs: milliseconds(1),
  electionSpreadMs: milliseconds(0),
  acceptedBytesMax: number(1),
};

/**
 * The heartbeat interval must be below the election timeout, or followers would start elections between
 * heartbeats.
 */
export const ELECTION_ORDERS = [{ less: 'heartbeatMs', than: 'electionTimeoutMs' }] as const;

export const PAXOS_RULE = optionsOf<PaxosSettings>(
  {
    ...LOG_RULES,
    ...ELECTION_RULES,
    windowSlots: countMax(1),
    windowBytesMax: number(1),
    progressMs: milliseconds(1),
    lagMs: milliseconds(1),
    decisionBytesMax: number(0),
  },
  { defaults: PAXOS_DEFAULTS, orders: ELECTION_ORDERS },
);
