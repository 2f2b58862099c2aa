import type { Span } from '../../actors/span.ts';
import type { Packable } from './record-payload.ts';

/** Slots whose digests a replica keeps: as many as another one may be behind. */
export const SLOTS_KEPT = 1024;
/** Bytes of each slot that are read; of the rest only the sizes count. So a digest costs next to nothing, however large a slot is. */
const BYTES_READ_MAX = 512;

const PRIME = 0x01000193;

/** Digests of what the operations of one application write and answer, slot by slot. */
export class ChangeDigest {
  /** For each of the last slots the sum of all digests up to it, from the start of the replica on. */
  readonly #sums = new Uint32Array(SLOTS_KEPT);
  #sum = 0;
  /** Of the slot under way. */
  #hash = 0;
  #bytesLeft = BYTES_READ_MAX;
  /** Where to begin in values of which only every so many bytes are read: elsewhere in each slot. */
  #offset: number;

  /** `applied` is the last slot before. */
  constructor(applied: number) {
    this.#offset = applied;
  }

  /** An operation has written a value; null: has deleted the key. */
  noteWrite(key: string, value: Packable | null): void {
    this.#noteText(key);
    if (typeof value === 'string') this.#noteText(value);
    else if (value === null) this.#noteNumber(0);
    else this.#noteBytes(value);
  }

  /** The same as {@link noteWrite} and the result true, of ASCII texts and packed values that are given as bytes. */
  noteDirectPut(key: Span, value: Span): void {
    if (this.#bytesLeft > 0 || this.#offset < Math.max(key.length, value.length)) {
      this.#noteBytes(key.bytes, key.start, key.length);
      this.#noteBytes(value.bytes, value.start, value.length);
    } else {
      this.#hash = Math.imul(Math.imul(this.#hash ^ key.length, PRIME) ^ value.length, PRIME);
    }
    this.#noteNumber(1);
  }

  /** An operation has this result, which is plain data. */
  noteResult(result: unknown): void {
    if (typeof result === 'string') this.#noteText(result);
    else if (typeof result === 'number') this.#noteNumber(result);
    else if (typeof result === 'boolean') this.#noteNumber(result ? 1 : 2);
    else if (result instanceof Uint8Array) this.#noteBytes(result);
    else if (typeof result === 'object' && result !== null && this.#bytesLeft > 0)
      for (const key in result) {
        this.#noteText(key);
        this.noteResult((result as Record<string, unknown>)[key]);
      }
  }

  endSlot(index: number): void {
    if (this.#hash !== 0) this.#sum = (this.#sum + Math.imul(this.#hash ^ index, PRIME)) >>> 0;
    this.#sums[index % SLOTS_KEPT] = this.#sum;
    this.#hash = 0;
    this.#bytesLeft = BYTES_READ_MAX;
    this.#offset = index;
  }

  /** What the slots behind `from` have changed, up to `to`. */
  between(from: number, to: number): number {
    return (this.#sums[to % SLOTS_KEPT]! - this.#sums[from % SLOTS_KEPT]!) >>> 0;
  }

  #noteNumber(number: number): void {
    // Each takes 32 bits of it.
    const parts = number >>> 0 === number ? number : number ^ (number / 2 ** 32) ^ ((number % 1) * 2 ** 32);
    this.#hash = Math.imul(this.#hash ^ parts, PRIME) ^ 1;
  }

  #noteText(text: string): void {
    const { length } = text;
    let hash = Math.imul(this.#hash ^ length, PRIME);
    const step = this.#stepThrough(length);
    for (let place = this.#firstBy(step); place < length; place += step)
      hash = Math.imul(hash ^ text.charCodeAt(place), PRIME);
    this.#hash = hash;
  }

  #noteBytes(bytes: Uint8Array, start = 0, length = bytes.length): void {
    let hash = Math.imul(this.#hash ^ length, PRIME);
    const step = this.#stepThrough(length);
    for (let place = this.#firstBy(step); place < length; place += step)
      hash = Math.imul(hash ^ bytes[start + place]!, PRIME);
    this.#hash = hash;
  }

  #firstBy(step: number): number {
    return this.#offset < step ? this.#offset : this.#offset % step;
  }

  /** How many bytes to go on by, so that no more are read than are left. */
  #stepThrough(length: number): number {
    if (this.#bytesLeft <= 0) return this.#offset + length + 1; // beyond the end
    const step = Math.ceil(length / this.#bytesLeft) || 1;
    this.#bytesLeft -= length / step;
    return step;
  }
}
