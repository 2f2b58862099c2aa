import { addressOf, nodeOf } from '../../actors/core/address.ts';
import { type Effect, send } from '../../actors/core/effects.ts';
import { assertEvent } from '../../actors/xstate/library.ts';
import type { EndReq } from '../two-phase-commit/messages.ts';
import { actions as plain } from '../two-phase-commit/participant/groups.ts';
import { participant } from '../two-phase-commit/participant/participant.ts';
import type { Arguments } from '../two-phase-commit/participant/participant-context.ts';
import { unpackGroup } from '../two-phase-commit/transaction-bytes.ts';
import { proposeVote } from './group-participant.ts';

/**
 * Creates the participant's long-lived actor. It works as in two-phase commit, except that any node may be
 * the leader.
 */
export function participantAmong(nodes: readonly string[]): typeof participant {
  return participant.provide({
    actions: {
      startGroup: (args: Arguments) => {
        assertEvent(args.event, 'VOTE-REQ');
        const { group, ballot } = args.event;
        const effect = plain.startGroup(args);
        const started = args.context.groups.get(group)!;
        // Copy the bytes, because they are a view into a frame.
        started.ballot = ballot && { ...ballot, origins: new Uint8Array(ballot.origins) };
        return effect;
      },
      /**
       * Proposes the vote again, unless an earlier incarnation cast it. In that case its abort reasons are
       * lost.
       */
      voteAgain: ({ context, event }: Arguments): Effect[] => {
        assertEvent(event, 'VOTE-REQ');
        const { group: id, participants, transactions, ballot } = event;
        const refused = context.kept.get(id)?.vote;
        if (refused === undefined || ballot === undefined) return [];
        const count = unpackGroup(transactions).length;
        const type = refused.length === count ? 'VOTE-NO' : 'VOTE-YES';
        const { node } = context.state;
        return proposeVote({ nodes, node, type, ballot, group: { id, count, participants }, refused });
      },
      forwardToGroup: (args: Arguments) => {
        noteLeader(args);
        return plain.forwardToGroup(args);
      },
      noteDecision: (args: Arguments) => {
        noteLeader(args);
        return plain.noteDecision(args);
      },
      noteMark: (args: Arguments) => {
        noteLeader(args);
        return plain.noteMark(args);
      },
      askEnd: () => nodes.map((node) => send<EndReq>(addressOf(node, 'coordinator'), { type: 'END-REQ' })),
    },
  });
}

/**
 * Treats the message's sender as the coordinator, because only a current or recent leader sends these
 * messages.
 */
function noteLeader({ context, event }: Arguments): void {
  if ('from' in event) context.state.coordinator = nodeOf(event.from);
}
