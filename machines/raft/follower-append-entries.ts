import { type Effect, persist, send, sendEarly } from '../../actors/core/effects.ts';
import type { JournalWrite } from '../../actors/storage/journal.ts';
import { assertEvent } from '../../actors/xstate/library.ts';
import type { AgreementReport } from '../replication/agreement/peer-replicas.ts';
import { commitUpTo } from './delivery-and-compaction.ts';
import { append, type Entry, lastIndex, termAt, truncate } from './log.ts';
import type { Appended, HeartbeatReply, Mismatched, Outdated } from './messages.ts';
import { entryRecord, hasRoomInRing, LOG_ENTRIES_MAX, truncationRecords } from './records.ts';
import { followerCommitIndex } from './rules/commit.ts';
import { conflictAt, contradictsCommitted, mustTruncateAt } from './rules/log-matching.ts';
import { type Arguments, memberField, type ServerContext } from './server-context.ts';

/** Minimum interval between two digest reports from a follower to the leader. */
const CHANGE_REPORT_INTERVAL_MS = 100;
/** A follower's log is full at this number of entries. */
const COMMAND_ENTRIES_MAX = (LOG_ENTRIES_MAX * 3) / 4;

/**
 * The receiver's side of AppendEntries, heartbeats and the commit index (Raft paper: figure 2 and section 5.3; thesis:
 * figure 3.1 and section 3.5).
 */
export const actions = {
  /**
   * AppendEntries RPC, steps 2 to 4. Step 1 is `refuseOlderTerm` and step 5 is `commitMatched`. The node
   * holds the reply until the new entries are on disk (`actors/core/releases.ts`). Entries that do not fit in
   * the log are not acknowledged, so the leader resends them. A `probe` carries no entries and only checks
   * where the logs match.
   */
  handleAppendEntries({ context, event }: Arguments): Effect[] {
    assertEvent(event, ['appendEntries', 'probe']);
    const { log, term } = context;
    const { previous, entries } = event;
    const conflict = conflictAt(log, previous);
    if (conflict !== undefined) {
      const reply: Mismatched = {
        type: 'mismatched',
        term,
        previous: previous.index,
        conflict,
        ...memberField(context),
      };
      return [send(event.from, reply)];
    }
    const { writes, match } = storeEntries(context, previous.index, entries);
    context.matched = Math.max(context.matched, match);
    const reply: Appended = {
      type: 'appended',
      term,
      match,
      ...(log.base.index > match && { base: log.base }),
      ...memberField(context),
    };
    return [
      ...(writes.length === 0 ? [] : [persist(...writes)]),
      send(event.from, reply),
      ...commitMatched(context),
    ];
  },

  /**
   * AppendEntries RPC, step 1: rejects a sender whose term is older. The newer term in the reply makes the
   * sender step down (thesis, section 3.3). The reply waits for the flush, because that term may not be on disk yet.
   */
  refuseOlderTerm({ context, event }: Arguments): Effect {
    return send<Outdated>(event.from, { type: 'outdated', term: context.term });
  },

  handleCommit({ context, event }: Arguments): Effect[] {
    assertEvent(event, 'commit');
    const { index, term } = event.match;
    // Restore the match index: after a restart, this server has forgotten which entries it acknowledged to
    // this leader.
    if (termAt(context.log, index) === term) context.matched = Math.max(context.matched, index);
    context.leaderCommit = Math.max(context.leaderCommit, event.index);
    return commitMatched(context);
  },

  /** Replies to a heartbeat without waiting for the flush, because the reply promises nothing about the disk. */
  answerHeartbeat({ context, event }: Arguments): Effect {
    assertEvent(event, 'heartbeat');
    const { term, log, leaderCommit, matched } = context;
    const changes = reportChanges(context);
    const reply: HeartbeatReply = {
      type: 'heartbeatReply',
      term,
      round: event.round,
      commit: log.commitIndex,
      leaderCommit,
      ...(matched > log.commitIndex && { received: matched }),
      ...(changes && { changes }),
      ...memberField(context),
    };
    return sendEarly(event.from, reply);
  },
};

/**
 * Returns the replica's digest report if one is due. Reports are rate-limited, because reads cause many
 * heartbeat rounds.
 */
function reportChanges(context: ServerContext): AgreementReport | undefined {
  const nowMs = context.clock.now();
  if (nowMs - context.changesReportedMs < CHANGE_REPORT_INTERVAL_MS) return undefined;
  context.changesReportedMs = nowMs;
  return context.agreement?.report;
}

/**
 * AppendEntries RPC, step 5: advances the follower's commit index and delivers the newly committed entries.
 */
function commitMatched(context: ServerContext): Effect[] {
  return commitUpTo(context, followerCommitIndex(context));
}

/** The outcome of {@link storeEntries}. */
interface StoredEntries {
  readonly writes: readonly JournalWrite[];
  /** Index of the last accepted entry. The logs match up to this index, and any later entries were refused. */
  readonly match: number;
}

/**
 * AppendEntries RPC, steps 3 and 4. Appends entries after index `previous`, where the logs are known to
 * match, and first deletes any conflicting suffix, unless that is committed. If the log is nearly full, only
 * the first entries are accepted. Those can then be committed and compacted, which frees space.
 */
export function storeEntries(
  context: ServerContext,
  previous: number,
  entries: readonly Entry[],
): StoredEntries {
  const { log } = context;
  const writes: JournalWrite[] = [];
  let match = previous;
  for (const entry of entries) {
    const index = match + 1;
    if (contradictsCommitted(log, index, entry)) break;
    if (mustTruncateAt(log, index, entry)) {
      writes.push(...truncationRecords(index, lastIndex(log)));
      truncate(log, index);
    }
    if (index > lastIndex(log)) {
      if (!hasRoomFor(context, entry)) break;
      append(log, entry);
      writes.push(entryRecord(index, entry));
    }
    match = index;
  }
  return { writes, match };
}

/**
 * Returns whether an entry fits without further compaction, both in memory (`logBytesMax`) and in the ring of
 * records on disk (`LOG_ENTRIES_MAX`).
 *
 * After a restart with full logs, no entry is known to be committed until the no-op of the new term is committed. So
 * a full log still accepts a no-op, and also the entries of earlier terms that precede it, unless a compaction is
 * due. The last part of the ring is reserved for those entries.
 */
function hasRoomFor({ log, settings, term, durableIndex }: ServerContext, entry: Entry): boolean {
  if (!hasRoomInRing(log)) return false;
  const isFull = log.bytes >= settings.logBytesMax || log.entries.length >= COMMAND_ENTRIES_MAX;
  if (!isFull || entry.batch.length === 0) return true;
  const isCompactionDue = durableIndex < log.commitIndex;
  return entry.term < term && !isCompactionDue;
}
