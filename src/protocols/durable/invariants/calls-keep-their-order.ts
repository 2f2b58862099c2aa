import { describeCall, type Evidence, type Position, positionOf, wasRejected } from '../recorder/evidence.ts';
import type { Call } from '../recorder/history.ts';
import { noteOf } from '../recorder/recorder-machine.ts';
import type { ActorInvariant } from './invariant.ts';

/**
 * Calls from one system to one actor take effect in the order in which they were made, and after every call
 * that had already completed. This makes `getSnapshot` linearizable. Events from one actor to another also
 * keep their order.
 *
 * The check needs no search, because the log in each snapshot shows where a call took effect.
 */
export const callsKeepTheirOrder: ActorInvariant = {
  name: 'Calls keep their order',
  *violations(evidence) {
    for (const calls of evidence.callsByActor.values()) {
      yield* orderOfCalls(evidence, calls);
      yield* orderOfNotes(evidence, calls);
    }
  },
};

/** A call and the actor state that it observed. */
interface Step {
  readonly call: Call;
  readonly position: Position | undefined;
  /** Whether the call produced that position rather than read it. */
  readonly isWrite: boolean;
  readonly exists: boolean;
}

function* orderOfCalls(evidence: Evidence, calls: readonly Call[]): Iterable<string> {
  const steps = calls.flatMap((call) => stepOf(evidence, call) ?? []);
  const order = new CallOrder(evidence, calls);
  for (const first of steps) yield* order.violationsAfter(first, steps);
}

/** Checks pairs of calls to one actor, of which the first must take effect before the second. */
class CallOrder {
  readonly #evidence: Evidence;
  readonly #stops: readonly Call[];
  readonly #starts: readonly Call[];
  /** The pairs of incarnations that calls have seen so far, each in the order in which they were seen. */
  readonly #successions = new Set<string>();

  constructor(evidence: Evidence, calls: readonly Call[]) {
    this.#evidence = evidence;
    this.#stops = calls.filter((call) => call.kind === 'stop' && !wasRejected(call));
    this.#starts = calls.filter((call) => call.kind === 'start' && !wasRejected(call));
  }

  *violationsAfter(first: Step, steps: readonly Step[]): Iterable<string> {
    const stopsAfter = this.#stops.filter(
      (stop) => stop.error === undefined && this.#precedes(first.call, stop),
    );
    for (const second of steps) {
      if (this.#precedes(first.call, second.call)) yield* this.#checkPair(first, second, stopsAfter);
    }
  }

  /** @param stopsAfter The successful stops that must follow the first call. */
  *#checkPair(first: Step, second: Step, stopsAfter: readonly Call[]): Iterable<string> {
    const before = first.position;
    const after = second.position;
    if (before === undefined || after === undefined) {
      if (first.exists !== second.exists)
        yield* this.#requireBetween(first.exists ? 'stop' : 'start', first, second);
    } else if (before.incarnation === after.incarnation) {
      const lengthMin = before.length + (second.isWrite ? 1 : 0);
      if (after.length < lengthMin) yield describePair(first, second);
      const stop = stopsAfter.find((call) => this.#precedes(call, second.call));
      if (stop !== undefined)
        yield `${describePair(first, second)}, although ${describeCall(stop)} lies between them`;
    } else {
      this.#successions.add(`${before.incarnation} ${after.incarnation}`);
      if (this.#successions.has(`${after.incarnation} ${before.incarnation}`))
        yield `${describePair(first, second)}, but other calls saw these incarnations in the opposite order`;
      yield* this.#requireBetween('stop', first, second);
    }
  }

  /** Yields a violation unless a call of this kind may have taken effect between the two steps. */
  *#requireBetween(kind: 'start' | 'stop', first: Step, second: Step): Iterable<string> {
    const calls = kind === 'start' ? this.#starts : this.#stops;
    const mayLieBetween = (call: Call): boolean =>
      !this.#precedes(call, first.call) && !this.#precedes(second.call, call);
    if (!calls.some(mayLieBetween)) yield `${describePair(first, second)}, with no ${kind} between them`;
  }

  #precedes(first: Call, second: Call): boolean {
    return mustPrecede(this.#evidence, first, second);
  }
}

function stepOf(evidence: Evidence, call: Call): Step | undefined {
  const { id, kind, event, snapshot, error } = call;
  if (kind === 'output') return undefined;
  if (error?.code === 'SYNOD_NO_SUCH_ACTOR')
    return { call, position: undefined, isWrite: false, exists: false };
  if (kind === 'stop')
    return error === undefined ? { call, position: undefined, isWrite: false, exists: false } : undefined;
  if (kind === 'start') {
    if (evidence.latest.has(id))
      return { call, position: { incarnation: id, length: 0 }, isWrite: true, exists: true };
    return error === undefined ? { call, position: undefined, isWrite: false, exists: true } : undefined;
  }
  const written = event === undefined ? undefined : evidence.positions.get(id);
  if (written !== undefined) return { call, position: written, isWrite: true, exists: true };
  return snapshot && { call, position: positionOf(snapshot), isWrite: false, exists: true };
}

function mustPrecede({ history }: Evidence, first: Call, second: Call): boolean {
  const { responded, error, kind, updates } = first;
  // A call that timed out may take effect at any later time.
  if (responded !== undefined && error?.code !== 'SYNOD_TIMEOUT' && responded.order < second.called.order)
    return true;
  if (first.sender !== second.sender || first.called.order >= second.called.order) return false;
  if (kind !== 'subscribe' && kind !== 'waitFor') return true;
  // The first snapshot may be lost in a gap. `resync` reports the gap only if the subscriber's actor still
  // exists.
  if (kind === 'subscribe' && error === undefined) return updates[0]?.kind === 'next';
  return responded !== undefined && !history.mayHaveGapsBy(responded.ms);
}

function describePair(first: Step, second: Step): string {
  return `${describeStep(first)} precedes ${describeStep(second)}`;
}

function describeStep({ call, position, exists }: Step): string {
  const found = exists ? 'the actor exists' : 'no actor';
  return `${describeCall(call)} [${position === undefined ? found : `entry ${position.length} of ${position.incarnation}`}]`;
}

function* orderOfNotes({ positions }: Evidence, calls: readonly Call[]): Iterable<string> {
  const delivered = calls.flatMap(({ id, recipient }) => {
    const [sent, received] = [positions.get(id), positions.get(noteOf(id))];
    return recipient === undefined || sent === undefined || received === undefined
      ? []
      : [{ id, sent, received }];
  });
  const routes = Map.groupBy(
    delivered,
    ({ sent, received }) => `${sent.incarnation} ${received.incarnation}`,
  );
  for (const notes of routes.values()) {
    notes.sort((a, b) => a.sent.length - b.sent.length);
    for (const [index, { id, received }] of notes.entries()) {
      const earlier = notes[index - 1];
      if (earlier !== undefined && earlier.received.length > received.length)
        yield `${noteOf(id)} overtook ${noteOf(earlier.id)}`;
    }
  }
}
