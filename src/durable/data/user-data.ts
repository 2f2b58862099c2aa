import type { EventObject } from 'xstate';
import { RecordTooLargeError } from '../../../actors/support/errors.ts';
import { DataLossError, IncompleteSnapshotError, UndecodableError } from '../logic/errors.ts';
import { type Outgoing, withOutgoing } from '../logic/remote-actor.ts';
import { responseOf } from '../logic/responses.ts';
import { describeThrown, stackOf } from '../logic/thrown.ts';
import { endEventOf } from '../logic/watch.ts';
import type { ActorKey } from '../messages/addresses.ts';
import { isInvocationPath } from '../messages/addresses.ts';
import type { EndOperation, EventOperation } from '../messages/operations/event.ts';
import type { InputOperation } from '../messages/operations/input.ts';
import { isEnd } from '../messages/operations.ts';
import type { CallerSettings } from '../settings.ts';
import { type CodecSource, DataCodec, type DataLoss, formatPath, PackError } from './codec/data-codec.ts';
import { salvage } from './codec/salvage.ts';
import type { PatchWriter } from './patches/patch-writer.ts';

/**
 * The size limit for a packed event or snapshot, which must fit into a journal record together with its
 * header.
 */
export const DATA_BYTES_MAX = 15 * 1024 * 1024;
/** The size limit for a packed error, which is stored in the same record as its actor's snapshot. */
const ERROR_BYTES_MAX = 512 * 1024;
const STACK_CHARACTERS_MAX = 10_000;
/** Limit the warnings about one kind of loss in one value, and in all values of its kind, because paths may contain ids. */
const WARNINGS_MAX = { value: 10, kind: 100 };
/** Beyond this many kinds, warnings may be repeated. */
const KINDS_MAX = 10_000;

type Path = DataLoss['path'];
type Warn = (path: Path, loss: Pick<DataLoss, 'what' | 'becomes'>) => void;

interface UserDataOptions {
  readonly codecs: CodecSource | undefined;
  /** Absent where the data belongs to no running system. */
  readonly settings?: CallerSettings;
  /** Delivers the events that are sent through references in unpacked data. */
  readonly outgoing: Outgoing;
  readonly warn: (warning: DataLossError) => void;
}

export interface PackOptions {
  /** Converts a path in the packed value to the path that the user would recognize. */
  readonly pathOf: (path: Path) => Path;
  /**
   * Whether to warn instead of throwing for values that format 4 rejected. Used for data that
   * was never stored in that format.
   */
  readonly isTolerant?: boolean;
  readonly bytesMax?: number;
  /** A further sentence for each warning. */
  readonly advice?: string | undefined;
  readonly onLoss?: (loss: DataLoss) => void;
  /** Makes the result a patch for the previous value of this writer, if that is smaller. */
  readonly patches?: PatchWriter | undefined;
}

export const EVENT: PackOptions = { pathOf: (path) => ['event', ...path] };

/** Packs and unpacks user values, and reports any that cannot be stored unchanged. */
export class UserData {
  readonly #options: UserDataOptions;
  readonly #codec: DataCodec;
  /** The paths that have been reported, by the machine, the kind of value and the kind of loss. */
  readonly #warned = new Map<string, Set<string>>();

  constructor(options: UserDataOptions) {
    this.#options = options;
    this.#codec = new DataCodec(options.codecs);
  }

  /**
   * Packs a value on behalf of an actor, and reports any data loss.
   * @throws DataLossError if a part of the value cannot be stored, or with `strictData` if a part would
   * change.
   * @throws RecordTooLargeError if the packed value exceeds `bytesMax`.
   * @throws Error if a getter or a codec throws. The original error is the `cause`.
   */
  pack(actor: ActorKey, value: unknown, options: PackOptions): Uint8Array {
    const { bytesMax = DATA_BYTES_MAX, patches } = options;
    let warn: Warn | undefined;
    const onLoss = (loss: DataLoss): void => {
      warn ??= this.#warnerFor(actor, options.advice);
      this.#report(actor, loss, options, warn);
    };
    let bytes: Uint8Array;
    try {
      bytes =
        patches?.write((sink) => this.#codec.walk(value, sink, onLoss)) ?? this.#codec.pack(value, onLoss);
    } catch (error) {
      if (!(error instanceof PackError)) throw error;
      const { message } = new PackError(options.pathOf(error.path), error.reason, error.cause);
      throw new Error(message, { cause: error.cause });
    }
    const size = patches?.size ?? bytes.byteLength;
    if (size > bytesMax) throw new RecordTooLargeError('record', size, bytesMax);
    return bytes;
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

  /** Packs any value that user code may throw. Never throws. */
  packThrown(thrown: unknown): Uint8Array {
    const isData = typeof thrown !== 'symbol' && typeof thrown !== 'function';
    const bytes = isData ? this.tryPack(thrown, ERROR_BYTES_MAX) : undefined;
    if (bytes !== undefined) return bytes;
    const stack = stackOf(thrown)?.slice(-STACK_CHARACTERS_MAX);
    return this.#codec.pack(Object.assign(new Error(describeThrown(thrown)), stack && { stack }));
  }

  /** Returns a copy of as much of a thrown value as fits, and warns about the rest. Never throws. */
  copyThrown(actor: ActorKey, thrown: unknown, subject: string, bytesMax: number): unknown {
    const warn = this.#warnerFor(actor);
    return withOutgoing(this.#options.outgoing, () =>
      salvage(thrown, this.#codec, bytesMax, (loss) => warn([subject, ...loss.path], loss)),
    );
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
  eventOf(operation: EventOperation | EndOperation | InputOperation, isLenient = false): EventObject {
    const data = this.unpack(operation.data, isLenient);
    if (!isEnd(operation)) return data as EventObject;
    if (isInvocationPath(operation.path)) return responseOf(operation, data);
    return withOutgoing(this.#options.outgoing, () => endEventOf(operation, data));
  }

  #report(actor: ActorKey, loss: DataLoss, { pathOf, isTolerant, onLoss }: PackOptions, warn: Warn): void {
    const path = pathOf(loss.path);
    if (this.#options.settings?.strictData || !(loss.wasAccepted || isTolerant))
      throw new DataLossError(ownerOf(actor), formatPath(path), `is ${loss.what}, which cannot be stored`);
    onLoss?.(loss);
    warn(path, loss);
  }

  /** Returns the function that reports the losses of one value. */
  #warnerFor(actor: ActorKey, advice?: string): Warn {
    const counts = new Map<string, number>();
    return (path, { what, becomes }) => {
      const kind = `${actor[0]} ${path[0]} ${what}`;
      const paths = this.#warned.get(kind) ?? new Set<string>();
      const count = (counts.get(kind) ?? 0) + 1;
      if (paths.size >= WARNINGS_MAX.kind || count > WARNINGS_MAX.value) return;
      const withoutIndexes = path.filter((part) => typeof part === 'string').join('.');
      if (paths.has(withoutIndexes)) return;
      if (this.#warned.size >= KINDS_MAX) this.#warned.clear();
      this.#warned.set(kind, paths.add(withoutIndexes));
      counts.set(kind, count);
      const isLast = count === WARNINGS_MAX.value || paths.size === WARNINGS_MAX.kind;
      const further = isLast ? ` (further such parts of ${path[0]} are not reported)` : '';
      const problem = `is ${what}, which comes back as ${becomes}${further}${advice ? `. ${advice}` : ''}`;
      this.#options.warn(new DataLossError(ownerOf(actor), formatPath(path), problem));
    };
  }
}

function ownerOf([machine, id]: ActorKey): string {
  return `${machine} '${id}'`;
}
