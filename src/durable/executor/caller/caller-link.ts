import { setMaxListeners } from 'node:events';
import type { AnyActorRef } from 'xstate';
import type { Cancel } from '../../../../actors/core/world.ts';
import { SynodError } from '../../../../actors/support/errors.ts';
import { activeTrace } from '../../../support/tracing/open-telemetry.ts';
import type { FailedAttempt } from '../../logic/retry/attempt-host.ts';
import { scope } from '../../logic/scope.ts';
import { notingMisses } from '../../logic/steps/work/service-use.ts';
import type { ActorKey } from '../../messages/addresses.ts';
import {
  type CallerChannel,
  type CallerPort,
  type FromCaller,
  REPORT_CELLS,
  type ServiceResult,
} from '../../messages/caller-channel.ts';
import { PendingCall } from './pending-call.ts';
import { ServiceData, type ServiceDataOptions } from './service-data.ts';
import { serviceProxy } from './service-proxy.ts';

const PENDING_BYTES_MAX = 16 * 1024 * 1024;
/** The estimated size of a report without its error. */
const REPORT_BYTES = 1024;
const REPORTED_ERROR_BYTES_MAX = 64 * 1024;

/** Lets the actors of an executor thread call the system's services, and reports their failed attempts. */
export class CallerLink {
  readonly services: object | undefined;
  readonly #reports: Int32Array | undefined;
  readonly #port: CallerPort;
  readonly #data: ServiceData;
  readonly #pending = new Map<number, (message: FromCaller) => void>();
  readonly #heldListeners = new Set<(child: AnyActorRef) => void>();
  readonly #warn: (warning: Error) => void;
  #calls = 0;

  constructor(
    { services, dataPaths, reports }: CallerChannel,
    port: CallerPort,
    options: ServiceDataOptions & { warn(warning: Error): void },
  ) {
    this.#reports = reports;
    this.#port = port;
    this.#warn = options.warn;
    this.#data = new ServiceData(options);
    const call = this.#call.bind(this);
    const known = new Set(dataPaths);
    this.services =
      services &&
      notingMisses(Object.fromEntries(services.map((name) => [name, serviceProxy([name], call, known)])));
    port.listen((result) => this.#pending.get(result.number)?.(result));
  }

  /** Calls `listener` with each step or promise for whose call a `CallHeld` arrives. */
  onHeld(listener: (child: AnyActorRef) => void): Cancel {
    this.#heldListeners.add(listener);
    return () => void this.#heldListeners.delete(listener);
  }

  /** Drops the report while `onAttemptFailed` lags too far behind. */
  reportAttempt(key: ActorKey, thrown: unknown, attempt: FailedAttempt): void {
    const cells = this.#reports;
    if (cells === undefined) return;
    if (Atomics.load(cells, REPORT_CELLS.pendingBytes) >= PENDING_BYTES_MAX) {
      // The calling thread names the number once the callback has caught up, which it may never do.
      const message =
        'failed attempts are not reported until onAttemptFailed has caught up. Do less work in it';
      if (Atomics.add(cells, REPORT_CELLS.dropped, 1) === 0)
        this.#warn(new SynodError('SYNOD_REPORTS_DROPPED', message));
      return;
    }
    const error = this.#data.packThrown(thrown, REPORTED_ERROR_BYTES_MAX);
    const bytes = REPORT_BYTES + error.byteLength;
    Atomics.add(cells, REPORT_CELLS.pendingBytes, bytes);
    this.#port.post({ kind: 'attemptFailed', key, error, bytes, ...attempt });
  }

  #call(path: readonly string[], values: unknown[]): Promise<unknown> {
    const call = new PendingCall(path, this.#warn);
    const signals: AbortSignal[] = [];
    try {
      const data = this.#data.pack(scope.getStore()?.key, path, values, signals);
      call.leaveSoon(() => this.#send(path, data, signals));
    } catch (error) {
      call.refuse(error as Error, values);
    }
    return call.result;
  }

  async #send(path: readonly string[], data: Uint8Array, signals: readonly AbortSignal[]): Promise<unknown> {
    const { key, step, attempt, child, failActor } = scope.getStore() ?? {};
    const number = ++this.#calls;
    const reasonOf = ({ reason }: AbortSignal): Uint8Array => this.#data.packThrown(reason);
    const reasons = signals.map((signal) => (signal.aborted ? reasonOf(signal) : undefined));
    const listeners = signals.map((signal, index) =>
      addAbortListener(signal, () =>
        this.#port.post({ kind: 'abort', number, signal: index, reason: reasonOf(signal) }),
      ),
    );
    const result = await new Promise<ServiceResult>((resolve) => {
      const receive = (message: FromCaller): void => {
        if (!('isHeld' in message)) resolve(message);
        else if (child !== undefined) for (const listener of this.#heldListeners) listener(child);
      };
      if (this.#pending.set(number, receive).size === 1) this.#port.setBusy?.(true);
      this.#port.post({
        kind: 'call',
        number,
        path,
        data,
        reasons,
        key,
        step,
        attempt,
        trace: activeTrace(),
      });
    });
    this.#pending.delete(number);
    if (this.#pending.size === 0) this.#port.setBusy?.(false);
    for (const remove of listeners) remove();
    if (result.isError && !result.isFatal) throw this.#data.unpackThrown(result.data);
    try {
      if (result.isError) throw this.#data.unpackThrown(result.data);
      return this.#data.unpack(path, result.data);
    } catch (error) {
      // The method has not failed, so the call stays pending, and no `catch` runs.
      if (failActor?.(error as Error)) return new Promise(() => {});
      throw error;
    }
  }
}

function addAbortListener(signal: AbortSignal, listener: () => void): () => void {
  // A step may pass its signal to any number of calls.
  setMaxListeners(0, signal);
  signal.addEventListener('abort', listener);
  return () => signal.removeEventListener('abort', listener);
}
