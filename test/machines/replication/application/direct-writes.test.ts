import { expect } from 'chai';
import fc from 'fast-check';
import { packRun } from '../../../../actors/storage/lmdb/packed-transaction.ts';
import { MemoryJournal } from '../../../../actors/storage/memory-journal.ts';
import type { Application } from '../../../../machines/replication/application/application.ts';
import { declareWriteLists } from '../../../../machines/replication/application/direct-writes.ts';
import {
  applyToJournal,
  isWholeTransaction,
} from '../../../../machines/replication/primary/journal-operations.ts';
import { ReplicatedState } from '../../../../machines/replication/replicated-state.ts';
import { encodeChunk } from '../../../../machines/replication/sessions/command.ts';
import { openChunk } from '../counter.ts';

function chunkOf(first: number, operations: readonly unknown[]): Uint8Array {
  const named = operations.map((operation) => ['journal', operation] as const);
  return encodeChunk({ kind: 'operations', session: 1, first, acknowledged: 0, operations: named });
}

/** A replica of a journal whose first run has begun. It counts the operations that reach the application. */
class Replica {
  readonly state: ReplicatedState;
  calls = 0;

  constructor(isDirect: boolean) {
    const application: Application = {
      name: 'journal',
      module: import.meta.url,
      apply: (operation, state) => {
        this.calls += 1;
        return applyToJournal(operation as never, state);
      },
      query: () => null,
    };
    if (isDirect) declareWriteLists(application, isWholeTransaction);
    this.state = new ReplicatedState(new MemoryJournal(), [application]);
    this.state.apply(1, [openChunk(), chunkOf(1, [['begin']])]);
  }

  apply(chunk: Uint8Array): unknown {
    return this.state.apply(this.state.applied + 1, [chunk]);
  }

  get contents(): unknown {
    const { state } = this;
    return [state.digests.report, state.version('journal'), packRun(state.takeDirty()!)];
  }
}

const key = fc.oneof(
  { weight: 20, arbitrary: fc.string({ unit: fc.constantFrom('\x00', '\x01', '\x02', 'a', 'é', '😀') }) },
  fc.constantFrom('\x00'.repeat(768), 'k'.repeat(769), '\ufeffa', 'run', 7, null),
);
const value = fc.oneof(
  { weight: 20, arbitrary: fc.option(fc.uint8Array()) },
  fc.constantFrom<unknown>(new Uint8Array(255), new Uint8Array(256), true, 'text', 5),
);
const writes = fc.array(fc.tuple(key, value), { maxLength: 5 });
const operation = fc.oneof(
  { weight: 20, arbitrary: fc.tuple(fc.constant('write'), fc.constant(1), fc.constant(true), writes) },
  fc.tuple(fc.constantFrom('write', 'begin'), fc.constantFrom(1, 2, 300), fc.boolean(), writes),
  fc.constantFrom<unknown>(
    [],
    [[]],
    ['write', 1, true],
    ['write', 1, true, [['a']]],
    ['write', 1, true, [], []],
  ),
);

describe('DirectWrites', () => {
  it('produces the same results, digests and records as the application, including on retries', () => {
    const slot = fc.tuple(fc.array(operation, { minLength: 1, maxLength: 3 }), fc.nat(1));
    fc.assert(
      fc.property(fc.array(slot, { maxLength: 6 }), (slots) => {
        const [direct, expected] = [new Replica(true), new Replica(false)];
        let next = 2;
        for (const [operations, repeated] of slots) {
          const chunk = chunkOf(next - repeated, operations);
          next += operations.length - repeated;
          expect(direct.apply(chunk)).to.deep.equal(expected.apply(chunk));
        }
        expect(direct.contents).to.deep.equal(expected.contents);
      }),
      { numRuns: 300 },
    );
  });

  it('applies a whole transaction without calling the application', () => {
    const replica = new Replica(true);
    const large = new Uint8Array(2 ** 16).fill(1);
    const puts = Object.entries({ 'a\x00': large, é: large.subarray(1), gone: null });
    replica.apply(chunkOf(2, [['write', 1, true, puts]]));
    expect(replica.calls).to.equal(1);
    const reader = replica.state.reader('journal');
    for (const [name, bytes] of puts) expect(reader.get(name)).to.deep.equal(bytes ?? undefined);
  });

  it('leaves a key that is not UTF-8 and a value with a longer header to the application', () => {
    const valid = Buffer.from(chunkOf(2, [['write', 1, true, [['KEY', Buffer.from('V')]]]])).toString(
      'latin1',
    );
    for (const unusual of [valid.replace('KEY', 'K\xffY'), valid.replace('\xc4\x01V', '\xc5\x00\x01V')]) {
      const [direct, expected] = [new Replica(true), new Replica(false)];
      for (const replica of [direct, expected]) replica.apply(Buffer.from(unusual, 'latin1'));
      expect(direct.calls).to.equal(2);
      expect(direct.contents).to.deep.equal(expected.contents);
    }
  });
});
