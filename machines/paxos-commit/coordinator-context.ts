import { type Address, addressOf, type Received } from '../../actors/core/address.ts';
import type { DoneEvent } from '../../actors/core/effects.ts';
import type { PeerDown } from '../../actors/core/program.ts';
import type { Random } from '../../actors/core/world.ts';
import type { JournalView } from '../../actors/storage/journal.ts';
import { type Ballot, LOWEST_BALLOT, type Slot } from '../paxos/ballot.ts';
import type { CommanderOutcome } from '../paxos/leader/commander.ts';
import { type ElectionContext, newElectionContext } from '../paxos/leader/elections.ts';
import type { ScoutOutcome } from '../paxos/leader/scout.ts';
import type { Canvass, CanvassReply, Heartbeat, Objection, Scouted } from '../paxos/messages.ts';
import type { Batch } from '../replication/sessions/batch.ts';
import type { TransactionId } from '../shared/transaction-id.ts';
import type { CoordinatorRequest, ParticipantStatus } from '../two-phase-commit/client-messages.ts';
import {
  emptyQueues,
  type CoordinatorContext as PlainContext,
} from '../two-phase-commit/coordinator/coordinator-context.ts';
import { SessionTable } from '../two-phase-commit/coordinator/sessions.ts';
import type { Validation } from '../two-phase-commit/coordinator/validator.ts';
import { GroupJournal } from '../two-phase-commit/journal.ts';
import type { CoordinatorMessage } from '../two-phase-commit/messages.ts';
import type { IdRange } from './ids.ts';
import type { HandOver, HeartbeatReply, Outranked, Overdue, Reach, Survey } from './messages.ts';
import type { PaxosCommitSettings } from './settings.ts';
import { SlottedGroups } from './slotted-groups.ts';
import type { RecoveredGroup } from './vote.ts';

export interface CoordinatorInput {
  readonly node: string;
  /** All nodes of the cluster. Each runs an acceptor and a coordinator. */
  readonly nodes: readonly string[];
  /** The nodes that vote on transactions. */
  readonly participants: readonly string[];
  readonly settings: PaxosCommitSettings;
  readonly random: Random;
  readonly timeouts?: ElectionContext['timeouts'];
  /** The ballot that this node's acceptor has promised. No earlier ballot of this coordinator is higher. */
  readonly promised: Ballot;
  /** All lower slots belong to groups that have ended. */
  readonly floor: Slot;
  /** True for the one node of a new cluster that starts a ballot immediately. */
  readonly isFirstLeader: boolean;
}

/** A leader's state, which it keeps across its own consecutive ballots. */
interface Leadership {
  incarnation: number;
  /** The leader knows the outcome of every earlier leader's group from this slot onward. */
  recalledFrom: Slot;
  groups: SlottedGroups;
  sessions: PlainContext['sessions'];
  locks: PlainContext['locks'];
  validations: PlainContext['validations'];
}

export interface CoordinatorContext
  extends ElectionContext,
    Omit<PlainContext, keyof Leadership>,
    Leadership {
  readonly settings: PaxosCommitSettings;
  readonly random: Random;
  /** True while this coordinator leads, including while it moves from its own last ballot to a new one. */
  isLeading: boolean;
  recovery: Recovery;
  /** The sessions from this coordinator's previous leadership. */
  previousSessions: SessionTable | undefined;
  /** The participants that have responded since this coordinator started probing them. */
  reached: Set<string>;
  /** The other nodes that have responded to a heartbeat since a majority last did. */
  respondents: Set<string>;
  /** How many times the leader has probed the participants. */
  asked: number;
  /** The number of transactions that were waiting for participants at each of the most recent checks. */
  waitingCounts: readonly number[];
  /** The ballot of the latest {@link Survey}. */
  surveyed: Ballot | undefined;
  /** Another coordinator that can reach a participant that this one cannot. */
  successor: Address | undefined;
}

/** The state of a recovery. A new ballot must get values chosen in these slots before it starts any group. */
export interface Recovery {
  /** The groups that other leaders have ended, to the extent that the acceptors still retain their votes. */
  readonly ended: ReadonlyMap<TransactionId, RecoveredGroup>;
  /** The first slot that `ended` covers. */
  readonly endedFrom: Slot;
  /** The value to propose in each slot. */
  readonly values: ReadonlyMap<Slot, Batch>;
  /** The slots that are waiting for a commander. `open` holds the slots that have one. */
  readonly waiting: Slot[];
  readonly open: Set<Slot>;
  /** The first free slot after the recovery. */
  readonly nextSlot: Slot;
  /**
   * The transaction ids to use after the recovery. Acceptors record the reservation together with the values.
   */
  readonly ids: IdRange;
  /** The groups that the recovery has decided. */
  readonly concluded: Set<TransactionId>;
}

export const NOTHING_TO_RECOVER: Recovery = {
  ended: new Map(),
  endedFrom: 1,
  values: new Map(),
  waiting: [],
  open: new Set(),
  nextSlot: 1,
  ids: { first: 0, below: 0 },
  concluded: new Set(),
};

export type CoordinatorEvent =
  | Received<
      | CoordinatorRequest
      | CoordinatorMessage
      | Heartbeat
      | HeartbeatReply
      | Objection
      | Scouted
      | Canvass
      | CanvassReply
      | ParticipantStatus
      | Survey
      | Reach
      | HandOver
      | Overdue
      | Outranked
      | PeerDown
    >
  | DoneEvent<TransactionId | Validation | ScoutOutcome | CommanderOutcome>;

export interface Arguments {
  readonly context: CoordinatorContext;
  readonly event: CoordinatorEvent;
}
export type OnlyContext = Pick<Arguments, 'context'>;

/** An empty journal. A replicated coordinator keeps no records of its own. */
const NO_RECORDS: JournalView = { get: () => undefined, range: () => [].values() };

export function newCoordinatorContext(input: CoordinatorInput): CoordinatorContext {
  const { node, settings } = input;
  const self: Address = addressOf(node, 'coordinator');
  return {
    ...newElectionContext(input),
    participants: input.participants,
    settings,
    random: input.random,
    self,
    journal: new GroupJournal(NO_RECORDS, node),
    reservesIds: true,
    hasLostJournal: false,
    applied: 0,
    recovery: NOTHING_TO_RECOVER,
    previousSessions: undefined,
    reached: new Set(),
    respondents: new Set(),
    asked: 0,
    waitingCounts: [],
    successor: undefined,
    surveyed: undefined,
    learner: undefined,
    isPaused: false,
    challenges: new Map(),
    ...notLeading(settings),
  };
}

type LeaderState = Pick<
  CoordinatorContext,
  keyof Leadership | 'isLeading' | keyof ReturnType<typeof emptyQueues>
>;

function notLeading(settings: PaxosCommitSettings): LeaderState {
  return { ...newLeadership(0, LOWEST_BALLOT, settings), isLeading: false };
}

/** Returns the initial state of a leader. */
export function newLeadership(
  incarnation: number,
  ballot: Ballot,
  settings: PaxosCommitSettings,
  sessionOffset = 0,
): LeaderState {
  return {
    isLeading: true,
    incarnation,
    recalledFrom: Number.POSITIVE_INFINITY,
    groups: new SlottedGroups(ballot, settings),
    sessions: new SessionTable(incarnation, settings.sessionsMax, sessionOffset),
    ...emptyQueues(),
  };
}

/** Returns whether an acceptor that knows the current floor has room for the slot. */
export function hasRoomFor({ floor, settings }: CoordinatorContext, slot: Slot | undefined): boolean {
  return slot === undefined || slot < floor + settings.acceptedSlotsMax;
}
