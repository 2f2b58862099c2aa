import { expect } from 'chai';
import { unpack } from '../../../actors/encoding/codec.ts';
import { formatId, incarnationOf, transactionId } from '../../../machines/shared/transaction-id.ts';
import { BadTransactionError } from '../../../machines/two-phase-commit/errors.ts';
import {
  KEY_BYTES_MAX,
  TRANSACTION_BYTES_MAX,
  type Transaction,
  VALUE_BYTES_MAX,
} from '../../../machines/two-phase-commit/transaction.ts';
import {
  decodeTransaction,
  encodeTransaction,
  packGroup,
  transactionBytes,
  unpackGroup,
} from '../../../machines/two-phase-commit/transaction-bytes.ts';
import fc from '../../fast-check.ts';
import { encoded, transaction } from './values.ts';

const key = fc
  .string({ unit: 'grapheme', minLength: 1, maxLength: 20 })
  .filter((text) => text.isWellFormed());
const value = fc.oneof(
  fc.string({ unit: 'grapheme' }).filter((text) => text.isWellFormed()),
  fc.uint8Array(),
);
const valueOrNone = fc.option(value);

function pairsOf<Second>(second: fc.Arbitrary<Second>): fc.Arbitrary<(readonly [string, Second])[]> {
  return fc.uniqueArray(fc.tuple(key, second), { selector: ([each]) => each, maxLength: 5 });
}

const anyTransaction: fc.Arbitrary<Transaction> = fc.record({
  reads: pairsOf(fc.maxSafeNat()),
  conditions: pairsOf(valueOrNone),
  writes: pairsOf(valueOrNone),
});

/** Converts binary values to arrays for comparison, because decoding returns views. */
function plain(transaction: Transaction): unknown {
  return JSON.parse(
    JSON.stringify(transaction, (_, item) => (item instanceof Uint8Array ? [...item] : item)),
  );
}

describe('transaction encoding', () => {
  it('round-trips transactions, individually and in a group', async () => {
    await fc.assert(
      fc.property(fc.array(anyTransaction, { maxLength: 4 }), (transactions) => {
        const packed = transactions.map(encodeTransaction);
        expect(packed.map(decodeTransaction).map(plain)).to.deep.equal(transactions.map(plain));
        expect(unpackGroup(packGroup(packed)).map(plain)).to.deep.equal(transactions.map(plain));
      }),
    );
  });

  const INVALID: Readonly<Record<string, object>> = {
    'a numeric key': { writes: [[7, 'v']] },
    'a null key': { writes: [[null, 'v']] },
    'a binary key': { writes: [[Uint8Array.of(1), 'v']] },
    'an empty key': { writes: [['', 'v']] },
    'a key over the limit': { writes: [['k'.repeat(KEY_BYTES_MAX + 1), 'v']] },
    'a multibyte key over the byte limit': { writes: [['ü'.repeat(KEY_BYTES_MAX / 2 + 1), 'v']] },
    'a value over the limit': { writes: [['k', 'v'.repeat(VALUE_BYTES_MAX + 1)]] },
    'a binary value over the limit': { conditions: [['k', new Uint8Array(VALUE_BYTES_MAX + 1)]] },
    'a numeric value': { conditions: [['k', 7]] },
    'a string as a version': { reads: [['k', 'v']] },
    'a negative version': { reads: [['k', -1]] },
    'a non-integer version': { reads: [['k', 1.5]] },
    'a duplicate key in its writes': {
      writes: [
        ['k', 'v'],
        ['k', 'w'],
      ],
    },
  };
  for (const [what, parts] of Object.entries(INVALID)) {
    it(`rejects a transaction with ${what}`, () => {
      const bytes = transactionBytes(transaction(parts));
      expect(() => decodeTransaction(bytes)).to.throw(BadTransactionError);
    });
  }

  it('rejects a transaction that is truncated at any offset or has trailing bytes', () => {
    const bytes = encoded({
      reads: [['a', 3]],
      conditions: [['b', Uint8Array.of(1)]],
      writes: [['c', null]],
    });
    for (let end = 0; end < bytes.byteLength; end++) {
      expect(() => decodeTransaction(bytes.subarray(0, end)), `${end} bytes`).to.throw(BadTransactionError);
    }
    expect(() => decodeTransaction(Uint8Array.of(...bytes, 0xc0))).to.throw(BadTransactionError);
  });

  it('throws only BadTransactionError on random or corrupted bytes', async () => {
    await fc.assert(
      fc.property(fc.uint8Array({ minLength: 1, maxLength: 60 }), fc.nat(), (noise, index) => {
        const bytes = Buffer.from(encoded({ reads: [['a', 3]], writes: [['b', 'value']] }));
        bytes.set(noise.subarray(0, bytes.byteLength - (index % bytes.byteLength)), index % bytes.byteLength);
        for (const each of [noise, bytes]) {
          try {
            decodeTransaction(each);
          } catch (error) {
            expect(error).to.be.instanceOf(BadTransactionError);
          }
        }
      }),
    );
  });

  it('produces valid MessagePack', () => {
    const bytes = encoded({ reads: [['a', 3]], conditions: [['b', null]], writes: [['c', 'ü']] });
    expect(unpack(bytes)).to.deep.equal([
      ['a', 3],
      ['b', null],
      ['c', 'ü'],
    ]);
  });

  it('rejects a lone surrogate in a key or value when encoding', () => {
    expect(() => encoded({ writes: [['\ud800', 'v']] })).to.throw(BadTransactionError);
    expect(() => encoded({ writes: [['k', '\ud800']] })).to.throw(BadTransactionError);
  });

  it('rejects a transaction over the size limit when encoding', () => {
    const writes = Array.from(
      { length: 9 },
      (_, index) => [`key ${index}`, 'v'.repeat(VALUE_BYTES_MAX)] as const,
    );
    expect(() => encoded({ writes })).to.throw(BadTransactionError, String(TRANSACTION_BYTES_MAX));
  });

  it('accepts a key and a value of exactly the maximum size', () => {
    const writes = [['k'.repeat(KEY_BYTES_MAX), 'v'.repeat(VALUE_BYTES_MAX)]] as const;
    expect(decodeTransaction(encoded({ writes })).writes).to.deep.equal(writes);
  });
});

describe('transaction ids', () => {
  it("contain the coordinator's incarnation, and sort later incarnations last", () => {
    const id = transactionId(3, 7);
    expect([formatId(id), incarnationOf(id)]).to.deep.equal(['3.7', 3]);
    expect(transactionId(4, 1)).to.be.greaterThan(transactionId(3, 2 ** 32 - 1));
  });
});
