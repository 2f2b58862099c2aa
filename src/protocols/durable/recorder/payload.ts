import { isDeepStrictEqual } from 'node:util';

/** Values that serializers commonly fail to preserve. */
export interface Payload {
  readonly buffer: Buffer;
  readonly bytes: Uint8Array;
  readonly map: ReadonlyMap<unknown, unknown>;
  readonly bigints: readonly bigint[];
  readonly negativeZero: number;
  readonly loneSurrogate: string;
  /** Two references to the same object. */
  readonly shared: readonly [object, object];
}

/** Creates the payload of an event. Equal ids produce equal payloads. */
export function payloadOf(id: string): Payload {
  const shared = { id };
  return {
    buffer: Buffer.from(id),
    bytes: Uint8Array.of(0, 255),
    map: new Map<unknown, unknown>([
      [1, id],
      ['1', undefined],
    ]),
    bigints: [1n, -(2n ** 70n)],
    negativeZero: -0,
    loneSurrogate: `${id}\ud800`,
    shared: [shared, shared],
  };
}

/** Returns the names of the fields that differ. */
export function changedFields(actual: Payload | undefined, expected: Payload | undefined): string[] {
  if (actual === undefined || expected === undefined) return actual === expected ? [] : ['the whole payload'];
  const names = Object.keys(expected) as (keyof Payload)[];
  const changed: string[] = names.filter((name) => !isDeepStrictEqual(actual[name], expected[name]));
  if (changed.length === 0 && actual.shared[0] !== actual.shared[1]) changed.push('shared');
  return changed;
}
