import { createHash } from 'node:crypto';
import { isError } from '../../../actors/support/realms.ts';
import { temporalClassOf } from '../../../actors/support/temporal.ts';
import { RemoteActor } from '../logic/remote-actor.ts';
import type { Codec } from './codec/codecs.ts';
import { type CodecSource, DataCodec } from './codec/data-codec.ts';

/** 162 bits in Base64. */
const HASH_LENGTH = 27;
/** A longer description of an object is replaced with its hash, so that deep or shared objects take linear time. */
const DESCRIPTION_LENGTH_MAX = 256;
/** The label of an array without holes. */
const LIST = 'List';

/** Stands for a value that has a codec, which may be missing on this thread. */
class Encoded {
  readonly parts: readonly [name: string, data: unknown];

  constructor(name: string, data: unknown) {
    this.parts = [name, data];
  }
}

class AnyCodecs extends Map<string, Codec> {
  override get(name: string): Codec {
    return { test: () => false, encode: (value) => value, decode: (data) => new Encoded(name, data) };
  }
}

const codec = new DataCodec(new AnyCodecs());

interface Frame {
  readonly value: object;
  readonly label: string;
  /** The elements of a {@link LIST}, or else alternating keys and values. */
  readonly children: readonly unknown[];
  readonly descriptions: string[];
}

export function hashOf(data: string | Uint8Array): string {
  return createHash('sha256').update(data).digest('base64url').slice(0, HASH_LENGTH);
}

/**
 * Returns a hash of a packed event, without running user code. Events have the same hash if they differ only in the order
 * of properties or members, in properties that are undefined, in which objects they share, or in the stacks of errors.
 * Digests are stored, so the result for an event must never change.
 */
export function digestOf(data: Uint8Array): string {
  const known = new Map<unknown, string>();
  // An explicit stack, because an event can be nested more deeply than the call stack allows.
  const frames = [frameOf([codec.unpack(data)])];
  for (;;) {
    const { value, label, children, descriptions } = frames.at(-1)!;
    if (descriptions.length < children.length) {
      const child = children[descriptions.length];
      if (typeof child !== 'object' || child === null) descriptions.push(describePrimitive(child));
      // Before format 18, such a value was stored as this string.
      else if (temporalClassOf(child) !== undefined) descriptions.push(JSON.stringify(child));
      else if (known.has(child)) descriptions.push(known.get(child)!);
      else known.set(child, `^${frames.push(frameOf(child))}`);
      continue;
    }
    const description = label === LIST ? `[${descriptions}]` : `${label}{${sortedPairs(descriptions)}}`;
    frames.pop();
    if (frames.length === 0) return hashOf(description);
    known.set(value, description.length > DESCRIPTION_LENGTH_MAX ? `#${hashOf(description)}` : description);
  }
}

/**
 * Returns the name of a codec that gives an event another digest each time that it is packed, as by encrypting a value
 * under a random IV.
 * @param digest The digest of the event as it was packed before.
 */
export function randomCodecIn(event: unknown, digest: string, codecs: CodecSource = {}): string | undefined {
  const entries: [string, Codec][] = codecs instanceof Map ? [...codecs] : Object.entries(codecs);
  if (entries.length === 0) return undefined;
  const uses: { readonly name: string; readonly value: unknown }[] = [];
  const recording = entries.map(([name, codec]): [string, Codec] => [
    name,
    {
      test: (value) => codec.test(value),
      decode: (data) => codec.decode(data),
      encode(value) {
        uses.push({ name, value });
        return codec.encode(value);
      },
    },
  ]);
  const again = new DataCodec(new Map(recording)).pack(event);
  if (uses.length === 0 || digestOf(again) === digest) return undefined;
  const packer = new DataCodec(codecs);
  // A value is encoded before the values in its encoded form, whose codecs would make its own look random.
  return uses.findLast(({ value }) => {
    const first = digestOf(packer.pack(value));
    return digestOf(packer.pack(value)) !== first;
  })?.name;
}

function describePrimitive(value: unknown): string {
  if (typeof value === 'string') return JSON.stringify(value);
  return typeof value === 'bigint' ? `${value}n` : String(value);
}

function sortedPairs(descriptions: readonly string[]): string[] {
  const pairs: string[] = [];
  for (let index = 0; index < descriptions.length; index += 2)
    pairs.push(`${descriptions[index]}:${descriptions[index + 1]}`);
  return pairs.sort();
}

function frameOf(value: object): Frame {
  if (Array.isArray(value) && Object.values(value).length === value.length)
    return { value, label: LIST, children: value, descriptions: [] };
  const children: unknown[] = [];
  for (const [key, child] of entriesOf(value)) children.push(key, child);
  return { value, label: labelOf(value), children, descriptions: [] };
}

function labelOf(value: object): string {
  if (value instanceof Encoded) return 'Encoded';
  return value instanceof RemoteActor ? 'Actor' : Object.prototype.toString.call(value).slice(8, -1);
}

function entriesOf(value: object): (readonly [unknown, unknown])[] {
  if (value.constructor === Object) return propertiesOf(value, Object.keys(value));
  if (Array.isArray(value)) return [['length', value.length], ...Object.entries(value)];
  if (value instanceof Map || value instanceof Set) return [...value.entries()];
  if (value instanceof RemoteActor) return Object.entries([value.machine, value.id, ...value.path]);
  if (value instanceof RegExp || value instanceof URL) return [['', String(value)]];
  if (ArrayBuffer.isView(value))
    return [['', hashOf(new Uint8Array(value.buffer, value.byteOffset, value.byteLength))]];
  if (value instanceof ArrayBuffer) return [['', hashOf(new Uint8Array(value))]];
  if ([Date, String, Number, Boolean, BigInt].some((type) => value instanceof type))
    return [['', value.valueOf()]];
  if (!isError(value)) return propertiesOf(value, Object.keys(value));
  const names = new Set(['name', 'message', ...Object.getOwnPropertyNames(value)]);
  names.delete('stack');
  return propertiesOf(value, [...names]);
}

function propertiesOf(value: object, names: readonly string[]): (readonly [string, unknown])[] {
  return names
    .map((name) => [name, Reflect.get(value, name)] as const)
    .filter(([, child]) => child !== undefined);
}
