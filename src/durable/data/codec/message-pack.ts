/*
 * The MessagePack types that tokens use. A type that ends in `_8` is followed by its 16-bit and 32-bit
 * variants, and ARRAY_16 by its 32-bit variant. FIXARRAY and FIXSTR carry a length in their low bits.
 */

export const FIXINT_MAX = 0x7f;
export const FIXARRAY = 0x90;
export const FIXSTR = 0xa0;
export const NIL = 0xc0;
export const FALSE = 0xc2;
export const TRUE = 0xc3;
export const BIN_8 = 0xc4;
export const FLOAT_64 = 0xcb;
export const UINT_8 = 0xcc;
export const INT_8 = 0xd0;
export const INT_64 = 0xd3;
/** Extension 0 with one zero byte stands for `undefined`, as in msgpackr. */
export const FIXEXT_1 = 0xd4;
export const STR_8 = 0xd9;
export const ARRAY_16 = 0xdc;
export const NEGATIVE_FIXINT = 0xe0;
