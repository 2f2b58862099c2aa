import fs, { closeSync, existsSync, mkdirSync, openSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { keyBytes } from '../../../../actors/encoding/key-bytes.ts';
import { recordOf } from '../../../../actors/encoding/packed-writes.ts';
import { diskErrorOf, freeBytesOf } from '../../../../actors/storage/disk/disk-errors.ts';
import { readCheckedJson, writeCheckedJson } from '../../../../actors/storage/folder/checked-json.ts';
import { openDataFolder } from '../../../../actors/storage/folder/data-folder.ts';
import { setAside } from '../../../../actors/storage/folder/files.ts';
import { claimFolder, type FolderClaim } from '../../../../actors/storage/folder/folder-lock.ts';
import { RECORD_LEASE_MS } from '../../../../actors/storage/folder/process-records.ts';
import { LmdbFile } from '../../../../actors/storage/integrity/lmdb-file.ts';
import { DATA_RECEIPT, readReceipt } from '../../../../actors/storage/integrity/receipt.ts';
import { verifyRecords } from '../../../../actors/storage/integrity/verify-records.ts';
import { Environment } from '../../../../actors/storage/lmdb/environment.ts';
import { useTemporaryFolder } from '../../../temporary-folder.ts';
import { until } from '../../../until.ts';
import { withFs } from '../changed-fs.ts';

async function asOn<Result>(other: NodeJS.Platform, run: () => Result): Promise<Awaited<Result>> {
  const { platform } = process;
  Object.defineProperty(process, 'platform', { value: other });
  try {
    return await run();
  } finally {
    Object.defineProperty(process, 'platform', { value: platform });
  }
}

describe('storage on other platforms', () => {
  const folder = useTemporaryFolder();

  it('computes free space from the fragment size, not the preferred transfer size', async () => {
    const freeBytes = (stats: object) =>
      withFs({ statfsSync: (() => ({ bavail: 10, bsize: 2 ** 20, ...stats })) as never }, async () =>
        freeBytesOf(folder()),
      );
    expect(await freeBytes({ frsize: 512 })).to.equal(5120);
    expect(await freeBytes({ type: 0x65735546 }), 'FUSE').to.equal(40_960);
    expect(await freeBytes({ type: 0x6969 }), 'NFS').to.equal(10 * 2 ** 20);
  });

  it('interprets LMDB error numbers as Windows error codes on Windows', async () => {
    const diskCodeOf = (code: number) =>
      (diskErrorOf(folder(), Object.assign(new Error('failed'), { code })) as Error & { code: string }).code;
    expect(await asOn('win32', () => [112, 5, 8, 28, -30796].map(diskCodeOf))).to.deep.equal([
      'SYNOD_DISK_FULL',
      'SYNOD_FOLDER_NOT_WRITABLE',
      'SYNOD_PROCESS_LIMIT',
      'SYNOD_DISK_FAILED',
      'SYNOD_CORRUPT_JOURNAL',
    ]);
  });

  it('retries setting a folder aside on Windows until its files are closed', async () => {
    const path = join(folder(), 'store');
    mkdirSync(path);
    const rename = fs.renameSync;
    let attempts = 0;
    const renameSync: typeof rename = (from, to) => {
      if (++attempts === 1) throw Object.assign(new Error('in use'), { code: 'EPERM' });
      rename(from, to);
    };
    await asOn('win32', () => withFs({ renameSync }, async () => setAside(path)));
    expect(existsSync(`${path}.damaged-1`)).to.equal(true);
  });

  it('retries replacing a JSON file on Windows while another program has it open', async () => {
    const path = join(folder(), 'cluster.json');
    const rename = fs.renameSync;
    let attempts = 0;
    const renameSync: typeof rename = (from, to) => {
      if (++attempts < 3) throw Object.assign(new Error('in use'), { code: 'EPERM' });
      rename(from, to);
    };
    await asOn('win32', () => withFs({ renameSync }, async () => writeCheckedJson(path, { format: 1 })));
    expect(readCheckedJson(path)).to.deep.equal({ content: { format: 1 }, checksum: 'valid' });
  });

  it('flushes the LMDB file on macOS after a commit and before its receipt', async () => {
    const environment = new Environment(folder(), { journalBytesMax: 2 ** 26 });
    const data = join(folder(), 'data.mdb');
    const receipt = () => readReceipt(join(folder(), DATA_RECEIPT.name), DATA_RECEIPT.salt);
    const flushes: object[] = [];
    const fsyncSync = (file: number) => {
      flushes.push({ inode: fs.fstatSync(file).ino, content: readFileSync(data), receipt: receipt() });
    };
    try {
      await asOn('darwin', () => withFs({ fsyncSync }, async () => environment.claim('owner', {})));
      expect(flushes).to.deep.equal([
        { inode: fs.statSync(data).ino, content: readFileSync(data), receipt: undefined },
      ]);
      expect(receipt()).to.be.above(0);
    } finally {
      await environment.close();
    }
  });

  describe('without kernel locks', () => {
    const IDENTITY = { protocol: 'bench', nodes: ['a'] };
    const foreignRecord = () => join(folder(), 'in-use-by-1-1234-another-boot');

    function unlocked<Result>(run: () => Result): Promise<Awaited<Result>> {
      // The kernel rejects a lock on this descriptor, as it does on a file system without locks.
      const unlockable = 2 ** 20;
      const { openSync: open, closeSync: close } = fs;
      return withFs(
        {
          openSync: (path, ...others) =>
            String(path).endsWith('in-use.lock') ? unlockable : open(path, ...others),
          closeSync: (file) => (file === unlockable ? undefined : close(file)),
        },
        async () => await run(),
      );
    }

    it('rejects a second claim, and renews the record of the first', async () => {
      const first = (await unlocked(() => claimFolder(folder()))) as FolderClaim;
      using _ = { [Symbol.dispose]: first.release };
      expect(await unlocked(() => claimFolder(folder()))).to.have.property('owner');
      const record = join(folder(), fs.readdirSync(folder()).find((name) => name.startsWith('in-use-by'))!);
      fs.utimesSync(record, 0, 0);
      await until(() => fs.statSync(record).mtimeMs > 0);
    });

    for (const content of ['another-container', 'locked'])
      it(`rejects a claim beside the record of a process that it cannot see: ${content}`, async () => {
        writeFileSync(foreignRecord(), content);
        const claim = await unlocked(() => claimFolder(folder()));
        expect(claim).to.have.property('owner').that.includes(foreignRecord());
      });

    it('opens a folder once the record of another container has expired', async () => {
      writeFileSync(foreignRecord(), 'another-container');
      const expiryMs = Date.now() + 300;
      const renewed = new Date(expiryMs - RECORD_LEASE_MS);
      fs.utimesSync(foreignRecord(), renewed, renewed);
      await using _ = await unlocked(() => openDataFolder(folder(), IDENTITY));
      expect([Date.now() >= expiryMs, existsSync(foreignRecord())]).to.deep.equal([true, false]);
    });
  });

  it('verifies an LMDB file with a 32-bit layout', () => {
    const file = Buffer.alloc(3 * 4096);
    const write = (position: number, ...words: number[]) => {
      for (const [index, word] of words.entries()) file.writeInt32LE(word | 0, position + 4 * index);
    };
    const header = (page: number, flags: number, bounds = 0) => [page, 1, flags << 16, bounds];
    const tree = (first: number, flags: number, root: number) =>
      root < 0 ? [first, flags, 0, 0, 0, 0, root] : [first, flags | (1 << 16), 0, 1, 0, 1, root];
    const meta = (page: number, root: number) => [
      ...[...header(page, 8), 0xbeefc0de, 2, 0, 2 ** 20],
      ...[...tree(4096, 8, -1), ...tree(0, 0, root), 1 + page, page],
    ];
    write(0, ...meta(0, -1));
    write(4096, ...meta(1, 2));
    const key = keyBytes(['ab']);
    const record = recordOf(key, Buffer.from('paid'));
    const upper = 4096 - 16 - (8 + key.length + record.length);
    write(8192, ...header(2, 2, 2 | (upper << 16)), upper);
    write(8192 + 16 + upper, record.length, key.length << 16);
    file.set([...key, ...record], 8192 + 16 + upper + 8);
    const verify = () => {
      writeFileSync(join(folder(), 'data.mdb'), file);
      const descriptor = openSync(join(folder(), 'data.mdb'), 'r');
      try {
        return [
          ...verifyRecords(folder(), new LmdbFile(descriptor, { wordBytes: 4, isLittleEndian: true }), 1),
        ];
      } finally {
        closeSync(descriptor);
      }
    };
    expect(verify()).to.deep.equal([4096]);
    file[file.indexOf('paid')]! ^= 1;
    expect(verify).to.throw('record ["ab"]');
  });
});
