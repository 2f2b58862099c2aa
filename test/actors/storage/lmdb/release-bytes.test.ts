import { expect } from 'chai';
import { TransactionWriter } from '../../../../actors/storage/lmdb/transaction-writer.ts';
import { useTemporaryFolder } from '../../../temporary-folder.ts';
import { throughLog } from '../wal/log-entries.ts';

describe('releasing the buffers of a journal', () => {
  const folder = useTemporaryFolder();
  const { poolSize } = Buffer;
  const { transfer } = ArrayBuffer.prototype;

  afterEach(() => {
    Buffer.poolSize = poolSize;
    ArrayBuffer.prototype.transfer = transfer;
  });

  it("never transfers Node's shared pool, whatever its size", async () => {
    Buffer.poolSize = 1024 * 1024;
    // Use up the current pool, so that Node.js allocates one of the new size.
    while (Buffer.allocUnsafe(1024).buffer.byteLength < Buffer.poolSize);
    const transferred: ArrayBuffer[] = [];
    ArrayBuffer.prototype.transfer = function (length) {
      transferred.push(this);
      return transfer.call(this, length);
    };
    const settings = { journalBytesMax: 2 ** 30, collectMs: 0 };
    const writer = await TransactionWriter.open(folder(), 'test', settings);
    throughLog(writer)([{ key: ['key'], value: new Uint8Array(20_000) }]);
    await new Promise((resolve, reject) => writer.attach({ durable: resolve, failed: reject }));
    await writer.close();
    expect(transferred.map(({ byteLength }) => byteLength)).to.deep.equal([0, 0]);
  });
});
