import { type Address, addressOf, nodeOf, type Received } from '../../../actors/core/address.ts';
import { awaitDurable, type Effect, send } from '../../../actors/core/effects.ts';
import { and, assertEvent, assign, setup } from '../../../actors/xstate/library.ts';
import { followsLatestRequest, NO_REQUESTS, probe, type Requests, withRequest } from '../../shared/probes.ts';
import type { Statechart } from '../../shared/statechart.ts';
import { type Cursor, FIRST_PAGE, isAwaited, isFirstPage } from '../acceptor/pvalue-pages.ts';
import { type Ballot, compareBallots, type Pvalue, type Slot } from '../ballot.ts';
import type { P1a, P1b, Scouted, ScoutMessage } from '../messages.ts';
import { pmax } from '../rules/pmax.ts';
import { preempts } from '../rules/preemption.ts';
import { type AckSet, addAck, isMajority, NO_ACKS } from './ack-set.ts';

export interface ScoutInput {
  readonly ballot: Ballot;
  /** All nodes of the cluster. Each node runs an acceptor. */
  readonly nodes: readonly string[];
  /** The first slot for which to request pvalues. The leader's own replica has applied the earlier slots. */
  readonly fromSlot: Slot;
  readonly retryMs: number;
  /** The role that is notified of each page. */
  readonly leader: Address;
  /** Set if the leader assigns only ids that it has reserved. */
  readonly reservesIds?: true;
}

/** What a majority of acceptors reports about the ids that earlier leaders may have assigned. */
export interface ReservedIds {
  /** All ids below this value are reserved. */
  readonly idsBelow: number;
  /**
   * False if some acceptor has no record of reserved ids. Other ids may then have been derived from ballots.
   */
  readonly areAllReserved: boolean;
}

/** The outcome of phase 1. */
export type ScoutOutcome =
  | {
      readonly kind: 'adopted';
      readonly ballot: Ballot;
      /** For each slot, the pvalue with the highest ballot (pmax in PMMC). */
      readonly accepted: ReadonlyMap<Slot, Pvalue>;
      /** The highest floor that an acceptor reported. All slots below it are decided. */
      readonly floor: Slot;
      /** `accepted` contains every decided value at or above this slot, which may be below the floor. */
      readonly keptFrom: Slot;
      readonly ids: ReservedIds;
    }
  | { readonly kind: 'preempted'; readonly ballot: Ballot };

export interface ScoutContext extends ScoutInput {
  readonly promised: AckSet;
  /** The next page of pvalues to request from each acceptor. */
  readonly cursors: ReadonlyMap<Address, Cursor>;
  readonly requests: Requests;
  readonly accepted: ReadonlyMap<Slot, Pvalue>;
  readonly floor: Slot;
  readonly keptFrom: Slot;
  readonly ids: ReservedIds;
  readonly preemptedBy: Ballot | undefined;
}

type ScoutEvent = Received<ScoutMessage>;
interface Arguments {
  readonly context: ScoutContext;
  readonly event: ScoutEvent;
}

/**
 * The statechart of a scout (PMMC, figure 6). It runs phase 1 for one ballot: it asks the acceptors to adopt
 * the ballot and collects the pvalues that they have accepted.
 */
export const scout: Statechart<ScoutContext, ScoutEvent, ScoutInput, ScoutOutcome> = setup({
  types: {} as { context: ScoutContext; events: ScoutEvent; input: ScoutInput; output: ScoutOutcome },
  guards: {
    preempts: ({ context, event }: Arguments) =>
      event.type === 'p1b' && preempts(event.ballot, context.ballot),
    completesMajority: ({ context, event }: Arguments) =>
      promises(context, event) &&
      event.next === undefined &&
      isMajority(addAck(context.promised, event), context.nodes),
    /** True if no other node has promised, which suffices with flexible quorums. */
    isOnlyOwnPromise: ({ context: { ballot, nodes, promised }, event }: Arguments) =>
      nodes.length > 1 && promised.answered.size === 0 && nodeOf(event.from) === ballot.leader,
    hasNextPage: ({ context, event }: Arguments) => promises(context, event) && event.next !== undefined,
    promises: ({ context, event }: Arguments) => promises(context, event),
    isPageLost: ({ context, event }: Arguments) =>
      event.type === 'probeReply' &&
      !context.promised.answered.has(nodeOf(event.from)) &&
      followsLatestRequest(context.requests, event),
  },
  actions: {
    askAcceptors,
    noteRequest: assign({ requests: ({ context, event }) => withRequest(context.requests, event.from) }),
    askPage: ({ context, event }: Arguments) => sendP1a(context, event.from),
    reportPage: ({ context }: Arguments) => send<Scouted>(context.leader, { type: 'scouted' }),
    awaitOwnPromise: () => awaitDurable(0),
    gather: assign(({ context, event }) => {
      assertEvent(event, 'p1b');
      return mergeReply(context, event);
    }),
    notePreemption: assign(({ event }) => {
      assertEvent(event, 'p1b');
      return { preemptedBy: event.ballot };
    }),
  },
  delays: { retryMs: ({ context }: { context: ScoutContext }) => context.retryMs },
}).createMachine({
  id: 'scout',
  context: ({ input }) => ({
    ...input,
    promised: NO_ACKS,
    cursors: new Map(),
    requests: NO_REQUESTS,
    accepted: new Map(),
    floor: input.fromSlot,
    keptFrom: input.fromSlot,
    ids: { idsBelow: 0, areAllReserved: true },
    preemptedBy: undefined,
  }),
  initial: 'gathering',
  states: {
    gathering: {
      entry: 'askAcceptors',
      on: {
        p1b: [
          { guard: 'preempts', target: 'preempted', actions: 'notePreemption' },
          { guard: and(['isOnlyOwnPromise', 'completesMajority']), target: 'flushing', actions: 'gather' },
          { guard: 'completesMajority', target: 'adopted', actions: 'gather' },
          { guard: 'hasNextPage', actions: ['gather', 'noteRequest', 'askPage', 'reportPage'] },
          { guard: 'promises', actions: 'gather' },
        ],
        probeReply: { guard: 'isPageLost', actions: ['noteRequest', 'askPage'] },
      },
      after: { retryMs: { target: 'gathering', reenter: true } },
    },
    /**
     * A leader sends its proposals without waiting for a flush. So its ballot must be on its disk first, or it could use
     * the ballot again after a crash. A promise from another node proves that, but the local one does not.
     */
    flushing: { entry: 'awaitOwnPromise', on: { persisted: 'adopted' } },
    adopted: { type: 'final' },
    preempted: { type: 'final' },
  },
  output: ({ context }) => outcomeOf(context),
});

/**
 * Sends p1a after the flush. This node's own promise must be durable before another acceptor completes the
 * majority.
 */
function askAcceptors({ context }: { context: ScoutContext }): readonly Effect[] {
  const { nodes, promised, cursors, requests } = context;
  return nodes
    .filter((node) => !promised.answered.has(node))
    .map((node) => addressOf(node, 'acceptor'))
    .map((acceptor) =>
      isFirstPage(cursors.get(acceptor)) ? sendP1a(context, acceptor) : probe(requests, acceptor),
    );
}

function sendP1a({ ballot, fromSlot, reservesIds, cursors }: ScoutContext, acceptor: Address): Effect {
  const cursor = cursors.get(acceptor) ?? FIRST_PAGE;
  return send<P1a>(acceptor, {
    type: 'p1a',
    ballot,
    fromSlot,
    cursor,
    ...(reservesIds ? { reservesIds } : {}),
  });
}

/** Returns whether the reply promises this ballot, and is the page that the scout is waiting for. */
function promises({ ballot, cursors }: ScoutContext, event: ScoutEvent): event is Received<P1b> {
  if (event.type !== 'p1b') return false;
  return compareBallots(event.ballot, ballot) === 0 && isAwaited(event, cursors.get(event.from));
}

function mergeReply(context: ScoutContext, event: Received<P1b>): Partial<ScoutContext> {
  const accepted = pmax(context.accepted, event.accepted);
  const floor = Math.max(context.floor, event.floor);
  const keptFrom = Math.max(context.keptFrom, event.keptFrom ?? event.floor);
  const ids = {
    idsBelow: Math.max(context.ids.idsBelow, event.idsBelow ?? 0),
    areAllReserved: context.ids.areAllReserved && event.idsBelow !== undefined,
  };
  const merged = { accepted, floor, keptFrom, ids };
  if (event.next === undefined) return { ...merged, promised: addAck(context.promised, event) };
  return { ...merged, cursors: new Map(context.cursors).set(event.from, event.next) };
}

function outcomeOf({ ballot, accepted, floor, keptFrom, ids, preemptedBy }: ScoutContext): ScoutOutcome {
  if (preemptedBy !== undefined) return { kind: 'preempted', ballot: preemptedBy };
  return { kind: 'adopted', ballot, accepted, floor, keptFrom, ids };
}
