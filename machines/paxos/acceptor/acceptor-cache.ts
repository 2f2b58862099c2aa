import { awaitDurable, type Effect, send } from '../../../actors/core/effects.ts';
import { assertEvent } from '../../../actors/xstate/library.ts';
import { bytesOf, isLoaded } from '../../replication/sessions/batch.ts';
import type { Pvalue, Slot } from '../ballot.ts';
import type { Unloading } from '../messages.ts';
import type { AcceptorContext, Arguments } from './acceptor-context.ts';
import { ACCEPTED_SLOTS_MAX } from './acceptor-records.ts';

/** The fraction of an acceptor's capacity used to retain slots below the floor for lagging replicas. */
const KEPT_SHARE = 3 / 8;
export const KEPT_SLOTS_MAX = ACCEPTED_SLOTS_MAX * KEPT_SHARE;

/**
 * Drops batches from memory once their pvalues are applied and on disk, because they are rarely needed again.
 * The acceptor and the local replica then read them from the journal.
 */
export const actions = {
  chooseUnloaded({ context, event }: Arguments): Effect | undefined {
    assertEvent(event, 'applied');
    const { accepted, cached, settings, readBatch } = context;
    if (readBatch === undefined || settings.logCacheBytes === undefined || context.unloading.length > 0)
      return undefined;
    const applied = [...cached]
      .filter((slot) => slot <= event.slot)
      .map((slot) => accepted.get(slot) as Pvalue);
    if (applied.reduce((bytes, { batch }) => bytes + bytesOf(batch), 0) <= settings.logCacheBytes)
      return undefined;
    context.unloading = applied;
    return awaitDurable(0);
  },

  unload({ context }: Arguments): Effect {
    const { accepted, cached, keptFrom } = context;
    // Skip pvalues that were replaced in the meantime, because the replacement may not be on disk yet.
    const pvalues = context.unloading.filter((pvalue) => accepted.get(pvalue.slot) === pvalue);
    context.unloading = [];
    for (const { ballot, slot, batch } of pvalues) {
      accepted.set(slot, { ballot, slot, batch: { bytes: bytesOf(batch) } });
      cached.delete(slot);
    }
    return send<Unloading>(context.replica, { type: 'unloading', pvalues, keptFrom });
  },
};

/**
 * Returns the first slot to retain. Below the floor, the acceptor retains the most recent slots that some
 * replica still needs and that the local replica no longer has in memory.
 */
export function firstKept({ accepted, floor, keptFrom, neededFrom, settings }: AcceptorContext): Slot {
  let first = floor;
  let room = settings.acceptedBytesMax * KEPT_SHARE;
  for (let slot = floor - 1; slot >= Math.max(keptFrom, neededFrom, floor - KEPT_SLOTS_MAX); slot--) {
    const pvalue = accepted.get(slot);
    if (pvalue === undefined) continue;
    room -= bytesOf(pvalue.batch);
    if (room < 0) break;
    if (!isLoaded(pvalue)) first = slot;
  }
  return first;
}
