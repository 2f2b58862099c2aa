import { type Address, addressOf, nodeOf } from '../../../actors/core/address.ts';
import { type Effect, persist, send } from '../../../actors/core/effects.ts';
import { assertEvent } from '../../../actors/xstate/library.ts';
import type { ConfirmRead, WriteStore } from '../../replication/replica-messages.ts';
import { bytesOf } from '../../replication/sessions/batch.ts';
import { followsLatestRequest, probe, withRequest } from '../../shared/probes.ts';
import { highestBallot } from '../ballot.ts';
import { addAck, type Incarnations, isMajority, mergeIncarnations, NO_ACKS } from '../leader/ack-set.ts';
import type { AskIncarnation, KnownIncarnation, Readmit, Recollection, Recovered } from '../messages.ts';
import { supersedes } from '../rules/pmax.ts';
import type { AcceptorContext, Arguments, OnlyContext } from './acceptor-context.ts';
import {
  acceptedRecord,
  floorRecords,
  incarnationsRecord,
  loaded,
  promiseRecord,
} from './acceptor-records.ts';
import { FIRST_PAGE, isAwaited, isFirstPage, pageOf } from './pvalue-pages.ts';

/**
 * Recovery of an acceptor that has lost its journal, and with it promises and accepted pvalues that other
 * nodes rely on.
 *
 * 1. The acceptor starts a new incarnation.
 * 2. Other acceptors, the helpers, persist the new incarnation and send their state. They must form a
 * majority of all nodes. From then on, a reply from an earlier incarnation never counts toward the same
 * majority as a reply from a helper (ack-set.ts).
 * 3. The acceptor waits until the local replica has every slot that was decided earlier, because this node
 * may have been counted among the nodes that had applied those slots.
 */
export const actions = {
  /** Records the loss, so that recovery starts again if the node stops before it completes. */
  recordLostJournal({ context }: OnlyContext): Effect {
    return persist(incarnationsRecord(undefined, context.incarnations));
  },

  askIncarnation({ context }: OnlyContext): Effect[] {
    const { nonce } = context;
    return missingHelpers(context).map((acceptor) =>
      send<AskIncarnation>(acceptor, { type: 'askIncarnation', nonce }),
    );
  },

  answerAskIncarnation({ context, event }: Arguments): Effect {
    assertEvent(event, 'askIncarnation');
    const incarnation = context.incarnations.get(nodeOf(event.from)) ?? 0;
    return send<KnownIncarnation>(event.from, { type: 'knownIncarnation', nonce: event.nonce, incarnation });
  },

  handleKnownIncarnation({ context, event }: Arguments): void {
    assertEvent(event, 'knownIncarnation');
    context.helpers = addAck(context.helpers, { from: event.from });
    context.incarnation = Math.max(context.incarnation, event.incarnation);
  },

  beginIncarnation({ context }: OnlyContext): void {
    context.incarnation += 1;
    context.helpers = NO_ACKS;
  },

  askReadmission({ context }: OnlyContext): Effect[] {
    return missingHelpers(context).map((acceptor) =>
      isFirstPage(context.cursors.get(acceptor))
        ? askHelper(context, acceptor)
        : probe(context.requests, acceptor),
    );
  },

  askHelperAgain: ({ context, event }: Arguments): Effect => askHelper(context, event.from),

  /**
   * Persists the sender's new incarnation before replying, so that every later reply from this acceptor also
   * reports it.
   */
  readmit({ context, event }: Arguments): Effect[] {
    assertEvent(event, 'readmit');
    context.incarnations = mergeIncarnations(context.incarnations, {
      [nodeOf(event.from)]: event.incarnation,
    });
    const { ballot, floor, incarnation, incarnations } = context;
    return [
      persist(incarnationsRecord(incarnation, incarnations)),
      send<Recollection>(event.from, {
        type: 'recollection',
        nonce: event.nonce,
        ballot,
        ...pageOf(context, event, floor),
        floor,
        ...incarnationsOf(context),
      }),
    ];
  },

  /**
   * Adopts a helper's promise, pvalues and floor where they are higher. A helper that has lost its own
   * journal since it replied is asked again.
   */
  mergeRecollection({ context, event }: Arguments): Effect | undefined {
    assertEvent(event, 'recollection');
    if (event.next === undefined) context.helpers = addAck(context.helpers, event);
    context.incarnations = context.helpers.incarnations;
    context.ballot = highestBallot(context.ballot, event.ballot);
    context.floor = Math.max(context.floor, event.floor);
    for (const pvalue of event.accepted) {
      const known = context.accepted.get(pvalue.slot);
      if (!supersedes(pvalue, known)) continue;
      context.acceptedBytes += bytesOf(pvalue.batch) - (known === undefined ? 0 : bytesOf(known.batch));
      context.accepted.set(pvalue.slot, pvalue);
    }
    if (event.next === undefined) return undefined;
    context.cursors.set(event.from, event.next);
    return askHelper(context, event.from);
  },

  /**
   * Asks the leaders for the last slot that may be decided, as for a linearizable read. Once that slot is
   * known, asks the replica to write its state immediately.
   */
  askDecided({ context }: OnlyContext): Effect[] {
    const { node, nodes, decidedUpTo, nonce, replica } = context;
    if (decidedUpTo !== undefined) return [send<WriteStore>(replica, { type: 'writeStore' })];
    const message: ConfirmRead = { type: 'confirmRead', ticket: ticketOf(nonce) };
    return nodes.filter((other) => other !== node).map((other) => send(addressOf(other, 'leader'), message));
  },

  noteDecided({ context, event }: Arguments): void {
    assertEvent(event, 'readConfirmed');
    context.decidedUpTo ??= event.index;
  },

  noteFloor({ context, event }: Arguments): void {
    assertEvent(event, 'collect');
    context.floor = Math.max(context.floor, event.floor);
  },

  noteReplicaProgress({ context, event }: Arguments): void {
    assertEvent(event, 'applied');
    context.replicaDurable = event.durable;
  },

  /** Completes the recovery. The adopted state is on disk before the acceptor replies to any ballot. */
  recover({ context }: OnlyContext): Effect[] {
    const { ballot, floor, incarnation, incarnations, accepted, node } = context;
    for (const [slot, { batch }] of accepted) {
      if (slot >= floor) continue;
      accepted.delete(slot);
      context.acceptedBytes -= bytesOf(batch);
    }
    context.keptFrom = floor;
    context.cached.clear();
    for (const slot of accepted.keys()) context.cached.add(slot);
    return [
      persist(
        promiseRecord(ballot),
        ...floorRecords(floor, []),
        ...[...accepted.values()].map((pvalue) => acceptedRecord(loaded(pvalue, context.readBatch))),
        incarnationsRecord(incarnation, incarnations),
      ),
      send<Recovered>(addressOf(node, 'leader'), { type: 'recovered', ballot, floor, incarnation }),
    ];
  },
};

export const guards = {
  hasLostJournal: ({ context }: OnlyContext) => context.hasLostJournal,
  hasHelperMajority: ({ context }: OnlyContext) => isMajority(context.helpers, context.nodes),
  isForThisIncarnation: ({ context, event }: Arguments) =>
    'nonce' in event
      ? event.nonce === context.nonce
      : event.type === 'readConfirmed' && event.ticket === ticketOf(context.nonce),
  isAwaitedPage: ({ context, event }: Arguments) =>
    event.type === 'recollection' && isAwaited(event, context.cursors.get(event.from)),
  isPageLost: ({ context, event }: Arguments) =>
    event.type === 'probeReply' &&
    !context.helpers.answered.has(nodeOf(event.from)) &&
    followsLatestRequest(context.requests, event),
  /**
   * The replica must also have every slot below the floor, because acceptors discard those slots and rely on
   * the replicas to have them.
   */
  isReplicaRestored: ({ context: { replicaDurable, floor, decidedUpTo } }: OnlyContext) =>
    decidedUpTo !== undefined && replicaDurable >= Math.max(decidedUpTo, floor - 1),
};

/** Returns the reply fields that report the incarnations known to this acceptor. */
export function incarnationsOf({ incarnation, incarnations }: AcceptorContext): Incarnations {
  return {
    ...(incarnation === 0 ? {} : { incarnation }),
    ...(incarnations.size === 0 ? {} : { incarnations: Object.fromEntries(incarnations) }),
  };
}

function askHelper(context: AcceptorContext, acceptor: Address): Effect {
  const { nonce, incarnation, cursors } = context;
  context.requests = withRequest(context.requests, acceptor);
  return send<Readmit>(acceptor, {
    type: 'readmit',
    nonce,
    incarnation,
    cursor: cursors.get(acceptor) ?? FIRST_PAGE,
  });
}

function missingHelpers({ node, nodes, helpers }: AcceptorContext): Address[] {
  return nodes
    .filter((other) => other !== node && !helpers.answered.has(other))
    .map((other) => addressOf(other, 'acceptor'));
}

function ticketOf(nonce: number): string {
  return `recovery ${nonce}`;
}
