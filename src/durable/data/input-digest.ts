import type { Codec } from './codec/codecs.ts';
import { type CodecSource, DataCodec } from './codec/data-codec.ts';
import { digestOf, randomCodecIn } from './event-digest.ts';

/*
 * The id of a function stands for one piece of work, so a start that reuses the id with another input is a conflict. The
 * sender of a start computes the digest of the input, and the shard only compares it with that of the existing actor.
 */

/** 96 bits in Base64. A digest is compared only with that of one other input, and every function stores one. */
const DIGEST_LENGTH = 16;

/** Returns the digest of a packed input. Digests are stored, so the result for an input must never change. */
export function inputDigestOf(data: Uint8Array): string {
  return digestOf(data).slice(0, DIGEST_LENGTH);
}

/** Like {@link inputDigestOf}, but ignores the values that a codec encodes differently each time, as by encrypting them. */
export function stableInputDigestOf(
  input: unknown,
  data: Uint8Array,
  codecs: CodecSource | undefined,
): string {
  const digest = digestOf(data);
  const random = randomCodecIn(input, digest, codecs);
  if (random === undefined) return digest.slice(0, DIGEST_LENGTH);
  const stable = new Map<string, Codec>(codecs instanceof Map ? codecs : Object.entries(codecs!));
  const codec = stable.get(random)!;
  stable.set(random, { test: (value) => codec.test(value), encode: () => null, decode: () => null });
  return stableInputDigestOf(input, new DataCodec(stable).pack(input), stable);
}

/** Returns whether two inputs are known to differ. Statecharts, and the functions of older data, have no digest. */
export function areOtherInputs(one: string | undefined, other: string | undefined): boolean {
  return one !== undefined && other !== undefined && one !== other;
}
