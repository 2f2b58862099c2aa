/*
 * The stored format is FORMAT_BYTE followed by one flat MessagePack array of tokens, which lists the parts of
 * the value in depth-first order. A token is a primitive or a binary, so the maximum readable depth does not
 * depend on the thread's stack size. Tokens are encoded and decoded during the walk, which is much faster than
 * passing an array of them to msgpackr.
 *
 * An integer from TAG_MIN to -1 is a tag, and any other token is a literal value. Each tag is followed by its
 * operands, which are never tags, and then by its child values. Objects are numbered in the order in which
 * they start.
 *
 * A `shape` operand is the number of a previously defined list of keys. The next unused number defines a new
 * shape, and is followed by a count and that many strings.
 *
 * The tag values are stored on disk and must never change.
 */

/** MessagePack never uses this byte, so data in format 4 never starts with it. */
export const FORMAT_BYTE = 0xc1;

/** The lowest tag. MessagePack encodes the integers from -32 to -1 in a single byte. */
const TAG_MIN = -32;

/** Escapes a number that would otherwise be read as a tag. */
export const NUMBER = -1;
export const NEGATIVE_ZERO = -2;
/** Followed by a boolean (true if negative) and the magnitude in hexadecimal. */
export const LARGE_BIGINT = -3;
/** Followed by the UTF-16 bytes of a string that would not round-trip through UTF-8. */
export const UTF16_STRING = -4;
/** Followed by the number of an object that appeared earlier. */
export const REFERENCE = -5;
/** Followed by a shape and one child per key. */
export const OBJECT = -6;
/** Followed by a shape and one child per key. */
export const NULL_PROTOTYPE_OBJECT = -7;
/** Followed by the length and one child per element. */
export const ARRAY = -8;
/** An array with holes or named properties. Followed by the length, a shape and one child per key. */
export const KEYED_ARRAY = -9;
/** Followed by the number of children, then alternating keys and values. */
export const MAP = -10;
/** Followed by the number of members, then the members. */
export const SET = -11;
/** Followed by the timestamp, encoded like any other number. */
export const DATE = -12;
/** Followed by the source, the flags and `lastIndex`, each encoded as a value. */
export const REGEXP = -13;
/** Followed by the wrapped primitive, encoded as a value. */
export const BOXED = -14;
/** Followed by the class name and the bytes. */
export const BINARY = -15;
/** Followed by the `href`, encoded like any other string. */
export const URL_OBJECT = -16;
/** Followed by the class name, the number of leading non-enumerable keys, a shape and one child per key. */
export const ERROR = -17;
/** Same layout as ERROR, with the error's name and message in place of the class name. */
export const DOM_EXCEPTION = -18;
/** Followed by a count and that many strings: the machine name, the id and the child path. */
export const ACTOR = -19;
/** Followed by the codec name and one child, the encoded data. */
export const ENCODED = -20;
/**
 * Takes the place of a snapshot in the record of its actor, and is followed by the numbers of the first and the last
 * record that hold the snapshot. It is not a value, so no release mistakes it for one.
 */
export const STORED_APART = -21;
/** Followed by the name of the class, and the text that `textOfTemporal` returns. */
export const TEMPORAL = -22;

export type Token = string | number | bigint | boolean | null | undefined | Buffer;

export function isTag(token: unknown): token is number {
  return typeof token === 'number' && token < 0 && token >= TAG_MIN && Number.isInteger(token);
}
