import { cpSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { seededRandom } from '../../../../actors/core/world.ts';
import { Disk } from '../../../../actors/storage/disk/disk.ts';
import type { Journal, JournalWrite } from '../../../../actors/storage/journal.ts';
import { LmdbJournal } from '../../../../actors/storage/lmdb/lmdb-journal.ts';
import { TransactionWriter } from '../../../../actors/storage/lmdb/transaction-writer.ts';
import { MemoryJournal } from '../../../../actors/storage/memory-journal.ts';
import { seeds } from '../../../seeds.ts';
import { useTemporaryFolder } from '../../../temporary-folder.ts';
import { throughLog } from '../wal/log-entries.ts';

const MIB = 1024 * 1024;
const entry = (number: number, bytes: number, text = `<${number}>`): JournalWrite => ({
  key: ['entry', number],
  value: Buffer.alloc(bytes, text),
  isTransient: true,
});
const deletion = (number: number): JournalWrite => ({ key: ['entry', number], value: undefined });
const durably = (journal: Journal, ...writes: JournalWrite[]) =>
  new Promise<void>((resolve) => journal.commit(writes, resolve));
const brief = (value: Uint8Array | undefined) =>
  value && `${value.length} ${Buffer.from(value.subarray(0, 20))}`;
const contentOf = (journal: Journal) =>
  Array.from(journal.range([]), ([key, value]) => `${key} ${brief(value)}`);

describe('transient records', () => {
  const folder = useTemporaryFolder();
  let disk: Disk;
  before(() => {
    disk = new Disk(2 ** 32);
  });
  after(() => disk.close());

  /** Opens a journal, runs a function with it, and closes it. */
  async function withJournal<Result>(
    path: string,
    flushesItself: boolean,
    run: (journal: LmdbJournal) => Result,
  ): Promise<Awaited<Result>> {
    const { port, closed } = await disk.open(path, 'test');
    try {
      return await run(new LmdbJournal(path, port, { flushesItself, failed: () => {} }));
    } finally {
      port.close();
      await closed;
    }
  }

  for (const flushesItself of [true, false]) {
    const by = flushesItself ? 'the node' : 'the disk thread';

    it(`keeps short-lived records out of LMDB and reuses their log space when ${by} flushes`, async () => {
      await withJournal(folder(), flushesItself, async (journal) => {
        for (let number = 20; number < 200; number++)
          await durably(journal, entry(number, 250_000), deletion(number - 20));
        expect(brief(journal.settled.get(['entry', 180]))).to.equal('250000 <180><180><180><180>');
        expect(statSync(join(folder(), 'data.mdb')).size).to.be.below(MIB);
        expect(statSync(join(folder(), 'ahead.log')).size).to.be.within(5 * MIB, 12 * MIB);
      });
      expect(await withJournal(folder(), true, contentOf)).to.have.length(20);
    });

    for (const seed of seeds(1, 30)) {
      it(`reads records back as written, including after a restart, when ${by} flushes (seed ${seed})`, async () => {
        const random = seededRandom(seed);
        const model = new MemoryJournal({ flush: (run) => run() });
        const someWrite = (): JournalWrite => {
          const [kind, number] = [random.next(), random.integer(0, 40)];
          const bytes = random.integer(0, random.next() < 0.03 ? 3 * MIB : 150_000);
          if (kind < 0.01) return { clear: ['entry'] };
          return kind < 0.2
            ? deletion(number)
            : { ...entry(number, bytes, `${kind}`), isTransient: kind > 0.3 };
        };
        for (let incarnation = 0; incarnation < 4; incarnation++) {
          await withJournal(folder(), flushesItself, async (journal) => {
            expect(contentOf(journal)).to.deep.equal(contentOf(model));
            const last = new Map<string, JournalWrite>();
            for (let round = 0; round < (incarnation === 3 ? 0 : 40); round++) {
              const transactions = Array.from({ length: random.integer(1, 3) }, () => [
                someWrite(),
                someWrite(),
              ]);
              await Promise.all(
                transactions.flatMap((writes) => [durably(journal, ...writes), durably(model, ...writes)]),
              );
              for (const write of transactions.flat()) {
                if ('key' in write) last.set(`${write.key}`, write);
                else last.clear();
              }
              for (const write of last.values())
                if ('key' in write && write.isTransient)
                  expect(brief(journal.settled.get(write.key))).to.equal(brief(write.value));
              if (random.next() < 0.02) expect(contentOf(journal)).to.deep.equal(contentOf(model));
            }
          });
        }
      });
    }
  }

  /**
   * Returns the recovered content, or the error, after a power failure that loses the receipts of these
   * flushes and corrupts the string `damaged` in the log.
   */
  async function afterCrash(
    flushes: readonly (readonly JournalWrite[])[],
    damaged: string,
  ): Promise<unknown> {
    const [live, dead] = [join(folder(), 'live'), join(folder(), 'dead')];
    const writer = await TransactionWriter.open(live, 'test', {
      journalBytesMax: 2 ** 32,
      collectMs: 0,
    });
    const log = throughLog(writer);
    const receipt = readFileSync(join(live, 'ahead.receipt'));
    for (const writes of flushes) {
      for (const write of writes) log([write]);
      await new Promise((durable, failed) => writer.attach({ durable, failed }));
    }
    cpSync(live, dead, { recursive: true });
    await writer.close();
    const bytes = readFileSync(join(dead, 'ahead.log'));
    bytes[bytes.indexOf(damaged)]! ^= 1;
    writeFileSync(join(dead, 'ahead.log'), bytes);
    writeFileSync(join(dead, 'ahead.receipt'), receipt);
    return withJournal(dead, true, contentOf).catch((error: unknown) => error);
  }

  it('recovers the entries of a torn flush up to the first damaged one', async () => {
    const found = await afterCrash([[entry(1, 3)], [entry(2, 3), entry(3, 3), entry(4, 3)]], '<3>');
    expect(found).to.deep.equal(['entry,1 3 <1>', 'entry,2 3 <2>']);
  });

  it('reports corruption when a damaged entry is followed by a flush in another segment', async () => {
    const flushes = [1, 2, 3, 4, 5].map((number) => [entry(number, 900_000)]);
    expect(await afterCrash(flushes, '<4>')).to.have.property('code', 'SYNOD_CORRUPT_JOURNAL');
  });
});
