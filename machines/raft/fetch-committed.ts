import { type Address, nodeOf } from '../../actors/core/address.ts';
import { type Effect, persist, send } from '../../actors/core/effects.ts';
import { WORK } from '../../actors/core/timeouts.ts';
import { assertEvent } from '../../actors/xstate/library.ts';
import { membersOf, nodeOfMember } from './configuration.ts';
import { commitUpTo } from './delivery-and-compaction.ts';
import { storeEntries } from './follower-append-entries.ts';
import {
  configurationIndex,
  configurationOf,
  entriesFrom,
  type Log,
  lastPosition,
  type Position,
  termAt,
} from './log.ts';
import type { Fetch, Fetched, NeedSnapshot, SendSnapshot } from './messages.ts';
import { type Arguments, type ServerContext, serverOf } from './server-context.ts';

/**
 * Catch-up without the leader. In a partial partition, a server may reach other followers but not the leader,
 * and those followers elect no new leader while the current one is active. In the thesis, such a server falls
 * behind. Here it fetches committed entries from the followers. Any server is a safe source, because a
 * committed entry is in the log of every later leader (section 3.6.3).
 */
export const actions = {
  fetchCommitted: ({ context, event }: Arguments): Effect[] => fetchFrom(context, event.from),

  /** Fetches from the other followers in turn, while the leader keeps reporting that this server's replies do not arrive. */
  fetchIfUnheard({ context, event }: Arguments): Effect[] {
    assertEvent(event, 'heartbeat');
    const { log, node, leader, settings, timeouts } = context;
    context.unheardRounds = event.isUnheard ? context.unheardRounds + 1 : 0;
    if (context.unheardRounds === 0) return [];
    const roundsPerPeer = Math.ceil(timeouts.limitMs(WORK, settings.snapshotIdleMs) / settings.heartbeatMs);
    const turn = Math.floor(context.unheardRounds / roundsPerPeer);
    const others = membersOf(configurationOf(log)).filter(
      (other) => ![node, leader].includes(nodeOfMember(other)),
    );
    if (turn === 0 || others.length === 0) return [];
    return fetchFrom(context, serverOf(others[turn % others.length]!));
  },

  answerFetch({ context, event }: Arguments): Effect[] {
    assertEvent(event, 'fetch');
    // The snapshot of another server is safer than this log, which a deploy may have given other results.
    const { agreement } = context;
    if (agreement?.isSource === false && !agreement.isLastResortAfter(event.previous.index)) return [];
    const { log, term, replica, settings } = context;
    const commit = log.commitIndex;
    if (event.previous.index >= commit) return [];
    const previous = event.previous.index >= log.base.index ? event.previous : likelyMatch(log, event.last);
    if (previous === undefined) {
      const message: SendSnapshot = {
        type: 'sendSnapshot',
        to: nodeOf(event.from),
        applied: event.previous.index,
      };
      return [send(replica, message)];
    }
    const entries = entriesFrom(log, previous.index + 1, commit, settings.catchUpBytesMax, context.readEntry);
    return [send<Fetched>(event.from, { type: 'fetched', term, previous, entries, commit })];
  },

  appendFetched({ context, event }: Arguments): Effect[] {
    assertEvent(event, 'fetched');
    const { previous, entries, commit } = event;
    const { commitIndex } = context.log;
    const term = termAt(context.log, previous.index);
    // Beyond the commit index, only the term shows that this log has the committed entries (Log Matching).
    if (previous.index > commitIndex && term !== previous.term)
      return term === undefined
        ? []
        : [send<NeedSnapshot>(event.from, { type: 'needSnapshot', applied: commitIndex })];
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

function fetchFrom(context: ServerContext, peer: Address): Effect[] {
  const { log } = context;
  const { commitIndex } = log;
  const term = termAt(log, commitIndex);
  if (term === undefined || awaitsFetched(context, peer)) return [];
  context.lastFetch = { peer, index: commitIndex, sinceMs: context.clock.now() };
  return [
    send<Fetch>(peer, { type: 'fetch', previous: { index: commitIndex, term }, last: lastPosition(log) }),
  ];
}

/**
 * Returns a committed position that a log which ends at `last` probably contains, or undefined if that log ends before this
 * one begins. A restarted server has a low commit index, although it may hold every entry.
 */
function likelyMatch(log: Log, last: Position): Position | undefined {
  if (last.index < log.base.index || last.term < log.base.term) return undefined;
  if (termAt(log, last.index) !== last.term) return log.base;
  const index = Math.min(last.index, log.commitIndex);
  return { index, term: termAt(log, index)! };
}

/**
 * Returns whether the entries that were last requested may still be on their way, although `peer` has just replied to a
 * pre-vote. A reply from the same peer would have been queued behind those entries, but one from another peer proves
 * nothing.
 */
function awaitsFetched({ lastFetch, log, timeouts, settings }: ServerContext, peer: Address): boolean {
  if (lastFetch?.index !== log.commitIndex) return false;
  const waitMs = peer === lastFetch.peer ? settings.retryMs : settings.snapshotIdleMs;
  return !timeouts.hasExpired(WORK, waitMs, lastFetch.sinceMs, nodeOf(lastFetch.peer));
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
