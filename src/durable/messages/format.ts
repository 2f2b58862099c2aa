/*
 * Most messages and records are stored and sent as arrays, which are smaller and faster to pack than maps. Code uses
 * objects with named fields instead, and a `Format` beside each type converts between the two. The order of the fields
 * in a format is therefore part of the data folder's format and of the wire format: only ever append a field.
 */

declare const VALUE: unique symbol;

/** The stored or sent form of a value, which only its {@link Format} can read. */
export interface Encoded<Value> {
  readonly [VALUE]: Value;
}

export interface Format<Value> {
  encode(value: Value): Encoded<Value>;
  decode(encoded: Encoded<Value>): Value;
}

type Plain = string | number | boolean | null | undefined | Uint8Array | readonly Plain[];

/** Marks a field that needs no conversion. */
export const PLAIN = 'plain';

/** A position that has no field, and the value with which it is filled. */
export interface Filler {
  readonly filler: unknown;
}

export const GAP: Filler = { filler: undefined };

/** The fields of a value, in the order of their positions. Null and undefined are never converted. */
export type Layout<Value> = {
  readonly [Name in keyof Value]-?: [Value[Name]] extends [Plain]
    ? typeof PLAIN
    : Format<NonNullable<Value[Name]>> | Format<Value[Name]>;
} & { readonly [Name in `unused${number}`]?: Filler };

type Fields = Record<string, unknown>;
type Conversion = typeof PLAIN | Filler | Format<unknown>;

/** Creates a format from two functions. `Data` is the type of the encoded form. */
export function formatOf<Value, Data>(
  encode: (value: Value) => Data,
  decode: (data: Data) => Value,
): Format<Value> {
  return { encode, decode } as unknown as Format<Value>;
}

/** Returns the format of a value with objects that is sent as it is. */
export function unconverted<Value>(): Format<Value> {
  const keep = (value: Value): Value => value;
  return formatOf(keep, keep);
}

/** Encodes an object as an array. The array ends with the last field that the object has, even if that is undefined. */
export function tupleOf<Value>(layout: Layout<NoInfer<Value>>): Format<Value> {
  const positions = Object.entries(layout as Record<string, Conversion>).map(([name, conversion]) => ({
    name,
    isField: conversion === PLAIN || !('filler' in conversion),
    filler: (conversion as Partial<Filler>).filler,
    format: conversion !== PLAIN && 'encode' in conversion ? conversion : undefined,
  }));
  return formatOf<Fields, unknown[]>(
    (value) => {
      let { length } = positions;
      while (
        length > 0 &&
        !(positions[length - 1]!.name in value) &&
        positions[length - 1]!.filler === undefined
      )
        length -= 1;
      const data = new Array<unknown>(length);
      for (let index = 0; index < length; index++) {
        const { name, isField, filler, format } = positions[index]!;
        const field = isField ? value[name] : filler;
        data[index] =
          format === undefined || field === undefined || field === null ? field : format.encode(field);
      }
      return data;
    },
    (data) => {
      const value: Fields = {};
      const length = Math.min(data.length, positions.length);
      for (let index = 0; index < length; index++) {
        const { name, isField, format } = positions[index]!;
        const field = data[index];
        if (isField)
          value[name] =
            format === undefined || field === undefined || field === null
              ? field
              : format.decode(field as never);
      }
      return value;
    },
  ) as Format<Value>;
}

type Variant<Value, Kind> = Value extends { readonly kind: infer Own }
  ? Kind extends Own
    ? Value
    : never
  : never;

/** Encodes the members of a union as arrays that start with their `kind`. */
export function variantsOf<Value extends { readonly kind: string }>(
  layouts: { readonly [Kind in Value['kind']]: Layout<Omit<Variant<Value, Kind>, 'kind'>> },
): Format<Value> {
  const withKind = (layout: unknown): Format<Value> =>
    tupleOf({ kind: PLAIN, ...(layout as object) } as Layout<Value>);
  const formats = new Map(Object.entries(layouts).map(([kind, layout]) => [kind, withKind(layout)]));
  // The receiver decides what to do with an unknown kind.
  const unknown = withKind({});
  return formatOf<Value, unknown>(
    (value) => (formats.get(value.kind) ?? unknown).encode(value),
    (data) => (formats.get((data as readonly string[])[0]!) ?? unknown).decode(data as Encoded<Value>),
  );
}

/** Encodes an object as a map, and converts the listed fields. Null stays null. */
export function mapOf<Value>(
  formats: { readonly [Name in keyof Value]?: Format<NonNullable<Value[Name]>> } = {},
): Format<Value> {
  const entries = Object.entries(formats as Record<string, Format<unknown>>);
  const convert = (direction: keyof Format<unknown>) => (value: Fields | null) => {
    if (value === null) return null;
    const converted = { ...value };
    for (const [name, format] of entries) converted[name] &&= format[direction](value[name] as never);
    return converted;
  };
  return formatOf(convert('encode'), convert('decode')) as Format<Value>;
}

export function listOf<Value>({ encode, decode }: Format<Value>): Format<readonly Value[]> {
  return formatOf<readonly Value[], readonly Encoded<Value>[]>(
    (values) => values.map(encode),
    (data) => data.map(decode),
  );
}
