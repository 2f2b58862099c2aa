import { addressOf, nodeOf } from '../../../actors/core/address.ts';
import { type Effect, persist, send } from '../../../actors/core/effects.ts';
import { assertEvent } from '../../../actors/xstate/library.ts';
import { majorityOf } from '../../replication/sessions/batch.ts';
import { mergeIncarnations } from '../leader/ack-set.ts';
import type { CompareLives, Lives, Recorders } from '../messages.ts';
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
 * list was first sent, they all had the number at once, so every later recovery learns it.
 */
export const actions = {
  /**
   * Sends the known incarnations to each acceptor that may not have reached its recorded number. While this acceptor
   * has not reached its own, it sends them to all.
   */
  compareLives({ context }: OnlyContext): Effect[] {
    const { node, nodes, life, lives, reportedLives, recorders } = context;
    if (lives.size === 0) return [];
    const isBehind = life < (lives.get(node) ?? 0);
    const message: CompareLives = {
      type: 'compareLives',
      ...incarnationsOf(context),
      ...(recorders && { recorders }),
    };
    return nodes
      .filter((other) => other !== node)
      .filter((other) => isBehind || (reportedLives.get(other) ?? 0) < (lives.get(other) ?? 0))
      .map((other) => send(addressOf(other, 'acceptor'), message));
  },

  answerLives({ context, event }: Arguments): Effect[] {
    assertEvent(event, 'compareLives');
    const writes = record(context, event.lives);
    const { from, recorders } = event;
    return [
      ...writes,
      send<Lives>(from, { type: 'lives', ...incarnationsOf(context), ...(recorders && { recorders }) }),
    ];
  },

  /** Notes another acceptor's incarnation, and adopts a higher number once a majority has recorded it. */
  noteLives({ context, event }: Arguments): Effect[] {
    assertEvent(event, 'lives');
    const { node, nodes, confirmers } = context;
    context.reportedLives = mergeIncarnations(context.reportedLives, {
      [nodeOf(event.from)]: event.life ?? 0,
    });
    const writes = record(context, event.lives);
    const life = context.lives.get(node) ?? 0;
    if (life <= context.life || event.lives?.[node] !== life) return writes;
    const [sender, senderLife] = [nodeOf(event.from), event.life ?? 0];
    const earlier = context.recorders?.life === life ? context.recorders.nodes : { [node]: context.life };
    if (senderLife < (earlier[sender] ?? 0)) return writes;
    const recorders: Recorders = { life, nodes: { ...earlier, [sender]: senderLife } };
    if (!areSame(recorders, context.recorders)) confirmers.clear();
    context.recorders = recorders;
    if (areSame(recorders, event.recorders)) confirmers.add(sender);
    if (confirmers.size + 1 < majorityOf(nodes.length)) return writes;
    context.life = life;
    context.recorders = undefined;
    return [persist(incarnationsRecord(life, context.lives))];
  },
};

function record(context: AcceptorContext, reported: Lives['lives'] = {}): Effect[] {
  const lives = mergeIncarnations(context.lives, reported);
  if (lives === context.lives) return [];
  context.lives = lives;
  return [persist(incarnationsRecord(context.life, lives))];
}

function areSame({ life, nodes }: Recorders, other: Recorders | undefined): boolean {
  if (other?.life !== life) return false;
  return Object.keys({ ...nodes, ...other.nodes }).every((node) => nodes[node] === other.nodes[node]);
}
