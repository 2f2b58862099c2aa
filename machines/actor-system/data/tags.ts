/*
 * The stored format is FORMAT_BYTE followed by one flat MessagePack array of tokens, which lists the parts of the value in
 * depth-first order. msgpackr therefore sees only primitives and Buffers. That avoids its recursion, which would make the
 * readable depth depend on the stack of the thread, and its handling of objects: it renames `__proto__`, trusts own
 * `constructor` and `hasOwnProperty` keys, and applies extensions that anything in the process can register.
 *
 * An integer from TAG_MIN to -1 is a tag, and any other token is a literal value. Each tag is followed by its operands,
 * which are never tags, and then by its child values. Objects are numbered in the order in which they start.
 *
 * A `shape` operand is the number of an earlier list of keys. The next unused number defines a list: a count and that many
 * strings follow.
 *
 * These numbers are stored on disk and must never change.
 */

/** MessagePack never uses this byte, so the released format never starts with it. */
export const FORMAT_BYTE = 0xc1;

/** MessagePack writes the integers from here to -1 in one byte. */
export const TAG_MIN = -32;

/** A number that would otherwise be read as a tag. */
export const NUMBER = -1;
export const NEGATIVE_ZERO = -2;
/** Whether it is negative, and the magnitude in hexadecimal. */
export const LARGE_BIGINT = -3;
/** The UTF-16 bytes of a string that does not survive UTF-8. */
export const UTF16_STRING = -4;
/** The number of an object that has already started. */
export const REFERENCE = -5;
/** A shape; one child per key. */
export const OBJECT = -6;
/** A shape; one child per key. */
export const NULL_PROTOTYPE_OBJECT = -7;
/** The length; one child per element. */
export const ARRAY = -8;
/** An array with holes or named properties: the length and a shape; one child per key. */
export const KEYED_ARRAY = -9;
/** The number of children; keys and values in turn. */
export const MAP = -10;
/** The number of children; the members. */
export const SET = -11;
/** The time value, as a value. */
export const DATE = -12;
/** The source, the flags and `lastIndex`, as values. */
export const REGEXP = -13;
/** The primitive, as a value. */
export const BOXED = -14;
/** The name of the class, and the bytes. */
export const BINARY = -15;
/** The `href`, as a value. */
export const URL_OBJECT = -16;
/** The name of the class, the number of leading keys that are not enumerable, and a shape; one child per key. */
export const ERROR = -17;
/** The name, the message, then the same as ERROR after its class. */
export const DOM_EXCEPTION = -18;
/** A count, and that many strings: the machine, the id and the path. */
export const ACTOR = -19;
/** The name of the codec; one child. */
export const ENCODED = -20;

export type Token = string | number | bigint | boolean | null | undefined | Buffer;

export function isTag(token: unknown): token is number {
  return typeof token === 'number' && token < 0 && token >= TAG_MIN && Number.isInteger(token);
}
