import type { Random } from '../../../actors/core/world.ts';
import { countUpTo } from '../../../actors/support/binary-search.ts';

/**
 * The default number of keys. Keys have 16 bytes and values 100, as in published benchmarks of similar
 * stores.
 */
export const KEY_COUNT = 100_000;
const KEY_DIGITS = 12;
/** Each key is concatenated from a head and a tail, so that ten million keys need almost no memory. */
const TAIL_DIGITS = 4;
/** The first digits of a key are the number of its area. */
const AREA_DIGITS = 3;
export const VALUE_BYTES = 100;
const VALUE_COUNT_MAX = 1024;
const VALUE_POOL_BYTES_MAX = 16_000_000;
/** By default, large values have fewer keys, so that together they do not exceed this size. */
const DATA_BYTES_MAX = 100_000_000;

/** The zipfian exponent that YCSB uses. With it, 0.1% of the keys receive about 40% of the requests. */
const ZIPF_EXPONENT = 0.99;
const CHOICES = 2 ** 20;
/** Prime strides. A stride that is coprime to the key count visits every key, in scattered order. */
const STRIDES = [7919, 7907] as const;

/** The keys and values of a benchmark, which are the same in every run. */
export interface Workload {
  readonly keyCount: number;
  readonly valueBytes: number;
  /** All keys start with this prefix, and no key of another area does. */
  readonly prefix: string;
  /** Returns the key at a 0-based index. */
  key(index: number): string;
  /** Returns a value from a fixed pool. */
  value(operation: number): string;
}

/** Maps the sequence number of an operation to a key index, identically in every run. */
export type Choice = (operation: number) => number;

/** Chooses every key equally often. */
export function uniform(keyCount: number): Choice {
  const stride = STRIDES.find((prime) => keyCount % prime !== 0) ?? 1;
  return (operation) => {
    const far = operation * stride;
    // Avoid `%`, which beyond 32 bits costs a tenth as much as a read.
    return (far - Math.floor(far / keyCount) * keyCount) | 0;
  };
}

/** Chooses keys with a zipfian distribution. The hot keys are scattered over the key space. */
export function zipfian(keyCount: number, random: Random): Choice {
  const index = uniform(keyCount);
  const cumulative = new Float64Array(keyCount);
  let sum = 0;
  for (let rank = 0; rank < keyCount; rank++) cumulative[rank] = sum += (rank + 1) ** -ZIPF_EXPONENT;
  const chosen = Uint32Array.from({ length: CHOICES }, () => index(rankOf(random.next() * sum, cumulative)));
  return (operation) => chosen[operation % CHOICES]!;
}

/** Returns the index of the first element that is greater than `value`. */
function rankOf(value: number, cumulative: Float64Array): number {
  return Math.min(
    countUpTo(cumulative, (sum) => sum <= value),
    cumulative.length - 1,
  );
}

/** Returns the number of keys to use if the options specify none. */
export function defaultKeyCount(valueBytes: number): number {
  return Math.min(KEY_COUNT, Math.ceil(DATA_BYTES_MAX / valueBytes));
}

/** @param area Workloads with different areas have no key in common. */
export function makeWorkload(keyCount = KEY_COUNT, valueBytes = VALUE_BYTES, area = 0): Workload {
  const prefix = `key-${String(area).padStart(AREA_DIGITS, '0')}`;
  const tailCount = 10 ** TAIL_DIGITS;
  const numbers = (count: number, digits: number) =>
    Array.from({ length: count }, (_, number) => String(number).padStart(digits, '0'));
  const tails = numbers(tailCount, TAIL_DIGITS);
  const heads = numbers(Math.ceil(keyCount / tailCount), KEY_DIGITS - AREA_DIGITS - TAIL_DIGITS).map(
    (head) => prefix + head,
  );
  const valueCount = Math.min(VALUE_COUNT_MAX, Math.ceil(VALUE_POOL_BYTES_MAX / valueBytes));
  // Flatten the strings, like those read from a socket or a file. `padEnd` alone returns a rope.
  const values = Array.from({ length: valueCount }, (_, index) =>
    Buffer.from(`${index}-value-`.padEnd(valueBytes, 'synod')).toString('utf8', 0, valueBytes),
  );
  return {
    keyCount,
    valueBytes,
    prefix,
    key: (index) => heads[Math.floor(index / tailCount)]! + tails[index % tailCount]!,
    value: (operation) => values[operation % valueCount]!,
  };
}
