import { isClock, mergeClocks, NO_CLOCK, type VectorClock } from './vector-clock.ts';
import { isRanges, NO_RANGES, type Ranges, WriteSet } from './write-set.ts';

/**
 * The causal dependencies of a session, which a client carries from server to server. It is plain data, and
 * clients only merge it.
 *
 * A session has two parts because a write is ordered after everything that its server had seen, which is more than the
 * session has read. If reads waited for `order`, they would wait for writes that only other sessions have seen.
 */
export interface Session {
  /** The session's next writes are ordered after every write that this clock covers. */
  readonly order: VectorClock;
  /**
   * The writes that the session has read or made. A server must have applied them all to serve a read. A clock would
   * also cover the writes of other sessions, which may be lost.
   */
  readonly past: Ranges;
}

export const NEW_SESSION: Session = { order: NO_CLOCK, past: NO_RANGES };

/** Beyond this many ranges of one origin, a session also depends on the writes between its oldest ranges. */
export const PAST_RANGES_MAX = 16;

/** Merges a session with the session in a response. The operation is commutative. */
export function mergeSessions(a: Session, b: Session): Session {
  const past = new WriteSet(b.past);
  past.addRanges(a.past);
  return { order: mergeClocks(a.order, b.order), past: past.ranges };
}

/** Validates a session in a message. */
export function isSession(value: unknown): value is Session {
  return (
    typeof value === 'object' &&
    value !== null &&
    'order' in value &&
    'past' in value &&
    isClock(value.order) &&
    isRanges(value.past)
  );
}
