import { RecordTooLargeError, SynodError } from '../../../../actors/support/errors.ts';
import { isError } from '../../../../actors/support/realms.ts';
import { isTemplate } from '../../data/codec/classes.ts';
import { type Codec, type Codecs, type DataLoss, formatPath } from '../../data/codec/data-codec.ts';
import { DATA_BYTES_MAX, errorOfLoss, UserData } from '../../data/user-data.ts';
import { UndecodableError } from '../../logic/errors.ts';
import type { Outgoing } from '../../logic/remote-actor.ts';
import { BadServiceCallError, nameOfService, OWN_METHOD_REMEDY } from '../../logic/services.ts';
import { describeThrown } from '../../logic/thrown.ts';
import type { ActorKey } from '../../messages/addresses.ts';
import { type CallerSettings, callerSettings } from '../../settings.ts';
import { describeType } from '../module/config.ts';
import { isPendingResult } from './pending-call.ts';
import { isLive, refusesArgument, refusesResult } from './service-losses.ts';

export interface ServiceDataOptions {
  readonly codecs: Codecs | undefined;
  readonly settings: CallerSettings;
}

/** Stands for the actor in errors about the calls that `provide` makes. */
const NO_ACTOR: ActorKey = ['function', 'provide'];

const NO_OUTGOING: Outgoing = {
  sent([machine, id]) {
    const message = `a reference that has passed through a service cannot send events. In a service, use system.get('${machine}', '${id}')`;
    throw new SynodError('SYNOD_BAD_SERVICE_CALL', message);
  },
};

const ERROR_BYTES_MAX = DATA_BYTES_MAX / 2;

const TEMPLATE: Codec<TemplateStringsArray, string[][]> = {
  test: (value) => isTemplate(value as object),
  encode: (strings) => [[...strings], [...strings.raw]],
  decode: ([strings, raw]) =>
    Object.freeze(
      Object.defineProperty(strings!, 'raw', { value: Object.freeze(raw) }),
    ) as TemplateStringsArray,
};

/** Comes before the user's codecs, to which a pending result would seem to have any method. */
const PENDING: Codec<object, never> = {
  test: (value) => isPendingResult(value as object),
  encode: refuseLive,
  decode: refuseLive,
};

function refuseLive(value: object): never {
  throw new TypeError(`it is ${describeType(value)}`);
}

/** Packs what passes between an executor and the calling thread. It follows stored data, except for signals, templates and errors. */
export class ServiceData {
  readonly #values: UserData;
  /** Errors often carry sockets and requests, which are left out silently. */
  readonly #errors: UserData;
  readonly #strictData: boolean;
  /** The signals of the arguments that are being packed or unpacked. */
  #signals: AbortSignal[] | undefined;
  /** The size of the errors in the value that is being packed. Each may use half of what the others have left. */
  #errorBytes = 0;

  constructor({ codecs, settings }: ServiceDataOptions) {
    const live: Codec<object, number> = {
      test: (value) => isLive(value as object),
      encode: (value) =>
        value instanceof AbortSignal && this.#signals ? this.#signals.push(value) - 1 : refuseLive(value),
      decode: (index) => this.#signals![index]!,
    };
    const error: Codec<unknown, Uint8Array> = {
      test: isError,
      encode: (value) => {
        const bytes = this.packThrown(value, ERROR_BYTES_MAX - this.#errorBytes / 2);
        this.#errorBytes += bytes.byteLength;
        return bytes;
      },
      decode: (bytes) => this.unpackThrown(bytes),
    };
    this.#strictData = callerSettings(settings).strictData;
    this.#errors = new UserData({ codecs, outgoing: NO_OUTGOING });
    this.#values = new UserData({
      codecs: {
        'synod.pending': PENDING,
        'synod.template': TEMPLATE,
        'synod.error': error,
        ...codecs,
        'synod.live': live,
      },
      outgoing: NO_OUTGOING,
    });
  }

  /**
   * @param signals Receives the signals among the arguments of a call. Undefined for its result.
   * @throws BadServiceCallError if a part of the value cannot pass.
   * @throws DataLossError if a result contains an instance that needs a codec.
   */
  pack(
    key: ActorKey | undefined,
    method: readonly string[],
    value: unknown,
    signals?: AbortSignal[],
  ): Uint8Array {
    const subject = `the ${signals ? 'arguments' : 'result'} of ${nameOfService(method)}`;
    const actor = key ?? NO_ACTOR;
    let lost: DataLoss | undefined;
    const onLoss = (loss: DataLoss): void => {
      if (signals ? refusesArgument(loss, this.#strictData) : refusesResult(loss))
        throw new TypeError(`${formatPath([subject, ...loss.path])} would lose ${loss.what}`);
      if (this.#strictData && loss.lacks === 'data') lost ??= loss;
    };
    this.#errorBytes = 0;
    const bytes = this.#convert(method, signals, () =>
      this.#values.pack(actor, value, { pathOf: (path) => [subject, ...path], isTolerant: true, onLoss }),
    );
    if (lost !== undefined) throw errorOfLoss(actor, [subject, ...lost.path], lost);
    return bytes;
  }

  /**
   * Reverses {@link pack}.
   * @throws BadServiceCallError if a codec throws.
   */
  unpack(method: readonly string[], bytes: Uint8Array, signals?: AbortSignal[]): unknown {
    return this.#convert(method, signals, () => this.#values.unpack(bytes));
  }

  /** Packs as much of a thrown value as can pass. Never throws. */
  packThrown(thrown: unknown, bytesMax: number = ERROR_BYTES_MAX): Uint8Array {
    const copy = this.#errors.copyThrown(thrown, bytesMax);
    return this.#errors.tryPack(copy) ?? this.#errors.packThrown(copy);
  }

  /** Never throws. */
  unpackThrown(bytes: Uint8Array): unknown {
    return this.#errors.unpack(bytes, true);
  }

  #convert<Result>(
    method: readonly string[],
    signals: AbortSignal[] | undefined,
    convert: () => Result,
  ): Result {
    // A getter or a `toJSON` among the arguments may call another service.
    const outer = this.#signals;
    this.#signals = signals;
    try {
      return convert();
    } catch (error) {
      // A generator or a lazy query within a result has not run, so only the call itself is certain.
      const fate = signals ? 'was not called' : 'was called, but its result is lost';
      throw new BadServiceCallError(method, `${fate}, because ${explain(error)}`);
    } finally {
      this.#signals = outer;
    }
  }
}

function explain(error: unknown): string {
  if (error instanceof UndecodableError) return error.message;
  if (error instanceof RecordTooLargeError)
    return 'more than 15 MiB cannot pass between threads. Use an id instead';
  return `only data can pass between threads: ${describeThrown(error)}. Use plain data or a codec, or ${OWN_METHOD_REMEDY}`;
}
