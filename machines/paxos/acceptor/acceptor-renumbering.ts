import { addressOf, nodeOf } from '../../../actors/core/address.ts';
import { type Effect, persist, send } from '../../../actors/core/effects.ts';
import { assertEvent } from '../../../actors/xstate/library.ts';
import { addAck, isMajority, mergeIncarnations, NO_ACKS } from '../leader/ack-set.ts';
import type { CompareLives, Lives } from '../messages.ts';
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
 */
export const actions = {
  /**
   * Sends the known incarnations to each acceptor that may not have reached its recorded number. While this acceptor
   * has not reached its own, it sends them to all.
   */
  compareLives({ context }: OnlyContext): Effect[] {
    const { node, nodes, life, lives, reportedLives } = context;
    if (lives.size === 0) return [];
    const isBehind = life < (lives.get(node) ?? 0);
    const message: CompareLives = { type: 'compareLives', ...incarnationsOf(context) };
    return nodes
      .filter((other) => other !== node)
      .filter((other) => isBehind || (reportedLives.get(other) ?? 0) < (lives.get(other) ?? 0))
      .map((other) => send(addressOf(other, 'acceptor'), message));
  },

  answerLives({ context, event }: Arguments): Effect[] {
    assertEvent(event, 'compareLives');
    const writes = record(context, event.lives);
    return [...writes, send<Lives>(event.from, { type: 'lives', ...incarnationsOf(context) })];
  },

  /** Notes another acceptor's incarnation, and adopts a higher number once a majority has recorded it. */
  noteLives({ context, event }: Arguments): Effect[] {
    assertEvent(event, 'lives');
    const { node, nodes } = context;
    context.reportedLives = mergeIncarnations(context.reportedLives, {
      [nodeOf(event.from)]: event.life ?? 0,
    });
    const writes = record(context, event.lives);
    const life = context.lives.get(node) ?? 0;
    if (life <= context.life || event.lives?.[node] !== life) return writes;
    const earlier = context.recorders.lives.get(node) === life ? context.recorders : NO_ACKS;
    const own = { ...incarnationsOf(context), life, from: addressOf(node, 'acceptor') };
    context.recorders = addAck(addAck(earlier, own), event);
    if (!isMajority(context.recorders, nodes)) return writes;
    context.life = life;
    return [persist(incarnationsRecord(life, context.lives))];
  },
};

function record(context: AcceptorContext, reported: Lives['lives'] = {}): Effect[] {
  const lives = mergeIncarnations(context.lives, reported);
  if (lives === context.lives) return [];
  context.lives = lives;
  return [persist(incarnationsRecord(context.life, lives))];
}
