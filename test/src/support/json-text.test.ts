import { expect } from 'chai';
import { hasMoreContainers, roundingProblemIn } from '../../../src/support/json-text.ts';
import fc from '../../fast-check.ts';

describe('the check for rounded integers in JSON', () => {
  const isRejected = (json: string): boolean => roundingProblemIn(json, false) !== undefined;

  it('rejects an integer that would become another, in any notation and at any depth', () => {
    const numbers = [
      '9007199254740993',
      '9007199254740993.00',
      '9.007199254740993E+15',
      '90071992547409930e-1',
      '1e400',
    ];
    for (const number of numbers)
      for (const json of [number, `-${number}`, `{"a\\\\": [1, "\\"", {"b": ${number}}]}`])
        expect(isRejected(json), json).to.equal(true);
  });

  it('accepts exact integers, fractions and the digits in strings', () => {
    const exact = [
      '9007199254740992',
      `${2n ** 64n}`,
      `-${2n ** 200n}.0`,
      '1e21',
      '0e999',
      `1${'0'.repeat(300)}`,
    ];
    const others = [
      '0.12345678901234567890123',
      '9007199254740993.5',
      '{"9007199254740993": "\\"9007199254740993"}',
    ];
    for (const json of [...exact, ...others]) expect(isRejected(json), json).to.equal(false);
  });

  it('accepts every number as JavaScript writes it', async () => {
    await fc.assert(fc.property(fc.double(), (number) => !isRejected(JSON.stringify(number))));
  });

  it('takes linear time, and abbreviates a long number', () => {
    const json = `["${'\\n'.repeat(200_000)}", 1${'0'.repeat(500_000)}1e-499980, ${'9'.repeat(500_000)}]`;
    expect(roundingProblemIn(json, true)).to.have.length.below(200).and.include('$bigint');
  });
});

describe('the count of objects and arrays in JSON', () => {
  it('ignores the brackets in strings', () => {
    expect([2, 3].map((countMax) => hasMoreContainers('[{"[[": []}]', countMax))).to.deep.equal([
      true,
      false,
    ]);
  });
});
