import type { MessagePort } from 'node:worker_threads';
import type { Chart } from '../../../core/inspection/chart.ts';
import type { WorkerReference } from '../../../core/worker.ts';
import type { PackedError } from '../../../platform/thread-errors.ts';

/** The limits that the host sets for each worker. */
export interface WorkerLimits {
  readonly memoryMbMax: number | undefined;
  readonly loadingMsMax: number;
}

/** The startup data of a worker's thread. */
export interface WorkerTask {
  readonly name: string;
  readonly reference: WorkerReference;
  readonly port: MessagePort;
  /** The shared memory of the worker's `OwnerMarker`. */
  readonly marker: SharedArrayBuffer;
}

/** A frame, or a request to finish or close the worker's program. `close` also flushes stdout and stderr. */
export type ToWorker =
  Uint8Array | { readonly type: 'finish' } | { readonly type: 'close'; readonly withinMs: number };

export type FromWorker =
  | Uint8Array
  | { readonly type: 'opening'; readonly what: string }
  | { readonly type: 'loaded'; readonly charts: Readonly<Record<string, Chart>> }
  | { readonly type: 'failed'; readonly error: PackedError }
  | { readonly type: 'warning'; readonly error: PackedError }
  | { readonly type: 'finished' }
  | { readonly type: 'closed'; readonly error?: PackedError };
