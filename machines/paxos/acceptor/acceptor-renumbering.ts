import { addressOf, nodeOf } from '../../../actors/core/address.ts';
import { type Effect, persist, send } from '../../../actors/core/effects.ts';
import { assertEvent } from '../../../actors/xstate/library.ts';
import { majorityOf } from '../../replication/sessions/batch.ts';
import { mergeIncarnations } from '../leader/ack-set.ts';
import type { CompareIncarnations, IncarnationsReport, Recorders } from '../messages.ts';
import type { AcceptorContext, Arguments, OnlyContext } from './acceptor-context.ts';
import { incarnationsOf } from './acceptor-lost-journal.ts';
import { incarnationsRecord } from './acceptor-records.ts';

/**
 * Renumbering of an acceptor for which another acceptor has recorded a higher incarnation.
 *
 * An interrupted recovery can leave its number with a minority, and the recovery that completes can choose a lower
 * one. The replies of that minority then cancel this acceptor's replies (ack-set.ts), until it adopts the higher
 * number. A majority must record the number first. Otherwise, a recovery after the next loss could choose it again,
 * and would not cancel the replies of this incarnation.
 *
 * An `AckSet` cannot count that majority, because two acceptors that both need a new number would wait for each other.
 * Instead, each recorder must reply again in the same incarnation, to a request that lists all recorders. When that
 * list was first sent, they all had the number at the same time, so every later recovery learns it.
 */
export const actions = {
  /**
   * Sends the known incarnations to each acceptor that may not have reached its recorded number. While this acceptor
   * has not reached its own, it sends them to all.
   */
  compareIncarnations({ context }: OnlyContext): Effect[] {
    const { node, nodes, incarnation, incarnations, reportedIncarnations, recorders } = context;
    if (incarnations.size === 0) return [];
    const isBehind = incarnation < (incarnations.get(node) ?? 0);
    const message: CompareIncarnations = {
      type: 'compareIncarnations',
      ...incarnationsOf(context),
      ...(recorders && { recorders }),
    };
    return nodes
      .filter((other) => other !== node)
      .filter((other) => isBehind || (reportedIncarnations.get(other) ?? 0) < (incarnations.get(other) ?? 0))
      .map((other) => send(addressOf(other, 'acceptor'), message));
  },

  answerIncarnations({ context, event }: Arguments): Effect[] {
    assertEvent(event, 'compareIncarnations');
    const writes = record(context, event.incarnations);
    const { from, recorders } = event;
    return [
      ...writes,
      send<IncarnationsReport>(from, {
        type: 'incarnations',
        ...incarnationsOf(context),
        ...(recorders && { recorders }),
      }),
    ];
  },

  /** Notes another acceptor's incarnation, and adopts a higher number once a majority has recorded it. */
  noteIncarnations({ context, event }: Arguments): Effect[] {
    assertEvent(event, 'incarnations');
    const { node, nodes, confirmers } = context;
    context.reportedIncarnations = mergeIncarnations(context.reportedIncarnations, {
      [nodeOf(event.from)]: event.incarnation ?? 0,
    });
    const writes = record(context, event.incarnations);
    const incarnation = context.incarnations.get(node) ?? 0;
    if (incarnation <= context.incarnation || event.incarnations?.[node] !== incarnation) return writes;
    const [sender, senderIncarnation] = [nodeOf(event.from), event.incarnation ?? 0];
    const earlier =
      context.recorders?.incarnation === incarnation
        ? context.recorders.nodes
        : { [node]: context.incarnation };
    if (senderIncarnation < (earlier[sender] ?? 0)) return writes;
    const recorders: Recorders = { incarnation, nodes: { ...earlier, [sender]: senderIncarnation } };
    if (!areSame(recorders, context.recorders)) confirmers.clear();
    context.recorders = recorders;
    if (areSame(recorders, event.recorders)) confirmers.add(sender);
    if (confirmers.size + 1 < majorityOf(nodes.length)) return writes;
    context.incarnation = incarnation;
    context.recorders = undefined;
    return [persist(incarnationsRecord(incarnation, context.incarnations))];
  },
};

function record(context: AcceptorContext, reported: IncarnationsReport['incarnations'] = {}): Effect[] {
  const incarnations = mergeIncarnations(context.incarnations, reported);
  if (incarnations === context.incarnations) return [];
  context.incarnations = incarnations;
  return [persist(incarnationsRecord(context.incarnation, incarnations))];
}

function areSame({ incarnation, nodes }: Recorders, other: Recorders | undefined): boolean {
  if (other?.incarnation !== incarnation) return false;
  return Object.keys({ ...nodes, ...other.nodes }).every((node) => nodes[node] === other.nodes[node]);
}
