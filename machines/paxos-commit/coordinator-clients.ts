import type { Received } from '../../actors/core/address.ts';
import { type Effect, send } from '../../actors/core/effects.ts';
import { assertEvent } from '../../actors/xstate/library.ts';
import { highestBallot } from '../paxos/ballot.ts';
import { incarnationOf } from '../shared/transaction-id.ts';
import { checks } from '../two-phase-commit/client-checks.ts';
import type {
  Commit,
  CoordinatorStatus,
  Opened,
  Outcome,
  Outcomes,
} from '../two-phase-commit/client-messages.ts';
import { actions as plain } from '../two-phase-commit/coordinator/clients.ts';
import { hasUndecided, type Session } from '../two-phase-commit/coordinator/sessions.ts';
import type { Arguments, CoordinatorContext } from './coordinator-context.ts';
import { ballotOfIncarnation, isLaterIncarnation } from './ids.ts';
import type { Redirect } from './messages.ts';

/** The status of one replicated coordinator. */
export type ReplicatedCoordinatorStatus = CoordinatorStatus & {
  /** The current leader's node, if known. */
  readonly leader: string | undefined;
  readonly leads: boolean;
  /** The highest round that the node has seen. */
  readonly round: number;
};

/**
 * Returns the outcome of a transaction in a session from this coordinator's previous leadership. A
 * transaction that the coordinator did not admit back then can never commit. Returns undefined if only a
 * later leader can know the outcome.
 */
function previousOutcome(session: Session | undefined, number: number): Outcome | undefined {
  if (session === undefined || session.isInherited) return undefined;
  if (!session.outcomes.has(number)) session.outcomes.set(number, [number, 'aborted', 'timeout']);
  return session.outcomes.get(number);
}

function sendPreviousOutcomes({ previousSessions }: CoordinatorContext, event: Received<Commit>): Effect[] {
  const { session: id, below, from } = event;
  const session = previousSessions?.use(id, from, below);
  const outcomes = numbersOf(event, session).map((number) => previousOutcome(session, number));
  return sendOutcomes(
    event,
    outcomes.filter((outcome) => outcome !== undefined),
  );
}

/** Returns the numbers of the request's transactions whose outcomes the client has not confirmed. */
function numbersOf(
  { first, transactions }: Commit,
  session: Pick<Session, 'below'> = { below: 0 },
): number[] {
  return transactions.map((_, index) => first + index).filter((number) => number >= session.below);
}

/** Responds for a session of an earlier leadership. The client must open another session, or it could only get aborts. */
function sendOutcomes({ session, from }: Received<Commit>, outcomes: readonly Outcome[]): Effect[] {
  return outcomes.length === 0
    ? []
    : [send<Outcomes>(from, { type: 'outcomes', session, outcomes, isOver: true })];
}

/**
 * Returns whether this leader knows every group that an earlier leader could have started for the request. That
 * holds if the acceptors still retained the slots of those groups when this leader was elected.
 */
function isRecalled(
  { incarnation, recalledFrom, sessions }: CoordinatorContext,
  { session, fromSlot }: Commit,
): boolean {
  const isFromAnotherLeader = incarnationOf(session) !== incarnation;
  return isFromAnotherLeader && !sessions.hasEvicted && fromSlot !== undefined && fromSlot >= recalledFrom;
}

export const guards = {
  /**
   * True if a later leader opened the session. Either that leader has replaced this one, which cannot know what it has
   * committed, or the cluster was restored from an earlier copy. Only a leader with a still higher ballot can respond.
   */
  isOfLaterLeader: ({ context, event }: Arguments) =>
    event.type === 'commit' &&
    isLaterIncarnation(incarnationOf(event.session), context.incarnation) &&
    checks.isCommit({ event }),
};

export const actions = {
  noteLaterLeader({ context, event }: Arguments): void {
    assertEvent(event, 'commit');
    const ballot = ballotOfIncarnation(incarnationOf(event.session), context.ballot, context.nodes);
    context.highestSeen = highestBallot(context.highestSeen, ballot);
  },

  openSession({ context, event }: Arguments): Effect {
    assertEvent(event, 'open');
    const { sessions, incarnation, groups } = context;
    const { id: session } = sessions.open(event.from);
    const { nextSlot } = groups;
    return send<Opened>(event.from, {
      type: 'opened',
      nonce: event.nonce,
      session,
      incarnation,
      nextSlot,
      leadership: sessions.name,
    });
  },

  showJournal({ context, event }: Arguments): Effect {
    assertEvent(event, 'journal');
    return plain.showJournal({ context, event });
  },

  redirect({ context, event }: Arguments): Effect[] {
    assertEvent(event, ['open', 'commit']);
    return [
      ...(event.type === 'commit' ? sendPreviousOutcomes(context, event) : []),
      send<Redirect>(event.from, { type: 'redirect', leader: context.announcedBallot?.leader }),
    ];
  },

  /**
   * Admits transactions as two-phase commit does, unless the session belongs to an earlier leader. In that
   * case it admits nothing, and responds with the recovered outcomes. It reports `aborted` for a transaction
   * that provably never started. It reports `unknown` only when nothing else is in flight, because that
   * outcome ends the session.
   */
  admitTransactions(args: Arguments): Effect[] {
    const { context, event } = args;
    assertEvent(event, 'commit');
    const { session: id, below, from } = event;
    const session = context.sessions.use(id, from, below);
    if (session !== undefined && !session.isInherited) return plain.admitTransactions({ context, event });
    const previous = context.previousSessions?.use(id, from, below);
    const known = session?.outcomes ?? new Map<number, Outcome | undefined>();
    const isInFlight = session !== undefined && hasUndecided(session);
    const knowsAllGroups = isRecalled(context, event);
    const outcomes = numbersOf(event, session ?? previous).flatMap((number): Outcome[] => {
      const outcome =
        known.get(number) ?? (known.has(number) ? undefined : previousOutcome(previous, number));
      if (outcome !== undefined) return [outcome];
      if (known.has(number)) return [];
      if (knowsAllGroups) return [[number, 'aborted', 'timeout']];
      return isInFlight ? [] : [[number, 'unknown']];
    });
    return sendOutcomes(event, outcomes);
  },

  report({ context, event }: Arguments): Effect[] {
    assertEvent(event, 'status');
    const { isLeading, announcedBallot, highestSeen } = context;
    const election = { leads: isLeading, leader: announcedBallot?.leader, round: highestSeen.round };
    return [plain.report({ context, event })].map((effect) =>
      effect.effect === 'send' ? { ...effect, message: { ...effect.message, ...election } } : effect,
    );
  },
};
