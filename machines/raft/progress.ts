/** An unacknowledged AppendEntries message. */
interface SentEntries {
  readonly first: number;
  readonly last: number;
  readonly bytes: number;
  /** The last heartbeat round that was started before the message was sent. */
  readonly round: number;
}

/**
 * The leader's replication state for one follower (thesis, figure 3.1; sections 3.5 and 10.2.2). Mutated in
 * place.
 */
export interface Progress {
  nextIndex: number;
  /** The highest index known to be durable on the follower. */
  matchIndex: number;
  /**
   * True while the leader does not know where the logs match. The leader then sends one message at a time.
   */
  probing: boolean;
  inFlight: SentEntries[];
  inFlightBytes: number;
  /** True if a message seemed lost at the last retry, and the follower has not replied to AppendEntries since. */
  isOverdue: boolean;
  /** The index up to which the follower has last reported to have the entries, although perhaps not on disk. */
  receivedIndex: number;
  /** The log's base when the follower was last offered a snapshot. Until its log matches there, it gets no entries. */
  snapshotIndex: number;
  /** Whether the follower has replied to any message since the last quorum check. */
  isActive: boolean;
  /** When the follower last acknowledged a heartbeat or entries. */
  lastActiveMs: number;
  /** The latest heartbeat round that the follower has acknowledged. */
  round: number;
  /** The latest round that had started when the follower last acknowledged entries. */
  appendedRound: number;
  /**
   * The follower's commit index. `leaderCommit` is the last commit index that it received from this leader.
   */
  commitIndex: number;
  leaderCommit: number;
  /**
   * A learner's current catch-up round (section 4.2.1): the index to reach, the start time, and whether the
   * learner lagged only slightly after the previous round. `done` once the learner has caught up.
   */
  learning:
    | { readonly target: number; readonly sinceMs: number; readonly isNear: boolean }
    | 'done'
    | undefined;
}

/** Returns the initial progress of a follower whose log is unknown. `last` is the leader's last index. */
export function unknownProgress(last: number, nowMs: number): Progress {
  return {
    nextIndex: last + 1,
    matchIndex: 0,
    probing: true,
    inFlight: [],
    inFlightBytes: 0,
    isOverdue: false,
    receivedIndex: 0,
    snapshotIndex: 0,
    isActive: true,
    lastActiveMs: nowMs,
    round: 0,
    appendedRound: 0,
    commitIndex: 0,
    learning: undefined,
    leaderCommit: 0,
  };
}

/** Forgets the messages in flight and starts probing for a match just before index `next`. */
export function probeFrom(progress: Progress, next: number): void {
  progress.nextIndex = Math.max(next, progress.matchIndex + 1);
  progress.probing = true;
  progress.inFlight = [];
  progress.inFlightBytes = 0;
}

export function firstUnacknowledged({ inFlight, nextIndex }: Progress): number {
  return inFlight[0]?.first ?? nextIndex;
}

/**
 * Returns whether the follower has replied to a heartbeat that was sent after the oldest unacknowledged message. Until
 * then, that message may still be queued on a slow link, where a copy would only delay the following messages.
 */
export function isOvertaken({ inFlight: [oldest], round }: Progress): boolean {
  return oldest === undefined || round > oldest.round;
}

export function noteSent(progress: Progress, last: number, bytes: number, round: number): void {
  progress.inFlight.push({ first: progress.nextIndex, last, bytes, round });
  progress.nextIndex = last + 1;
  progress.inFlightBytes += bytes;
}

export function acknowledgeUpTo(progress: Progress, match: number): void {
  progress.probing = false;
  progress.matchIndex = Math.max(progress.matchIndex, match);
  progress.nextIndex = Math.max(progress.nextIndex, progress.matchIndex + 1);
  let acknowledged = 0;
  for (const { last, bytes } of progress.inFlight) {
    if (last > progress.matchIndex) break;
    acknowledged += 1;
    progress.inFlightBytes -= bytes;
  }
  progress.inFlight.splice(0, acknowledged);
}
