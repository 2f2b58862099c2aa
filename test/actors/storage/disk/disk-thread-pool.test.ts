import { join } from 'node:path';
import type { Worker } from 'node:worker_threads';
import { expect } from 'chai';
import { Disk } from '../../../../actors/storage/disk/disk.ts';
import { reuseDiskThreads } from '../../../../actors/storage/disk/disk-thread-pool.ts';
import { packTransaction } from '../../../../actors/storage/lmdb/packed-transaction.ts';
import { rejectionOf } from '../../../errors.ts';
import { useTemporaryFolder } from '../../../temporary-folder.ts';

const BYTES_MAX = 2 ** 30;
const WRITE = [{ key: ['k'], value: new Uint8Array(100) }];

describe('reuse of disk threads', () => {
  const folder = useTemporaryFolder();
  let threads: Worker[];
  const note = (thread: Worker): void => void threads.push(thread);
  const areRunning = (): boolean[] => threads.map(({ threadId }) => threadId !== -1);
  beforeEach(() => {
    threads = [];
    process.on('worker', note);
  });
  afterEach(() => process.off('worker', note));

  /** Posts a message to a folder, closes the disk, and returns what the disk has reported. */
  async function use(name: string, message: unknown = packTransaction(WRITE), disk = new Disk(BYTES_MAX, 1)) {
    const { port, isEmpty, closed } = await disk.open(join(folder(), name), 'test');
    port.postMessage(message);
    port.close();
    await disk.close();
    return { isEmpty, isSound: (await closed).isSound };
  }

  it('does not happen by default', async () => {
    await use('a');
    expect(areRunning()).to.deep.equal([false]);
  });

  it('serves consecutive disks with one thread, which exits with the last reuser', async () => {
    await using first = reuseDiskThreads();
    await using second = reuseDiskThreads();
    expect(await use('a')).to.deep.equal({ isEmpty: true, isSound: true });
    await first[Symbol.asyncDispose]();
    expect(await use('b')).to.deep.equal({ isEmpty: true, isSound: true });
    expect(await use('a')).to.deep.equal({ isEmpty: false, isSound: true });
    expect(areRunning()).to.deep.equal([true]);
    await second[Symbol.asyncDispose]();
    expect(areRunning()).to.deep.equal([false]);
  });

  it('gives a thread to one open disk at a time, even if its last disk was closed twice', async () => {
    await using _ = reuseDiskThreads();
    const closed = new Disk(BYTES_MAX, 1);
    await use('a', undefined, closed);
    await closed.close();
    await Promise.all([use('b'), use('c')]);
    expect(areRunning()).to.deep.equal([true, true]);
    expect((await rejectionOf(closed.open(folder(), 'test'))).message).to.include('released');
  });

  const failures: Readonly<Record<string, () => Promise<unknown>>> = {
    'a write has failed': () => use('a', undefined, new Disk(1, 1)),
    'it has thrown': () => use('a', 'not a transaction'),
    async 'a folder could not be opened'() {
      const disk = new Disk(BYTES_MAX);
      await rejectionOf(disk.open(folder(), 'test', { mayCreate: false, incarnations: {} }));
      await disk.close();
    },
  };
  for (const [what, fail] of Object.entries(failures))
    it(`replaces a thread after ${what}`, async () => {
      await using _ = reuseDiskThreads();
      await use('before');
      await fail();
      expect(await use('after')).to.deep.equal({ isEmpty: true, isSound: true });
      expect(areRunning()).to.deep.equal([false, true]);
    });
});
