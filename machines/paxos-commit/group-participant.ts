import { type Address, addressOf } from '../../actors/core/address.ts';
import { type Effect, send } from '../../actors/core/effects.ts';
import type { P2a } from '../paxos/messages.ts';
import type { TransactionId } from '../shared/transaction-id.ts';
import type {
  DecisionReq,
  DelegatedBallot,
  Refusals,
  VoteNo,
  VoteYes,
} from '../two-phase-commit/messages.ts';
import * as plain from '../two-phase-commit/participant/group-actions.ts';
import { groupParticipant } from '../two-phase-commit/participant/group-participant.ts';
import type {
  Arguments,
  GroupParticipantContext,
  OnlyContext,
} from '../two-phase-commit/participant/participant-state.ts';
import { encodeVote } from './vote.ts';

/**
 * Creates the participant machine for one group. It differs from two-phase commit in two ways: it proposes
 * its vote to the acceptors, in the ballot that the leader delegated, and it asks all coordinators for the
 * decision.
 *
 * A participant must propose at most one value per ballot. It therefore flushes its vote before proposing it,
 * and after a restart it does not re-propose a vote whose abort reasons were not recorded.
 */
export function groupParticipantAmong(nodes: readonly string[]): typeof groupParticipant {
  return groupParticipant.provide({
    actions: {
      voteYes: ({ context, event }: Arguments) => {
        const requestedBallot = event.type === 'VOTE-REQ' ? event.ballot : undefined;
        return castVote(nodes, context, requestedBallot, 'VOTE-YES');
      },
      voteNo: ({ context }: OnlyContext) => castVote(nodes, context, undefined, 'VOTE-NO'),
      // Always force the abort record, because the participant must not vote again in the same ballot.
      recordAbort: plain.recordPromisedAbort,
      requestDecision: ({ context: { group } }: OnlyContext) => {
        group.rounds += 1;
        const message: DecisionReq = { type: 'DECISION-REQ', group: group.id };
        return nodes.map((node) => send(addressOf(node, 'coordinator'), message));
      },
    },
  });
}

function castVote(
  nodes: readonly string[],
  { state, group }: GroupParticipantContext,
  requestedBallot: DelegatedBallot | undefined,
  type: 'VOTE-YES' | 'VOTE-NO',
): Effect[] {
  const refused = group.vote ?? [];
  const isRecovered = group.ballot === undefined;
  const ballot = group.ballot ?? requestedBallot;
  if (ballot === undefined || (isRecovered && refused.length > 0)) return [];
  return proposeVote({ nodes, node: state.node, type, ballot, group, refused });
}

interface CastVote {
  /** The nodes that run acceptors. */
  readonly nodes: readonly string[];
  /** The voting participant's node. */
  readonly node: string;
  readonly type: 'VOTE-YES' | 'VOTE-NO';
  readonly ballot: DelegatedBallot;
  readonly group: {
    readonly id: TransactionId;
    readonly count: number;
    readonly participants: readonly string[];
  };
  readonly refused: Refusals;
}

/**
 * Proposes a participant's vote in its own slot. This is the rule of one Paxos instance per vote (Gray and
 * Lamport, section 4.2): the participant sends the phase 2a message itself, and the acceptors respond to the
 * leader. The participant also sends the vote's content to the leader.
 */
export function proposeVote({ nodes, node, type, ballot: delegated, group, refused }: CastVote): Effect[] {
  const { ballot, firstSlot, origins } = delegated;
  const { id, count, participants } = group;
  const learner: Address = addressOf(ballot.leader, 'leader', String(id));
  const slot = firstSlot + participants.indexOf(node);
  const batch = encodeVote({ group: id, count, participants, firstSlot, origins, refused });
  const proposal: P2a = { type: 'p2a', ballot, slot, batch, learner };
  return [
    send<VoteYes | VoteNo>(learner, { type, group: id, refused }),
    ...nodes.map((acceptor) => send(addressOf(acceptor, 'acceptor'), proposal)),
  ];
}
