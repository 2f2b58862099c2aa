import { type Address, nodeOf } from '../../actors/core/address.ts';
import { type Effect, persist, send } from '../../actors/core/effects.ts';
import { assertEvent } from '../../actors/xstate/library.ts';
import { commitUpTo } from './delivery-and-compaction.ts';
import { storeEntries } from './follower-append-entries.ts';
import { configurationIndex, entriesFrom, termAt } from './log.ts';
import type { Fetch, Fetched, NeedSnapshot, SendSnapshot } from './messages.ts';
import type { Arguments, ServerContext } from './server-context.ts';

/**
 * Catch-up without the leader. In a partial partition, a server may reach other followers but not the leader,
 * and those followers elect no new leader while the current one is active. In the thesis, such a server falls
 * behind. Here it fetches committed entries from the followers. Any server is a safe source, because a
 * committed entry is in the log of every later leader (section 3.6.3).
 */
export const actions = {
  fetchCommitted({ context, event }: Arguments): Effect[] {
    const { log } = context;
    const { commitIndex } = log;
    const term = termAt(log, commitIndex);
    if (term === undefined || awaitsFetched(context, event.from)) return [];
    context.lastFetch = { peer: event.from, index: commitIndex, sinceMs: context.clock.now() };
    return [send<Fetch>(event.from, { type: 'fetch', previous: { index: commitIndex, term } })];
  },

  answerFetch({ context, event }: Arguments): Effect[] {
    assertEvent(event, 'fetch');
    // The snapshot of another server is safer than this log, which a deploy may have given other results.
    const { agreement } = context;
    if (agreement?.isSource === false && !agreement.isLastResortAfter(event.previous.index)) return [];
    const { log, term, replica, settings } = context;
    const commit = log.commitIndex;
    const { previous } = event;
    if (previous.index >= commit) return [];
    if (previous.index < log.base.index) {
      const message: SendSnapshot = { type: 'sendSnapshot', to: nodeOf(event.from), applied: previous.index };
      return [send(replica, message)];
    }
    const entries = entriesFrom(log, previous.index + 1, commit, settings.catchUpBytesMax, context.readEntry);
    return [send<Fetched>(event.from, { type: 'fetched', term, previous, entries, commit })];
  },

  appendFetched({ context, event }: Arguments): Effect[] {
    assertEvent(event, 'fetched');
    const { previous, entries, commit } = event;
    // A reply to an older request may start beyond the commit index.
    if (previous.index > context.log.commitIndex) return [];
    const { writes, match } = storeEntries(context, previous.index, entries);
    // The sender's commit index says nothing about the entries of this server's leader. It may come from a snapshot,
    // which a leader of a later term has committed.
    if (context.leader === undefined) context.leaderCommit = Math.max(context.leaderCommit, commit);
    return [...(writes.length === 0 ? [] : [persist(...writes)]), ...commitUpTo(context, match)];
  },

  /**
   * Requests a snapshot if the replica's state was lost and the entries needed to rebuild it are already
   * compacted. Without a leader, the server asks a candidate, because its own log may be the only one that can win an
   * election.
   */
  askSnapshot({ context, event }: Arguments): Effect[] {
    const { deliveredIndex, log, clock, settings } = context;
    const nowMs = clock.now();
    if (deliveredIndex >= log.base.index || nowMs - context.askedSnapshotMs < settings.snapshotIdleMs)
      return [];
    context.askedSnapshotMs = nowMs;
    return [send<NeedSnapshot>(event.from, { type: 'needSnapshot', applied: deliveredIndex })];
  },

  answerNeedSnapshot({ context, event }: Arguments): Effect {
    assertEvent(event, 'needSnapshot');
    const message: SendSnapshot = {
      type: 'sendSnapshot',
      to: nodeOf(event.from),
      applied: event.applied,
    };
    return send(context.replica, message);
  },
};

/**
 * Returns whether the entries that were last requested may still be on their way, although `peer` has just replied to a
 * pre-vote. A reply from the same peer would have been queued behind those entries, but one from another peer proves
 * nothing.
 */
function awaitsFetched({ lastFetch, log, clock, settings }: ServerContext, peer: Address): boolean {
  if (lastFetch?.index !== log.commitIndex) return false;
  const waitMs = peer === lastFetch.peer ? settings.retryMs : settings.snapshotIdleMs;
  return clock.now() - lastFetch.sinceMs < waitMs;
}

export const guards = {
  hasLeader: ({ context }: Arguments) => context.leader !== undefined,
  /** True if the sender has a newer committed configuration that does not include this server. */
  isKnownRemoved: ({ context, event }: Arguments) =>
    event.type === 'preVoteReply' &&
    !event.isMember &&
    event.commit > context.log.commitIndex &&
    event.commit >= configurationIndex(context.log),
  isSenderAhead: ({ context, event }: Arguments) =>
    event.type === 'preVoteReply' && !event.granted && event.commit > context.log.commitIndex,
};
