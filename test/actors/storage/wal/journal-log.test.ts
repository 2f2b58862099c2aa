import fs, { cpSync } from 'node:fs';
import { join } from 'node:path';
import { MessageChannel } from 'node:worker_threads';
import { expect } from 'chai';
import { realClock } from '../../../../actors/platform/real-time.ts';
import { Disk } from '../../../../actors/storage/disk/disk.ts';
import { LmdbJournal } from '../../../../actors/storage/lmdb/lmdb-journal.ts';
import { packRun } from '../../../../actors/storage/lmdb/packed-transaction.ts';
import { useTemporaryFolder } from '../../../temporary-folder.ts';
import { withFs } from '../changed-fs.ts';

/** Two of these values fill half a log. */
const VALUE = new Uint8Array(500_000);

describe('a node that writes its own write-ahead log', () => {
  const folder = useTemporaryFolder();
  // Closing the port also calls `failed`, so ignore it.
  const failed = () => {};
  const durably = (journal: LmdbJournal, number: number, value = VALUE) =>
    new Promise<void>((resolve) => journal.commit([{ key: ['k', number], value }], resolve));

  async function found(path: string): Promise<number[]> {
    const disk = new Disk(2 ** 30);
    const { port } = await disk.open(path, 'test');
    const numbers = [...new LmdbJournal(path, port, { failed }).range(['k'])].map(([key]) => Number(key[1]));
    port.close();
    await disk.close();
    return numbers;
  }

  it('keeps committing while half of the log awaits a checkpoint, and recovers both halves after a crash', async () => {
    const [live, dead] = [join(folder(), 'live'), join(folder(), 'dead')];
    const disk = new Disk(2 ** 30);
    const { port } = await disk.open(live, 'test');
    // No disk thread listens on this channel, so checkpoints never complete.
    const { port1, port2 } = new MessageChannel();
    const journal = new LmdbJournal(live, port1, { flushesItself: true, failed });
    for (const number of [1, 2, 3, 4]) await durably(journal, number);
    cpSync(live, dead, { recursive: true });
    port1.removeAllListeners();
    port2.close();
    port.close();
    await disk.close();
    expect(await found(dead)).to.deep.equal([1, 2, 3, 4]);
  });

  it('loses no transactions when the log wraps around many times', async () => {
    const disk = new Disk(2 ** 30);
    const { port } = await disk.open(folder(), 'test');
    const journal = new LmdbJournal(folder(), port, { flushesItself: true, failed });
    for (let number = 1; number <= 25; number++) await durably(journal, number);
    port.close();
    await disk.close();
    expect(await found(folder())).to.deep.equal(Array.from({ length: 25 }, (_, index) => index + 1));
  });

  it('frees a large transaction as soon as it is on disk', async () => {
    const disk = new Disk(2 ** 30);
    const { port } = await disk.open(folder(), 'test');
    const journal = new LmdbJournal(folder(), port, { flushesItself: true, failed });
    const packed = packRun([{ key: ['k', 1], value: VALUE }]);
    await new Promise<void>((resolve) => journal.commit([{ packed }], resolve));
    port.close();
    await disk.close();
    expect([packed.buffer.detached, await found(folder())]).to.deep.equal([true, [1]]);
  });

  it('delegates flushes to the disk thread after a stall, and resumes them after a period without stalls', async () => {
    const { fdatasyncSync } = fs;
    const { now } = realClock;
    const disk = new Disk(2 ** 30);
    const { port } = await disk.open(folder(), 'test');
    const journal = new LmdbJournal(folder(), port, { failed });
    const small = Uint8Array.of(1);
    let flushes = 0;
    let lateMs = 0;
    const slowly = (file: number) => {
      flushes += 1;
      if (flushes === 2) lateMs += 60;
      fdatasyncSync(file);
    };
    Object.assign(realClock, { now: () => now() + lateMs });
    try {
      await withFs({ fdatasyncSync: slowly }, async () => {
        await durably(journal, 1, small);
        expect(flushes).to.equal(1);
        await Promise.all([durably(journal, 2, small), durably(journal, 3, small)]);
        const own = flushes;
        await Promise.all([durably(journal, 4, small), durably(journal, 5, small)]);
        expect(flushes).to.equal(own);
        lateMs += 31_000;
        await durably(journal, 6, small);
        expect(flushes).to.equal(own + 1);
      });
    } finally {
      Object.assign(realClock, { now });
    }
    port.close();
    await disk.close();
    expect(await found(folder())).to.deep.equal([1, 2, 3, 4, 5, 6]);
  });
});
