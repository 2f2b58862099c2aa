import { type Effect, persist, send } from '../../actors/core/effects.ts';
import { assertEvent } from '../../actors/xstate/library.ts';
import { bytesOf, enqueue, refuse, takeBatch } from '../replication/sessions/batch.ts';
import { tailFrom } from '../replication/snapshots/snapshot-tail.ts';
import { latestOf, type Member, membersOf, nodeOfMember } from './configuration.ts';
import { commitUpTo, notifyCaughtUp } from './delivery-and-compaction.ts';
import { confirmReads, sendCommitIndex } from './leader-heartbeats.ts';
import { append, configurationOf, type Entry, entriesFrom, type Log, lastIndex } from './log.ts';
import type { AppendEntries, Appended, AppendPending, SendSnapshot } from './messages.ts';
import {
  acknowledgeUpTo,
  firstUnacknowledged,
  isOvertaken,
  noteSent,
  type Progress,
  probeFrom,
  unknownProgress,
} from './progress.ts';
import { entryRecord, LOG_ENTRIES_MAX } from './records.ts';
import { leaderCommitIndex } from './rules/commit.ts';
import { nextAfterConflict } from './rules/log-matching.ts';
import {
  type Arguments,
  type OnlyContext,
  type ServerContext,
  sendEarlyInTerm,
  senderOf,
  serverOf,
} from './server-context.ts';
import { releaseTail, retainedTermAt } from './snapshot-receivers.ts';

/** How a leader appends entries, sends them, and commits them (thesis, sections 3.5, 3.6.2 and 10.2). */
export const actions = {
  enqueueProposal({ context, event }: Arguments): Effect | undefined {
    assertEvent(event, 'propose');
    if (enqueue(context.pending, event.client, event.chunk, context.settings)) return requestAppend(context);
    return refuse(event);
  },

  refuseProposal({ event }: Arguments): Effect {
    assertEvent(event, 'propose');
    return refuse(event);
  },

  appendPending({ context }: OnlyContext): Effect[] {
    context.appendRequested = false;
    return appendProposals(context);
  },

  handleAppended({ context, event }: Arguments): Effect[] {
    assertEvent(event, 'appended');
    const member = senderOf(event);
    const progress = context.progress.get(member);
    if (progress === undefined) return [];
    progress.isOverdue = false;
    progress.isActive = true;
    progress.lastActiveMs = context.clock.now();
    progress.appendedRound = context.round;
    acknowledgeUpTo(progress, matchOf(context, event));
    return [...commitAndAppend(context), ...sendEntries(context, member, progress)];
  },

  /**
   * Lowers nextIndex to where the logs may match. Ignores replies to messages sent before nextIndex was last
   * lowered.
   */
  handleMismatched({ context, event }: Arguments): Effect[] {
    assertEvent(event, 'mismatched');
    const member = senderOf(event);
    const progress = context.progress.get(member);
    if (progress === undefined || event.previous <= progress.matchIndex) return [];
    progress.isOverdue = false;
    progress.isActive = true;
    const previousMax = progress.probing ? firstUnacknowledged(progress) - 1 : progress.nextIndex - 1;
    if (event.previous > previousMax) return [];
    probeFrom(progress, Math.min(nextAfterConflict(context.log, event.conflict), event.previous));
    return sendEntries(context, member, progress);
  },

  /**
   * Resends entries, one message at a time, if a message has seemed lost since the last retry. If the follower has
   * received it, then its flush is slow or its reply was lost, and a probe is enough. Skips inactive followers, to avoid
   * encoding entries and opening snapshots for a server that is down.
   */
  resendEntries({ context }: OnlyContext): Effect[] {
    const effects: Effect[] = [];
    for (const [member, progress] of context.progress) {
      const wasOverdue = progress.isOverdue;
      progress.isOverdue = progress.matchIndex < lastIndex(context.log) && isOvertaken(progress);
      if (!wasOverdue || !progress.isOverdue || !progress.isActive) continue;
      progress.isOverdue = false;
      const probe = probeReceived(context, member, progress);
      if (probe === undefined) probeFrom(progress, firstUnacknowledged(progress));
      effects.push(...(probe === undefined ? sendEntries(context, member, progress) : [probe]));
    }
    releaseTail(context);
    return effects;
  },
};

/** Asks a follower to acknowledge the entries that it has received. Returns undefined if it lacks the oldest message. */
function probeReceived(context: ServerContext, member: Member, progress: Progress): Effect | undefined {
  const { inFlight, receivedIndex: index } = progress;
  const [oldest] = inFlight;
  const term = retainedTermAt(context, index);
  if (oldest === undefined || index < oldest.last || term === undefined) return undefined;
  const message: AppendEntries = {
    type: 'probe',
    term: context.term,
    previous: { index, term },
    entries: [],
  };
  return sendEarlyInTerm(context, serverOf(member), message);
}

/**
 * Returns the index up to which a follower's log matches. A snapshot usually reaches beyond the leader's base, and the
 * follower does not need the entries in between. A deposed leader may have another entry at the snapshot's index.
 */
function matchOf(context: ServerContext, { match, base }: Appended): number {
  return base !== undefined && retainedTermAt(context, base.index) === base.term ? base.index : match;
}

/** Appends an entry to the leader's log and replicates it. A sole voter commits it immediately. */
export function appendEntry(context: ServerContext, entry: Entry): Effect[] {
  return [...replicate(context, entry), ...commitAndAppend(context)];
}

/** Adds an entry to the log, which the leader and the followers write in parallel (section 10.2.1). */
function replicate(context: ServerContext, entry: Entry): Effect[] {
  const index = append(context.log, entry);
  if (entry.configuration !== undefined) trackMembers(context);
  return [
    persist(entryRecord(index, entry)),
    ...[...context.progress].flatMap(([member, progress]) => sendEntries(context, member, progress)),
  ];
}

/** Keeps a {@link Progress} for every other member of the current configuration. */
export function trackMembers(context: ServerContext): void {
  const all = membersOf(configurationOf(context.log));
  // If a node has lost its journal, only its latest incarnation is running.
  const members = new Set(all.filter((member) => latestOf(all, nodeOfMember(member)) === member));
  for (const member of context.progress.keys()) if (!members.has(member)) context.progress.delete(member);
  for (const member of members) {
    if (member === context.member || context.progress.has(member)) continue;
    context.progress.set(member, unknownProgress(lastIndex(context.log), context.clock.now()));
  }
}

/**
 * Defers the append until the other messages of this turn are handled, so that many commands share one entry.
 */
function requestAppend(context: ServerContext): Effect | undefined {
  if (context.appendRequested) return undefined;
  context.appendRequested = true;
  return send<AppendPending>(context.self, { type: 'appendPending' });
}

function appendProposals(context: ServerContext): Effect[] {
  const effects: Effect[] = [];
  while (hasRoom(context)) {
    const batch = takeBatch(context.pending, context.settings, context.stampBatch);
    if (batch === undefined) break;
    effects.push(...replicate(context, { term: context.term, batch }), ...advanceCommitIndex(context));
  }
  return effects;
}

/**
 * Returns whether the leader may append. It fills only half of the log, so that a follower that compacts
 * later still has room.
 */
function hasRoom({ log, settings, transferTo }: ServerContext): boolean {
  return (
    transferTo === undefined &&
    lastIndex(log) - log.commitIndex < settings.uncommittedMax &&
    lastIndex(log) - log.base.index < LOG_ENTRIES_MAX / 2 &&
    log.bytes < settings.logBytesMax / 2
  );
}

/**
 * Sends a follower the entries starting at its nextIndex, within the in-flight limits. Entries are sent
 * before the leader's own flush, because they promise nothing until followers acknowledge them. A
 * configuration entry waits for the flush: it implies that the previous configuration is committed, and that
 * commit may count an entry that the leader is still writing. The entries behind it wait too, because the follower
 * would reject them if they arrived first.
 */
function sendEntries(context: ServerContext, member: Member, progress: Progress): Effect[] {
  const { log, settings, term } = context;
  const effects: Effect[] = [];
  const last = lastIndex(log);
  const awaitsSnapshot = progress.matchIndex < progress.snapshotIndex;
  while (progress.nextIndex <= last || (progress.probing && progress.matchIndex < last)) {
    if (progress.inFlight.length >= (progress.probing || awaitsSnapshot ? 1 : settings.inFlightMessagesMax))
      break;
    if (progress.inFlightBytes >= settings.inFlightBytesMax) break;
    const previous = progress.nextIndex - 1;
    const previousTerm = retainedTermAt(context, previous);
    if (previousTerm === undefined) return [...effects, offerSnapshot(context, member, progress)];
    const entries = awaitsSnapshot ? [] : retainedFrom(context, progress.nextIndex);
    const message: AppendEntries = {
      type: entries.length > 0 ? 'appendEntries' : 'probe',
      term,
      previous: { index: previous, term: previousTerm },
      entries,
    };
    noteSent(progress, previous + entries.length, sizeOf(entries), context.round);
    const to = serverOf(member);
    effects.push(
      hasChangeInFlight(log, progress) ? send(to, message) : sendEarlyInTerm(context, to, message),
    );
  }
  return effects;
}

/** Returns the entries for one message, from the tail or from the log. */
function retainedFrom({ log, tail, settings, readEntry }: ServerContext, first: number): Entry[] {
  if (first > log.base.index)
    return entriesFrom(log, first, lastIndex(log), settings.catchUpBytesMax, readEntry);
  return tailFrom(tail, first, settings.catchUpBytesMax).map(({ previousTerm: _, ...entry }) => entry);
}

/**
 * Has the replica send a snapshot to a follower whose missing entries are compacted. Replication resumes at
 * the start of the log, once a probe shows that the follower has installed the snapshot.
 */
function offerSnapshot(context: ServerContext, member: Member, progress: Progress): Effect {
  const { matchIndex, snapshotIndex } = progress;
  const isInTransit = matchIndex < snapshotIndex && retainedTermAt(context, snapshotIndex) !== undefined;
  if (!isInTransit) progress.snapshotIndex = context.log.base.index;
  probeFrom(progress, progress.snapshotIndex + 1);
  return send<SendSnapshot>(context.replica, {
    type: 'sendSnapshot',
    to: nodeOfMember(member),
    applied: Math.max(progress.matchIndex, progress.commitIndex),
  });
}

function hasChangeInFlight({ configurations }: Log, progress: Progress): boolean {
  const first = firstUnacknowledged(progress);
  return configurations.some(({ index }) => index >= first && index < progress.nextIndex);
}

function sizeOf(entries: readonly Entry[]): number {
  return entries.reduce((bytes, { batch }) => bytes + bytesOf(batch), 0);
}

/** Applies the commit rule, and appends the commands that were waiting for a commit. */
function commitAndAppend(context: ServerContext): Effect[] {
  const { commitIndex } = context.log;
  const effects = advanceCommitIndex(context);
  return context.log.commitIndex === commitIndex ? effects : [...effects, ...appendProposals(context)];
}

/**
 * Applies the commit rule and acts on a new commit index. The leader counts its own entries before they are
 * on disk. This is safe, because every message that reveals the commit waits for the leader's flush.
 */
function advanceCommitIndex(context: ServerContext): Effect[] {
  const { commitIndex } = context.log;
  const committed = leaderCommitIndex(context);
  if (committed === commitIndex) return [];
  const isFirst = commitIndex < context.termStartIndex;
  const effects = commitUpTo(context, committed);
  if (isFirst) {
    context.caughtUp = true;
    effects.push(...notifyCaughtUp(context));
  }
  effects.push(...sendCommitIndex(context), ...confirmReads(context));
  return effects;
}
