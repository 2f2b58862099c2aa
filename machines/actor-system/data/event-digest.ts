import { createHash } from 'node:crypto';
import { isError } from '../../../actors/support/realms.ts';
import { RemoteActor } from '../api/remote-actor.ts';
import type { Codec } from './codec/codecs.ts';
import { DataCodec } from './codec/data-codec.ts';

/** 162 bits in Base64. */
const HASH_LENGTH = 27;
/** A longer description of an object is replaced with its hash, so that deep or shared objects take linear time. */
const DESCRIPTION_LENGTH_MAX = 256;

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
  /** Alternating keys and values. */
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
      else if (known.has(child)) descriptions.push(known.get(child)!);
      else known.set(child, `^${frames.push(frameOf(child))}`);
      continue;
    }
    const entries = Array.from(
      { length: children.length / 2 },
      (_, index) => `${descriptions[2 * index]}:${descriptions[2 * index + 1]}`,
    );
    const description = `${label}{${entries.sort()}}`;
    frames.pop();
    if (frames.length === 0) return hashOf(description);
    known.set(value, description.length > DESCRIPTION_LENGTH_MAX ? `#${hashOf(description)}` : description);
  }
}

function describePrimitive(value: unknown): string {
  if (typeof value === 'string') return JSON.stringify(value);
  return typeof value === 'bigint' ? `${value}n` : String(value);
}

function frameOf(value: object): Frame {
  const label = value instanceof Encoded ? 'Encoded' : Object.prototype.toString.call(value).slice(8, -1);
  return {
    value,
    label: value instanceof RemoteActor ? 'Actor' : label,
    children: entriesOf(value).flat(),
    descriptions: [],
  };
}

function entriesOf(value: object): (readonly [unknown, unknown])[] {
  if (Array.isArray(value)) return [['length', value.length], ...Object.entries(value)];
  if (value instanceof Map || value instanceof Set) return [...value.entries()];
  if (value instanceof RemoteActor) return Object.entries([value.machine, value.id, ...value.path]);
  if (value instanceof RegExp || value instanceof URL) return [['', String(value)]];
  if (ArrayBuffer.isView(value))
    return [['', hashOf(new Uint8Array(value.buffer, value.byteOffset, value.byteLength))]];
  if (value instanceof ArrayBuffer) return [['', hashOf(new Uint8Array(value))]];
  if ([Date, String, Number, Boolean, BigInt].some((type) => value instanceof type))
    return [['', value.valueOf()]];
  const names = isError(value)
    ? [...new Set(['name', 'message', ...Object.getOwnPropertyNames(value)])].filter(
        (name) => name !== 'stack',
      )
    : Object.keys(value);
  return names
    .map((name) => [name, Reflect.get(value, name)] as const)
    .filter(([, child]) => child !== undefined);
}
