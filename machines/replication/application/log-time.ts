import type { KeyStamp } from '../sessions/key-claim.ts';

/*
 * A time that is a function of the log, and that never runs faster than the leaders' clocks.
 *
 * It does not use wall clocks: one leader with a wrong date would expire every key at once. It adds up the intervals
 * between the readings of one leader's monotonic clock. A new leader counts from its first stamp, or from the moment at
 * which it had applied the last stamp of the old leader, if it has noted that.
 */
export interface LogTime {
  readonly nowMs: number;
  /** The slot of the last stamp. */
  readonly slot: number;
  /** The clock of the last stamp. */
  readonly clock: string;
  /** The slot of the last stamp of another clock. */
  readonly otherSlot: number;
  /** The reading of `clock` up to which the time has been counted, or null if no reading can start an interval yet. */
  readonly countedMs: number | null;
}

export const START_OF_TIME: LogTime = { nowMs: 0, slot: 0, clock: '', otherSlot: 0, countedMs: null };

/** Returns the time after a stamp in a slot. */
export function advance(
  time: LogTime,
  slot: number,
  { clock, readingMs, applied, quietSince }: KeyStamp,
): LogTime {
  const { nowMs } = time;
  const isSameClock = clock === time.clock;
  const otherSlot = isSameClock ? time.otherSlot : time.slot;
  const quietMs = quietSince !== undefined && quietSince.applied >= time.slot ? quietSince.readingMs : null;
  const countedMs = (isSameClock ? time.countedMs : null) ?? quietMs;
  // A stamp can be older than the stamps before it in the log, as when Paxos recovers the proposal of a deposed leader.
  // An interval that started at such a reading would age the keys of the other leader by time before they existed.
  if (applied < otherSlot) return { nowMs, slot, clock, otherSlot, countedMs };
  const fromMs = countedMs ?? readingMs;
  const toMs = Math.max(fromMs, readingMs);
  return { nowMs: nowMs + toMs - fromMs, slot, clock, otherSlot, countedMs: toMs };
}
