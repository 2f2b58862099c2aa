import { crc32 } from 'node:zlib';

/** 1 MiB. With a million keys, about 2% of all other keys are false positives. */
const BITS = 2 ** 23;
const PROBES = 4;

/** A set of keys with a fixed size, which may report a key that it does not contain (a Bloom filter). */
export class KeyFilter {
  readonly #bytes = new Uint8Array(BITS / 8);

  add(key: string): void {
    for (const bit of bitsOf(key)) this.#bytes[bit >>> 3]! |= 1 << (bit & 7);
  }

  mayHave(key: string): boolean {
    return bitsOf(key).every((bit) => (this.#bytes[bit >>> 3]! & (1 << (bit & 7))) !== 0);
  }
}

/** Derives all positions from one hash, with a multiplicative hash of it as the step. */
function bitsOf(key: string): number[] {
  const hash = crc32(key);
  const step = (Math.imul(hash, 0x9e3779b1) >>> 9) | 1;
  const bits: number[] = [];
  for (let probe = 0; probe < PROBES; probe++) bits.push((hash + probe * step) % BITS);
  return bits;
}
