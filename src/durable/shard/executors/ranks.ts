import { RANK, type Rank } from '../../messages/executor-messages.ts';
import type { ShardClock } from '../clock.ts';
import type { Replies } from '../responses/replies.ts';
import type { Streams } from '../responses/streams.ts';
import type { ManagedActor } from '../state/managed-actor.ts';

/** Returns the rank of the tasks that an actor gets now. */
export type RankOf = (actor: ManagedActor) => Rank;

export function ranking(streams: Streams, replies: Replies, clock: ShardClock): RankOf {
  return (actor) => {
    const nowMs = clock.now();
    if (!actor.usage.isBackgroundAt(nowMs)) return RANK.called;
    if (actor.usage.isSignalledAt(nowMs) || actor.record?.watchers.length) return RANK.awaited;
    return streams.hasSubscribers(actor.name) || replies.isAwaited(actor.name) ? RANK.awaited : RANK.stored;
  };
}
