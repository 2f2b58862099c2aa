import type { Address, Received } from '../../actors/core/address.ts';
import type { DoneEvent, PersistedEvent } from '../../actors/core/effects.ts';
import { Timeouts } from '../../actors/core/timeouts.ts';
import type {
  AskVersions,
  Close,
  Leadership,
  ProposalRefused,
  ReadConfirmed,
  SnapshotOffer,
  SnapshotPiece,
  Unblocked,
  VersionsReport,
} from './replica-messages.ts';
import type { ReplicatedState } from './replicated-state.ts';
import type { Batch } from './sessions/batch.ts';
import type { ClientMessage, Request } from './sessions/client-messages.ts';
import type { ClockReading, Moment } from './sessions/key-claim.ts';
import type { ProposedOperations } from './sessions/proposed-operations.ts';
import type { WaitingQuery, Watcher } from './sessions/queries.ts';
import type { ReplicaSettings } from './settings.ts';
import type { NodeVersions, RolloutMembers } from './versions/rollout-rules.ts';
import type { EndFeed, PollFeed } from './watches/messages.ts';

/** The size of a log, in slots and in bytes. */
export interface LogSize {
  readonly slots: number;
  readonly bytes: number;
}

/**
 * The fraction of the log that may be applied but not yet written to the store. The leader stops appending at
 * one half, and one eighth may be kept for slow nodes. That leaves one eighth for commands that arrive during
 * the store write.
 */
export const UNWRITTEN_SHARE = 1 / 4;

/** Where the responses to a client go. */
export interface ReturnPath {
  readonly client: Address;
  /** The replica that passes them on, if the client may be cut off from this node. */
  readonly relay?: Address | undefined;
}

export interface UnconfirmedQuery {
  readonly query: WaitingQuery;
  /** The number of `expireUnconfirmed` rounds since the query arrived. */
  age: number;
}

/** The progress of a change of versions; see `replica-rollout.ts`. */
export interface Rollout {
  /** The current round, or 0 while the replica has no reason to ask for versions. */
  round: number;
  /** The last round in which the replica has proposed a switch. */
  proposedRound: number;
  /** The consecutive rounds in which the replica has waited for a switch or a snapshot that may never come. */
  stuckRounds: number;
  /** The last report of each other node, and the round in which it arrived. */
  reports: Map<string, NodeVersions & { readonly round: number }>;
  /** The last slot that the replica could not apply, and the application whose code it lacked. */
  blocked?: { readonly slot: number; readonly application: string; readonly batch: Batch } | undefined;
}

/** The replica context that all protocols share. Its collections are mutated in place. */
export interface ReplicaContext {
  readonly node: string;
  readonly self: Address;
  readonly settings: ReplicaSettings;
  readonly timeouts: Timeouts;
  readonly state: ReplicatedState;
  /** Reads the clock by which idempotency keys age while this node is the leader. */
  readonly readClock: () => ClockReading;
  /** For each application that uses time: the position of its last operation, and a moment soon after that was applied. */
  readonly quietSince: Map<string, Moment & { readonly position: number }>;
  /** The store is written immediately when the unwritten part of the log exceeds this size. */
  readonly unwrittenMax: LogSize;
  /** The role, on each node, that orders commands and confirms reads. */
  readonly leaderRole: string;
  /** The roles on this node that are notified of leader changes. */
  readonly programs: readonly string[];
  /** The current leader, as far as this node knows. */
  leader: string | undefined;
  /**
   * The clients waiting for replies, keyed by session number, or by nonce while the session is being opened.
   */
  readonly clients: Map<number | string, ReturnPath>;
  readonly proposed: ProposedOperations;
  /**
   * Requests waiting for a leader to be known or for the next throttle round, keyed by session number or
   * nonce.
   */
  held: Map<number | string, Request[]>;
  heldBytes: number;
  /**
   * The bytes that a throttled leader may still admit in this round. A negative value is deducted from later
   * rounds.
   */
  allowedBytes: number;
  /**
   * Requests that were recently forwarded to another node, newest list first. If that leader fails, they are
   * forwarded to its successor.
   */
  forwarded: Request[][];
  /**
   * Linearizable queries waiting for the leader's confirmation, keyed by ticket. Tickets are unique, so a
   * late confirmation, even from before a restart, cannot match another query.
   */
  readonly unconfirmed: Map<string, UnconfirmedQuery>;
  /** Non-linearizable queries that are waiting for this replica to catch up. */
  heldQueries: WaitingQuery[];
  /** Confirmed queries that are waiting for their read index to be applied. */
  confirmed: { readonly index: number; readonly query: WaitingQuery }[];
  watchers: Watcher[];
  /** The nodes and backups that are receiving a snapshot from this node, each with `BackupRequest.isForced`. */
  readonly sendingTo: Map<string, boolean>;
  /** The sender of the snapshot that is being installed. */
  snapshotFrom: Address | undefined;
  /** The variant of that snapshot; see `SnapshotVariant`. */
  snapshotVariant: number;
  /** The id of the requests for pieces. It changes when a piece is lost. */
  snapshotRequest: number;
  /** The sum of the retry intervals that have elapsed since the offer or the last piece. */
  pieceWaitMs: number;
  /** A transfer is abandoned after this many times `snapshotIdleMs`. The number doubles with each abandoned transfer. */
  idlePeriodsMax: number;
  /** The number of snapshot pieces that are not on disk yet. */
  piecesInFlight: number;
  /**
   * Set while the store has unwritten changes: the applied index at the last check, and the number of checks
   * so far.
   */
  unwritten: { readonly applied: number; readonly checks: number } | undefined;
  /** The applications that the node lacks, and that the replica has warned about. */
  readonly reportedAbsent: string[];
  /** Set once the host is closing: the nonce of the barrier until it is applied, and then the slot that must be saved. */
  closing: { barrier: string | undefined; readonly saveUpTo: number } | undefined;
  readonly rollout: Rollout;
  /** Returns the current members, as far as this node knows. */
  readonly members: () => RolloutMembers;
  /** Called when the closing replica has saved its state. */
  readonly onSaved?: (() => void) | undefined;
}

export function newReplicaContext(
  input: Pick<
    ReplicaContext,
    'node' | 'self' | 'settings' | 'state' | 'readClock' | 'unwrittenMax' | 'leaderRole'
  > &
    Partial<Pick<ReplicaContext, 'programs' | 'onSaved' | 'members' | 'timeouts'>>,
): ReplicaContext {
  return {
    programs: [],
    members: () => ({ all: [input.node], voters: [input.node] }),
    ...input,
    timeouts: input.timeouts ?? Timeouts.fixed(),
    leader: undefined,
    quietSince: new Map(),
    clients: new Map(),
    proposed: new Map(),
    held: new Map(),
    heldBytes: 0,
    allowedBytes: 0,
    forwarded: [[]],
    unconfirmed: new Map(),
    heldQueries: [],
    confirmed: [],
    watchers: [],
    sendingTo: new Map(),
    snapshotFrom: undefined,
    snapshotVariant: 0,
    snapshotRequest: 0,
    pieceWaitMs: 0,
    idlePeriodsMax: 1,
    piecesInFlight: 0,
    unwritten: undefined,
    reportedAbsent: [],
    closing: undefined,
    rollout: { round: 0, proposedRound: 0, stuckRounds: 0, reports: new Map() },
  };
}

/** Returns whether the next slot has an operation for which the node lacks the code. */
export function isBlocked({ rollout, state }: ReplicaContext): boolean {
  return rollout.blocked?.slot === state.applied + 1;
}

/** The replica events that all protocols share. */
export type ReplicaEvent =
  | Received<
      ClientMessage | Close | Leadership | ReadConfirmed | SnapshotOffer | SnapshotPiece | PersistedEvent
    >
  | Received<ProposalRefused | AskVersions | VersionsReport | Unblocked | PollFeed | EndFeed>
  | DoneEvent;

/**
 * The arguments of shared actions and guards. The event type is loose because each protocol adds its own
 * events.
 */
export interface ReplicaArguments {
  readonly context: ReplicaContext;
  readonly event: { readonly type: string };
}

/** @throws Error if an action received an event of another type than it handles. */
export function assertReplicaEvent<Type extends ReplicaEvent['type']>(
  event: { readonly type: string },
  type: Type,
): asserts event is Extract<ReplicaEvent, { readonly type: Type }> {
  if (event.type !== type) throw new Error(`an action for "${type}" events received a "${event.type}" event`);
}
