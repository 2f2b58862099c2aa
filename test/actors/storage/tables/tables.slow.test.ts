import { copyFileSync, cpSync, readFileSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { type Clock, type Random, seededRandom } from '../../../../actors/core/world.ts';
import { keyBytes } from '../../../../actors/encoding/key-bytes.ts';
import { Span } from '../../../../actors/encoding/span.ts';
import { RecordStore } from '../../../../actors/storage/cache/record-store.ts';
import { Disk } from '../../../../actors/storage/disk/disk.ts';
import type { JournalKey, JournalView, JournalWrite } from '../../../../actors/storage/journal.ts';
import { Environment } from '../../../../actors/storage/lmdb/environment.ts';
import { Database } from '../../../../actors/storage/lmdb/lmdb.ts';
import { LmdbJournal } from '../../../../actors/storage/lmdb/lmdb-journal.ts';
import { LmdbView } from '../../../../actors/storage/lmdb/lmdb-view.ts';
import { packTransaction } from '../../../../actors/storage/lmdb/packed-transaction.ts';
import { MemoryJournal } from '../../../../actors/storage/memory-journal.ts';
import { appendFilter, filterHashOf, mayHave } from '../../../../actors/storage/tables/bloom-filter.ts';
import { tableBytesOf, tableFilesIn, tablePath } from '../../../../actors/storage/tables/manifest.ts';
import { TableCursor } from '../../../../actors/storage/tables/table-cursor.ts';
import { DRAIN_DELAY_MS, HEAVY_WRITES, TableStack } from '../../../../actors/storage/tables/table-stack.ts';
import { callsDuring } from '../../../calls-during.ts';
import { seeds } from '../../../seeds.ts';
import { useTemporaryFolder } from '../../../temporary-folder.ts';
import { withFs } from '../changed-fs.ts';

/**
 * A store whose merges and drains the test steps manually, with an in-memory journal as the reference model.
 */
class Store implements AsyncDisposable {
  readonly model = new MemoryJournal({ flush: (run) => run() });
  readonly environment: Environment;
  readonly db: Database;
  readonly view: LmdbView;
  nowMs = 0;
  readonly #stack: TableStack;
  #timer: { readonly dueMs: number; readonly run: () => void } | undefined;

  constructor(folder: string, journalBytesMax = 2 ** 32) {
    this.environment = new Environment(folder, {
      journalBytesMax,
    });
    const clock: Clock = {
      now: () => this.nowMs,
      soon: () => expect.fail(),
      after: (ms, run) => {
        this.#timer = { dueMs: this.nowMs + ms, run };
        return () => {
          this.#timer = undefined;
        };
      },
    };
    this.#stack = new TableStack(folder, this.environment, clock, {
      replaced: (tables) => this.#stack.remove(tables, true),
      failed: (cause) => expect.fail(String(cause)),
    });
    this.db = new Database(folder, { readOnly: true });
    this.view = new LmdbView(folder, this.db, () => {});
    this.view.refresh();
  }

  get tables(): number {
    return this.environment.manifest.length;
  }

  commit(...transactions: JournalWrite[][]): void {
    this.#stack.commit(transactions.flatMap(packTransaction));
    this.model.commit(transactions.flat(), () => {});
    this.view.refresh();
  }

  work(steps = Number.POSITIVE_INFINITY): void {
    for (let step = 0; step < steps && this.#timer !== undefined && this.#timer.dueMs <= this.nowMs; step++)
      this.#timer.run();
  }

  drain(): void {
    this.nowMs += DRAIN_DELAY_MS;
    this.work();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#stack.close();
    this.view[Symbol.dispose]();
    await this.db.close();
    await this.environment.close();
  }
}

const put = (key: JournalKey, value: string): JournalWrite => ({ key, value: Buffer.from(value) });
const heavy = (value: string, table = 'k') =>
  Array.from({ length: HEAVY_WRITES }, (_, index) => put([table, index], value));
const text = (value: Uint8Array | undefined) => value && Buffer.from(value).toString();
const linesOf = (entries: ReturnType<JournalView['range']>) =>
  Array.from(entries, ([key, value]) => `${key} ${text(value)}`);

function expectSame(view: JournalView, model: JournalView, prefix: JournalKey = [], from?: JournalKey): void {
  const [found, wanted] = [linesOf(view.range(prefix, from)), linesOf(model.range(prefix, from))];
  expect(found.find((line, index) => line !== wanted[index])).to.equal(undefined);
  expect(found.length).to.equal(wanted.length);
}

function someKey(random: Random): JournalKey {
  const number = random.integer(0, random.next() < 0.3 ? 8 : 2500);
  const table = random.integer(0, 2);
  return number === 0 ? [table] : [table, number % 2 === 0 ? number : `${'\0ÿ'.repeat(number % 7)}${number}`];
}

function someWrites(random: Random, length: number): JournalWrite[] {
  return Array.from({ length }, () => {
    const key = someKey(random);
    if (random.next() < 0.04 / length) return { clear: key.slice(0, 1) };
    if (random.next() < 0.2) return { key, value: undefined };
    return put(key, `${random.next()}`.repeat(random.next() < 0.002 ? 8000 : random.integer(0, 3)));
  });
}

describe('store tables', () => {
  const folder = useTemporaryFolder();

  for (const seed of seeds(2, 40)) {
    it(`returns the written data at every step of merges and drains, and after a crash (seed ${seed})`, async () => {
      const random = seededRandom(seed);
      const live = join(folder(), 'live');
      await using store = new Store(live);
      for (let round = 1; round <= 40; round++) {
        store.commit(someWrites(random, 5), someWrites(random, random.next() < 0.2 ? HEAVY_WRITES : 200));
        if (random.next() < 0.1) store.nowMs += DRAIN_DELAY_MS;
        store.work(random.integer(0, 2));
        if (random.next() < 0.5) store.view.refresh();
        for (let read = 0; read < 50; read++) {
          const key = someKey(random);
          expect(text(store.view.get(key))).to.equal(text(store.model.get(key)));
        }
        const from = someKey(random);
        expectSame(store.view, store.model, from.slice(0, 1), from);
        if (round % 10 !== 0) continue;
        const dead = join(folder(), `dead-${round}`);
        cpSync(live, dead, { recursive: true });
        await using next = new Store(dead);
        expectSame(next.view, store.model);
        expect(tableFilesIn(dead)).to.have.length(next.tables);
      }
      store.drain();
      store.view.refresh();
      expect(tableFilesIn(live)).to.deep.equal([]);
      expectSame(store.view, store.model);
    });
  }

  it('scans no tombstones beyond the prefix, and those within it only once', async () => {
    await using store = new Store(folder());
    const jobs = Array.from({ length: HEAVY_WRITES }, (_, number) => `job/${number}`);
    const records = new RecordStore(store.view, ['k']);
    const scan = (prefix: string) =>
      Array.from(
        records.scan(prefix, '', () => true),
        ([key]) => key,
      );
    store.commit(['config', ...jobs, 'job/last'].map((key) => put(['k', key], 'a')));
    store.commit(jobs.map((key) => ({ key: ['k', key], value: undefined })));
    expect(store.tables).to.equal(2);
    const stepsOf = (prefix: string, keys: readonly string[]) =>
      callsDuring([[TableCursor.prototype, 'next']], () => expect(scan(prefix)).to.deep.equal(keys));
    expect(stepsOf('config', ['config'])).to.be.below(20);
    expect(stepsOf('job/', ['job/last'])).to.be.above(HEAVY_WRITES);
    expect(stepsOf('job/', ['job/last'])).to.be.below(20);
  });

  it('uses tables from a heavy transaction until the load has passed', async () => {
    await using store = new Store(folder());
    store.commit(heavy('a').slice(1));
    expect(store.tables).to.equal(0);
    store.commit(heavy('b'));
    store.commit([put(['k', 1], 'c')]);
    expect(store.tables).to.equal(2);
    store.nowMs += DRAIN_DELAY_MS;
    store.commit([put(['k', 1], 'd')]);
    expect(store.tables).to.equal(0);
    expectSame(store.view, store.model);
  });

  it('bounds the number of tables even without idle time for merges', async () => {
    await using store = new Store(folder());
    store.commit(heavy('a'));
    for (let round = 0; round < 60; round++) store.commit([put(['k', round], 'b')]);
    expect(store.tables).to.be.at.most(20);
  });

  it('keeps only the tombstones of keys that exist in LMDB when merging', async () => {
    await using store = new Store(folder());
    store.commit([put(['k', 7], 'old')]);
    store.commit(heavy('a'));
    store.commit(heavy('').map((_, index) => ({ key: ['k', index], value: undefined })));
    for (let round = 0; round < 6; round++) store.commit([put(['other'], 'b')]);
    store.work();
    store.view.refresh();
    expect(tableBytesOf(store.environment.manifest)).to.be.within(1, 200);
    expectSame(store.view, store.model);
  });

  it('does not resurrect records that are cleared during a drain', async () => {
    await using store = new Store(folder());
    store.commit(heavy('a'.repeat(200)));
    store.nowMs += DRAIN_DELAY_MS;
    store.work(2);
    store.commit([{ clear: ['k'] }]);
    store.drain();
    store.view.refresh();
    expect(linesOf(store.view.range([]))).to.deep.equal([]);
  });

  it('keeps drained tables readable for a snapshot, and continues an open range without them', async () => {
    await using store = new Store(folder());
    store.commit(heavy('a'));
    using snapshot = store.view.snapshot();
    using model = store.model.snapshot();
    const iterator = store.view.range(['k']);
    iterator.next();
    store.commit(heavy('b'));
    store.drain();
    store.view.refresh();
    expectSame(snapshot, model);
    expect(linesOf(iterator)).to.deep.equal(linesOf(store.model.range(['k'], ['k', 1])));
  });

  for (const hasSnapshot of [false, true]) {
    it(`deletes merged tables after the node acknowledges the merge${hasSnapshot ? ', while a snapshot still reads them' : ''}`, async () => {
      const disk = new Disk(2 ** 32, 1);
      const { port } = await disk.open(folder(), 'test');
      try {
        const journal = new LmdbJournal(folder(), port, { failed: () => {} });
        const durably = (writes: JournalWrite[]) =>
          new Promise<void>((resolve) => journal.commit(writes, resolve));
        const merged = new Promise((resolve) =>
          port.on('message', (update: object) => 'replaced' in update && resolve(update)),
        );
        const value = (round: number) => `${round}`.repeat(600);
        await durably(heavy(value(0)));
        using snapshot = hasSnapshot ? journal.snapshot() : undefined;
        for (let round = 1; round < 8; round++) await durably(heavy(value(round)));
        await merged;
        await durably([]);
        expect(tableFilesIn(folder())).to.have.length(1);
        expect(text((snapshot ?? journal).get(['k', HEAVY_WRITES - 1]))).to.equal(value(hasSnapshot ? 0 : 7));
      } finally {
        port.close();
        await disk.close();
      }
    });
  }

  it('writes directly to LMDB near the size limit of the store', async () => {
    await using store = new Store(folder(), 1.5 * 1024 * 1024);
    store.commit(heavy('a'));
    expect(store.tables).to.equal(1);
    store.commit(heavy('b', 'l'));
    expect(store.tables).to.equal(0);
    expectSame(store.view, store.model);
  });

  it('drains tables under load when they use half of their allowance', async () => {
    await using store = new Store(folder(), 1.5 * 1024 * 1024);
    store.commit(heavy('a'));
    store.work();
    expect(store.tables).to.equal(0);
  });

  const withFree = (megabytes: number, run: () => void) =>
    withFs({ statfsSync: (() => ({ bavail: megabytes * 256, bsize: 4096 })) as never }, async () => run());

  it('creates no table on a nearly full disk', async () => {
    await using store = new Store(folder());
    await withFree(900, () => store.commit(heavy('a')));
    expect(store.tables).to.equal(0);
  });

  it('keeps tables when the disk has no room to drain them, and still merges the small ones', async () => {
    await using store = new Store(folder());
    store.commit(heavy('b'.repeat(400)));
    await withFree(7, () => {
      for (let round = 0; round < 8; round++) store.commit([put(['k', round], 'c')]);
      store.drain();
    });
    expect(store.tables).to.equal(2);
    await withFree(16, () => store.drain());
    expect(store.tables).to.equal(0);
  });

  for (const [megabytes, tables, title] of [
    [500, 0, 'drains tables under load when free space shrinks'],
    [8, 0, 'drains tables that are larger than the free space if their live records fit'],
    [3, 1, 'merges tables when the free space fits only a table of their live records'],
  ] as const) {
    it(title, async () => {
      await using store = new Store(folder());
      for (let round = 0; round < 5; round++) store.commit(heavy(`${round}`.repeat(200)));
      await withFree(megabytes, () => {
        store.commit([put(['k', 1], 'last')]);
        store.work();
      });
      store.view.refresh();
      expect(store.tables).to.equal(tables);
      expectSame(store.view, store.model);
    });
  }

  it('drains tables before a transaction whose table would use the space needed for the drain', async () => {
    await using store = new Store(folder());
    for (const value of ['a', 'b']) store.commit(heavy(value.repeat(200)));
    await withFree(8, () => store.commit(heavy('c'.repeat(200))));
    expect(store.tables).to.equal(0);
  });

  it('postpones a merge that runs out of disk space', async () => {
    await using store = new Store(folder());
    store.commit(heavy('a'));
    for (let round = 0; round < 7; round++) store.commit([put(['k', round], 'b')]);
    const full = () => {
      throw Object.assign(new Error('full'), { code: 'ENOSPC' });
    };
    await withFs({ writevSync: full }, async () => store.work());
    expect(tableFilesIn(folder())).to.have.length(8);
    store.drain();
    expect(store.tables).to.equal(0);
  });

  it('refuses to open a store with a damaged, missing or swapped table, even after a clean close', async () => {
    const flip = (index: number) => (path: string) => {
      const bytes = readFileSync(path);
      bytes[index < 0 ? bytes.length + index : index]! ^= 1;
      writeFileSync(path, bytes);
    };
    const damages = [
      flip(100),
      flip(-3),
      flip(-5000),
      rmSync,
      (path: string) => truncateSync(path, 5000),
      (path: string) => copyFileSync(path.replace('1.table', '2.table'), path),
    ];
    const disk = new Disk(2 ** 30, 5);
    try {
      for (const [index, damage] of damages.entries()) {
        const path = join(folder(), `${index}`);
        for (const value of ['a', 'b']) {
          const { port, closed } = await disk.open(path, 'test');
          port.postMessage(packTransaction(heavy(value)));
          port.close();
          await closed;
        }
        damage(tablePath(path, 1));
        const refused = await disk.open(path, 'test').then(
          ({ port }) => port.close(),
          (error: unknown) => error,
        );
        expect(refused)
          .to.include({ code: 'SYNOD_CORRUPT_JOURNAL' })
          .and.property('message')
          .to.include('1.table');
      }
    } finally {
      await disk.close();
    }
  });

  it('builds Bloom filters with no false negatives and few false positives', () => {
    const hashes = Int32Array.from({ length: 20_000 }, (_, index) =>
      filterHashOf(new Span(keyBytes(['data', `key ${index}`]))),
    );
    const filter = new Span();
    appendFilter(
      filter,
      hashes.filter((_, index) => index % 2 === 0),
    );
    const passing = (rest: number) =>
      hashes.filter((hash, index) => index % 2 === rest && mayHave(filter.view, hash)).length;
    expect(passing(0)).to.equal(10_000);
    expect(passing(1)).to.be.below(150);
  });
});
