import { expect } from 'chai';
import { pack } from '../../../../actors/encoding/codec.ts';
import type { InboxRow } from '../../../../src/durable/backends/fleet/database.ts';
import { operationOf } from '../../../../src/durable/backends/fleet/exchange/inbox-rows.ts';
import { DataCodec } from '../../../../src/durable/data/codec/data-codec.ts';
import { keyedOperation } from '../../../../src/durable/data/key-record.ts';
import type { EventOperation } from '../../../../src/durable/messages/operations/event.ts';
import { OPERATION, type Operation } from '../../../../src/durable/messages/operations.ts';
import { isRejected } from '../../../../src/durable/shard/delivery/stored-operations.ts';
import fc from '../../../fast-check.ts';

import { isLong } from '../../../long.ts';

const codec = new DataCodec();
const ADD = '{"type": "add"}';
const SEND = {
  kind: 'send',
  machine: 'ledger',
  id: 'a',
  data: codec.pack({ type: 'add' }),
  path: [],
} as const;

const row = (kind: unknown, json: unknown, others?: object) =>
  ({ id: 1, shard: 0, kind, machine: 'ledger', actor: 'a', json, ...others }) as InboxRow;
const bytesRow = (operation: Uint8Array): InboxRow => ({ id: 1, shard: 0, kind: 'packed', operation });
const packed = (operation: object) => bytesRow(pack(OPERATION.encode(operation as Operation)));

function deadLetterOf(given: InboxRow): Record<string, unknown> {
  const operation = operationOf(given);
  expect(isRejected(operation)).to.equal(true);
  return codec.unpack((operation as EventOperation).data) as Record<string, unknown>;
}

describe('a row of the inbox', () => {
  it('becomes a dead letter with its exact JSON and the remedy if an integer would be rounded', () => {
    const event = '{"type": "add", "ids": [9007199254740993]}';
    for (const [kind, json, type] of [
      ['send', event, 'add'],
      ['keyed', `["key", ${event}]`, 'add'],
      ['start', event, 'synod.start'],
    ]) {
      const letter = deadLetterOf(row(kind, json));
      expect(letter).to.include({ type, json });
      expect(letter.problem).to.include('9007199254740993').and.include('as a string');
    }
  });

  const invalid: Record<string, () => readonly [InboxRow, string]> = {
    'xstate.stop': () => [row('send', '{"type": "xstate.stop"}'), 'reserved'],
    'a packed xstate.stop': () => [
      packed({ ...SEND, data: codec.pack({ type: 'xstate.stop' }) }),
      'reserved',
    ],
    'too many arrays': () => [
      row('keyed', `["key", {"type": "add", "a": [${'[],'.repeat(250_000)}1]}]`),
      'objects and arrays',
    ],
    'too deep nesting': () => [row('start', `${'['.repeat(100_002)}${']'.repeat(100_002)}`), 'nested'],
    'too much text': () => [row('start', `"${'x'.repeat(16 * 1024 * 1024)}"`), 'Store it in a table'],
    'text that is not JSON': () => [row('send', '{'), 'JSON'],
    'no event': () => [row('send', null), 'event:'],
    'no key': () => [row('keyed', ADD), 'idempotency_key:'],
    'no kind': () => [row(null, ADD), 'unknown kind'],
    'no machine': () => [row('send', ADD, { machine: null }), 'machine:'],
    'an empty id': () => [row('start', null, { actor: '' }), 'id:'],
    'names that do not fit into a key': () => [
      row('start', null, { machine: 'ü'.repeat(1024) }),
      'shorter id',
    ],
    'a packed operation of another kind': () => [packed({ ...SEND, kind: 'retry' }), 'not written by Synod'],
    'a packed key without a hash': () => [packed({ ...SEND, kind: 'keyed' }), 'not written by Synod'],
    'packed data that cannot be decoded': () => [packed({ ...SEND, data: SEND.data.subarray(0, 4) }), ''],
    'the header of a huge array': () => [bytesRow(Uint8Array.of(0xdd, 0xff, 0xff, 0xff, 0xff)), ''],
  };
  for (const [name, create] of Object.entries(invalid))
    it(`becomes a dead letter if it has ${name}`, () => {
      const [given, problem] = create();
      expect(deadLetterOf(given).problem).to.include(problem);
    });

  it('keeps the operations of the `transaction` option, without fields that address a caller', () => {
    const trace = { traceId: 'a'.repeat(32), spanId: 'b'.repeat(16), flags: 1 };
    const start = { kind: 'start', machine: 'ledger', id: 'a', data: codec.pack(undefined) };
    for (const operation of [SEND, start, keyedOperation(SEND, 'key', 'acceptance')])
      expect(packed(operationOf(packed({ ...operation, trace })))).to.deep.equal(
        packed({ ...operation, trace }),
      );
    expect(packed(operationOf(packed({ ...SEND, path: 7, receiptPath: 7 })))).to.deep.equal(packed(SEND));
  });

  it('becomes an operation that can be stored, whichever of its bytes are damaged', async () => {
    const { operation: bytes } = packed(keyedOperation(SEND, 'key', 'acceptance')) as {
      operation: Uint8Array;
    };
    const damages = fc.array(fc.tuple(fc.nat(bytes.length - 1), fc.nat(255)), { minLength: 1, maxLength: 3 });
    await fc.assert(
      fc.property(damages, (changes) => {
        const damaged = Uint8Array.from(bytes);
        for (const [index, byte] of changes) damaged[index] = byte;
        const operation = operationOf(bytesRow(damaged)) as EventOperation;
        expect([operation.machine, operation.id].map((name) => typeof name)).to.deep.equal([
          'string',
          'string',
        ]);
        pack(OPERATION.encode(operation));
      }),
      { numRuns: isLong ? 100_000 : 500 },
    );
  });
});
