import { expect } from 'chai';
import { seededRandom } from '../../../../actors/core/world.ts';
import { PackedReader } from '../../../../actors/encoding/packed-reader.ts';
import { Span } from '../../../../actors/encoding/span.ts';
import { RecordMemory } from '../../../../actors/storage/cache/record-memory.ts';
import type { JournalKey, JournalWrite } from '../../../../actors/storage/journal.ts';
import { MemoryJournal } from '../../../../actors/storage/memory-journal.ts';
import type {
  ApplicationState,
  ReadableState,
} from '../../../../machines/replication/application/application.ts';
import { ApplicationStore } from '../../../../machines/replication/application/application-store.ts';
import { callsDuring } from '../../../calls-during.ts';

const KEYS = 5000;
/** Far below {@link KEYS}, and enough for a few binary searches. */
const STEPS_MAX = 100;

/** A store that counts the records that it reads from its journal. */
class CountedStore {
  readonly store: ApplicationStore;
  #reads = 0;
  readonly #journal = new MemoryJournal();
  #transactions = 0;

  constructor() {
    const get = (key: JournalKey) => this.#journal.get(key);
    this.store = new ApplicationStore({ get, range: (prefix, from) => this.#range(prefix, from) }, 0, 'app');
  }

  /** Begins a transaction, and returns the function that completes it. */
  take(): () => void {
    const writes: JournalWrite[] = [];
    const transaction = ++this.#transactions;
    this.store.records.takeDirty(writes, transaction);
    return () => this.#journal.commit(writes, () => this.store.records.persisted(transaction));
  }

  /** Counts the journal reads, cache lookups and key comparisons during `work`. */
  stepsOf(work: () => void): number {
    let reads = 0;
    const comparisons = callsDuring([[Span.prototype, 'compare']], () => {
      reads = this.readsOf(work);
    });
    return comparisons + reads;
  }

  /** Counts the journal reads and cache lookups during `work`. */
  readsOf(work: () => void): number {
    const before = this.#reads;
    const steps = callsDuring(
      [
        [RecordMemory.prototype, 'find'],
        [RecordMemory.prototype, 'findChanged'],
      ],
      work,
    );
    return steps + this.#reads - before;
  }

  *#range(prefix: JournalKey, from?: JournalKey): ReturnType<MemoryJournal['range']> {
    for (const entry of this.#journal.range(prefix, from)) {
      this.#reads += 1;
      yield entry;
    }
  }
}

const job = (number: number): string => `job/${String(number).padStart(5, '0')}`;

function firstKey(state: ReadableState, prefix: string): string | undefined {
  const [first] = state.scan(prefix);
  return first?.[0];
}

function putJobs(state: Pick<ApplicationState, 'put'>): void {
  for (let number = 0; number < KEYS; number++) state.put(job((number * 7919) % KEYS), 'waiting');
}

/** The first scan of a range also sorts its unwritten keys. The tests of `SortedKeys` limit that work. */
function expectCheap(counted: CountedStore, scan: () => void): void {
  expect(counted.readsOf(scan)).to.be.below(STEPS_MAX);
  expect(counted.stepsOf(scan)).to.be.below(STEPS_MAX);
}

describe('the cost of a scan', () => {
  it('does not depend on the number of unwritten puts', () => {
    const counted = new CountedStore();
    const { store } = counted;
    putJobs(store);
    counted.take();
    putJobs(store);
    expectCheap(counted, () => expect(firstKey(store, 'job/')).to.equal(job(0)));
  });

  it('does not depend on unwritten deletes under another prefix', () => {
    const counted = new CountedStore();
    const { store } = counted;
    store.put('config/colour', 'green');
    putJobs(store);
    counted.take()();
    for (let number = 0; number < KEYS; number++) store.delete(job(number));
    expectCheap(counted, () => expect([...store.scan('config/')]).to.have.length(1));
  });

  it('stays the same while a queue is consumed from its head', () => {
    const counted = new CountedStore();
    const { store } = counted;
    putJobs(store);
    counted.take()();
    for (let number = 0; number < KEYS - 200; number++) store.delete(job(number));
    firstKey(store, 'job/');
    let steps = 0;
    for (let number = KEYS - 200; number < KEYS; number++) {
      steps += counted.stepsOf(() => expect(firstKey(store, 'job/')).to.equal(job(number)));
      store.delete(job(number));
    }
    expect(steps / 200).to.be.below(STEPS_MAX);
  });

  it('stays low after a put among deleted keys', () => {
    const counted = new CountedStore();
    const { store } = counted;
    for (let number = 0; number < KEYS; number++) store.delete(job(number));
    expect([...store.scan('')]).to.deep.equal([]);
    store.put(job(2000), 'again');
    const steps = counted.stepsOf(() => expect([...store.scan('')]).to.deep.equal([[job(2000), 'again']]));
    expect(steps).to.be.below(STEPS_MAX);
  });

  it('does not depend on the writes of the operation that scans', () => {
    const { store } = new CountedStore();
    const apply = (_: unknown, state: ApplicationState): number => {
      for (let number = 0; number < KEYS; number++) state.put(job(number), [number]);
      return callsDuring([[PackedReader.prototype, 'value']], () =>
        expect(firstKey(state, 'job/')).to.equal(job(0)),
      );
    };
    expect(store.operations.run({ apply }, null)).to.be.below(STEPS_MAX);
  });
});

describe('scans that skip deleted keys', () => {
  for (const seed of [1, 2, 3]) {
    it(`yield exactly the keys that have a value: seed ${seed}`, () => {
      const random = seededRandom(seed);
      const counted = new CountedStore();
      const { store } = counted;
      const model = new Set<string>();
      const keyOf = (number: number): string => job(number >> 1) + (number % 2 === 0 ? '' : '\0');
      const flushes: (() => void)[] = [];
      for (let step = 0; step < 150; step++) {
        const [first, isPut] = [random.integer(0, 600), random.next() < 0.6];
        const end = first + random.integer(1, isPut && random.next() < 0.8 ? 2 : 120);
        for (let number = first; number < end; number++) {
          store.put(keyOf(number), isPut ? number : undefined);
          model[isPut ? 'add' : 'delete'](keyOf(number));
        }
        if (random.next() < 0.1) flushes.push(counted.take());
        if (random.next() < 0.07) flushes.shift()?.();
        const prefix = random.next() < 0.5 ? '' : `job/00${random.integer(0, 3)}`;
        const from = keyOf(random.integer(0, 300));
        const expected = [...model].filter((key) => key.startsWith(prefix) && key >= from).sort();
        expect(Array.from(store.scan(prefix, from), ([key]) => key)).to.deep.equal(expected);
      }
    });
  }

  it('yield every re-inserted key, even if that splits the deleted ranges beyond their limit', () => {
    const { store } = new CountedStore();
    for (let number = 0; number < 1200; number++) store.delete(job(number));
    expect([...store.scan('')]).to.deep.equal([]);
    const keys = Array.from({ length: 400 }, (_, number) => job(3 * number));
    for (const key of keys) store.put(key, 1);
    expect(Array.from(store.scan(''), ([key]) => key)).to.deep.equal(keys);
  });
});
