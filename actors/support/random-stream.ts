import { createHash } from 'node:crypto';

const BLOCK_BYTES = 64;

/**
 * Random values that follow from a seed: block n of the stream is the SHA-512 hash of n and the seed. Nobody can predict
 * them without the seed. Seeds are stored, so the values must never change.
 */
export class RandomStream {
  /** The number of bytes that have been drawn. Set it back to draw the same values again. */
  position = 0;
  readonly #seed: string;
  #block: Uint8Array | undefined;
  #blockNumber = -1;

  constructor(seed: string) {
    this.#seed = seed;
  }

  fill(bytes: Uint8Array): void {
    for (let index = 0; index < bytes.length; index++) bytes[index] = this.#nextByte();
  }

  /** Returns a number from 0 up to, but not including, 1. */
  fraction(): number {
    let value = this.#nextByte() >>> 3;
    for (let count = 0; count < 6; count++) value = value * 256 + this.#nextByte();
    return value / 2 ** 53;
  }

  /** Returns a UUID of version 4 (RFC 9562, section 5.4). */
  uuid(): string {
    return uuidOf(this.#uuidBytes(), 4);
  }

  /** Returns a UUID of version 7, which begins with a time (RFC 9562, section 5.7). */
  timeOrderedUuid(timeMs: number): string {
    const bytes = this.#uuidBytes();
    bytes.writeUIntBE(timeMs, 0, 6);
    return uuidOf(bytes, 7);
  }

  #uuidBytes(): Buffer {
    const bytes = Buffer.alloc(16);
    this.fill(bytes);
    return bytes;
  }

  #nextByte(): number {
    const number = Math.floor(this.position / BLOCK_BYTES);
    if (number !== this.#blockNumber) {
      this.#block = createHash('sha512').update(`${number} ${this.#seed}`).digest();
      this.#blockNumber = number;
    }
    return this.#block![this.position++ % BLOCK_BYTES]!;
  }
}

function uuidOf(bytes: Buffer, version: number): string {
  bytes[6] = (bytes[6]! & 0x0f) | (version << 4);
  bytes[8] = (bytes[8]! & 0x3f) | 0x80;
  return bytes.toString('hex').replace(/^(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-');
}
