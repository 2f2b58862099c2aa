import { types } from 'node:util';
import { RecordTooLargeError, SynodError } from '../../../../actors/support/errors.ts';
import { DataLossError } from '../../api/errors.ts';
import type { Outgoing } from '../../api/remote-actor.ts';
import { BadServiceCallError, nameOfService } from '../../api/services.ts';
import { describeThrown } from '../../api/thrown.ts';
import { type Codec, type Codecs, formatPath } from '../../data/codec/data-codec.ts';
import type { Path } from '../../data/codec/data-loss.ts';
import { DATA_BYTES_MAX, UserData } from '../../data/user-data.ts';
import type { ActorKey } from '../../messages/addresses.ts';
import type { CallerSettings } from '../../settings.ts';
import { describeType } from '../module/config.ts';

export interface ServiceDataOptions {
  readonly codecs: Codecs | undefined;
  readonly settings: CallerSettings;
  warn(warning: Error): void;
}

/** Stands for the actor in warnings about the calls that `provide` makes. */
const NO_ACTOR: ActorKey = ['function', 'provide'];
const REPORT_BYTES_MAX = 64 * 1024;

const NO_OUTGOING: Outgoing = {
  sent([machine, id]) {
    const message = `a reference that has passed through a service cannot send events. In a service, use system.get('${machine}', '${id}')`;
    throw new SynodError('SYNOD_BAD_SERVICE_CALL', message);
  },
};

/** Stored data would keep only the fields of these objects, without what they stand for. */
function isLive(value: object): boolean {
  return (
    Symbol.asyncIterator in value ||
    ['then', 'pipe', 'getWriter', 'arrayBuffer', 'addEventListener', 'abort'].some(
      (method) => typeof Reflect.get(value, method) === 'function',
    ) ||
    types.isGeneratorObject(value)
  );
}

/** Packs what passes between an executor and the calling thread. It follows stored data, except that signals pass too. */
export class ServiceData {
  readonly #values: UserData;
  /** Errors often carry sockets and requests, which are left out silently. */
  readonly #errors: UserData;
  /** The signals of the arguments that are being packed or unpacked. */
  #signals: AbortSignal[] | undefined;

  constructor({ codecs, settings, warn }: ServiceDataOptions) {
    const live: Codec<object, number> = {
      test: (value) => isLive(value as object),
      encode: (value) => {
        if (value instanceof AbortSignal && this.#signals) return this.#signals.push(value) - 1;
        throw new TypeError(`it is ${describeType(value)}`);
      },
      decode: (index) => this.#signals![index]!,
    };
    const outgoing = NO_OUTGOING;
    this.#values = new UserData({ codecs: { ...codecs, 'synod.live': live }, settings, outgoing, warn });
    this.#errors = new UserData({ codecs, outgoing, warn: () => {} });
  }

  /**
   * @param signals Receives the signals among the arguments of a call. Undefined for its result.
   * @throws BadServiceCallError if a part of the value cannot pass.
   */
  pack(
    key: ActorKey | undefined,
    method: readonly string[],
    value: unknown,
    signals?: AbortSignal[],
  ): Uint8Array {
    const subject = `the ${signals ? 'arguments' : 'result'} of ${nameOfService(method)}`;
    this.#signals = signals;
    // The results of libraries often have helper functions beside their data. Their instances cause a warning instead.
    const instances = new Set<string>();
    const isInInstance = (path: Path): boolean =>
      path.some((_, length) => instances.has(formatPath(path.slice(0, length))));
    try {
      return this.#values.pack(key ?? NO_ACTOR, value, {
        pathOf: (path) => [subject, ...path],
        onLoss({ path, what, becomes }) {
          if (becomes === 'a plain object') instances.add(formatPath(path));
          if (what === 'a function' && !isInInstance(path))
            throw new TypeError(`${formatPath([subject, ...path])} is a function`);
        },
      });
    } catch (error) {
      const reason =
        error instanceof RecordTooLargeError
          ? 'more than 15 MiB cannot pass between threads'
          : `only data can pass between threads: ${describeThrown(error)}`;
      const remedy = error instanceof DataLossError ? '' : '. Use plain data, such as an id';
      throw new BadServiceCallError(
        method,
        `${signals ? 'was not called' : 'has run, but its result is lost'}, because ${reason}${remedy}`,
      );
    } finally {
      this.#signals = undefined;
    }
  }

  /** @throws UndecodableError if a codec throws. */
  unpack(bytes: Uint8Array, signals?: AbortSignal[]): unknown {
    this.#signals = signals;
    try {
      return this.#values.unpack(bytes);
    } finally {
      this.#signals = undefined;
    }
  }

  /** Packs as much of a thrown value as can pass. Never throws. */
  packThrown(thrown: unknown, isReport = false): Uint8Array {
    const copy = this.#errors.copyThrown(
      NO_ACTOR,
      thrown,
      '',
      isReport ? REPORT_BYTES_MAX : DATA_BYTES_MAX / 2,
    );
    return this.#errors.tryPack(copy) ?? this.#errors.packThrown(copy);
  }

  /** Never throws. */
  unpackThrown(bytes: Uint8Array): unknown {
    return this.#errors.unpack(bytes, true);
  }
}
