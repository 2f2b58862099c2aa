import { heldByAll } from '../versions/causality.ts';
import type { VectorClock } from '../versions/vector-clock.ts';
import { digestOf } from '../versions/write-set.ts';
import { type OnlyContext, othersOf, peerOf, type ReplicaContext } from './replica-context.ts';

/**
 * Actions that remove tombstones. Each server decides that alone. It waits for other servers only to spare them the
 * comparison of all versions (replica-sync.ts), and so not for long.
 */
export const actions = {
  /** Removes the tombstones that the other servers hold, except servers that have been unreachable for `absenceMs`. */
  collectShared({ context }: OnlyContext): void {
    const { state, settings, sending } = context;
    const peers = othersOf(context).map((other) => peerOf(context, other));
    const awaited = peers.filter(({ absentMs }) => absentMs < settings.absenceMs);
    const shared = heldByAll([state.held, ...awaited.map(({ held }) => held)]);
    const conditions = [
      digestOf(state.held.ranges),
      shared,
      [...sending.values()].map(({ nonce }) => nonce),
    ].join();
    if (conditions === context.collectedUnder) return;
    context.collectedUnder = conditions;
    collect(context, shared);
  },

  collectAll({ context }: OnlyContext): void {
    collect(context, context.state.held.clock);
  },
};

export const guards = {
  hasTombstones: ({ context }: OnlyContext) => context.state.versions.tombstones > 0,
  hasTooManyTombstones: ({ context: { state, settings, uncollectable } }: OnlyContext) =>
    state.versions.tombstones > uncollectable + Math.max(uncollectable, settings.tombstonesMax),
};

/** A transfer must be able to send a successor for each version that it has listed, so its keys keep their tombstones. */
function collect(context: ReplicaContext, upTo: VectorClock): void {
  const transfers = [...context.sending.values()];
  context.uncollectable = context.state.collect(upTo, (key) => {
    const listing = transfers.filter(({ keys }) => keys.has(key));
    for (const transfer of listing) transfer.keepsTombstones = true;
    return listing.length > 0;
  });
}
