import { type Address, addressOf, nodeOf, type Received } from '../../../actors/core/address.ts';
import { type Effect, send, sendEarly, sendLazily } from '../../../actors/core/effects.ts';
import { assertEvent, assign, setup } from '../../../actors/xstate/library.ts';
import { bytesOf } from '../../replication/sessions/batch.ts';
import { sizeMark } from '../../shared/limits.ts';
import {
  followsLatestRequest,
  NO_REQUESTS,
  probe,
  REPEATED_BYTES_MAX,
  type Requests,
  withRequest,
} from '../../shared/probes.ts';
import type { Statechart } from '../../shared/statechart.ts';
import { type Ballot, compareBallots, type Pvalue, type Slot } from '../ballot.ts';
import type { CommanderMessage, Decision, P2a, P2b } from '../messages.ts';
import { preempts } from '../rules/preemption.ts';
import { type AckSet, addAck, isMajority, NO_ACKS } from './ack-set.ts';

export interface CommanderInput {
  /** The node of the leader that spawned the commander. */
  readonly node: string;
  readonly pvalue: Pvalue;
  /** All nodes of the cluster. Each node runs an acceptor and a replica. */
  readonly nodes: readonly string[];
  readonly retryMs: number;
  /** All ids below this value are reserved. Acceptors persist the value together with the pvalue. */
  readonly idsBelow?: number;
  /** Set if the floor cannot rise until this slot is decided; see `hasRoom` of the acceptor. */
  readonly isSettling?: true;
}

/** The outcome of phase 2 for one slot. */
export type CommanderOutcome =
  { readonly kind: 'decided'; readonly slot: Slot } | { readonly kind: 'preempted'; readonly ballot: Ballot };

export interface CommanderContext extends CommanderInput {
  readonly accepted: AckSet;
  readonly requests: Requests;
  readonly preemptedBy: Ballot | undefined;
}

type CommanderEvent = Received<CommanderMessage>;
interface Arguments {
  readonly context: CommanderContext;
  readonly event: CommanderEvent;
}

/**
 * The statechart of a commander (PMMC, figure 6). It runs phase 2 for one slot: it asks the acceptors to
 * accept a pvalue, then notifies the replicas of the decision.
 */
export const commander: Statechart<CommanderContext, CommanderEvent, CommanderInput, CommanderOutcome> =
  setup({
    types: {} as {
      context: CommanderContext;
      events: CommanderEvent;
      input: CommanderInput;
      output: CommanderOutcome;
    },
    guards: {
      preempts: ({ context, event }: Arguments) =>
        event.type === 'p2b' && preempts(event.ballot, context.pvalue.ballot),
      accepts: ({ context, event }: Arguments) => accepts(context, event),
      completesMajority: ({ context, event }: Arguments) =>
        accepts(context, event) && isMajority(addAck(context.accepted, event), context.nodes),
      isProposalLost: ({ context, event }: Arguments) =>
        event.type === 'probeReply' &&
        !context.accepted.answered.has(nodeOf(event.from)) &&
        followsLatestRequest(context.requests, event),
    },
    actions: {
      askAcceptors,
      retry,
      askAgain: ({ context, event }: Arguments) => sendEarly(event.from, proposalOf(context)),
      noteRequest: assign({ requests: ({ context, event }) => withRequest(context.requests, event.from) }),
      notifyReplicas,
      count: assign(({ context, event }) => {
        assertEvent(event, 'p2b');
        return { accepted: addAck(context.accepted, event) };
      }),
      notePreemption: assign(({ event }) => {
        assertEvent(event, 'p2b');
        return { preemptedBy: event.ballot };
      }),
    },
    delays: { retryMs: ({ context }: { context: CommanderContext }) => context.retryMs },
  }).createMachine({
    id: 'commander',
    context: ({ input }) => ({ ...input, accepted: NO_ACKS, requests: NO_REQUESTS, preemptedBy: undefined }),
    entry: 'askAcceptors',
    initial: 'gathering',
    states: {
      gathering: {
        on: {
          p2b: [
            { guard: 'preempts', target: 'preempted', actions: 'notePreemption' },
            { guard: 'completesMajority', target: 'decided' },
            { guard: 'accepts', actions: 'count' },
          ],
          probeReply: { guard: 'isProposalLost', actions: ['noteRequest', 'askAgain'] },
        },
        after: { retryMs: { target: 'gathering', reenter: true, actions: 'retry' } },
      },
      decided: { type: 'final', entry: 'notifyReplicas' },
      preempted: { type: 'final' },
    },
    output: ({ context }) => outcomeOf(context),
  });

/**
 * Returns whether the acceptor accepted the pvalue, which it signals by replying with the pvalue's ballot.
 */
function accepts({ pvalue }: CommanderContext, event: CommanderEvent): event is Received<P2b> {
  return event.type === 'p2b' && compareBallots(event.ballot, pvalue.ballot) === 0;
}

/**
 * Sends p2a without waiting for the flush. A p2a is only a proposal, and a majority has already durably
 * adopted its ballot.
 */
function askAcceptors({ context }: { context: CommanderContext }): readonly Effect[] {
  const message = proposalOf(context);
  return missingAcceptors(context).map((acceptor) => sendEarly(acceptor, message));
}

function retry({ context }: { context: CommanderContext }): readonly Effect[] {
  return bytesOf(context.pvalue.batch) <= REPEATED_BYTES_MAX
    ? askAcceptors({ context })
    : missingAcceptors(context).map((acceptor) => probe(context.requests, acceptor));
}

function proposalOf({ pvalue, idsBelow, isSettling }: CommanderContext): P2a {
  return {
    type: 'p2a',
    ...pvalue,
    ...(idsBelow === undefined ? {} : { idsBelow }),
    ...(isSettling && { isSettling }),
  };
}

function missingAcceptors({ nodes, accepted }: CommanderContext): Address[] {
  return nodes.filter((node) => !accepted.answered.has(node)).map((node) => addressOf(node, 'acceptor'));
}

/**
 * Sends the decision after the flush, because the local acceptor is counted before its record is on disk.
 * Decisions for other nodes are piggybacked on the next frame, because no client waits for them.
 */
function notifyReplicas({ context }: { context: CommanderContext }): readonly Effect[] {
  const { ballot, slot, batch } = context.pvalue;
  const decision: Decision = { type: 'decision', ballot, slot };
  return context.nodes.map((node) =>
    node === context.node
      ? send<Decision>(addressOf(node, 'replica'), { ...decision, batch, ...sizeMark(bytesOf(batch)) })
      : sendLazily<Decision>(addressOf(node, 'replica'), decision),
  );
}

function outcomeOf({ pvalue, preemptedBy }: CommanderContext): CommanderOutcome {
  if (preemptedBy !== undefined) return { kind: 'preempted', ballot: preemptedBy };
  return { kind: 'decided', slot: pvalue.slot };
}
