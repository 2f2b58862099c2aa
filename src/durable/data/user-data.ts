import type { EventObject } from 'xstate';
import { RecordTooLargeError } from '../../../actors/support/errors.ts';
import { DataLossError, IncompleteSnapshotError, UndecodableError } from '../logic/errors.ts';
import { type Outgoing, withOutgoing } from '../logic/remote-actor.ts';
import { responseOf } from '../logic/responses.ts';
import { describeError } from '../logic/retry/attempt.ts';
import { describeThrown, type Redactor, stackOf } from '../logic/thrown.ts';
import { endEventOf } from '../logic/watch.ts';
import type { ActorKey } from '../messages/addresses.ts';
import { isInvocationPath } from '../messages/addresses.ts';
import type { EndOperation, EventOperation } from '../messages/operations/event.ts';
import type { InputOperation } from '../messages/operations/input.ts';
import type { StartOperation } from '../messages/operations/start.ts';
import { isEnd } from '../messages/operations.ts';
import type { CallerSettings } from '../settings.ts';
import {
  type CodecSource,
  DataCodec,
  type DataLoss,
  formatPath,
  type GetterListener,
  PackError,
} from './codec/data-codec.ts';
import { salvage } from './codec/salvage.ts';
import { stableInputDigestOf } from './input-digest.ts';
import type { PatchWriter } from './patches/patch-writer.ts';

/**
 * The size limit for a packed event or snapshot, which must fit into a journal record together with its
 * header.
 */
export const DATA_BYTES_MAX = 15 * 1024 * 1024;
/** The size limit for a packed error, which is stored in the same record as its actor's snapshot. */
const ERROR_BYTES_MAX = 512 * 1024;
const STACK_CHARACTERS_MAX = 10_000;

type Path = DataLoss['path'];

interface UserDataOptions {
  readonly codecs: CodecSource | undefined;
  /** Absent where the data belongs to no running system, and is not checked. */
  readonly settings?: CallerSettings;
  readonly redactor?: Redactor | undefined;
  /** Delivers the events that are sent through references in unpacked data. */
  readonly outgoing: Outgoing;
}

export interface PackOptions {
  /** Converts a path in the packed value to the path that the user would recognize. */
  readonly pathOf: (path: Path) => Path;
  /** Returns whether a path in the packed value belongs to a result, in which an instance may become plain data. */
  readonly isResult?: (path: Path) => boolean;
  /** Whether `strictData: false` also accepts the values that format 4 rejected. For data that was never stored in that format. */
  readonly isTolerant?: boolean;
  readonly bytesMax?: number;
  /** Called for each change that is accepted. */
  readonly onLoss?: (loss: DataLoss) => void;
  /** Called only with `strictData`. Looking for getters slows down packing. */
  readonly onGetter?: GetterListener | undefined;
  /** Makes the result a patch for the previous value of this writer, if that is smaller. */
  readonly patches?: PatchWriter | undefined;
}

export const EVENT: PackOptions = { pathOf: (path) => ['event', ...path] };

/** Packs and unpacks user values, and rejects any that cannot be stored unchanged. */
export class UserData {
  readonly #options: UserDataOptions;
  readonly #codec: DataCodec;

  constructor(options: UserDataOptions) {
    this.#options = options;
    this.#codec = new DataCodec(options.codecs);
  }

  /** The setting `strictData`. */
  get isStrict(): boolean {
    return this.#options.settings?.strictData === true;
  }

  /**
   * Packs a value on behalf of an actor.
   * @throws DataLossError if a part of the value would change, unless that part belongs to an error, or is an
   * instance in a result that loses only its methods.
   * @throws RecordTooLargeError if the packed value exceeds `bytesMax`.
   * @throws Error if a getter or a codec throws. The original error is the `cause`.
   */
  pack(actor: ActorKey, value: unknown, options: PackOptions): Uint8Array {
    const { bytesMax = DATA_BYTES_MAX, patches } = options;
    const onLoss = (loss: DataLoss): void => {
      if (!this.#accepts(loss, options)) throw errorOfLoss(actor, options.pathOf(loss.path), loss);
      options.onLoss?.(loss);
    };
    const onGetter = this.isStrict ? options.onGetter : undefined;
    let bytes: Uint8Array;
    try {
      bytes =
        patches?.write((sink) => this.#codec.walk(value, sink, onLoss, onGetter)) ??
        this.#codec.pack(value, onLoss, onGetter);
    } catch (error) {
      if (!(error instanceof PackError)) throw error;
      const { message } = new PackError(options.pathOf(error.path), error.reason, error.cause);
      throw Object.assign(new Error(message, { cause: error.cause }), { name: 'PackError' });
    }
    const size = patches?.size ?? bytes.byteLength;
    if (size > bytesMax) throw new RecordTooLargeError('record', size, bytesMax);
    return bytes;
  }

  /** Returns the digest of an input that {@link pack} has turned into `bytes`. */
  digestOfInput(input: unknown, bytes: Uint8Array): string {
    return stableInputDigestOf(input, bytes, this.#options.codecs);
  }

  /** Packs a value without reporting losses. Returns undefined if it cannot be packed. */
  tryPack(value: unknown, bytesMax = DATA_BYTES_MAX): Uint8Array | undefined {
    try {
      const bytes = this.#codec.pack(value);
      return bytes.byteLength > bytesMax ? undefined : bytes;
    } catch {
      return undefined;
    }
  }

  /** Packs any value that user code may throw, without the secrets of `config`. Never throws. */
  packThrown(original: unknown): Uint8Array {
    const thrown = this.redactThrown(original);
    const isData = typeof thrown !== 'symbol' && typeof thrown !== 'function';
    const bytes = isData ? this.tryPack(thrown, ERROR_BYTES_MAX) : undefined;
    if (bytes !== undefined) return bytes;
    const stack = stackOf(thrown)?.slice(-STACK_CHARACTERS_MAX);
    return this.#codec.pack(Object.assign(new Error(describeThrown(thrown)), stack && { stack }));
  }

  /** Returns a copy of as much of a thrown value as fits. Never throws. */
  copyThrown(thrown: unknown, bytesMax: number): unknown {
    return withOutgoing(this.#options.outgoing, () => salvage(thrown, this.#codec, bytesMax));
  }

  /**
   * Returns a thrown value, or a redacted copy if it quotes a secret of `config`. The original stays as it is, because it
   * may share objects with a client. Never throws.
   */
  redactThrown(thrown: unknown): unknown {
    const { redactor, outgoing } = this.#options;
    if (redactor === undefined) return thrown;
    let hasSecret = false;
    const redact: Redactor = (text) => {
      const redacted = redactor(text);
      hasSecret ||= redacted !== text;
      return redacted;
    };
    let copy = this.copyThrown(thrown, DATA_BYTES_MAX);
    try {
      copy = withOutgoing(outgoing, () => this.#codec.redact(copy, redact));
    } catch {
      // A codec may reject the redacted data.
      const { message, name, code } = describeError(copy);
      copy = Object.assign(new Error(redact(message)), name && { name }, code !== undefined && { code });
    }
    return hasSecret ? copy : thrown;
  }

  /**
   * Unpacks a value.
   * @throws UndecodableError if a codec is missing or throws. With `isLenient`, such values are returned in
   * their encoded form instead.
   */
  unpack(bytes: Uint8Array | undefined, isLenient = false): unknown {
    if (bytes === undefined) return undefined;
    return withOutgoing(this.#options.outgoing, () => {
      try {
        return this.#codec.unpack(bytes);
      } catch (error) {
        if (error instanceof IncompleteSnapshotError) throw error;
        if (!isLenient) throw new UndecodableError(error);
        return new DataCodec(undefined, { isLenient }).unpack(bytes);
      }
    });
  }

  /** Returns the event that an operation delivers. Throws in the same cases as {@link unpack}. */
  eventOf(
    operation: EventOperation | EndOperation | InputOperation | StartOperation,
    isLenient = false,
  ): EventObject {
    const data = this.unpack(operation.data, isLenient);
    if (operation.kind === 'start') return { type: 'synod.start', input: data } as EventObject;
    if (!isEnd(operation)) return data as EventObject;
    if (isInvocationPath(operation.path)) return responseOf(operation, data);
    return withOutgoing(this.#options.outgoing, () => endEventOf(operation, data));
  }

  #accepts({ lacks, path, wasAccepted }: DataLoss, { isResult, isTolerant = false }: PackOptions): boolean {
    if (lacks === 'errorDetail') return true;
    if (!this.isStrict) return wasAccepted || isTolerant;
    return lacks === 'methods' && isResult?.(path) === true;
  }
}

/** @param path The location of the loss, as the user would write it. */
export function errorOfLoss([machine, id]: ActorKey, path: Path, { what }: DataLoss): DataLossError {
  return new DataLossError(`${machine} '${id}'`, formatPath(path), `is ${what}, which cannot be stored`);
}
