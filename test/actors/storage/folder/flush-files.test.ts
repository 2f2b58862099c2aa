import fs, { chmodSync, mkdirSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { openDataFolder } from '../../../../actors/storage/folder/data-folder.ts';
import { flushNames } from '../../../../actors/storage/folder/files.ts';
import { TransactionWriter } from '../../../../actors/storage/lmdb/transaction-writer.ts';
import { needs } from '../../../requirements.ts';
import { useTemporaryFolder } from '../../../temporary-folder.ts';
import { withFs } from '../changed-fs.ts';

/** Returns the paths that are flushed during `run`. */
async function flushedBy(run: () => Promise<void>): Promise<Set<string>> {
  const flushed = new Set<string>();
  const paths = new Map<number, string>();
  const { openSync, fsyncSync } = fs;
  const watched: Partial<typeof fs> = {
    openSync: (path, ...others) => {
      const file = openSync(path, ...others);
      paths.set(file, String(path));
      return file;
    },
    fsyncSync: (file) => {
      flushed.add(paths.get(file)!);
      fsyncSync(file);
    },
  };
  await withFs(watched, run);
  return flushed;
}

describe('flushing new folders', () => {
  const folder = useTemporaryFolder();

  it('flushes the parent of every folder that is created for a journal', async function () {
    needs(this, 'a POSIX system', process.platform !== 'win32');
    const data = join(folder(), 'deep', 'data');
    const flushed = await flushedBy(async () => {
      await using opened = await openDataFolder(data, { protocol: 'test', nodes: ['a'] });
      const writer = await TransactionWriter.open(join(opened.nodeFolder('a'), 'journal'), 'test', {
        journalBytesMax: 2 ** 26,
        collectMs: 0,
      });
      await writer.close();
    });
    expect([...flushed]).to.include.members([folder(), join(folder(), 'deep'), data, join(data, 'a')]);
  });

  it('tolerates a parent folder that this user cannot read', function () {
    needs(this, 'a POSIX system', process.platform !== 'win32');
    const closed = join(folder(), 'closed');
    mkdirSync(join(closed, 'data'), { recursive: true });
    chmodSync(folder(), 0o755);
    chmodSync(closed, 0o311);
    // Root can read any folder.
    const user = process.geteuid!();
    if (user === 0) process.seteuid!('nobody');
    try {
      expect(() => readdirSync(closed)).to.throw('EACCES');
      flushNames(join(closed, 'data'));
    } finally {
      process.seteuid!(user);
      chmodSync(closed, 0o700);
    }
  });
});
