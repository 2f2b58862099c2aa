import {
  covers,
  mergeClocks,
  NO_CLOCK,
  type VectorClock,
} from '../../../../machines/eventual/versions/vector-clock.ts';
import { Violation } from '../../../tools/simulation/violation.ts';
import { clockOf, follows, nameOf, type Write, type WriteHistory } from '../write-history.ts';

/** What a session has seen of one key. */
interface KeyPast {
  /** The puts that the session has made or read. */
  readonly seen: Set<Write>;
  /** The last of them. */
  latest: Write | undefined;
  /** Those that the session has seen deleted. */
  readonly deleted: Set<Write>;
}

/**
 * Checks the session guarantees against the clocks of persisted writes. A put must be ordered after every put that its
 * session has made or read, and supersede those of its key. A get must not return a value that the session has seen
 * replaced, unless the replacement was deleted by a write that had not seen the value.
 */
export class SessionPast {
  readonly #session: string;
  readonly #history: WriteHistory;
  readonly #keys = new Map<string, KeyPast>();
  #order: VectorClock = NO_CLOCK;

  constructor(session: string, history: WriteHistory) {
    this.#session = session;
    this.#history = history;
  }

  /** Checks and records an acknowledged put of the session. */
  put(write: Write): void {
    const survivor = [...this.#of(write.key).seen].find((known) => !follows(write, known));
    if (survivor !== undefined || !covers(clockOf(write), this.#order)) {
      const past = survivor === undefined ? JSON.stringify(this.#order) : nameOf(survivor);
      const details = `${this.#session} put ${nameOf(write)}, which does not follow its past ${past}`;
      throw new Violation('monotonic writes and writes follow reads', details);
    }
    this.#see(write);
  }

  /** Records an acknowledged delete of the session. */
  deleted(key: string): void {
    const { seen, deleted } = this.#of(key);
    for (const put of seen) deleted.add(put);
  }

  /** Checks and records a get that returned a value. */
  read(write: Write): void {
    const { seen, latest, deleted } = this.#of(write.key);
    const later = [...seen].find((known) => follows(known, write));
    if (later !== undefined) {
      const details = `${this.#session} read ${nameOf(write)}, but depends on its successor ${nameOf(later)}`;
      throw new Violation('monotonic reads and read your writes', details);
    }
    if (deleted.has(write))
      throw new Violation(
        'replaced values do not return',
        `${this.#session} read ${nameOf(write)} after it was deleted`,
      );
    if (seen.has(write) && latest !== write && !this.#deletesOf(latest!).some((one) => !follows(one, write)))
      throw new Violation(
        'replaced values do not return',
        `${this.#session} read ${nameOf(write)} again after ${nameOf(latest!)}`,
      );
    this.#see(write);
  }

  /** Checks and records a get that found no value. A delete must supersede each put that the session has seen. */
  foundNothing(key: string): void {
    const survivor = [...this.#of(key).seen].find((put) => this.#deletesOf(put).length === 0);
    if (survivor !== undefined) {
      const details = `${this.#session} found no value for ${key}, but depends on ${nameOf(survivor)}`;
      throw new Violation('monotonic reads and read your writes', details);
    }
    this.deleted(key);
  }

  #deletesOf(put: Write): Write[] {
    return this.#history.ofKey(put.key).filter((write) => write.isTombstone && follows(write, put));
  }

  #see(write: Write): void {
    const past = this.#of(write.key);
    past.seen.add(write);
    past.latest = write;
    this.#order = mergeClocks(this.#order, clockOf(write));
  }

  #of(key: string): KeyPast {
    const past = this.#keys.get(key) ?? { seen: new Set(), latest: undefined, deleted: new Set() };
    this.#keys.set(key, past);
    return past;
  }
}
