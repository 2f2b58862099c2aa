import { addressOf } from '../../../actors/core/address.ts';
import { type Effect, persist, send, sendEarly } from '../../../actors/core/effects.ts';
import { and, assertEvent, setup } from '../../../actors/xstate/library.ts';
import type { WriteStore } from '../../replication/replica-messages.ts';
import { bytesOf } from '../../replication/sessions/batch.ts';
import { answerProbe, NO_REQUESTS } from '../../shared/probes.ts';
import type { Statechart } from '../../shared/statechart.ts';
import { compareBallots, LOWEST_BALLOT, type Pvalue, type Slot } from '../ballot.ts';
import { NO_ACKS } from '../leader/ack-set.ts';
import type { Accepted, P1b, P2b, ReadAck } from '../messages.ts';
import { preempts } from '../rules/preemption.ts';
import { mayAccept, mayPromise } from '../rules/promise-and-accept.ts';
import * as cache from './acceptor-cache.ts';
import type { AcceptorContext, AcceptorEvent, AcceptorInput, Arguments } from './acceptor-context.ts';
import * as lostJournal from './acceptor-lost-journal.ts';
import {
  ACCEPTED_SLOTS_MAX,
  acceptedRecord,
  floorRecords,
  idsRecord,
  promiseRecord,
} from './acceptor-records.ts';
import * as renumbering from './acceptor-renumbering.ts';
import { pageOf } from './pvalue-pages.ts';
import { hasRoom } from './room.ts';

/**
 * The statechart of a Paxos acceptor (PMMC, figure 4). It promises increasing ballots and accepts pvalues
 * unless it has promised a higher ballot. Promises and pvalues are on disk before the reply is sent. If a
 * restart lost either, two different commands could be decided for one slot.
 */
export const acceptor: Statechart<AcceptorContext, AcceptorEvent, AcceptorInput> = setup({
  types: {} as { context: AcceptorContext; events: AcceptorEvent; input: AcceptorInput },
  guards: {
    ...lostJournal.guards,
    outranks: ({ context, event }: Arguments) =>
      'ballot' in event && mayPromise(event.ballot, context.ballot),
    mayAccept: ({ context, event }: Arguments) =>
      event.type === 'p2a' && mayAccept(event.ballot, context.ballot) && hasRoom(context, event),
    isFull: ({ context, event }: Arguments) =>
      event.type === 'p2a' && mayAccept(event.ballot, context.ballot) && !hasRoom(context, event),
  },
  actions: {
    ...lostJournal.actions,
    ...renumbering.actions,
    ...cache.actions,
    answerProbe,
    promise,
    accept,
    askForRoom,
    answerP1a,
    answerP2a,
    answerReadCheck,
    collect,
    dropUnneeded,
  },
  delays: { retryMs: ({ context }: Pick<Arguments, 'context'>) => context.settings.retryMs },
}).createMachine({
  id: 'acceptor',
  context: ({ input }) => ({
    node: input.node,
    nodes: input.nodes,
    replica: addressOf(input.node, 'replica'),
    settings: input.settings,
    ballot: input.records.ballot,
    accepted: new Map(input.records.accepted.map((pvalue) => [pvalue.slot, pvalue])),
    cached: new Set(input.records.accepted.map(({ slot }) => slot)),
    unloading: [],
    readBatch: input.readBatch,
    acceptedBytes: input.records.accepted
      .filter(({ slot }) => slot >= input.records.floor)
      .reduce((bytes, { batch }) => bytes + bytesOf(batch), 0),
    floor: input.records.floor,
    keptFrom: input.records.keptFrom,
    neededFrom: 1,
    idsBelow: input.records.idsBelow,
    incarnation: input.records.incarnation,
    incarnations: input.records.incarnations,
    reportedIncarnations: new Map(),
    recorders: undefined,
    confirmers: new Set<string>(),
    hasLostJournal: input.hasLostJournal,
    nonce: input.nonce,
    helpers: NO_ACKS,
    cursors: new Map(),
    requests: NO_REQUESTS,
    decidedUpTo: undefined,
    replicaDurable: 0,
  }),
  initial: 'starting',
  states: {
    starting: {
      always: [
        { guard: 'hasLostJournal', target: 'lostJournal' },
        { guard: ({ context }) => context.ballot.round === LOWEST_BALLOT.round, target: 'uncommitted' },
        { target: 'promised' },
      ],
    },
    /**
     * The journal is lost. The acceptor ignores all ballots until it has recovered
     * (acceptor-lost-journal.ts).
     */
    lostJournal: {
      initial: 'beginning',
      entry: 'recordLostJournal',
      states: {
        beginning: {
          initial: 'asking',
          states: {
            asking: { entry: 'askIncarnation', after: { retryMs: { target: 'asking', reenter: true } } },
          },
          always: { guard: 'hasHelperMajority', target: 'recollecting', actions: 'beginIncarnation' },
          on: { knownIncarnation: { guard: 'isForThisIncarnation', actions: 'handleKnownIncarnation' } },
        },
        recollecting: {
          initial: 'asking',
          states: {
            asking: { entry: 'askReadmission', after: { retryMs: { target: 'asking', reenter: true } } },
          },
          always: { guard: 'hasHelperMajority', target: 'repairing' },
          on: {
            recollection: {
              guard: and(['isForThisIncarnation', 'isAwaitedPage']),
              actions: 'mergeRecollection',
            },
            probeReply: { guard: 'isPageLost', actions: 'askHelperAgain' },
          },
        },
        repairing: {
          initial: 'asking',
          states: {
            asking: { entry: 'askDecided', after: { retryMs: { target: 'asking', reenter: true } } },
          },
          always: { guard: 'isReplicaRestored', target: '#acceptor.promised', actions: 'recover' },
          on: { readConfirmed: { guard: 'isForThisIncarnation', actions: 'noteDecided' } },
        },
      },
      on: { applied: { actions: 'noteReplicaProgress' }, collect: { actions: 'noteFloor' }, '*': {} },
    },
    /** The acceptor has not promised any ballot. */
    uncommitted: {},
    /** The acceptor has promised a ballot, but has accepted nothing in it yet. */
    promised: {},
    /** The acceptor has accepted pvalues of the promised ballot. */
    accepting: {},
  },
  on: {
    p1a: [
      { guard: 'outranks', target: '.promised', actions: ['promise', 'answerP1a'] },
      { actions: 'answerP1a' },
    ],
    p2a: [
      { guard: 'mayAccept', target: '.accepting', actions: ['accept', 'answerP2a'] },
      // Send no reply. The commander retries, and there may be room by then.
      { guard: 'isFull', actions: 'askForRoom' },
      { actions: 'answerP2a' },
    ],
    readCheck: { actions: 'answerReadCheck' },
    collect: { actions: 'collect' },
    applied: { actions: ['chooseUnloaded', 'compareIncarnations'] },
    needed: { actions: 'dropUnneeded' },
    persisted: { actions: 'unload' },
    askIncarnation: { actions: 'answerAskIncarnation' },
    readmit: { actions: 'readmit' },
    compareIncarnations: { actions: 'answerIncarnations' },
    incarnations: { actions: 'noteIncarnations' },
    probe: { actions: 'answerProbe' },
  },
});

/**
 * Asks the replicas to write their stores, which raises the floor. They may see no reason of their own, because the
 * acceptor can be full of values that were never decided.
 */
function askForRoom({ context, event }: Arguments): Effect[] {
  assertEvent(event, 'p2a');
  // Paxos Commit has no replicas. Its leader settles a vote that is overdue.
  if (event.learner !== undefined || event.isSettling) return [];
  return context.nodes.map((node) => send<WriteStore>(addressOf(node, 'replica'), { type: 'writeStore' }));
}

function promise({ context, event }: Arguments): Effect {
  assertEvent(event, 'p1a');
  context.ballot = event.ballot;
  if (event.reservesIds || context.idsBelow === undefined) return persist(promiseRecord(event.ballot));
  context.idsBelow = undefined;
  return persist(promiseRecord(event.ballot), idsRecord(undefined));
}

function accept({ context, event }: Arguments): readonly Effect[] {
  assertEvent(event, 'p2a');
  const { ballot, slot, batch, idsBelow = 0 } = event;
  const effects: Effect[] = [];
  if (idsBelow > (context.idsBelow ?? 0)) {
    context.idsBelow = idsBelow;
    effects.push(persist(idsRecord(idsBelow)));
  }
  if (mayPromise(ballot, context.ballot)) {
    context.ballot = ballot;
    effects.push(persist(promiseRecord(ballot)));
  }
  // A slot below the floor is already decided. If the link from the leader is slow, the local replica has not applied
  // it yet, and the ballot shows whether this is the decided batch (PMMC, invariant C2).
  if (slot < context.floor)
    return [
      ...effects,
      send<Accepted>(context.replica, { type: 'accepted', ballot, slot, batch, isUnstored: true }),
    ];
  const before = context.accepted.get(slot);
  // A duplicate request: the earlier reply may have been lost.
  if (before !== undefined && compareBallots(before.ballot, ballot) === 0) return effects;
  const pvalue: Pvalue = { ballot, slot, batch };
  // The new record overwrites the record of an older slot in the ring.
  const replaced = slot - ACCEPTED_SLOTS_MAX;
  if (replaced >= context.keptFrom) effects.push(dropBelow(context, replaced + 1));
  context.acceptedBytes += bytesOf(batch) - (before === undefined ? 0 : bytesOf(before.batch));
  context.accepted.set(slot, pvalue);
  context.cached.add(slot);
  effects.push(persist(acceptedRecord(pvalue)));
  effects.push(send<Accepted>(context.replica, { type: 'accepted', ...pvalue }));
  return effects;
}

function answerP1a({ context, event }: Arguments): Effect {
  assertEvent(event, 'p1a');
  // Omit the pvalues for a preempted scout. It does not need them, and they can total many megabytes.
  const isPromised = compareBallots(context.ballot, event.ballot) === 0;
  const keptFrom = context.settings.slotsRecalled === undefined ? context.floor : context.keptFrom;
  return send<P1b>(event.from, {
    type: 'p1b',
    ballot: context.ballot,
    ...(isPromised
      ? pageOf(context, event, Math.max(event.fromSlot, keptFrom))
      : { cursor: event.cursor, accepted: [] }),
    floor: context.floor,
    ...(keptFrom < context.floor ? { keptFrom } : {}),
    ...(context.idsBelow === undefined ? {} : { idsBelow: context.idsBelow }),
    ...lostJournal.incarnationsOf(context),
  });
}

function answerP2a({ context, event }: Arguments): Effect {
  assertEvent(event, 'p2a');
  const { ballot } = context;
  const { slot, learner = event.from } = event;
  return send<P2b>(learner, { type: 'p2b', ballot, slot, ...lostJournal.incarnationsOf(context) });
}

function answerReadCheck({ context, event }: Arguments): Effect {
  assertEvent(event, 'readCheck');
  const ack: ReadAck = { type: 'readAck', ballot: context.ballot, round: event.round };
  // Unless a higher ballot was promised, the reply depends on no persistent state and need not wait for the
  // flush.
  return preempts(context.ballot, event.ballot) ? send(event.from, ack) : sendEarly(event.from, ack);
}

function collect({ context, event }: Arguments): Effect | undefined {
  assertEvent(event, 'collect');
  const { floor, accepted, settings } = context;
  if (event.floor <= floor) return undefined;
  for (const { slot, batch } of accepted.values()) {
    if (slot >= floor && slot < event.floor) context.acceptedBytes -= bytesOf(batch);
  }
  context.floor = event.floor;
  const { slotsRecalled } = settings;
  return dropBelow(
    context,
    slotsRecalled === undefined ? cache.firstKept(context) : event.floor - slotsRecalled,
  );
}

function dropUnneeded({ context, event }: Arguments): Effect | undefined {
  assertEvent(event, 'needed');
  context.neededFrom = event.fromSlot;
  const first = cache.firstKept(context);
  return first > context.keptFrom ? dropBelow(context, first) : undefined;
}

/** Drops the slots below `slot`, all of which are decided. */
function dropBelow(context: AcceptorContext, slot: Slot): Effect {
  const { accepted, floor, settings } = context;
  context.keptFrom = Math.max(context.keptFrom, slot);
  const dropped = [...accepted.values()].filter((pvalue) => pvalue.slot < context.keptFrom);
  for (const pvalue of dropped) {
    accepted.delete(pvalue.slot);
    context.cached.delete(pvalue.slot);
  }
  const keptFrom =
    settings.slotsRecalled === undefined && context.keptFrom >= floor ? undefined : context.keptFrom;
  return persist(...floorRecords(floor, dropped, keptFrom));
}
