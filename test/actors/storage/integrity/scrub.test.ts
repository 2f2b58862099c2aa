import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { type Clock, seededRandom } from '../../../../actors/core/world.ts';
import { keyBytes } from '../../../../actors/encoding/key-bytes.ts';
import { recordOf } from '../../../../actors/encoding/packed-writes.ts';
import { realClock } from '../../../../actors/platform/real-time.ts';
import { ProcessLimitError } from '../../../../actors/platform/thread-errors.ts';
import { Disk } from '../../../../actors/storage/disk/disk.ts';
import {
  SCRUB_BYTES_PER_MS,
  SCRUB_PAUSE_MS_MIN,
  Scrubber,
} from '../../../../actors/storage/integrity/scrubber.ts';
import { verifyEnvironment } from '../../../../actors/storage/integrity/verify-environment.ts';
import type { JournalWrite } from '../../../../actors/storage/journal.ts';
import { Environment } from '../../../../actors/storage/lmdb/environment.ts';
import { LmdbJournal } from '../../../../actors/storage/lmdb/lmdb-journal.ts';
import { packTransaction } from '../../../../actors/storage/lmdb/packed-transaction.ts';
import { TransactionWriter } from '../../../../actors/storage/lmdb/transaction-writer.ts';
import { HEAVY_WRITES } from '../../../../actors/storage/tables/table-stack.ts';
import { useSeed } from '../../../seeds.ts';
import { useTemporaryFolder } from '../../../temporary-folder.ts';
import { throughLog } from '../wal/log-entries.ts';

const SETTINGS = { journalBytesMax: 2 ** 30 };

const puts = (count: number, value: string): JournalWrite[] =>
  Array.from({ length: count }, (_, id) => ({ key: ['k', id], value: Buffer.from(value) }));

/** Modifies a file in place, as a failing disk would. */
function decay(path: string, change: (bytes: Buffer) => void): void {
  const bytes = readFileSync(path);
  change(bytes);
  writeFileSync(path, bytes, { flag: 'r+' });
}

const flip = (text: string) => (bytes: Buffer) => {
  bytes[bytes.lastIndexOf(text)]! ^= 1;
};

describe('scrubbing', () => {
  const folder = useTemporaryFolder();

  it('reads at a limited rate, pauses between passes, and retries when file descriptors run out', () => {
    const delays: number[] = [];
    let next: (() => void) | undefined;
    const clock: Clock = {
      ...realClock,
      after: (ms, run) => {
        delays.push(ms);
        next = run;
        return () => {};
      },
    };
    const errors = [undefined, new ProcessLimitError('a table', 'EMFILE'), new Error('damage')];
    function* pass(): Generator<number, void> {
      yield 2000 * SCRUB_BYTES_PER_MS;
      const error = errors.shift();
      if (error !== undefined) throw error;
    }
    const failures: unknown[] = [];
    new Scrubber(clock, pass, (cause) => failures.push(cause));
    for (let step = 0; step < 6; step++) next!();
    expect(delays).to.deep.equal([SCRUB_PAUSE_MS_MIN, 2000, 8000, 2000, 8000, 2000]);
    expect(failures.map(String)).to.deep.equal(['Error: damage']);
  });

  it('tolerates arbitrary commits between its steps, including failed ones', async () => {
    const random = seededRandom(useSeed());
    const environment = new Environment(folder(), SETTINGS);
    const value = () =>
      Buffer.alloc(random.integer(0, random.next() < 0.05 ? 9000 : 300), random.integer(0, 255));
    const someWrites = (length: number): JournalWrite[] =>
      Array.from({ length }, () => ({
        key: [random.integer(0, 9), random.integer(0, 300)],
        value: random.next() < 0.2 ? undefined : value(),
      }));
    const withoutKey = Uint8Array.of(1, 0, 0, 4, 0, 0, 0, 0, 0, 0, 0);
    environment.commit(packTransaction(someWrites(4000)));
    let steps = 0;
    for (let pass = 0; pass < 3; pass++) {
      for (const _ of environment.scrub()) {
        steps += 1;
        environment.commit(
          packTransaction([...someWrites(100), ...(steps % 7 === 0 ? [{ clear: [pass] }] : [])]),
        );
        expect(() => environment.commit([...packTransaction(someWrites(5)), withoutKey])).to.throw();
      }
    }
    await environment.close();
    expect(steps).to.be.above(10);
    expect(await verifyEnvironment(folder())).to.equal(true);
  });

  const damages: Record<string, { collectMs: number; count: number; damage: (folder: string) => void }> = {
    'a damaged record': {
      collectMs: 1,
      count: 100,
      damage: (folder) => decay(join(folder, 'data.mdb'), flip('paid')),
    },
    'an earlier version of a record': {
      collectMs: 1,
      count: 100,
      damage: (folder) =>
        decay(join(folder, 'data.mdb'), (bytes) => {
          const key = keyBytes(['k', 50]);
          bytes.set(recordOf(key, Buffer.from('open')), bytes.indexOf(key) + key.length);
        }),
    },
    'a damaged table': {
      collectMs: 1,
      count: HEAVY_WRITES,
      damage: (folder) => decay(join(folder, '1.table'), flip('paid')),
    },
    'a missing table': {
      collectMs: 1,
      count: HEAVY_WRITES,
      damage: (folder) => rmSync(join(folder, '1.table')),
    },
    'a damaged last entry of the write-ahead log': {
      collectMs: 0,
      count: 100,
      damage: (folder) => decay(join(folder, 'ahead.log'), flip('paid')),
    },
  };

  for (const [name, { collectMs, count, damage }] of Object.entries(damages)) {
    it(`stops the writer on finding ${name}, and the next start fails with the same error`, async () => {
      const { after } = realClock;
      const withoutPauses: Clock['after'] = (ms, run, ref) =>
        after(ms === SCRUB_PAUSE_MS_MIN ? 0 : ms, run, ref);
      const start = async () => {
        await verifyEnvironment(folder());
        return TransactionWriter.open(folder(), 'test', { ...SETTINGS, collectMs });
      };
      Object.assign(realClock, { after: withoutPauses });
      try {
        const writer = await start();
        const failure = await new Promise((failed) => {
          writer.attach({ durable: () => damage(folder()), failed });
          if (collectMs === 0) throughLog(writer)(puts(count, 'paid'));
          else writer.write(packTransaction(puts(count, 'paid')));
        });
        expect(failure)
          .to.have.property('code')
          .that.matches(/^SYNOD_CORRUPT_/);
        expect(await writer.close()).to.equal(false);
        expect(await start().catch(String)).to.equal(String(failure));
      } finally {
        Object.assign(realClock, { after });
      }
    });
  }
});

describe('a read that finds corruption', () => {
  const folder = useTemporaryFolder();

  it('fails the journal even if the error is caught, and no later write hides the damage', async () => {
    const disk = new Disk(2 ** 30, 1);
    const { port, closed } = await disk.open(folder(), 'test');
    const failures: Error[] = [];
    const journal = new LmdbJournal(folder(), port, { failed: (error) => failures.push(error) });
    await new Promise<void>((durable) => journal.commit(puts(1, 'paid'), durable));
    decay(join(folder(), 'data.mdb'), flip('paid'));
    expect(() => journal.get(['k', 0])).to.throw('fails its checksum');
    expect(failures[0]).to.have.property('code', 'SYNOD_CORRUPT_RECORD');
    port.postMessage(packTransaction(puts(1, 'sent')));
    port.close();
    await closed;
    expect(await disk.open(folder(), 'test').catch(String)).to.equal(String(failures[0]));
    await disk.close();
  });
});
