import { isClock, mergeClocks, NO_CLOCK, type VectorClock } from './vector-clock.ts';

/**
 * The causal dependencies of a session, which a client carries from server to server. It is plain data, and
 * clients only merge it.
 *
 * A session has two clocks because a write is ordered after everything that its server held, which is more
 * than the session has read. With a single clock, reads would wait for writes that only other sessions have
 * seen.
 *
 * With only the `past` clock, the order of versions would not be transitive: C could supersede B, and B
 * supersede A, without C superseding A.
 */
export interface Session {
  /** The session's next writes are ordered after every write that this clock covers. */
  readonly order: VectorClock;
  /**
   * The writes that the session has read or made, and their dependencies. A server must hold them all to
   * serve a read.
   */
  readonly past: VectorClock;
}

export const NEW_SESSION: Session = { order: NO_CLOCK, past: NO_CLOCK };

/** Merges a session with the session in a response. The operation is commutative. */
export function mergeSessions(a: Session, b: Session): Session {
  return { order: mergeClocks(a.order, b.order), past: mergeClocks(a.past, b.past) };
}

/** Validates a session in a message. */
export function isSession(value: unknown): value is Session {
  return (
    typeof value === 'object' &&
    value !== null &&
    'order' in value &&
    'past' in value &&
    isClock(value.order) &&
    isClock(value.past)
  );
}
