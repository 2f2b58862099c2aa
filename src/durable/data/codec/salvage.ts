import { isError, isObject, isObjectLiteral } from '../../../../actors/support/realms.ts';
import { describeThrown } from '../../logic/thrown.ts';
import { dataGettersOf } from './classes.ts';
import type { DataCodec } from './data-codec.ts';
import { createBlankError, partsOfError, STANDARD_KEYS } from './error-parts.ts';

interface Copy {
  readonly value: unknown;
  readonly bytes: number;
}

/** The properties by which callers recognize an error. They are kept first, even if they are inherited. */
const FIRST_KEYS = ['name', 'code', 'message'];
const SHORTENED_LENGTH = 1000;
/** Limits how many objects are taken apart, because many of them may lead to the same large one. */
const SPLITS_MAX = 16;
/** Limits what is kept of such an object within the error, which may be a large body with many small parts. */
const PART_BYTES_MAX = 64 * 1024;
/** What the key and the framing of a property need, besides the characters of the key. */
const PROPERTY_BYTES = 8;

/** Returns a copy of a thrown value, without the parts that cannot be stored or that exceed `bytesMax`. Never throws. */
export function salvage(thrown: unknown, codec: DataCodec, bytesMax: number): unknown {
  const salvager = new Salvager(codec);
  const isData = typeof thrown !== 'symbol' && typeof thrown !== 'function';
  const copy = isData ? salvager.copy(thrown, bytesMax) : undefined;
  if (copy !== undefined) return copy.value;
  return Object.assign(createBlankError('Error'), { message: shortened(describeThrown(thrown), bytesMax) });
}

class Salvager {
  readonly #codec: DataCodec;
  readonly #split = new Set<object>();

  constructor(codec: DataCodec) {
    this.#codec = codec;
  }

  /** Copies a value whole if possible, and otherwise one property at a time. Returns undefined if neither works. */
  copy(value: unknown, bytesMax: number): Copy | undefined {
    const whole = this.#tryCopy(value, bytesMax);
    try {
      // A codec has kept all that its class needs.
      const hasClass = (copy: unknown) => (isError(copy) ? partsOfError(copy).isSubclass : !isPlain(copy));
      if (!isObject(value) || (whole !== undefined && hasClass(whole.value))) return whole;
      return this.#complete(value, whole, bytesMax);
    } catch {
      // Even listing the properties of a proxy can throw.
      return whole;
    }
  }

  /** Adds the properties that a copy lacks, because they are hidden or inherited. Without `whole`, it adds all of them. */
  #complete(source: object, whole: Copy | undefined, bytesMax: number): Copy | undefined {
    if (whole === undefined && (this.#split.has(source) || this.#split.size >= SPLITS_MAX)) return undefined;
    this.#split.add(source);
    const target = (whole?.value ?? blankFor(source)) as object;
    let bytes = whole?.bytes ?? 0;
    for (const key of new Set([
      ...FIRST_KEYS,
      ...Object.getOwnPropertyNames(source),
      ...dataGettersOf(source),
    ])) {
      if (Object.hasOwn(target, key)) continue;
      const keyBytes = key.length + PROPERTY_BYTES;
      const part = this.#copyProperty(source, target, key, bytesMax - bytes - keyBytes);
      if (part === undefined) continue;
      // Any other hidden property would be lost when the copy is stored.
      const isStandard = isError(target) && STANDARD_KEYS.includes(key as never);
      const enumerable = !isStandard || Object.prototype.propertyIsEnumerable.call(source, key);
      Object.defineProperty(target, key, {
        value: part.value,
        enumerable,
        writable: true,
        configurable: true,
      });
      bytes += part.bytes + keyBytes;
    }
    return { value: target, bytes };
  }

  #copyProperty(source: object, target: object, key: string, bytesMax: number): Copy | undefined {
    try {
      const value: unknown = Reflect.get(source, key);
      if (value === Reflect.get(target, key)) return undefined;
      // The codec drops the class instances within an error, because they often lead to sockets.
      const holder = Object.defineProperty(createBlankError('Error'), key, { value, enumerable: true });
      const held = this.#tryCopy(holder, bytesMax);
      if (held !== undefined) return { value: Reflect.get(held.value as object, key), bytes: held.bytes };
      if (typeof value === 'string' && FIRST_KEYS.includes(key)) {
        return { value: shortened(value, bytesMax), bytes: Buffer.byteLength(shortened(value, bytesMax)) };
      }
      return isPlain(value)
        ? this.#complete(value, undefined, Math.min(bytesMax, PART_BYTES_MAX))
        : undefined;
    } catch {
      return undefined;
    }
  }

  /** Returns undefined if the value cannot be stored, or does not fit. */
  #tryCopy(value: unknown, bytesMax: number): Copy | undefined {
    try {
      const bytes = this.#codec.pack(value);
      if (bytes.byteLength > bytesMax) return undefined;
      const copy = this.#codec.unpack(bytes);
      return { value: copy, bytes: bytes.byteLength };
    } catch {
      return undefined;
    }
  }
}

function isPlain(value: unknown): value is object {
  return isError(value) || (isObject(value) && isObjectLiteral(value));
}

function blankFor(source: object): object {
  if (!isError(source)) return {};
  const { className } = partsOfError(source);
  return createBlankError(className === 'DOMException' ? 'Error' : className);
}

/** A character needs up to three bytes. */
function shortened(text: string, bytesMax: number): string {
  return text.slice(0, Math.max(0, Math.min(SHORTENED_LENGTH, bytesMax / 3)));
}
