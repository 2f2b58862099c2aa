import type { Address } from '../../actors/core/address.ts';
import type { PersistedEvent } from '../../actors/core/effects.ts';
import type { PeerDown } from '../../actors/core/program.ts';
import type { AgreementReport } from '../replication/agreement/peer-replicas.ts';
import type {
  ConfirmRead,
  Propose,
  ReadConfirmed,
  Resign,
  WriteStore,
} from '../replication/replica-messages.ts';
import type { Batch } from '../replication/sessions/batch.ts';
import type { StatusRequest } from '../replication/sessions/client-messages.ts';
import type { Probe, ProbeReply } from '../shared/probes.ts';
import type { Page, Paged } from './acceptor/pvalue-pages.ts';
import type { Ballot, Pvalue, Slot } from './ballot.ts';
import type { Incarnations } from './leader/ack-set.ts';

// Messages between acceptors and the scouts and commanders of leaders (PMMC, figures 4 and 6).

/**
 * Phase 1 request: asks for a promise and for the accepted pvalues at or above `fromSlot`. With
 * `reservesIds`, the leader assigns only ids that a majority has recorded as reserved. Without it, leaders
 * derive ids from their ballots.
 */
export type P1a = Paged & {
  readonly type: 'p1a';
  readonly ballot: Ballot;
  readonly fromSlot: Slot;
  readonly reservesIds?: true;
};
/** Phase 1 reply: the acceptor's ballot and a page of its pvalues. Slots below `floor` are decided. */
export type P1b = Incarnations &
  Page & {
    readonly type: 'p1b';
    readonly ballot: Ballot;
    readonly floor: Slot;
    /** The first slot from which `accepted` is complete. Defaults to the floor. */
    readonly keptFrom?: Slot;
    /** All ids below this value are reserved. If absent, leaders may have derived ids from their ballots. */
    readonly idsBelow?: number;
  };
/**
 * Phase 2 request: asks the acceptor to accept a pvalue. The reply goes to `learner`, or by default to the
 * sender. Ids below `idsBelow` are reserved.
 */
export type P2a = Pvalue & {
  readonly type: 'p2a';
  readonly learner?: Address;
  readonly idsBelow?: number;
  /** Set if the floor cannot rise until this slot is decided. The acceptor's limit on bytes then does not apply. */
  readonly isSettling?: true;
};
/** Phase 2 reply: the acceptor's ballot. If it equals the commander's ballot, the pvalue was accepted. */
export type P2b = Incarnations & { readonly type: 'p2b'; readonly ballot: Ballot; readonly slot: Slot };
/** Asks whether the acceptor still follows this ballot. Used for linearizable reads (PMMC, section 4.5). */
export type ReadCheck = { readonly type: 'readCheck'; readonly ballot: Ballot; readonly round: number };
export type ReadAck = { readonly type: 'readAck'; readonly ballot: Ballot; readonly round: number };

// Messages between an acceptor that has lost its journal and the other acceptors. An acceptor's
// incarnation is the number of times it has lost its journal.

/**
 * Asks for the latest incarnation of the sender that the receiver knows. The nonce distinguishes the replies
 * from those to an earlier recovery.
 */
export type AskIncarnation = { readonly type: 'askIncarnation'; readonly nonce: number };
export type KnownIncarnation = {
  readonly type: 'knownIncarnation';
  readonly nonce: number;
  readonly incarnation: number;
};
/**
 * Announces the sender's new incarnation. The receiver persists it and replies with a {@link Recollection}.
 */
export type Readmit = Paged & {
  readonly type: 'readmit';
  readonly nonce: number;
  readonly incarnation: number;
};
/**
 * The sender's promise and a page of its accepted pvalues. Slots below `floor` are decided and no longer
 * kept.
 */
export type Recollection = Incarnations &
  Page & {
    readonly type: 'recollection';
    readonly nonce: number;
    readonly ballot: Ballot;
    readonly floor: Slot;
  };

/** The acceptors that have recorded `incarnation` for a node, each with the incarnation in which it said so. */
export type Recorders = { readonly incarnation: number; readonly nodes: Readonly<Record<string, number>> };
/**
 * Asks the receiver to persist these incarnations, and to reply with those it knows (acceptor-renumbering.ts). The
 * reply echoes `recorders`.
 */
export type CompareIncarnations = Incarnations & {
  readonly type: 'compareIncarnations';
  readonly recorders?: Recorders;
};
export type IncarnationsReport = Incarnations & {
  readonly type: 'incarnations';
  readonly recorders?: Recorders;
};

// Messages to and from the acceptor within one node.

/**
 * Notifies the leader that the acceptor has recovered from a lost journal. No ballot of this node that is
 * higher than `ballot` was adopted.
 */
export type Recovered = {
  readonly type: 'recovered';
  readonly ballot: Ballot;
  readonly floor: Slot;
  readonly incarnation: number;
};

/**
 * Passes an accepted pvalue to the local replica, so that the decision does not need to carry the batch
 * again.
 */
export type Accepted = Pvalue & {
  readonly type: 'accepted';
  /** Set if the slot is below the floor, so that the journal does not have the pvalue. */
  readonly isUnstored?: true;
};
/** Slots below `floor` are durably applied by a majority and can be discarded (PMMC, section 4.2). */
export type Collect = { readonly type: 'collect'; readonly floor: Slot };

// Messages between leaders.

/** Asserts that the sender is the leader of this ballot or, with `isScouting`, that it is running phase 1 for it. */
export type Heartbeat = {
  readonly type: 'heartbeat';
  readonly ballot: Ballot;
  /** The last slot that the leader has applied, if that has changed since the previous heartbeat. */
  readonly applied?: Slot;
  readonly isScouting?: true;
};
/** A reply to a heartbeat: the sender knows of a higher ballot that has no active leader. */
export type Objection = { readonly type: 'objection'; readonly ballot: Ballot };
/** Pre-vote request: asks whether the receiver also suspects the leader. `leaderApplied` is from the last heartbeat. */
export type Canvass = { readonly type: 'canvass'; readonly round: number; readonly leaderApplied: Slot };
export type CanvassReply = { readonly type: 'canvassReply'; readonly round: number; readonly ballot: Ballot };

// Messages between replicas and leaders.

/** Reports the last slot that the replica has applied to the local leader and acceptor. */
export type Applied = {
  readonly type: 'applied';
  readonly slot: Slot;
  /** The last slot that the replica has applied durably. */
  readonly durable: Slot;
  /** The number of other replicas that have sent their progress since the last report. */
  readonly activePeers: number;
};

// Messages from commanders to replicas, and between replicas.

/**
 * Announces that a slot is decided. If `batch` is absent, the decided value is the batch that was accepted in
 * this ballot.
 */
export type Decision = {
  readonly type: 'decision';
  readonly ballot: Ballot;
  readonly slot: Slot;
  readonly batch?: Batch;
};
/** A replica's last applied slot, its last durably applied slot, and digests of its recent changes. */
export type Progress = {
  readonly type: 'progress';
  readonly applied: Slot;
  readonly durable: Slot;
  /** The sender's floor. A follower that reaches the leader, but no majority, cannot compute it. */
  readonly floor: Slot;
  /** The last slot of the snapshot that the sender is installing. */
  readonly installing?: Slot;
  readonly changes?: AgreementReport;
};
export type AskProgress = { readonly type: 'askProgress' };
/** Requests the decisions starting at `fromSlot`. */
export type CatchUp = { readonly type: 'catchUp'; readonly fromSlot: Slot };
/** The decided batches of consecutive slots, starting at `firstSlot`. */
export type Decisions = {
  readonly type: 'decisions';
  readonly firstSlot: Slot;
  readonly batches: readonly Batch[];
  /** An upper bound on the ballots in which the batches were decided. Absent if unknown. */
  readonly ballot?: Ballot;
};

/** Notifies the local replica that the acceptor's journal holds these pvalues, and none below `keptFrom`. */
export type Unloading = {
  readonly type: 'unloading';
  readonly pvalues: readonly Pvalue[];
  readonly keptFrom: Slot;
};

/** Notifies the local acceptor that every replica has durably applied the slots below `fromSlot`. */
export type Needed = { readonly type: 'needed'; readonly fromSlot: Slot };

export type AcceptorMessage =
  | Needed
  | PersistedEvent
  | P1a
  | P2a
  | ReadCheck
  | Collect
  | Applied
  | AskIncarnation
  | KnownIncarnation
  | Readmit
  | Recollection
  | CompareIncarnations
  | IncarnationsReport
  | Probe
  | ProbeReply
  | ReadConfirmed;
export type ScoutMessage = P1b | ProbeReply | PersistedEvent;
export type CommanderMessage = P2b | ProbeReply;
export type LeaderMessage =
  | Heartbeat
  | Objection
  | Canvass
  | CanvassReply
  | Propose
  | ConfirmRead
  | ReadAck
  | Collect
  | Applied
  | Recovered
  | StatusRequest
  | OpenSlots
  | Scouted
  | Resign
  | PeerDown;

/** Notifies the leader that its scout has received a page of pvalues, and awaits more. */
export type Scouted = { readonly type: 'scouted' };

/** Sent by a leader to itself, to open slots for the commands collected during this turn. */
export type OpenSlots = { readonly type: 'openSlots' };

/** The Paxos-specific messages that a replica receives. */
export type PaxosReplicaMessage =
  | Accepted
  | Unloading
  | Decision
  | Progress
  | AskProgress
  | CatchUp
  | Decisions
  | WriteStore
  | Probe
  | ProbeReply;
