import { types } from 'node:util';
import { callback, checkOption, object, type Rule, required } from '../../../../actors/support/options.ts';

/**
 * Encodes and decodes the instances of a class, so that they keep their class in events, inputs, contexts and
 * outputs. Export codecs by name as `codecs` from the machines module.
 *
 * A call rejects if `encode` throws for its event or input, and an actor fails if `encode` throws for its
 * context. If `decode` throws for a stored snapshot, calls to that actor reject with
 * `SYNOD_ACTOR_UNREADABLE`, and its data is left unchanged.
 *
 * The members are declared as methods so that a typed codec, such as `Codec<Decimal, string>`, is assignable
 * to `Codec`.
 *
 * @example
 * const decimal: Codec<Decimal, string> = {
 *   test: (value) => value instanceof Decimal,
 *   encode: (value) => value.toString(),
 *   decode: (encoded) => new Decimal(encoded),
 * };
 * export const codecs = { decimal };
 */
export interface Codec<Value = unknown, Encoded = unknown> {
  /**
   * Returns whether this codec handles the value. Called for every object except plain objects and arrays,
   * before the built-in handling.
   */
  test(value: unknown): boolean;
  /** Returns the data to save in place of the value. The result is packed recursively. */
  encode(value: Value): Encoded;
  /**
   * Restores the value. In circular data, a reference to an object that contains the value is still
   * incomplete at this point.
   */
  decode(encoded: Encoded): Value;
}

/** Codecs by name. The name is stored with the data, so it must not change while such data exists. */
export type Codecs = Readonly<Record<string, Codec>>;

const METHODS = ['test', 'encode', 'decode'] as const;

const CODEC_RULE: Rule = {
  expected: 'an object with the functions test, encode and decode',
  accepts: object.accepts,
  isRequired: true,
  checkInside(codec: object, name: string): void {
    for (const method of METHODS)
      checkOption(required(callback), Reflect.get(codec, method), `${name}.${method}`);
  },
};

/** Validates a `codecs` object. The error names the invalid entry. */
export const CODECS_RULE: Rule = {
  expected: 'an object that maps names to codecs',
  // Reject a Map, whose entries would be silently ignored.
  accepts: (value) => object.accepts(value) && !types.isMap(value),
  checkInside(codecs: object, name: string): void {
    for (const [key, codec] of Object.entries(codecs))
      checkOption(CODEC_RULE, codec, name === '' ? key : `${name}.${key}`);
  },
};
