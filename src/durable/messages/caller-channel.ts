import { BroadcastChannel, threadId } from 'node:worker_threads';
import { broadcast } from '../../../actors/platform/broadcast.ts';
import type { TraceContext } from '../../support/tracing/span-context.ts';
import type { ActorKey } from './addresses.ts';

// Executors call services and report failed attempts straight on the thread that created the system. Neither needs the
// journal, and both must stay in the process that runs the actor.

/** What the calling thread offers to its executors. It can be passed between threads. */
export interface CallerChannel {
  readonly name: string;
  /** The keys of the `services` option, if it is set. */
  readonly services: readonly string[] | undefined;
  /** The names of the properties of services that are known to be no methods, such as `services.mail.isEnabled`. */
  readonly dataPaths: readonly string[];
  /** Shared memory with the {@link REPORT_CELLS}, if `onAttemptFailed` is set. */
  readonly reports: Int32Array | undefined;
}

export const REPORT_CELLS = {
  /** The size of the reports that were sent, and that `onAttemptFailed` has not finished with. */
  pendingBytes: 0,
  /** The number of reports that were dropped, until a warning has named it. */
  dropped: 1,
} as const;

export interface ServiceCall {
  readonly kind: 'call';
  readonly number: number;
  /** The properties that lead from `services` to the method. */
  readonly path: readonly string[];
  readonly data: Uint8Array;
  /** For each signal among the arguments, its reason if it is already aborted. */
  readonly reasons: readonly (Uint8Array | undefined)[];
  readonly key: ActorKey | undefined;
  readonly step: string | undefined;
  readonly attempt: number | undefined;
  readonly trace: TraceContext | undefined;
}

export interface AttemptReport {
  readonly kind: 'attemptFailed';
  readonly key: ActorKey;
  readonly error: Uint8Array;
  readonly step: string;
  readonly attempt: number;
  readonly willRetry: boolean;
  /** What the report has added to `pendingBytes`. */
  readonly bytes: number;
}

export type ToCaller =
  | ServiceCall
  | { readonly kind: 'abort'; readonly number: number; readonly signal: number; readonly reason: Uint8Array }
  | AttemptReport;

export interface ServiceResult {
  readonly number: number;
  readonly isError: boolean;
  /** Set if the error fails the actor: the method does not exist, or has succeeded with a result that cannot be copied. */
  readonly isFatal?: boolean;
  readonly data: Uint8Array;
}

/** Says that a call cannot finish while its system drains. It is repeated for as long as that is so. */
export interface CallHeld {
  readonly number: number;
  readonly isHeld: true;
}

export type FromCaller = ServiceResult | CallHeld;

/** The first message of an executor thread. It names the channel that only this thread and the calling thread use. */
export interface Greeting {
  /** See `WorkerContext.name`. */
  readonly worker: string;
  readonly channel: string;
}

/** An executor's end of its connection to the calling thread. */
export interface CallerPort {
  post(message: ToCaller): void;
  listen(listener: (message: FromCaller) => void): void;
  /** Makes the thread count as busy, so that closing waits for the calls of a cleanup. */
  setBusy?(isBusy: boolean): void;
}

/** Resolves once the calling thread listens, because a broadcast reaches only the ports that are already open. */
export async function connectToCaller({ name }: CallerChannel, worker: string): Promise<CallerPort> {
  const port = new BroadcastChannel(`${name}.${threadId}`);
  await new Promise((resolve) => {
    port.onmessage = resolve;
    broadcast(name, { worker, channel: port.name } satisfies Greeting);
  });
  port.unref();
  return {
    post: (message) => port.postMessage(message),
    listen(listener) {
      port.onmessage = (event) => listener((event as { readonly data: FromCaller }).data);
      port.unref();
    },
    setBusy: (isBusy) => void (isBusy ? port.ref() : port.unref()),
  };
}
