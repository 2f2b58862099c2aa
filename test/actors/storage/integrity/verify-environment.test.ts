import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { keyBytes } from '../../../../actors/encoding/key-bytes.ts';
import { recordOf } from '../../../../actors/encoding/packed-writes.ts';
import { DIGEST_KEY } from '../../../../actors/storage/integrity/digest.ts';
import { verifyEnvironment } from '../../../../actors/storage/integrity/verify-environment.ts';
import { Environment } from '../../../../actors/storage/lmdb/environment.ts';
import { Database } from '../../../../actors/storage/lmdb/lmdb.ts';
import { packTransaction } from '../../../../actors/storage/lmdb/packed-transaction.ts';
import { TransactionWriter } from '../../../../actors/storage/lmdb/transaction-writer.ts';
import { useTemporaryFolder } from '../../../temporary-folder.ts';
import { BRANCH, LEAF, lastMetaOf, nodeOf, pageAt, pagesOf } from './lmdb-pages.ts';

describe('verifyEnvironment', () => {
  const folder = useTemporaryFolder();

  it('reports its progress', async () => {
    const settings = { journalBytesMax: 2 ** 30, collectMs: 0 };
    const writer = await TransactionWriter.open(folder(), 'test', settings);
    const value = new Uint8Array(1000);
    writer.write(packTransaction(Array.from({ length: 4000 }, (_, id) => ({ key: ['a', id], value }))));
    await writer.close();
    const fractions: number[] = [];
    await verifyEnvironment(folder(), (part) => fractions.push(part));
    expect(fractions.length).to.be.above(2);
    expect(fractions).to.deep.equal([...fractions].sort((a, b) => a - b));
    expect(fractions.at(-1)).to.be.within(0.5, 1);
  });
});

describe('LMDB file verification', () => {
  const folder = useTemporaryFolder();
  const path = () => join(folder(), 'data.mdb');
  const settings = { journalBytesMax: 2 ** 30 };

  async function put(value: string, count = 500): Promise<void> {
    const environment = new Environment(folder(), settings);
    const writes = Array.from({ length: count }, (_, id) => ({
      key: ['k', `order-${1000 + id}`],
      value: Buffer.from(value),
    }));
    environment.commit(packTransaction(writes));
    await environment.close();
  }

  async function expectDamage(change: (file: Buffer) => void, message: RegExp): Promise<void> {
    const file = readFileSync(path());
    change(file);
    writeFileSync(path(), file);
    const error = await verifyEnvironment(folder()).catch((reason: unknown) => reason);
    expect(error).to.include({ code: 'SYNOD_CORRUPT_JOURNAL' }).and.property('message').to.match(message);
  }

  const leafOf = (file: Buffer, text: string) => pagesOf(file, LEAF).find((page) => page.includes(text))!;

  it('detects a page whose record count is too low', async () => {
    await put('paid');
    await expectDamage((file) => {
      leafOf(file, 'order-1250')[20]! -= 2;
    }, /damaged layout/);
  });

  it('detects a branch key that directs lookups to the wrong page', async () => {
    await put('paid');
    await expectDamage((file) => {
      const [branch] = pagesOf(file, BRANCH);
      branch![branch!.indexOf('order-1') + 6]! ^= 2;
    }, /out of order/);
  });

  it('detects an earlier version of a record that has a valid checksum', async () => {
    await put('paid');
    await expectDamage((file) => {
      const key = keyBytes(['k', 'order-1250']);
      file.set(recordOf(key, Buffer.from('open')), file.indexOf(key) + key.length);
    }, /not the ones that were written/);
  });

  it('detects a page with a future transaction id, which would crash LMDB', async () => {
    await put('paid');
    await expectDamage((file) => {
      leafOf(file, 'order-1250')[10]! ^= 1;
    }, /damaged header/);
  });

  it('detects a page that holds records but is listed as free', async () => {
    for (const value of ['open', 'paid']) await put(value);
    await expectDamage((file) => {
      const meta = lastMetaOf(file);
      const list = nodeOf(pageAt(file, meta.readUInt32LE(88)), 0).subarray(16);
      list.writeBigUInt64LE(1n);
      meta.copy(list, 8, 136, 144);
    }, /allocated twice/);
  });

  it('detects a lost write of the last meta page', async () => {
    for (const value of ['new', 'open']) await put(value);
    const before = readFileSync(path());
    await put('paid');
    await expectDamage((file) => {
      before.copy(file, 0, 0, 2 * pageAt(file, 0).length);
    }, /its last transaction, 3/);
  });

  it('detects an older meta page that claims to be the newer one, even without the receipt', async () => {
    for (const value of ['open', 'paid']) await put(value);
    rmSync(join(folder(), 'data.receipt'));
    await expectDamage((file) => {
      pageAt(file, 1)[152]! ^= 2;
    }, /its last transaction, 3/);
  });

  it('accepts a file without a digest, and adds one with the next commit', async () => {
    await put('paid');
    const db = new Database(folder(), {});
    db.transact(() => db.write(DIGEST_KEY, undefined));
    await db.close();
    expect(await verifyEnvironment(folder())).to.equal(true);
    await put('sent', 1);
    expect(await verifyEnvironment(folder())).to.equal(true);
    await expectDamage((file) => {
      const key = keyBytes(['k', 'order-1250']);
      file.set(recordOf(key, Buffer.from('open')), file.indexOf(key) + key.length);
    }, /not the ones that were written/);
  });
});
