import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { expect } from 'chai';
import { seededRandom } from '../../../../actors/core/world.ts';
import { pack } from '../../../../actors/encoding/codec.ts';
import { RECORD_BYTES_MAX } from '../../../../actors/encoding/packed-writes.ts';
import { RECORD_KEY_BYTES_MAX } from '../../../../actors/storage/cache/record-memory.ts';
import type { JournalWrite } from '../../../../actors/storage/journal.ts';
import { packRun } from '../../../../actors/storage/lmdb/packed-transaction.ts';
import { MemoryJournal } from '../../../../actors/storage/memory-journal.ts';
import type { ApplicationState } from '../../../../machines/replication/application/application.ts';
import { ApplicationStore } from '../../../../machines/replication/application/application-store.ts';
import { OPERATION_WRITES_BYTES_MAX } from '../../../../machines/replication/application/operation-state.ts';
import fc from '../../../fast-check.ts';
import { useSeed } from '../../../seeds.ts';

/**
 * Drives a store's flushes manually: `take` begins a transaction, `pack` encodes one more record, and `land`
 * commits the oldest transaction. `restart` flushes everything and reopens the store.
 */
class Harness {
  readonly #cacheBytesMax: number | undefined;
  #journal = new MemoryJournal();
  readonly #taken: { readonly writes: JournalWrite[]; readonly transaction: number }[] = [];
  #lastTransaction = 0;
  #isTaking = false;
  store: ApplicationStore;

  constructor(cacheBytesMax?: number) {
    this.#cacheBytesMax = cacheBytesMax;
    this.store = this.#open();
  }

  take(): void {
    while (this.#isTaking) this.pack();
    this.#isTaking = true;
    this.store.records.beginTaking(++this.#lastTransaction);
  }

  pack(): void {
    if (!this.#isTaking) return;
    const { isDone, write } = this.store.records.packTaken(1);
    this.#isTaking = !isDone;
    if (isDone)
      this.#taken.push({ writes: write === undefined ? [] : [write], transaction: this.#lastTransaction });
  }

  land(): void {
    const taken = this.#taken.shift();
    if (taken !== undefined)
      this.#journal.commit(taken.writes, () => this.store.records.persisted(taken.transaction));
  }

  /** Commits the oldest transaction without notifying the store. */
  landUnnoticed(): void {
    const [taken] = this.#taken;
    if (taken !== undefined) this.#journal.commit(taken.writes, () => {});
  }

  restart(): void {
    this.take();
    while (this.#isTaking) this.pack();
    while (this.#taken.length > 0) this.land();
    this.store = this.#open();
  }

  #open(): ApplicationStore {
    return new ApplicationStore(this.#journal, 3, 'app', this.#cacheBytesMax);
  }
}

const key = fc.constantFrom(
  '',
  'a',
  'aa',
  'ab',
  'b',
  'é',
  '\uffff',
  '\u{1f600}',
  '\u{1f600}b',
  'c\u0000',
  'c\u0001',
);
const value = fc.oneof(fc.string(), fc.integer(), fc.constant(null), fc.uint8Array(), fc.array(fc.string()));
const step = fc.oneof(
  { weight: 4, arbitrary: fc.record({ do: fc.constant('put' as const), key, value }) },
  { weight: 2, arbitrary: fc.record({ do: fc.constant('delete' as const), key }) },
  { weight: 3, arbitrary: fc.record({ do: fc.constant('get' as const), key }) },
  {
    weight: 2,
    arbitrary: fc.record({
      do: fc.constant('scan' as const),
      prefix: key,
      from: fc.option(key, { nil: undefined }),
    }),
  },
  {
    weight: 3,
    arbitrary: fc.record({ do: fc.constantFrom('take' as const, 'land' as const, 'landUnnoticed' as const) }),
  },
  { weight: 5, arbitrary: fc.record({ do: fc.constant('pack' as const) }) },
  { weight: 1, arbitrary: fc.record({ do: fc.constant('restart' as const) }) },
  {
    weight: 3,
    arbitrary: fc.record({
      do: fc.constant('attempt' as const),
      writes: fc.array(fc.tuple(key, fc.option(value, { nil: undefined })), { maxLength: 4 }),
      fails: fc.boolean(),
    }),
  },
);

function first([name]: readonly [string, unknown]): string {
  return name;
}

/** Encodes a short string in its established on-disk format. */
function packedText(text: string): Uint8Array {
  const bytes = Buffer.from(text);
  const header = Buffer.alloc(5, 0xdb);
  header.writeUInt32BE(bytes.byteLength, 1);
  return Buffer.concat([header, bytes]);
}

function byBytes([a]: readonly [string, unknown], [b]: readonly [string, unknown]): number {
  return Buffer.compare(Buffer.from(a), Buffer.from(b));
}

function scanOf(model: ReadonlyMap<string, unknown>, prefix: string, from = prefix): [string, unknown][] {
  const isWanted = (name: string) =>
    name.startsWith(prefix) && Buffer.compare(Buffer.from(name), Buffer.from(from)) >= 0;
  return [...model].filter(([name]) => isWanted(name)).sort(byBytes);
}

function run(store: ApplicationStore, work: (state: ApplicationState) => unknown): unknown {
  return store.operations.run({ apply: (_, state) => work(state) }, null);
}

/** Performs the writes in one operation, which throws afterwards if `fails` is set. */
function attempt(
  store: ApplicationStore,
  writes: readonly (readonly [key: string, value: unknown])[],
  fails: boolean,
): void {
  try {
    run(store, (state) => {
      const model = new Map(state.scan(''));
      for (const [name, written] of writes) {
        state.put(name, written);
        if (written === undefined) model.delete(name);
        else model.set(name, written);
        expect(state.get(name)).to.deep.equal(written);
      }
      expect([...state.scan('')]).to.deep.equal(scanOf(model, ''));
      expect([...state.scan('a', 'aa')]).to.deep.equal(scanOf(model, 'a', 'aa'));
      if (fails) throw new Error('it fails');
    });
  } catch (error) {
    expect(error).to.have.property('message', 'it fails');
  }
}

async function checkAgainstModel(cacheBytesMax?: number): Promise<void> {
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 60 }), (steps) => {
      const harness = new Harness(cacheBytesMax);
      const model = new Map<string, unknown>();
      for (const each of steps) {
        if (each.do === 'put') {
          harness.store.put(each.key, each.value);
          model.set(each.key, each.value);
        } else if (each.do === 'delete') {
          harness.store.delete(each.key);
          model.delete(each.key);
        } else if (each.do === 'get') {
          expect(harness.store.get(each.key)).to.deep.equal(model.get(each.key));
        } else if (each.do === 'scan') {
          expect([...harness.store.scan(each.prefix, each.from)]).to.deep.equal(
            scanOf(model, each.prefix, each.from),
          );
        } else if (each.do === 'attempt') {
          attempt(harness.store, each.writes, each.fails);
          for (const [name, written] of each.fails ? [] : each.writes) {
            if (written === undefined) model.delete(name);
            else model.set(name, written);
          }
        } else {
          harness[each.do]();
        }
      }
      expect([...harness.store.scan('')]).to.deep.equal(scanOf(model, ''));
      harness.restart();
      expect([...harness.store.scan('')]).to.deep.equal(scanOf(model, ''));
    }),
    { numRuns: 300 },
  );
}

describe('ApplicationStore', () => {
  it('behaves like a Map, whether records are dirty, being written or on disk', () => checkAgainstModel());

  it('behaves like a Map with an almost empty cache', () => checkAgainstModel(1));

  it('behaves like a Map with frequent cache evictions', () => checkAgainstModel(1000));

  it('reads a record from the journal only when it is not cached', () => {
    const journal = new MemoryJournal();
    const filled = new ApplicationStore(journal, 0, 'app');
    for (const name of ['a', 'b', 'c']) filled.put(name, name);
    const writes: JournalWrite[] = [];
    filled.records.takeDirty(writes, 1);
    journal.commit(writes, () => {});
    const reads: string[] = [];
    const counting = {
      get: (parts: readonly (string | number)[]) => {
        reads.push(String(parts.at(-1)));
        return journal.get(parts);
      },
      range: () => journal.range(['none']),
    };
    const kept = new ApplicationStore(counting, 0, 'app');
    for (const name of ['a', 'a', 'x', 'x']) kept.get(name);
    expect(reads.splice(0)).to.deep.equal(['a', 'x']);
    const forgetful = new ApplicationStore(counting, 0, 'app', 150);
    for (const name of ['a', 'b', 'c', 'a']) expect(forgetful.get(name)).to.equal(name);
    expect(reads).to.deep.equal(['a', 'b', 'c', 'a']);
  });

  it('isolates a scan from later writes, so that an operation can delete while it iterates', () => {
    const { store } = new Harness();
    for (const name of ['a', 'b']) store.put(name, name);
    const apply = (_: unknown, state: ApplicationState) => {
      state.put('c', 'c');
      return Array.from(state.scan(''), ([name]) => {
        state.delete('b');
        state.delete('c');
        state.put('bb', 1);
        return name;
      });
    };
    expect(store.operations.run({ apply }, null)).to.deep.equal(['a', 'b', 'c']);
    expect(Array.from(store.scan(''), ([name]) => name)).to.deep.equal(['a', 'bb']);
  });

  it('copies values on put, get and scan', () => {
    const { store } = new Harness();
    const list = ['a'];
    store.put('list', list);
    list.push('b');
    (store.get('list') as string[]).push('c');
    for (const [, got] of store.scan('list')) (got as string[]).push('d');
    expect(store.get('list')).to.deep.equal(['a']);
  });

  it('does not retain the larger buffer that a binary value was a view of', () => {
    const harness = new Harness();
    harness.store.put('k', new Uint8Array(100_000).subarray(5, 10));
    expect((harness.store.get('k') as Uint8Array).buffer.byteLength).to.equal(5);
    harness.restart();
    expect((harness.store.get('k') as Uint8Array).buffer.byteLength).to.equal(5);
  });

  it('tracks the size of unwritten changes', () => {
    const harness = new Harness();
    harness.store.put('k', 'x'.repeat(1000));
    const once = harness.store.dirtyBytes;
    expect(once).to.be.within(1000, 1300);
    harness.store.put('k', 'y'.repeat(1000));
    expect(harness.store.dirtyBytes).to.equal(once);
    harness.store.delete('k');
    expect(harness.store.dirtyBytes).to.be.below(300);
    harness.take();
    expect(harness.store.dirtyBytes).to.equal(0);
  });

  it('accepts keys up to the size limit, and rejects longer or malformed keys', () => {
    const { store } = new Harness();
    const longest = 'é'.repeat(RECORD_KEY_BYTES_MAX / 2);
    store.put(longest, 1);
    expect(store.get(longest)).to.equal(1);
    expect(() => store.put(`${longest}x`, 1)).to.throw(RangeError);
    expect(() => store.put('\ud800', 1)).to.throw(TypeError);
    expect(store.get(`${longest}x`)).to.equal(undefined);
  });

  it('writes the same bytes in a batch as when each record is encoded separately', async () => {
    const longText = fc.string({ unit: 'binary', minLength: 400, maxLength: 600 });
    await fc.assert(
      fc.property(
        fc.uniqueArray(fc.tuple(key, fc.oneof(value, longText)), { selector: first }),
        (entries) => {
          const { store } = new Harness();
          for (const [name] of entries) store.put(name, 'what it was before');
          for (const [name, last] of entries) store.put(name, last);
          store.put('deleted', 1);
          store.delete('deleted');
          const writes: JournalWrite[] = [];
          store.records.takeDirty(writes, 1);
          const separate = entries.map(([name, last]) => ({
            key: ['data', 3, 'app', name],
            value: typeof last === 'string' && last.length <= 512 ? packedText(last) : pack(last),
          }));
          expect(packRun(writes)).to.deep.equal(
            packRun([...separate, { key: ['data', 3, 'app', 'deleted'], value: undefined }]),
          );
        },
      ),
    );
  });

  it('keeps its memory bounded under sustained reads and writes', async () => {
    setFlagsFromString('--expose-gc');
    const collect = runInNewContext('gc') as () => void;
    const cacheBytesMax = 1024 * 1024;
    const harness = new Harness(cacheBytesMax);
    const random = seededRandom(useSeed());
    const names = Array.from({ length: 5000 }, (_, index) => `record ${index}`);
    const model = new Map<string, string>();
    const usedBytes = async () => {
      // Buffers that one garbage collection finds are only freed by the next.
      for (let time = 0; time < 3; time++) {
        collect();
        await new Promise((resolve) => setImmediate(resolve));
      }
      return process.memoryUsage().arrayBuffers;
    };
    const before = await usedBytes();
    for (let round = 0; round < 200; round++) {
      for (let step = 0; step < 500; step++) {
        const name = names[random.integer(0, names.length - 1)]!;
        const text = 'x'.repeat(random.integer(0, random.integer(0, 99) === 0 ? 20_000 : 400));
        if (step % 3 === 0) expect(harness.store.get(name)).to.equal(model.get(name));
        harness.store.put(name, text);
        model.set(name, text);
      }
      harness.take();
      if (round > 10) harness.land();
    }
    for (let round = 0; round <= 10; round++) harness.land();
    const onDisk = [...model.values()].reduce((bytes, text) => bytes + text.length + 5, 0);
    expect((await usedBytes()) - before - onDisk).to.be.below(2 * cacheBytesMax);
    for (const name of names) expect(harness.store.get(name)).to.equal(model.get(name));
  });

  it('rejects a value too large for the journal, and keeps the old value', () => {
    const { store } = new Harness();
    store.put('k', 'small');
    expect(() => store.put('k', new Uint8Array(RECORD_BYTES_MAX))).to.throw(RangeError, '"k"');
    expect(store.get('k')).to.equal('small');
  });

  it('throws if the state is used after its operation has returned', () => {
    const { store } = new Harness();
    let state!: ApplicationState;
    run(store, (given) => {
      state = given;
    });
    expect(() => state.put('k', 1)).to.throw('must not be async');
    expect(() => state.get('k')).to.throw('must not be async');
    expect(store.get('k')).to.equal(undefined);
  });

  it('lets an operation read its own writes, with few or many keys', () => {
    const { store } = new Harness();
    for (const count of [3, 20, 5]) {
      const model = new Map<string, unknown>();
      run(store, (state) => {
        for (const [name] of state.scan('')) state.delete(name);
        expect([...state.scan('')]).to.deep.equal([]);
        for (let number = 0; number < 2 * count; number++) {
          const name = `k${(number * 7) % count}`;
          state.put(name, number);
          model.set(name, number);
          expect(state.get(name)).to.equal(number);
        }
        expect([...state.scan('')]).to.deep.equal(scanOf(model, ''));
      });
      expect([...store.scan('')]).to.deep.equal(scanOf(model, ''));
    }
  });

  it('rejects an operation that exceeds the write limit, and discards its writes', () => {
    const { store } = new Harness();
    const half = new Uint8Array(OPERATION_WRITES_BYTES_MAX / 8);
    const write = (state: ApplicationState, count: number) => {
      for (let number = 0; number < count; number++) state.put(String(number % 8), half);
    };
    expect(() => run(store, (state) => write(state, 8))).to.throw(RangeError, 'writes more than');
    expect([...store.scan('')]).to.deep.equal([]);
    run(store, (state) => {
      for (let time = 0; time < 3; time++) write(state, 7); // Overwriting the same keys does not count twice.
    });
    expect(store.get('6')).to.have.length(half.byteLength);
  });

  it('records a journal read failure even if the operation catches it', () => {
    const broken = {
      get: () => {
        throw new Error('the disk has failed');
      },
      range: () => [][Symbol.iterator](),
    };
    const store = new ApplicationStore(broken, 0, 'app');
    const careless = (state: ApplicationState) => {
      try {
        return state.get('k');
      } catch {
        return 'nothing';
      }
    };
    expect(store.failure).to.equal(undefined);
    expect(run(store, careless)).to.equal('nothing');
    expect(store.failure?.error).to.have.property('message', 'the disk has failed');
  });

  it('exposes only get and scan to queries', () => {
    const { store } = new Harness();
    store.put('k', 1);
    expect(store.reader.get('k')).to.equal(1);
    expect([...store.reader.scan('')]).to.deep.equal([['k', 1]]);
    expect(store.reader).to.have.all.keys('get', 'scan');
  });
});
