import type { Process } from '../history.ts';
import type { SessionGet, SessionHistory, SessionPut } from './session-history.ts';

/** The session guarantees of Terry et al. (1994). */
export const SESSION_GUARANTEES = [
  'read your writes',
  'monotonic reads',
  'monotonic writes',
  'writes follow reads',
] as const;
/** The name of one of the {@link SESSION_GUARANTEES}. */
export type SessionGuarantee = (typeof SESSION_GUARANTEES)[number];

interface Session {
  /** The session's completed puts. */
  readonly own: BitSet;
  /** The session's completed puts, plus all puts that must be visible whenever they are. */
  readonly ownAndBefore: BitSet;
  /** All puts that the session's gets must have seen. */
  readonly seen: BitSet;
}

/**
 * Computes exactly which puts each get must have seen under a given set of guarantees. A put with an unknown
 * outcome counts as seen only by gets that returned its value.
 */
export class Visibility {
  readonly guarantees: ReadonlySet<SessionGuarantee>;
  readonly #history: SessionHistory;
  readonly #siblings: boolean;
  readonly #seenBy = new Map<SessionGet, BitSet>();
  /** Indexed by put number: the puts that must be visible whenever that put is. */
  readonly #before: BitSet[] = [];
  /** Indexed by put number: the puts to the same key that it must have overwritten. */
  readonly #overwritten: (BitSet | undefined)[] = [];

  /** With `siblings`, a get may return any put that it sees, unless it also sees a put that supersedes it. */
  constructor(history: SessionHistory, guarantees: ReadonlySet<SessionGuarantee>, siblings: boolean) {
    this.#history = history;
    this.#siblings = siblings;
    this.guarantees = guarantees;
    const sessions = new Map<Process, Session>();
    for (const step of history.steps) {
      const { process } = step.operation;
      const session = sessions.get(process) ?? this.#session();
      sessions.set(process, session);
      if (step.kind === 'put') this.#put(step, session);
      else this.#get(step, session);
    }
  }

  seenBy(get: SessionGet): BitSet {
    return this.#seenBy.get(get)!;
  }

  before(put: SessionPut): BitSet {
    return this.#before[put.number]!;
  }

  /** Yields gets that found no value although they must have seen a put to their key. */
  *missed(): Generator<{ readonly get: SessionGet; readonly put: SessionPut }, void, undefined> {
    for (const [get, seen] of this.#seenBy) {
      const range = this.#history.ranges.get(get.key);
      if (get.put !== undefined || range === undefined) continue;
      for (const number of seen.within(range.start, range.end))
        yield { get, put: this.#history.puts[number]! };
    }
  }

  /** Yields gets that returned a put although they must have seen a later put that supersedes it. */
  *stale(): Generator<
    { readonly get: SessionGet; readonly put: SessionPut; readonly later: SessionPut },
    void,
    undefined
  > {
    for (const [get, seen] of this.#seenBy) {
      const { put } = get;
      if (put === undefined) continue;
      const { start, end } = this.#history.ranges.get(get.key)!;
      for (const number of seen.within(start, end))
        if (this.#overwritten[number]?.has(put.number))
          yield { get, put, later: this.#history.puts[number]! };
    }
  }

  /** Returns the puts to the same key that `put` must follow. */
  overwrittenBy(put: number): BitSet {
    const overwritten = this.#overwritten[put] ?? this.#set();
    this.#overwritten[put] = overwritten;
    return overwritten;
  }

  #put(put: SessionPut, session: Session): void {
    const before = this.#set();
    if (this.guarantees.has('monotonic writes')) {
      before.addAll(session.ownAndBefore);
      this.#order(put, session.own);
    }
    if (this.guarantees.has('writes follow reads')) {
      before.addAll(session.seen);
      this.#order(put, session.seen);
    }
    this.#before[put.number] = before;
    if (put.operation.outcome !== 'ok') return;
    session.own.add(put.number);
    session.ownAndBefore.add(put.number);
    session.ownAndBefore.addAll(before);
  }

  #get(get: SessionGet, session: Session): void {
    const seen = this.#set();
    if (get.put !== undefined) {
      seen.add(get.put.number);
      seen.addAll(this.before(get.put));
    }
    if (this.guarantees.has('read your writes')) seen.addAll(session.ownAndBefore);
    if (this.guarantees.has('monotonic reads')) seen.addAll(session.seen);
    this.#seenBy.set(get, seen);
    session.seen.addAll(seen);
    if (get.put !== undefined && !this.#siblings) this.#order(get.put, seen);
  }

  #order(after: SessionPut, seen: BitSet): void {
    const { start, end } = this.#history.ranges.get(after.key)!;
    const overwritten = this.overwrittenBy(after.number);
    for (const before of seen.within(start, end)) if (before !== after.number) overwritten.add(before);
  }

  #session(): Session {
    return { own: this.#set(), ownAndBefore: this.#set(), seen: this.#set() };
  }

  #set(): BitSet {
    return new BitSet(this.#history.puts.length);
  }
}

/** Finds a cycle of puts to one key in which each put must follow the next. Returns their numbers. */
export function findPutCycle(puts: number, visibility: Visibility): readonly number[] | undefined {
  const unvisited = new BitSet(puts);
  for (let put = 0; put < puts; put++) unvisited.add(put);
  const open = new BitSet(puts);
  for (let root = 0; root < puts; root++) {
    if (!unvisited.has(root)) continue;
    const path: number[] = [];
    const enter = (put: number) => {
      unvisited.remove(put);
      open.add(put);
      path.push(put);
    };
    enter(root);
    for (let put = path.at(-1); put !== undefined; put = path.at(-1)) {
      const overwritten = visibility.overwrittenBy(put);
      const back = overwritten.firstIn(open);
      if (back !== undefined) return shortCycle(back, puts, visibility);
      const next = overwritten.firstIn(unvisited);
      if (next !== undefined) {
        enter(next);
      } else {
        path.pop();
        open.remove(put);
      }
    }
  }
  return undefined;
}

/** Returns the shortest cycle through the put `start`. */
function shortCycle(start: number, puts: number, visibility: Visibility): number[] {
  const reachedBy = new Map<number, number>();
  const queue = [start];
  for (const put of queue) {
    for (const before of visibility.overwrittenBy(put).within(0, puts)) {
      if (before === start) return backwards(reachedBy, put, start);
      if (reachedBy.has(before)) continue;
      reachedBy.set(before, put);
      queue.push(before);
    }
  }
  return [];
}

function backwards(reachedBy: ReadonlyMap<number, number>, end: number, start: number): number[] {
  const path = [end];
  for (let at = end; at !== start;) {
    at = reachedBy.get(at)!;
    path.push(at);
  }
  return path.reverse();
}

/** A set of non-negative integers below a fixed bound. */
export class BitSet {
  readonly #words: Uint32Array;

  constructor(bound: number) {
    this.#words = new Uint32Array((bound + 31) >>> 5);
  }

  has(number: number): boolean {
    return (this.#words[number >>> 5]! & (1 << (number & 31))) !== 0;
  }

  add(number: number): void {
    this.#words[number >>> 5]! |= 1 << (number & 31);
  }

  addAll(other: BitSet): void {
    const from = other.#words;
    for (let index = 0; index < from.length; index++) this.#words[index]! |= from[index]!;
  }

  remove(number: number): void {
    this.#words[number >>> 5]! &= ~(1 << (number & 31));
  }

  /** Returns the smallest number that is in both sets. */
  firstIn(other: BitSet): number | undefined {
    const index = this.#words.findIndex((word, at) => (word & other.#words[at]!) !== 0);
    if (index === -1) return undefined;
    const both = this.#words[index]! & other.#words[index]!;
    return (index << 5) + (31 - Math.clz32(both & -both));
  }

  /** Yields the members from `start` (inclusive) to `end` (exclusive) in ascending order. */
  *within(start: number, end: number): Generator<number, void, undefined> {
    for (let word = start >>> 5; word << 5 < end; word++) {
      for (let bits = this.#words[word]!; bits !== 0; bits &= bits - 1) {
        const number = (word << 5) + (31 - Math.clz32(bits & -bits));
        if (number >= start && number < end) yield number;
      }
    }
  }
}
