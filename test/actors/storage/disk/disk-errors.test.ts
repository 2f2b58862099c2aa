import fs from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { Disk } from '../../../../actors/storage/disk/disk.ts';
import { diskErrorOf } from '../../../../actors/storage/disk/disk-errors.ts';
import { openDataFolder } from '../../../../actors/storage/folder/data-folder.ts';
import { verifyEnvironment } from '../../../../actors/storage/integrity/verify-environment.ts';
import { packTransaction } from '../../../../actors/storage/lmdb/packed-transaction.ts';
import { TransactionWriter } from '../../../../actors/storage/lmdb/transaction-writer.ts';
import type { SynodError } from '../../../../actors/support/errors.ts';
import { useTemporaryFolder } from '../../../temporary-folder.ts';
import { withFs } from '../changed-fs.ts';
import { throughLog } from '../wal/log-entries.ts';

const SETTINGS = {
  journalBytesMax: 2 ** 26,
  collectMs: 0,
};

const CODES = {
  EIO: 'SYNOD_DISK_FAILED',
  ENOSPC: 'SYNOD_DISK_FULL',
  EMFILE: 'SYNOD_PROCESS_LIMIT',
  EACCES: 'SYNOD_FOLDER_NOT_WRITABLE',
} as const;

describe('disk errors', () => {
  const folder = useTemporaryFolder();

  /** Returns `fs` stubs that throw an error with the given code. */
  const failing = (code: string, ...names: readonly (keyof typeof fs)[]) =>
    Object.fromEntries(
      names.map((name) => [
        name,
        () => {
          throw Object.assign(new Error(`${code}: injected by the test`), { code, syscall: name });
        },
      ]),
    );

  async function expectError(run: () => Promise<unknown>, code: string, file: string): Promise<void> {
    const error = await run().catch((reason: unknown) => reason);
    expect(error).to.have.property('code', code);
    expect(error)
      .to.have.property('message')
      .that.contains(join(folder(), file))
      .and.contains('injected by the test');
  }

  for (const [code, expected] of Object.entries(CODES)) {
    it(`reports the error code and the file when opening files fails with ${code}`, async () => {
      const identity = { protocol: 'test', nodes: ['a'] };
      await (await openDataFolder(folder(), identity))[Symbol.asyncDispose]();
      const journal = join(folder(), 'a');
      const writer = await TransactionWriter.open(journal, 'test', SETTINGS);
      await writer.close();
      await withFs(failing(code, 'readFileSync'), () =>
        expectError(() => openDataFolder(folder(), identity), expected, 'cluster.json'),
      );
      await withFs(failing(code, 'readSync'), () =>
        expectError(() => verifyEnvironment(journal), expected, 'a/data.mdb'),
      );
      await withFs(failing(code, 'statSync'), () =>
        expectError(() => TransactionWriter.open(journal, 'test', SETTINGS), expected, 'a/data.mdb'),
      );
    });
  }

  it('blames the disk only for an error that the operating system has reported', () => {
    const diskCodeOf = (fields: object): unknown =>
      (diskErrorOf(folder(), Object.assign(new Error('failed'), fields)) as SynodError).code;
    const disk = [{ code: 'EIO' }, { code: 'UNKNOWN', syscall: 'write' }, { code: 74 }, { code: -30795 }];
    for (const fields of disk)
      expect(diskCodeOf(fields), JSON.stringify(fields)).to.equal('SYNOD_DISK_FAILED');
    const code = [{}, { code: 'MODULE_NOT_FOUND' }, { code: 'EBADF', syscall: 'read' }, { code: -30782 }];
    for (const fields of code)
      expect(diskCodeOf(fields), JSON.stringify(fields)).to.equal('SYNOD_STORAGE_FAILED');
    // The code of a DOMException is a number, but not an errno.
    expect(diskErrorOf(folder(), new DOMException('not cloned', 'DataCloneError'))).to.have.property(
      'code',
      'SYNOD_STORAGE_FAILED',
    );
  });

  it('reports a bug on the disk thread with its stack, and does not blame the disk', async () => {
    const disk = new Disk(SETTINGS.journalBytesMax);
    const { port, closed } = await disk.open(folder(), 'test');
    port.postMessage('not a transaction');
    for (const error of [(await closed).error, await disk.open(folder(), 'test').catch((error) => error)]) {
      expect(error).to.have.property('code', 'SYNOD_STORAGE_FAILED');
      expect(error.stack).to.match(/Caused by: TypeError/);
    }
    await disk.close();
  });

  it('fails the journal when its log cannot be flushed', async () => {
    const writer = await TransactionWriter.open(folder(), 'test', SETTINGS);
    await withFs(failing('EIO', 'fdatasyncSync'), () =>
      expectError(
        () =>
          new Promise((resolve, reject) => {
            writer.attach({ durable: resolve, failed: reject });
            throughLog(writer)([{ key: ['k'], value: Uint8Array.of(1) }]);
          }),
        'SYNOD_DISK_FAILED',
        'ahead.log',
      ),
    );
    expect(await writer.close()).to.equal(false);
  });

  it('fails to open a journal whose log cannot be created, unless the cause is a full disk', async () => {
    const { openSync } = fs;
    const openFailing = (code: string) => ({
      openSync: (path: fs.PathLike, flags: fs.OpenMode) => {
        if (!String(path).endsWith('ahead.log')) return openSync(path, flags);
        throw Object.assign(new Error(`${code}: injected by the test`), { code });
      },
    });
    await withFs(openFailing('EIO'), () =>
      expectError(() => TransactionWriter.open(folder(), 'test', SETTINGS), 'SYNOD_DISK_FAILED', 'ahead.log'),
    );
    await withFs(openFailing('ENOSPC'), async () => {
      const writer = await TransactionWriter.open(folder(), 'test', SETTINGS);
      expect(await writer.close()).to.equal(true);
    });
  });

  it('reports an error that occurs after the node has disconnected when its folder closes', async () => {
    const disk = new Disk(1, 3_600_000);
    const { port, closed } = await disk.open(folder(), 'test');
    port.postMessage(packTransaction([{ key: ['k'], value: new Uint8Array(100) }]));
    port.close();
    const { isSound, error } = await closed;
    expect(isSound).to.equal(false);
    expect(error).to.have.property('code', 'SYNOD_DISK_FULL');
    await disk.close();
  });
});
