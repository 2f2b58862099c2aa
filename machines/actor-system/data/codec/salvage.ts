import { isError, isObject } from '../../../../actors/support/realms.ts';
import { describeThrown } from '../../api/thrown.ts';
import type { DataCodec } from './data-codec.ts';
import type { DataLoss, Path } from './data-loss.ts';
import { createBlankError, partsOfError, STANDARD_KEYS } from './error-parts.ts';

type Loss = Pick<DataLoss, 'path' | 'what' | 'becomes'>;

/** The properties by which callers recognize an error. They are kept first, even if they are inherited. */
const FIRST_KEYS = ['name', 'code', 'message'];
/** Limits the work for a long chain of causes, each of which is too large. */
const DEPTH_MAX = 8;
/** What the key and the framing of a property need, besides the characters of the key. */
const PROPERTY_BYTES = 8;
/** Matches what an instance becomes if it loses only its prototype. */
const SAME_DATA = /^(a plain object|an instance of (\w*Error|DOMException))$/;

/**
 * Returns a copy of a thrown value, without the parts that cannot be stored or that exceed `bytesMax`. Reports each of
 * them, but not the loss of a prototype. Never throws.
 */
export function salvage(
  thrown: unknown,
  codec: DataCodec,
  bytesMax: number,
  onLoss: (loss: Loss) => void,
): unknown {
  /** Returns undefined if the value cannot be stored, or does not fit. */
  const tryCopy = (value: unknown, path: Path, limit: number): Copy | undefined => {
    const losses: Loss[] = [];
    try {
      const bytes = codec.pack(value, (loss) => losses.push(loss));
      if (bytes.byteLength > limit) return undefined;
      const copy = codec.unpack(bytes);
      for (const loss of losses)
        if (!SAME_DATA.test(loss.becomes) || (loss.path.length > 0 && loss.becomes === 'a plain object'))
          onLoss({ ...loss, path: [...path, ...loss.path] });
      return { value: copy, bytes: bytes.byteLength };
    } catch {
      return undefined;
    }
  };

  const copyOf = (value: unknown, path: Path, limit: number): Copy => {
    const whole = tryCopy(value, path, limit);
    const target = whole?.value ?? (isError(value) ? createBlankError(classOf(value)) : {});
    let bytes = whole?.bytes ?? 0;
    // A codec has kept all that it needs.
    if (whole && (!isObject(value) || !isObject(target) || hasOwnClass(target))) return whole;
    for (const key of new Set([...FIRST_KEYS, ...Object.getOwnPropertyNames(value)])) {
      if (Object.hasOwn(target as object, key)) continue;
      const part = partOf(
        value as object,
        target as object,
        key,
        [...path, key],
        limit - bytes - key.length - PROPERTY_BYTES,
      );
      if (part === undefined) continue;
      // Other hidden properties would be lost when the copy is stored.
      const enumerable =
        !(isError(target) && STANDARD_KEYS.includes(key as never)) ||
        Object.prototype.propertyIsEnumerable.call(value, key);
      Object.defineProperty(target, key, {
        value: part.value,
        enumerable,
        writable: true,
        configurable: true,
      });
      bytes += part.bytes + key.length + PROPERTY_BYTES;
    }
    return { value: target, bytes };
  };

  const partOf = (
    source: object,
    target: object,
    key: string,
    path: Path,
    limit: number,
  ): Copy | undefined => {
    const lose = (what: string, becomes = 'undefined'): undefined => void onLoss({ path, what, becomes });
    let value: unknown;
    try {
      value = Reflect.get(source, key);
    } catch {
      return lose('a getter that throws');
    }
    if (value === Reflect.get(target, key)) return undefined;
    if (isError(value) && path.length < DEPTH_MAX) return copyOf(value, path, limit);
    // Within an error, class instances are dropped, because they often lead to sockets.
    const holder = isError(source) ? createBlankError('Error') : {};
    const held = tryCopy(
      Object.defineProperty(holder, key, { value, enumerable: true }),
      path.slice(0, -1),
      limit,
    );
    if (held !== undefined) return { value: Reflect.get(held.value as object, key), bytes: held.bytes };
    if (typeof value !== 'string' || !FIRST_KEYS.includes(key)) return lose('too large or unreadable');
    lose('too long', 'its beginning');
    const start = value.slice(0, Math.max(0, Math.min(1000, limit / 3)));
    return { value: start, bytes: Buffer.byteLength(start) };
  };

  try {
    if (isObject(thrown) && typeof thrown !== 'function') return copyOf(thrown, [], bytesMax).value;
    const isData = typeof thrown !== 'symbol' && typeof thrown !== 'function';
    const copy = isData ? tryCopy(thrown, [], bytesMax) : undefined;
    if (copy !== undefined) return copy.value;
  } catch {
    // Even listing the properties of a proxy can throw.
  }
  onLoss({ path: [], what: 'a value that cannot be stored', becomes: 'an Error that describes it' });
  return Object.assign(createBlankError('Error'), { message: describeThrown(thrown).slice(0, bytesMax / 3) });
}

interface Copy {
  readonly value: unknown;
  readonly bytes: number;
}

function classOf(error: Error): string {
  const { className } = partsOfError(error);
  return className === 'DOMException' ? 'Error' : className;
}

function hasOwnClass(copy: object): boolean {
  return isError(copy) ? partsOfError(copy).isSubclass : Object.getPrototypeOf(copy) !== Object.prototype;
}
