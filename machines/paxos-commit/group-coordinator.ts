import { addressOf, nodeOf, type Received } from '../../actors/core/address.ts';
import { type Effect, send } from '../../actors/core/effects.ts';
import { assertEvent, setup } from '../../actors/xstate/library.ts';
import { compareBallots } from '../paxos/ballot.ts';
import { type AckSet, addAck, isMajority, NO_ACKS } from '../paxos/leader/ack-set.ts';
import { isUnanswered, NO_REQUESTS, sendAgain, withRequest } from '../shared/probes.ts';
import type { Statechart } from '../shared/statechart.ts';
import type {
  GroupCoordinatorContext as PlainContext,
  GroupCoordinatorInput as PlainInput,
} from '../two-phase-commit/coordinator/group-coordinator.ts';
import * as plain from '../two-phase-commit/coordinator/group-coordinator.ts';
import { countVote, decisionOf } from '../two-phase-commit/coordinator/outcomes.ts';
import type { GroupCoordinatorMessage, Outranked, Overdue } from './messages.ts';
import { packOrigins } from './origins.ts';
import type { Instances, SlottedGroups } from './slotted-groups.ts';

export interface GroupCoordinatorInput extends PlainInput {
  readonly groups: SlottedGroups;
}

interface GroupCoordinatorContext extends PlainContext, Instances {
  readonly groups: SlottedGroups;
  /** All nodes of the cluster. Each runs an acceptor. */
  readonly nodes: readonly string[];
  readonly origins: Uint8Array;
  /** For each participant, the acceptors that have accepted its vote. */
  readonly accepted: AckSet[];
}

type GroupCoordinatorEvent = Received<GroupCoordinatorMessage>;
interface Arguments {
  readonly context: GroupCoordinatorContext;
  readonly event: GroupCoordinatorEvent;
}
type OnlyContext = Pick<Arguments, 'context'>;

/**
 * Creates the machine that coordinates one group in Paxos Commit (Gray and Lamport, 2006, section 4.2). It
 * requests votes, and each participant proposes its vote to the acceptors in a separate consensus instance.
 * Once all votes are chosen, they determine the decision. The machine records nothing, because any other
 * leader can recover the same decision from the acceptors.
 *
 * The machine never proposes in the ballot that it delegated to the participants. If a vote is missing, the
 * coordinator on its node starts a higher ballot and recovers the group.
 */
export function groupCoordinatorAmong(
  nodes: readonly string[],
): Statechart<GroupCoordinatorContext, GroupCoordinatorEvent, GroupCoordinatorInput> {
  return setup({
    types: {} as {
      context: GroupCoordinatorContext;
      events: GroupCoordinatorEvent;
      input: GroupCoordinatorInput;
    },
    guards: {
      hasCommitted: ({ context: { group, recovered } }: OnlyContext) =>
        (recovered?.decision ?? group.decision)?.commits === true,
      hasAborted: ({ context: { group, recovered } }: OnlyContext) =>
        (recovered?.decision ?? group.decision)?.commits === false,
      areChosen: ({ context }: OnlyContext) => areChosen(context),
      isParticipant: ({ context, event }: Arguments) =>
        context.group.participants.includes(nodeOf(event.from)),
      isOutranked: ({ context, event }: Arguments) =>
        event.type === 'p2b' && compareBallots(event.ballot, context.ballot) > 0,
      isVoteLost: ({ context, event }: Arguments) =>
        isUnanswered(context, event) &&
        !isChosen(context, context.group.participants.indexOf(nodeOf(event.from))),
      isAcknowledged: ({ context: { group } }: OnlyContext) =>
        group.participants.every((node) => group.acknowledged.has(node)),
    },
    actions: {
      requestVotes,
      requestVoteAgain,
      noteVote,
      countAcceptance,
      noteChosen,
      noteSettled,
      reportOutranked,
      reportOverdue,
      decide: ({ context }: OnlyContext) =>
        plain.announceDecision(context, { nextSlot: context.groups.nextSlot }),
      sendDecision: plain.sendDecision,
      countAck: ({ context, event }: Arguments) => {
        context.group.acknowledged.add(nodeOf(event.from));
      },
      resendDecision: plain.resendDecision,
      replyUncertain: plain.replyUncertain,
    },
    delays: plain.delays,
  }).createMachine({
    id: 'leader',
    context: ({ input }) => ({
      ...input,
      ...input.groups.instancesOf(input.group.id),
      nodes,
      origins: packOrigins(input.group.members),
      attempts: 0,
      requests: NO_REQUESTS,
      accepted: input.group.participants.map(() => NO_ACKS),
    }),
    initial: 'init',
    states: {
      /** The group is either new, or recovered with all its votes already chosen. */
      init: {
        always: [
          { guard: 'hasCommitted', target: 'committing' },
          { guard: 'hasAborted', target: 'aborting' },
          { target: 'voting' },
        ],
      },
      voting: {
        initial: 'asking',
        states: {
          asking: { entry: 'requestVotes', after: { retryMs: { target: 'asking', reenter: true } } },
        },
        always: { guard: 'areChosen', target: 'decided', actions: 'noteChosen' },
        on: {
          'VOTE-YES': { guard: 'isParticipant', actions: 'noteVote' },
          'VOTE-NO': { guard: 'isParticipant', actions: 'noteVote' },
          p2b: [{ guard: 'isOutranked', actions: 'reportOutranked' }, { actions: 'countAcceptance' }],
          probeReply: { guard: 'isVoteLost', actions: 'requestVoteAgain' },
          settled: { target: 'decided', actions: 'noteSettled' },
          asked: { actions: 'replyUncertain' },
        },
        after: { voteTimeoutMs: { actions: 'reportOverdue' } },
      },
      decided: {
        always: [{ guard: 'hasCommitted', target: 'committing' }, { target: 'aborting' }],
      },
      /** At least one transaction of the group commits. */
      committing: {
        entry: 'decide',
        initial: 'telling',
        states: {
          telling: { entry: 'sendDecision', after: { retryMs: { target: 'telling', reenter: true } } },
        },
        always: { guard: 'isAcknowledged', target: 'ended' },
        on: {
          ACK: { guard: 'isParticipant', actions: 'countAck' },
          'VOTE-YES': { guard: 'isParticipant', actions: 'resendDecision' },
          asked: { actions: 'resendDecision' },
        },
      },
      /**
       * All transactions of the group abort. A participant that misses the message asks later, and receives
       * the presumed abort.
       */
      aborting: { entry: ['decide', 'sendDecision'], always: 'ended' },
      ended: { type: 'final' },
    },
    output: ({ context }) => context.group.id,
  });
}

function requestVotes({ context }: OnlyContext): Effect[] {
  const { group, ballot, firstSlot, origins } = context;
  const missing = group.participants.filter((_, index) => !isChosen(context, index));
  return plain.requestVotesFrom(context, missing, { ballot: { ballot, firstSlot, origins } });
}

function requestVoteAgain({ context, event }: Arguments): Effect {
  const { ballot, firstSlot, origins } = context;
  return sendAgain(context, event.from, {
    ...plain.voteRequestOf(context),
    ballot: { ballot, firstSlot, origins },
  });
}

/** Stores the content of a vote. The vote counts only after the acceptors have chosen it. */
function noteVote({ context, event }: Arguments): void {
  assertEvent(event, ['VOTE-YES', 'VOTE-NO']);
  countVote(context.group.votes, nodeOf(event.from), event.refused);
  // The acceptances follow the vote, so an earlier probe cannot show that they are lost.
  context.requests = withRequest(context.requests, plain.participantOn(nodeOf(event.from)));
}

function countAcceptance({ context, event }: Arguments): void {
  assertEvent(event, 'p2b');
  const { accepted, ballot, firstSlot } = context;
  const index = event.slot - firstSlot;
  const acks = accepted[index];
  if (acks === undefined || compareBallots(event.ballot, ballot) !== 0) return;
  accepted[index] = addAck(acks, event);
}

function noteChosen({ context: { group } }: OnlyContext): void {
  group.decision = decisionOf(group.votes, group.count);
}

function noteSettled({ context: { group }, event }: Arguments): void {
  assertEvent(event, 'settled');
  group.decision = event.decision;
}

function reportOverdue({ context: { node } }: OnlyContext): Effect {
  return send<Overdue>(addressOf(node, 'coordinator'), { type: 'overdue' });
}

function reportOutranked({ context: { node }, event }: Arguments): Effect {
  assertEvent(event, 'p2b');
  return send<Outranked>(addressOf(node, 'coordinator'), { type: 'outranked', ballot: event.ballot });
}

/**
 * Returns whether a participant's vote is chosen, which means that a majority of acceptors has accepted it
 * (Gray and Lamport, section 4.1). Counting acceptances is enough, because only that participant proposes in
 * its slot and ballot.
 */
function isChosen({ nodes, group, accepted }: GroupCoordinatorContext, index: number): boolean {
  return group.votes.yes.has(group.participants[index]!) && isMajority(accepted[index]!, nodes);
}

function areChosen(context: GroupCoordinatorContext): boolean {
  return context.group.participants.every((_, index) => isChosen(context, index));
}
