import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { expect } from 'chai';
import { packTransaction } from '../../../../actors/storage/lmdb/packed-transaction.ts';
import { TransactionWriter } from '../../../../actors/storage/lmdb/transaction-writer.ts';
import { useTemporaryFolder } from '../../../temporary-folder.ts';
import { throughLog } from '../wal/log-entries.ts';

const SECRET = 'a password that was in memory';
const BLOCK_BYTES = [4096, 8192, 20_000, 40_000];

describe('journal files', () => {
  const folder = useTemporaryFolder();

  it('contain no leftover process memory', async () => {
    setFlagsFromString('--expose-gc');
    const collectGarbage = runInNewContext('gc') as () => void;
    const settings = {
      journalBytesMax: 2 ** 30,
      collectMs: 0,
    };
    const writer = await TransactionWriter.open(folder(), 'test', settings);
    const log = throughLog(writer);
    for (let round = 0; round < 10; round++) {
      // Leave the secret in freed memory.
      for (const bytes of BLOCK_BYTES)
        for (let count = 0; count < 300; count++) Buffer.allocUnsafeSlow(bytes).fill(SECRET);
      collectGarbage();
      const writes = Array.from({ length: 20 }, (_, index) => ({
        key: ['k', round * 20 + index],
        value: new Uint8Array(index * 400),
      }));
      writer.write(packTransaction(writes));
      await new Promise<void>((resolve, reject) =>
        writer.attach({ durable: () => resolve(), failed: reject }),
      );
      log(writes);
      await new Promise((resolve, reject) => writer.attach({ durable: resolve, failed: reject }));
    }
    const files = readdirSync(folder());
    expect(files).to.include.members(['data.mdb', 'ahead.log']);
    for (const file of files)
      expect(readFileSync(join(folder(), file)).includes(SECRET), file).to.equal(false);
    await writer.close();
  });
});
