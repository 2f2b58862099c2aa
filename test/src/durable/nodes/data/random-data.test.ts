import { deepStrictEqual, strictEqual } from 'node:assert/strict';
import { inspect } from 'node:util';
import { DataCodec, type DataLoss } from '../../../../../src/durable/data/codec/data-codec.ts';
import fc from '../../../../fast-check.ts';

/** A value, the expected result of unpacking it, and the paths at which losses are expected. */
interface Sample {
  readonly value: unknown;
  readonly expected: unknown;
  readonly paths: readonly DataLoss['path'][];
}

class Point {
  readonly x = 1;
}

const text = fc.oneof(
  fc.string({
    unit: fc.constantFrom('a', 'é', '\ud800', '\udc00', '\ufeff', '\0'),
    maxLength: 90,
    size: 'max',
  }),
  fc.constantFrom('__proto__', 'constructor', 'toJSON', 'hasOwnProperty', 'a', 'b'),
);

const exact = fc
  .oneof(
    fc.integer({ min: -40, max: 70 }),
    fc.date({ noInvalidDate: true }),
    fc.uint8Array().map((bytes) => Buffer.from(bytes)),
    fc.anything({
      key: text,
      maxDepth: 2,
      stringUnit: 'binary',
      withBigInt: true,
      withBoxedValues: true,
      withMap: true,
      withSet: true,
      withNullPrototype: true,
      withSparseArray: true,
      withTypedArray: true,
    }),
    text,
  )
  .map((value): Sample => ({ value, expected: value, paths: [] }));

const lossy = fc.nat(2).map(
  (kind): Sample => ({
    value: [() => 1, Symbol('s'), new Point()][kind],
    expected: kind === 2 ? { x: 1 } : undefined,
    paths: [[]],
  }),
);

type Entries<Value> = readonly (readonly [string | number, Value])[];

function containerOf(entries: Entries<Sample>, build: (entries: Entries<unknown>) => unknown): Sample {
  return {
    value: build(entries.map(([key, child]) => [key, child.value])),
    expected: build(entries.map(([key, child]) => [key, child.expected])),
    paths: entries.flatMap(([key, child]) => child.paths.map((path) => [key, ...path])),
  };
}

const { sample } = fc.letrec<{ sample: Sample }>((tie) => {
  const entries = fc.uniqueArray(fc.tuple(text, tie('sample')), { selector: ([key]) => key, maxLength: 4 });
  return {
    sample: fc.oneof(
      { maxDepth: 4 },
      exact,
      lossy,
      entries.map((children) => containerOf(children, Object.fromEntries)),
      entries.map((children) => containerOf(children, (pairs) => new Map(pairs))),
      fc
        .array(tie('sample'), { maxLength: 4 })
        .map((children) => containerOf([...children.entries()], (pairs) => pairs.map(([, child]) => child))),
    ),
  };
});

describe('DataCodec with random data', () => {
  it('restores each part of a value exactly, or reports the loss with its path', async () => {
    const codec = new DataCodec();
    await fc.assert(
      fc.property(sample, ({ value, expected, paths }) => {
        const reported: DataLoss['path'][] = [];
        const restored = codec.unpack(codec.pack(value, ({ path }) => reported.push(path)));
        deepStrictEqual(restored, expected);
        // deepStrictEqual ignores the order of keys.
        strictEqual(inspect(restored, { depth: null }), inspect(expected, { depth: null }));
        deepStrictEqual(reported, paths);
      }),
      { numRuns: 2000 },
    );
  });
});
