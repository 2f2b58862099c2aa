import { expect } from 'chai';
import { pack, unpack } from '../../../../actors/encoding/codec.ts';
import { packRun } from '../../../../actors/storage/lmdb/packed-transaction.ts';
import { MemoryJournal } from '../../../../actors/storage/memory-journal.ts';
import type { Application } from '../../../../machines/replication/application/application.ts';
import { ReplicatedState } from '../../../../machines/replication/replicated-state.ts';
import { encodeChunk } from '../../../../machines/replication/sessions/command.ts';
import { answersTo } from '../../../../machines/replication/sessions/queries.ts';
import { kv } from '../../../../src/applications/key-value-store/application.ts';
import { VALUE_BYTES_MAX } from '../../../../src/client/limits.ts';
import fc from '../../../fast-check.ts';
import { openChunk } from '../counter.ts';

/** A copy of `kv` that does not get the fast path. */
const ordinary: typeof kv = { ...kv, apply: (operation, state) => kv.apply(operation, state) };

function replicaOf(application: typeof kv) {
  const state = new ReplicatedState(new MemoryJournal(), [application as Application]);
  state.apply(1, [openChunk()]);
  const ask = (queries: Uint8Array) =>
    answersTo({ client: 'clients/a', id: 1, queries: { application: 'kv', packed: queries } }, state);
  return {
    state,
    ask,
    apply: (chunk: Uint8Array) => state.apply(state.applied + 1, [chunk]),
    answers: (queries: readonly unknown[]) =>
      ask(pack(queries)).flatMap(({ answers }) =>
        answers instanceof Uint8Array ? unpack(answers) : answers.map(([answer]) => answer),
      ),
  };
}

function chunkOf(first: number, operations: readonly unknown[]): Uint8Array {
  return encodeChunk({
    kind: 'operations',
    session: 1,
    first,
    acknowledged: 0,
    operations: operations.map((one) => ['kv', one]),
  });
}

const key = fc.oneof(
  { weight: 8, arbitrary: fc.constantFrom('a', 'b', 'key-000000000017', 'k'.repeat(512)) },
  fc.constantFrom('', 'é', 'a\u0000', '\u0001bcd', 'k'.repeat(513), 7, null),
);
const value = fc.oneof(
  fc.string(),
  fc.string({ unit: 'binary' }),
  fc.uint8Array(),
  fc.constantFrom('x'.repeat(100), 'x'.repeat(512), 'x'.repeat(513), new Uint8Array(300), null, 5),
);
const operation = fc.oneof(
  { weight: 6, arbitrary: fc.tuple(fc.constant(0), key, value) },
  fc.tuple(fc.nat(3), key),
  fc.tuple(fc.nat(3), key, value, value),
);

describe('DirectAccess', () => {
  it('produces the same results, answers, digests and records as the application, including on retries', async () => {
    const slot = fc.tuple(
      fc.array(operation, { minLength: 1, maxLength: 150, size: 'max' }),
      fc.nat(70),
      fc.array(key),
    );
    await fc.assert(
      fc.property(fc.array(slot, { maxLength: 4 }), (slots) => {
        const [direct, expected] = [replicaOf(kv), replicaOf(ordinary)];
        let next = 1;
        for (const [operations, repeated, keys] of slots) {
          const first = Math.max(1, next - repeated);
          next = Math.max(next, first + operations.length);
          expect(direct.apply(chunkOf(first, operations))).to.deep.equal(
            expected.apply(chunkOf(first, operations)),
          );
          const gets = keys.flatMap((one) => new Array(15).fill([0, one]));
          expect(direct.answers(gets)).to.deep.equal(expected.answers(gets));
        }
        expect(direct.state.digests.report).to.deep.equal(expected.state.digests.report);
        expect(packRun(direct.state.takeDirty()!)).to.deep.equal(packRun(expected.state.takeDirty()!));
      }),
    );
  });

  it('is not used for a copy of an application that overrides apply or query', () => {
    const isDirect = (application: typeof kv) =>
      replicaOf(application).ask(pack([[0, 'a']]))[0]!.answers instanceof Uint8Array;
    expect([kv, { ...kv }, ordinary, { ...kv, query: () => 'other' }].map(isDirect)).to.deep.equal([
      true,
      true,
      false,
      false,
    ]);
  });

  it('enforces the maximum value size', () => {
    const { apply, answers } = replicaOf(kv);
    const largest = 'x'.repeat(VALUE_BYTES_MAX);
    const [outcome] = apply(
      chunkOf(1, [
        [0, 'a', largest],
        [0, 'a', `${largest}x`],
      ]),
    );
    expect(outcome).to.deep.include({ results: [true, { refused: 'SYNOD_VALUE_TOO_LARGE' }] });
    expect(answers([[0, 'a']])).to.deep.equal([largest]);
  });

  it('ignores truncated chunks and queries', () => {
    const { apply, ask, answers } = replicaOf(kv);
    const chunk = chunkOf(1, [
      [0, 'a', '1'],
      [0, 'b', '2'],
    ]);
    for (let end = 0; end < chunk.length; end++)
      expect(apply(chunk.subarray(0, end))[0]!.kind).to.equal('malformed');
    expect(answers([[0, 'a']])).to.deep.equal([null]);
    expect(ask(pack([[0, 'a']]).subarray(0, -1))).to.deep.equal([]);
  });
});
