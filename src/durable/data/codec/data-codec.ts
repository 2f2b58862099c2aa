import type { Redactor } from '../../logic/thrown.ts';
import { unpackUnversioned } from '../migrations/unversioned-data.ts';
import type { Codec, Codecs } from './codecs.ts';
import type { DataLoss, GetterListener } from './data-loss.ts';
import { FORMAT_BYTE } from './tags.ts';
import { type TokenSink, TokenWriter } from './token-writer.ts';
import { ValueReader } from './value-reader.ts';
import { ValueWriter } from './value-writer.ts';

export { CODECS_RULE, type Codec, type Codecs } from './codecs.ts';
export { type DataLoss, formatPath, type GetterListener, PackError } from './data-loss.ts';

/** Codecs by name. A `Map` is not copied, so its owner can replace the codecs later. */
export type CodecSource = Codecs | ReadonlyMap<string, Codec>;

interface DataCodecOptions {
  /** Whether to return the encoded data when its codec is unknown. By default, `unpack` throws. */
  readonly isLenient?: boolean;
}

const withReferences = new WeakSet<object>();

/** Packs and unpacks user data: events, inputs, contexts, outputs and errors. */
export class DataCodec {
  readonly #codecs: ReadonlyMap<string, Codec>;
  readonly #isLenient: boolean;

  constructor(codecs: CodecSource = {}, options: DataCodecOptions = {}) {
    this.#codecs = codecs instanceof Map ? codecs : new Map(Object.entries(codecs));
    this.#isLenient = options.isLenient ?? false;
  }

  /**
   * Packs a value into bytes that are backed by their own ArrayBuffer.
   *
   * @param onLoss Called for each part of the value that will not round-trip. If the callback throws, packing
   * stops and the error is rethrown unchanged.
   * @param onGetter Called for each getter of a plain object or an array, except within an error or the data of a codec. It may
   * throw like `onLoss`.
   * @throws PackError if a getter, a proxy, a `toJSON` method or a codec throws (see `cause`), or if the
   * value is nested more than 100,000 levels deep.
   */
  pack(
    value: unknown,
    onLoss?: (loss: DataLoss) => void,
    onGetter?: GetterListener,
  ): Uint8Array<ArrayBuffer> {
    const writer = new TokenWriter();
    this.walk(value, writer, onLoss, onGetter);
    return writer.finish();
  }

  /** Returns a copy in which `redactor` has replaced the strings. Throws like {@link pack} and {@link unpack}. */
  redact(value: unknown, redactor: Redactor): unknown {
    const writer = new TokenWriter();
    new ValueWriter(writer, this.#codecs, undefined, undefined, redactor).write(value);
    return this.unpack(writer.finish());
  }

  /** Adds the tokens of a value to a sink. Otherwise, it behaves like {@link pack}. */
  walk(value: unknown, sink: TokenSink, onLoss?: (loss: DataLoss) => void, onGetter?: GetterListener): void {
    new ValueWriter(sink, this.#codecs, onLoss, onGetter).write(value);
  }

  /**
   * Unpacks bytes in the current format, or in format 4, which has no format byte. The result shares no memory with `bytes`.
   *
   * @throws Error if the bytes are corrupt, or if a required codec is missing or throws.
   */
  unpack(bytes: Uint8Array): unknown {
    if (bytes[0] !== FORMAT_BYTE) {
      const unversioned = unpackUnversioned(bytes);
      return trackReferences(unversioned.value, unversioned.hasReferences);
    }
    const reader = new ValueReader(bytes, this.#codecs, this.#isLenient);
    const value = reader.read();
    return trackReferences(value, reader.hasReferences);
  }
}

/** Returns whether a top-level result of {@link DataCodec.unpack} contains any RemoteActor. */
export function hasReferences(data: object): boolean {
  return withReferences.has(data);
}

function trackReferences(value: unknown, containsActors: boolean): unknown {
  if (containsActors && typeof value === 'object' && value !== null) withReferences.add(value);
  return value;
}
