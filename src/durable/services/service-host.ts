import { types } from 'node:util';
import { BroadcastReceiver } from '../../../actors/platform/broadcast.ts';
import { freshId } from '../../../actors/platform/real-time.ts';
import { SynodError, type Warning } from '../../../actors/support/errors.ts';
import { isolatedCallback, warningCallback } from '../../../actors/support/isolated-callback.ts';
import type { Codecs } from '../data/codec/data-codec.ts';
import { ServiceData } from '../executor/caller/service-data.ts';
import { scope } from '../logic/scope.ts';
import { nameOfService } from '../logic/services.ts';
import {
  type AttemptReport,
  type CallerChannel,
  type FromCaller,
  type Greeting,
  REPORT_CELLS,
  type ToCaller,
} from '../messages/caller-channel.ts';
import type { CallerSettings } from '../settings.ts';
import type { ServiceOptions } from './options.ts';
import { ServiceCalls, type SystemState } from './service-calls.ts';

const UNNEEDED = 'so the result of this call is no longer needed';
/** Bounds the search for the data properties of services. */
const SEARCH = { depthMax: 3, keysMax: 100 };

type HostOptions = ServiceOptions &
  CallerSettings & { readonly onWarning?: ((warning: Warning) => void) | undefined };

/** The calling thread's end of its connection to one executor. */
export interface Connection {
  receive(message: ToCaller): void;
  /** Aborts the signals of the calls that are still running. */
  close(reason?: SynodError): void;
}

/** Serves the executors of one system: runs their calls of services, and passes on their failed attempts. */
export class ServiceHost {
  readonly channel: CallerChannel;
  readonly warn: (warning: Error) => void;
  readonly #options: HostOptions;
  readonly #report: (report: AttemptReport, data: ServiceData) => void;

  /** Returns undefined if the system needs none. */
  static of(options: HostOptions): ServiceHost | undefined {
    return (options.services ?? options.onAttemptFailed) && new ServiceHost(options);
  }

  private constructor(options: HostOptions) {
    const { services, onAttemptFailed, onWarning } = options;
    const bytes = Object.keys(REPORT_CELLS).length * Int32Array.BYTES_PER_ELEMENT;
    this.#options = options;
    this.warn = warningCallback(onWarning);
    this.#report = isolatedCallback('onAttemptFailed', this.#reportAttempt.bind(this));
    this.channel = {
      name: `synod.caller.${freshId()}`,
      services: services && Object.keys(services),
      dataPaths: Object.entries(services ?? {}).flatMap(([name, service]) => dataPathsIn(service, [name])),
      reports: onAttemptFailed && new Int32Array(new SharedArrayBuffer(bytes)),
    };
  }

  connect(
    codecs: Codecs | undefined,
    post: (message: FromCaller) => void,
    system: SystemState = { opened: undefined, isClosing: () => false },
  ): Connection {
    const data = new ServiceData({ codecs, settings: this.#options });
    const calls = new ServiceCalls(this.#options.services ?? {}, system, data, post);
    return {
      receive: (message) => {
        if (message.kind === 'attemptFailed') this.#report(message, data);
        else if (message.kind === 'call') void calls.run(message);
        else calls.abort(message.number, message.signal, message.reason);
      },
      close: (reason = new SynodError('SYNOD_CLOSED', `the system has closed, ${UNNEEDED}`)) =>
        calls.close(reason),
    };
  }

  /** Accepts executor threads until the returned function is called. */
  listen(codecs: Codecs | undefined, system: SystemState): () => void {
    const closers = new Map<string, Connection['close']>();
    const greetings = new BroadcastReceiver<Greeting>(this.channel.name, ({ worker, channel }) => {
      closers.get(worker)?.(
        new SynodError('SYNOD_EXECUTOR_ENDED', `the calling executor was replaced, ${UNNEEDED}`),
      );
      const port = new BroadcastReceiver<ToCaller>(channel, (message) => connection.receive(message));
      const connection = this.connect(codecs, (result) => port.reply(result), system);
      closers.set(worker, (reason) => {
        port.close();
        connection.close(reason);
      });
      port.reply(undefined);
    });
    return () => {
      greetings.close();
      for (const close of closers.values()) close();
    };
  }

  async #reportAttempt(report: AttemptReport, data: ServiceData): Promise<void> {
    const { key, step, attempt, willRetry } = report;
    const [machine, id] = key;
    const error = data.unpackThrown(report.error);
    const cells = this.channel.reports!;
    try {
      await scope.run({ key, step, attempt }, this.#options.onAttemptFailed!, { machine, id }, error, {
        step,
        attempt,
        willRetry,
      });
    } finally {
      const isLast = Atomics.sub(cells, REPORT_CELLS.pendingBytes, report.bytes) === report.bytes;
      if (isLast) this.#warnOfDropped(Atomics.exchange(cells, REPORT_CELLS.dropped, 0));
    }
  }

  #warnOfDropped(count: number): void {
    const message = `${count} failed attempts were not reported, because onAttemptFailed is slower than the actors. Do less work in it`;
    if (count > 0) this.warn(new SynodError('SYNOD_REPORTS_DROPPED', message));
  }
}

/** Finds the properties that hold plain values, without running a getter. An executor would otherwise take them for methods. */
function dataPathsIn(value: unknown, path: readonly string[]): string[] {
  if (Object(value) !== value) return value === undefined || value === null ? [] : [nameOfService(path)];
  if (path.length >= SEARCH.depthMax || types.isProxy(value) || Symbol.iterator in (value as object))
    return [];
  return Object.keys(value as object)
    .slice(0, SEARCH.keysMax)
    .flatMap((key) => dataPathsIn(Object.getOwnPropertyDescriptor(value, key)?.value, [...path, key]));
}
