import fs, {
  copyFileSync,
  cpSync,
  existsSync,
  readFileSync,
  rmSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { MessageChannel } from 'node:worker_threads';
import { expect } from 'chai';
import type { JournalWrite } from '../../../../actors/storage/journal.ts';
import { Checkpointer } from '../../../../actors/storage/lmdb/checkpointer.ts';
import { Environment } from '../../../../actors/storage/lmdb/environment.ts';
import { LmdbJournal } from '../../../../actors/storage/lmdb/lmdb-journal.ts';
import { packTransaction } from '../../../../actors/storage/lmdb/packed-transaction.ts';
import { TransactionWriter } from '../../../../actors/storage/lmdb/transaction-writer.ts';
import { entryChecksumOf } from '../../../../actors/storage/wal/entry-checksum.ts';
import { rejectionOf } from '../../../errors.ts';
import { useTemporaryFolder } from '../../../temporary-folder.ts';
import { withFs } from '../changed-fs.ts';
import { throughLog } from './log-entries.ts';

const SETTINGS = {
  journalBytesMax: 2 ** 26,
  collectMs: 0,
};
const LOG = 'ahead.log';
const RECEIPT = 'ahead.receipt';

describe('write-ahead log', () => {
  const folder = useTemporaryFolder();
  const live = () => join(folder(), 'live');
  const dead = () => join(folder(), 'dead');
  /** The receipt before each flush. */
  let receipts: Buffer[] = [];

  /** Writes transactions with one flush each, then copies the open files to simulate a process crash. */
  async function crashAfter(count: number, bytes = 100, end = Buffer.alloc(0)): Promise<void> {
    const writer = await TransactionWriter.open(live(), 'test', SETTINGS);
    const write = throughLog(writer);
    receipts = [];
    for (let number = 1; number <= count; number++) {
      receipts[number] = readFileSync(join(live(), RECEIPT));
      const durable = new Promise<void>((resolve, reject) =>
        writer.attach({ durable: () => resolve(), failed: reject }),
      );
      write([{ key: ['k', number], value: Buffer.concat([Buffer.alloc(bytes, `value ${number} `), end]) }]);
      await durable;
    }
    cpSync(live(), dead(), { recursive: true });
    await writer.close();
  }

  /** Recovers the crashed copy and returns the numbers of its transactions. */
  async function recovered(): Promise<number[]> {
    const writer = await TransactionWriter.open(dead(), 'test', SETTINGS);
    await writer.close();
    const { port1, port2 } = new MessageChannel();
    const journal = new LmdbJournal(dead(), port1, { flushesItself: false, failed: () => {} });
    const numbers = [...journal.range(['k'])].map(([key]) => Number(key[1]));
    port2.close();
    return numbers;
  }

  const upTo = (last: number) => Array.from({ length: last }, (_, index) => index + 1);

  /** Corrupts one byte of the entry that contains `text`. */
  function corrupt(text: string): void {
    const log = readFileSync(join(dead(), LOG));
    const at = log.lastIndexOf(text);
    expect(at).to.be.greaterThan(0);
    log[at]! ^= 1;
    writeFileSync(join(dead(), LOG), log);
  }

  /** Restores the receipt that a power failure during this flush would leave. */
  function interrupt(flush: number): void {
    writeFileSync(join(dead(), RECEIPT), receipts[flush]!);
  }

  it('recovers all durable transactions after a crash', async () => {
    await crashAfter(20);
    expect(readFileSync(join(dead(), LOG)).indexOf('value 20 ')).to.be.greaterThan(0);
    expect(await recovered()).to.deep.equal(upTo(20));
  });

  it('recovers a transaction that follows an empty one', async () => {
    const writer = await TransactionWriter.open(live(), 'test', SETTINGS);
    const write = throughLog(writer);
    const durably = (...writes: JournalWrite[]) =>
      new Promise<void>((resolve, reject) => {
        writer.attach({ durable: () => resolve(), failed: reject });
        write(writes);
      });
    await durably();
    await durably({ key: ['k', 1], value: Buffer.from('value') });
    cpSync(live(), dead(), { recursive: true });
    await writer.close();
    expect(await recovered()).to.deep.equal([1]);
  });

  it('reuses its segments when full without losing transactions', async () => {
    for (const count of [18, 19, 20, 21, 22, 41, 60]) {
      await crashAfter(count, 50_000);
      expect(await recovered()).to.deep.equal(upTo(count));
      for (const path of [live(), dead()]) rmSync(path, { recursive: true });
    }
  });

  it('drops a damaged last entry that was never acknowledged', async () => {
    await crashAfter(20);
    corrupt('value 20 ');
    interrupt(20);
    expect(await recovered()).to.deep.equal(upTo(19));
  });

  it('is rejected at every start when its last entry was acknowledged and is damaged', async () => {
    await crashAfter(20);
    corrupt('value 20 ');
    for (let start = 0; start < 2; start++)
      expect(await recovered().catch(String)).to.match(/CorruptJournalError.*has lost entry 20/);
  });

  it('is rejected when it was overwritten completely, with or without its receipt', async () => {
    await crashAfter(20);
    for (const file of [LOG, RECEIPT]) {
      for (const byte of [0, 0xff]) {
        writeFileSync(join(dead(), file), readFileSync(join(dead(), file)).fill(byte));
        expect(await recovered().catch(String))
          .to.match(/CorruptJournalError/)
          .and.include(file);
      }
    }
  });

  it('keeps entries that are newer than its receipt', async () => {
    await crashAfter(20);
    interrupt(5);
    expect(await recovered()).to.deep.equal(upTo(20));
  });

  it('survives a power failure during the recovery of an entry whose flush has failed', async () => {
    // The third entry starts the second segment, so recovery needs two commits.
    await crashAfter(3, 400_000);
    interrupt(3);
    const path = join(dead(), LOG);
    // The file stands for the page cache. The disk lacks the third entry, and gets only what is written from now on.
    const disk = readFileSync(path).fill(0, 1024 * 1024);
    const dirty: [bytes: Buffer, position: number][] = [];
    const isLog = (file: number) => fs.fstatSync(file).ino === fs.statSync(path).ino;
    const { writevSync } = fs;
    const tracking = {
      writevSync(file: number, runs: readonly Uint8Array[], position: number) {
        if (isLog(file)) dirty.push([Buffer.concat(runs), position]);
        return writevSync(file, runs, position);
      },
      fdatasyncSync(file: number) {
        if (isLog(file)) for (const [bytes, position] of dirty.splice(0)) disk.set(bytes, position);
      },
    } as Partial<typeof fs>;
    const environment = new Environment(dead(), SETTINGS);
    const commit = environment.commit.bind(environment);
    const powerFailure = new Error('the power has failed');
    environment.commit = (...args) => {
      commit(...args);
      throw powerFailure;
    };
    const error = await withFs(tracking, () => rejectionOf(Checkpointer.open(dead(), environment)));
    expect(error).to.equal(powerFailure);
    expect(environment.logMark).to.include({ sequence: 2, logged: 3 });
    await environment.close();
    writeFileSync(path, disk);
    expect(await recovered()).to.deep.equal(upTo(3));
  });

  it('drops an unacknowledged last entry that a torn write left with an intact stale record', async () => {
    await crashAfter(20);
    const recordOf = (number: number) =>
      packTransaction([{ key: ['k', number], value: Buffer.alloc(100, `value ${number} `) }])[0]!;
    const log = readFileSync(join(dead(), LOG));
    log.set(recordOf(99), log.indexOf(recordOf(20)));
    writeFileSync(join(dead(), LOG), log);
    interrupt(20);
    expect(await recovered()).to.deep.equal(upTo(19));
  });

  it('is rejected when a damaged entry is followed by later ones', async () => {
    await crashAfter(20);
    corrupt('value 12 ');
    interrupt(1);
    const refused = await recovered().catch((error: unknown) => error);
    expect(refused).to.have.property('code', 'SYNOD_CORRUPT_JOURNAL');
  });

  it('is rejected when it is truncated', async () => {
    for (const bytes of [0, 1000]) {
      rmSync(dead(), { recursive: true, force: true });
      await crashAfter(20);
      truncateSync(join(dead(), LOG), bytes);
      const refused = await recovered().catch((error: unknown) => error);
      expect(refused).to.have.property('code', 'SYNOD_CORRUPT_JOURNAL');
      rmSync(live(), { recursive: true });
    }
  });

  it('does not mistake a forged entry inside a value for a real one', async () => {
    const packed = packTransaction([{ key: ['k', 99], value: Buffer.from('forged') }])[0]!;
    const header = Buffer.alloc(14);
    header.writeUIntLE(41, 0, 6);
    header.writeUInt32LE(packed.byteLength, 6);
    header.writeUInt32LE(entryChecksumOf(header.subarray(0, 10), [packed], 0), 10);
    const entry = Buffer.concat([header, packed]);
    // Place a copy at every offset modulo the entry alignment.
    const value = Buffer.alloc(16 * 400);
    for (let at = 0; at + entry.byteLength < value.byteLength; at += 16 * 17 + 1) entry.copy(value, at);
    await crashAfter(40, 30_000, value);
    expect(await recovered()).to.deep.equal(upTo(40));
  });

  it('is ignored when it is older than the LMDB file', async () => {
    await crashAfter(5);
    copyFileSync(join(live(), 'data.mdb'), join(dead(), 'data.mdb'));
    rmSync(join(dead(), 'lock.mdb'));
    corrupt('value 3 ');
    expect(await recovered()).to.deep.equal(upTo(5));
  });

  it('is reported as corrupt when its file is missing', async () => {
    await crashAfter(3);
    rmSync(join(dead(), LOG));
    const refused = await recovered().catch((error: unknown) => error);
    expect(refused).to.have.property('code', 'SYNOD_CORRUPT_JOURNAL');
  });

  it('is deleted when the journal is closed', async () => {
    await crashAfter(3);
    expect(existsSync(join(live(), LOG))).to.equal(false);
    await recovered();
    expect(existsSync(join(dead(), LOG))).to.equal(false);
    expect(existsSync(join(dead(), RECEIPT))).to.equal(false);
  });
});
