import { MemoryJournal } from '../../../actors/storage/memory-journal.ts';
import { type Operation, packOperations } from '../../../machines/eventual/encoding/operations.ts';
import { RunWriter } from '../../../machines/eventual/encoding/run.ts';
import { loadServerRecords } from '../../../machines/eventual/replica/records.ts';
import { ServerState } from '../../../machines/eventual/replica/server-state.ts';
import { EVENTUAL_DEFAULTS } from '../../../machines/eventual/settings.ts';
import { originOf } from '../../../machines/eventual/versions/origin.ts';
import { NEW_SESSION, type Session } from '../../../machines/eventual/versions/session.ts';
import type { VectorClock } from '../../../machines/eventual/versions/vector-clock.ts';
import { WriteSet } from '../../../machines/eventual/versions/write-set.ts';
import fc from '../../fast-check.ts';

/** Generates clocks over a few origins, one of which is a later incarnation of a server. */
export const clock: fc.Arbitrary<VectorClock> = fc
  .uniqueArray(fc.tuple(fc.constantFrom(0, 1, 7, originOf(1, 3)), fc.integer({ min: 1, max: 5 })), {
    selector: ([origin]) => origin,
  })
  .map((entries) => entries.sort(([a], [b]) => a - b).flat());

/** Generates sets of writes. */
export const held: fc.Arbitrary<WriteSet> = fc
  .array(fc.tuple(fc.constantFrom(0, 3), fc.integer({ min: 1, max: 14 }), fc.integer({ min: 0, max: 3 })))
  .map((ranges) => {
    const set = new WriteSet();
    for (const [origin, from, more] of ranges) set.add(origin, from, from + more);
    return set;
  });

/** A {@link ServerState} with its own in-memory journal and store. */
export class TestServer {
  journal = new MemoryJournal();
  store = new MemoryJournal();
  origin: number;
  state: ServerState;

  constructor(origin: number) {
    this.origin = origin;
    this.state = this.#open();
  }

  /** Applies a client's writes, and returns the session for the response. */
  write(operations: readonly Operation[], session: Session = NEW_SESSION): Session {
    const { runs, sessions } = this.state.write([{ operations: packOperations(operations), session }]);
    this.journal.commit(this.state.logRecords(runs), () => {});
    return sessions[0]!;
  }

  put(key: string, value: unknown, session: Session = NEW_SESSION): Session {
    return this.write([{ key, value }], session);
  }

  /** Applies the writes in another server's write log, optionally limited to a range of counters. */
  receiveFrom(other: TestServer, first = 1, last = other.state.counter): void {
    for (const { run } of other.state.log.between(first, last)) this.state.applyEntries(run);
  }

  persist(): void {
    this.journal.commit(this.state.takeRedo(), () => {});
  }

  /** Writes all pending changes to the store. */
  writeBehind(): void {
    this.persist();
    this.state.beginTaking();
    this.store.commit(this.state.packTaken()!, () => {});
    this.journal.commit(this.state.persisted(), () => {});
  }

  /** Reloads the state from disk, losing changes that were not persisted. */
  restart(): void {
    this.state = this.#open();
  }

  /** Restarts with only the store, under a new origin. */
  loseJournal(origin: number): void {
    this.journal = new MemoryJournal();
    this.origin = origin;
    this.state = this.#open();
  }

  /** Restarts with only the journal, under a new origin. */
  loseStore(origin: number): void {
    this.store = new MemoryJournal();
    this.origin = origin;
    this.state = this.#open();
  }

  /** Fetches all missing versions from another server, as anti-entropy does. */
  syncWith({ state: { versions, held, seen, floor } }: TestServer): void {
    const { applied } = this.state;
    const isComparison = !applied.covers(floor);
    const { origins, counters, keys } = versions.index.notIn(isComparison ? new WriteSet() : applied);
    const run = new RunWriter();
    const named = new WriteSet();
    for (const [index, origin] of origins.entries()) {
      const counter = counters[index]!;
      if (!applied.has(origin, counter)) versions.packMissing(keys[index]!, origin, counter, applied, run);
      named.add(origin, counter);
    }
    if (run.count > 0) this.state.applyVersions(run.take());
    this.state.completeSync({ held: held.ranges, seen, ...(isComparison && { floor }) }, named);
  }

  /** Removes the tombstones that `upTo` covers. Returns the number of those that no clock would remove. */
  collect(upTo: VectorClock = this.state.held.clock): number {
    return this.state.collect(upTo, () => false);
  }

  /** Reads keys, and returns a session whose past includes the floor, so that it needs no `KeyFloors`. */
  read(keys: readonly string[], session: Session = NEW_SESSION): Session {
    const results = this.state.read(keys, session.past, Number.POSITIVE_INFINITY);
    const past = new WriteSet(results.session.past);
    past.addClock(results.floor);
    return { order: results.session.order, past: past.ranges };
  }

  /** Returns the writes in the write log, as the runs that the server would send. */
  runs(): Uint8Array[] {
    return this.state.log.between(1, this.state.counter).map(({ run }) => run);
  }

  value(key: string): unknown {
    return this.state.versions.read(key).value;
  }

  values(): Record<string, unknown> {
    return Object.fromEntries(this.state.versions.shown(''));
  }

  #open(): ServerState {
    return new ServerState({
      origin: this.origin,
      records: loadServerRecords(this.journal, this.store),
      store: this.store,
      writeLogBytesMax: EVENTUAL_DEFAULTS.writeLogBytesMax,
      runBytesMax: EVENTUAL_DEFAULTS.pieceBytesMax,
    });
  }
}
