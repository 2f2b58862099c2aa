import { expect } from 'chai';
import { type Value, valueChecksum } from '../../../../machines/two-phase-commit/transaction.ts';
import { KEY_BYTES_MAX, VALUE_BYTES_MAX } from '../../../../src/client/limits.ts';
import { rejectionOf, thrownBy } from '../../../errors.ts';
import { contents, TransactionStage, track } from './transaction-stage.ts';

/** Creates a test harness whose client has an open session. Reads are answered from `values`. */
async function opened(values: Readonly<Record<string, readonly [number, Value]>> = {}) {
  const stage = new TransactionStage();
  await stage.open(7);
  /** Runs a read, responds to it, and returns its result. */
  const get = async (read: () => Promise<unknown>) => {
    const found = track(read());
    await stage.pass();
    for (const { node, read: asked } of stage.reads()) {
      const [version, value] = values[asked.keys[0]!] ?? [0, null];
      await stage.values(node, asked.id, [version, value]);
    }
    return found.ended;
  };
  return { stage, client: stage.client, get };
}

/** Returns the transactions that the client has submitted since the last call. */
async function submitted(stage: TransactionStage) {
  await stage.pass();
  return stage.commits().flatMap(contents);
}

describe('Transaction', () => {
  it('reads its own writes, and otherwise the committed value as of the first read', async () => {
    const { stage, client, get } = await opened({ a: [3, 'old'], b: [4, 'there'] });
    const transaction = client.begin();
    expect(await get(() => transaction.get('a'))).to.equal('old');
    expect(await get(() => transaction.get('none'))).to.equal(undefined);
    transaction.put('a', 'new');
    expect(await get(() => transaction.get('a'))).to.equal('new');
    transaction.delete('a');
    expect(await get(() => transaction.get('a'))).to.equal(undefined);
    transaction.put('blind', 'x');
    expect(await get(() => transaction.get('b'))).to.equal('there');
    const again = track(transaction.get('b'));
    await stage.pass();
    expect(again.ended).to.equal('there');
    expect(stage.reads(), 'a key is read only once').to.deep.equal([]);
    void transaction.commit();
    expect(await submitted(stage)).to.deep.equal([
      {
        reads: [
          ['a', 3],
          ['none', 0],
          ['b', 4],
        ],
        conditions: [],
        writes: [
          ['a', null],
          ['blind', 'x'],
        ],
        checksums: [
          ['a', valueChecksum('old')],
          ['b', valueChecksum('there')],
        ],
      },
    ]);
  });

  it('uses the first response for two concurrent reads of the same key', async () => {
    const { stage, client } = await opened();
    const transaction = client.begin();
    const reads = [track(transaction.get('a')), track(transaction.get('a'))];
    await stage.pass();
    const [first, second] = stage.reads();
    await stage.values(second!.node, second!.read.id, [9, 'newer']);
    await stage.values(first!.node, first!.read.id, [8, 'older']);
    expect(reads.map(({ ended }) => ended)).to.deep.equal(['newer', 'newer']);
    void transaction.commit();
    expect((await submitted(stage))[0]?.reads).to.deep.equal([['a', 9]]);
  });

  it('checks compareAndSet against its own earlier write, or else against the committed value at commit time', async () => {
    const { stage, client } = await opened();
    const transaction = client.begin();
    transaction.compareAndSet('a', '1', '2');
    transaction.compareAndSet('a', '2', '3');
    transaction.compareAndSet('b', undefined, 'x');
    void transaction.commit();
    expect(await submitted(stage)).to.deep.equal([
      {
        reads: [],
        conditions: [
          ['a', '1'],
          ['b', null],
        ],
        writes: [
          ['a', '3'],
          ['b', 'x'],
        ],
      },
    ]);
    const contradictory = client.begin();
    contradictory.put('a', '1');
    contradictory.compareAndSet('a', '2', '3');
    const error = rejectionOf(contradictory.commit());
    expect(await submitted(stage)).to.deep.equal([]);
    expect(await error).to.include({ code: 'SYNOD_ABORTED', reason: 'condition' });
  });

  it('compares binary values by content, and copies them when they are written', async () => {
    const { stage, client } = await opened();
    const transaction = client.begin();
    const bytes = new Uint8Array([1]);
    transaction.put('a', bytes);
    bytes[0] = 2;
    transaction.compareAndSet('a', new Uint8Array([1]), new Uint8Array([3]));
    void transaction.commit();
    const [{ writes } = { writes: [] }] = await submitted(stage);
    expect(writes.map(([key, value]) => [key, [...(value as Uint8Array)]])).to.deep.equal([['a', [3]]]);
  });

  it('is not affected by changes to a binary value that it has returned', async () => {
    const { stage, client, get } = await opened({ a: [3, Uint8Array.of(1)] });
    const transaction = client.begin();
    transaction.put('b', Uint8Array.of(2));
    for (const key of ['a', 'b']) ((await get(() => transaction.get(key))) as Uint8Array).fill(9);
    expect(await transaction.get('a')).to.deep.equal(Uint8Array.of(1));
    void transaction.commit();
    const [sent] = await submitted(stage);
    expect(sent?.checksums).to.deep.equal([['a', valueChecksum(Uint8Array.of(1))]]);
    expect(sent?.writes).to.deep.equal([['b', Uint8Array.of(2)]]);
  });

  it('rejects its commit with the reason if it aborts', async () => {
    const { stage, client } = await opened();
    const transaction = client.begin();
    transaction.put('a', '1');
    const error = rejectionOf(transaction.commit());
    await stage.pass();
    await stage.sendOutcomes(7, [1, 'aborted', 'conflict']);
    expect(await error).to.include({ code: 'SYNOD_ABORTED', reason: 'conflict' });
    expect(client.open).to.equal(undefined);
  });

  it('commits without contacting the cluster if it is empty', async () => {
    const { stage, client } = await opened();
    const outcome = track(client.begin().commit());
    expect(await submitted(stage)).to.deep.equal([]);
    expect(outcome.ended).to.equal('committed');
  });

  it('prevents its client from beginning another transaction while it is open', async () => {
    const { client } = await opened();
    const first = client.begin();
    expect(thrownBy(() => client.begin()).code).to.equal('SYNOD_TRANSACTION_OPEN');
    first.abort();
    const second = client.begin();
    second.put('a', '1');
    void second.commit();
    expect(second.isOpen).to.equal(false);
    expect(client.begin().isOpen, 'while the previous commit is in flight').to.equal(true);
  });

  it('fails every call with SYNOD_UNKNOWN_TRANSACTION after commit or abort', async () => {
    for (const end of ['commit', 'abort'] as const) {
      const { stage, client } = await opened();
      const transaction = client.begin();
      transaction.put('a', '1');
      const reading = track(transaction.get('b'));
      void transaction[end]();
      const calls = [
        () => transaction.put('a', '1'),
        () => transaction.delete('a'),
        () => transaction.compareAndSet('a', '1', '2'),
        () => transaction.abort(),
      ];
      for (const call of calls) expect(thrownBy(call).code).to.equal('SYNOD_UNKNOWN_TRANSACTION');
      const late = [track(transaction.get('a')), track(transaction.commit())];
      await stage.pass();
      for (const { node, read } of stage.reads()) await stage.values(node, read.id, [1, 'x']);
      for (const { ended } of [...late, reading]) expect(ended).to.equal('SYNOD_UNKNOWN_TRANSACTION');
    }
  });

  const bad: readonly (readonly [what: string, key: unknown, value: unknown, code: string])[] = [
    ['an oversized key', `${'é'.repeat(KEY_BYTES_MAX / 2)}x`, 'v', 'SYNOD_KEY_TOO_LARGE'],
    ['an oversized string value', 'k', `${'é'.repeat(VALUE_BYTES_MAX / 2)}x`, 'SYNOD_VALUE_TOO_LARGE'],
    ['an oversized binary value', 'k', new Uint8Array(VALUE_BYTES_MAX + 1), 'SYNOD_VALUE_TOO_LARGE'],
    ['an empty key', '', 'v', 'SYNOD_BAD_OPERATION'],
    ['a key with a lone surrogate', '\ud800', 'v', 'SYNOD_BAD_OPERATION'],
    ['a numeric value', 'k', 5, 'SYNOD_BAD_OPERATION'],
  ];
  for (const [what, key, value, code] of bad) {
    it(`rejects ${what} and keeps its earlier writes`, async () => {
      const { stage, client } = await opened();
      const transaction = client.begin();
      transaction.put('a', '1');
      expect(thrownBy(() => transaction.put(key as string, value as string)).code).to.equal(code);
      expect(
        thrownBy(() => transaction.compareAndSet(key as string, undefined, value as string)).code,
      ).to.equal(code);
      const single = track(client.put(key as string, value as string));
      await stage.pass();
      expect(single.ended).to.equal(code);
      void transaction.commit();
      expect((await submitted(stage))[0]?.writes).to.deep.equal([['a', '1']]);
    });
  }

  it('accepts keys and values of exactly the maximum size', async () => {
    for (const value of ['é'.repeat(VALUE_BYTES_MAX / 2), new Uint8Array(VALUE_BYTES_MAX)]) {
      const { stage, client } = await opened();
      void client.put('é'.repeat(KEY_BYTES_MAX / 2), value);
      expect(await submitted(stage)).to.have.length(1);
    }
  });

  it('stays open and sends nothing if it is too large to commit', async () => {
    const { stage, client } = await opened();
    const transaction = client.begin();
    for (let number = 0; number < 9; number++)
      transaction.put(`key-${number}`, new Uint8Array(VALUE_BYTES_MAX));
    const outcome = track(transaction.commit());
    await stage.pass();
    expect(outcome.ended).to.equal('SYNOD_BAD_TRANSACTION');
    expect(transaction.isOpen).to.equal(true);
    for (let number = 0; number < 5; number++) transaction.delete(`key-${number}`);
    void transaction.commit();
    expect(await submitted(stage)).to.have.length(1);
  });

  it('is created implicitly for each put, delete and compareAndSet on the client', async () => {
    const { stage, client } = await opened();
    const calls = [client.put('a', '1'), client.delete('b'), client.compareAndSet('c', '1', '2')].map(track);
    expect(await submitted(stage)).to.deep.equal([
      { reads: [], conditions: [], writes: [['a', '1']] },
      { reads: [], conditions: [], writes: [['b', null]] },
      { reads: [], conditions: [['c', '1']], writes: [['c', '2']] },
    ]);
    await stage.sendOutcomes(7, [1, 'committed', 1], [2, 'committed', 2], [3, 'aborted', 'condition']);
    expect(calls.map(({ ended }) => ended)).to.deep.equal(['committed', 'committed', false]);
  });

  it("resolves the client's compareAndSet with false only if the key had another value", async () => {
    const { stage, client } = await opened();
    const calls = ['a', 'b', 'c', 'd'].map((key) => track(client.compareAndSet(key, undefined, '1')));
    await submitted(stage);
    await stage.sendOutcomes(
      7,
      [1, 'committed', 1],
      [2, 'aborted', 'condition'],
      [3, 'aborted', 'timeout'],
      [4, 'aborted', 'vote'],
    );
    expect(calls.map(({ ended }) => ended)).to.deep.equal([true, false, 'SYNOD_ABORTED', 'SYNOD_ABORTED']);
  });

  it("rejects the client's put and delete with the reason if it aborts", async () => {
    const { stage, client } = await opened();
    const errors = Promise.all([client.put('a', '1'), client.delete('b')].map((call) => rejectionOf(call)));
    await submitted(stage);
    await stage.sendOutcomes(7, [1, 'aborted', 'timeout'], [2, 'aborted', 'vote']);
    const [put, deletion] = await errors;
    expect(put).to.include({ code: 'SYNOD_ABORTED', reason: 'timeout' });
    expect(deletion).to.include({ code: 'SYNOD_ABORTED', reason: 'vote' });
  });
});
