import { MessageChannel, receiveMessageOnPort, type Worker } from 'node:worker_threads';
import type { Chart } from '../../../core/inspection/chart.ts';
import type { WorkerEnd, WorkerListener, WorkerReference } from '../../../core/worker.ts';
import type { Cancel } from '../../../core/world.ts';
import { isBinary } from '../../../encoding/plain-data.ts';
import type { LastingThread } from '../../../platform/lasting-thread.ts';
import { ensureRoomForThreads } from '../../../platform/process-limits.ts';
import { usageOf } from '../../../platform/real-time.ts';
import { packError, startErrorOf, unpackError } from '../../../platform/thread-errors.ts';
import { type Deferred, deferred } from '../../../platform/worker-threads.ts';
import { isOutOfMemory, isSynodError, StartFailedError } from '../../../support/errors.ts';
import { limitLoading } from '../nodes/loading-limit.ts';
import { HangWatch } from './hang-watch.ts';
import { OwnerMarker } from './owner-marker.ts';
import { takeThread } from './spare-thread.ts';
import type { FromWorker, ToWorker, WorkerLimits, WorkerTask } from './worker-messages.ts';

/**
 * The number of this node's workers that are loading. Their threads may not have reserved their memory and
 * files yet.
 */
let loading = 0;

/** The services that a worker needs from its node. */
export interface WorkerHome extends WorkerLimits {
  readonly node: string;
  /** The position of the worker among those of its node. */
  readonly index: number;
  /** The number of nodes in this process, which may all be loading workers. */
  readonly nodeCount: number;
  isPaused(threadId: number): Promise<boolean>;
  failed(error: unknown): void;
  warn(warning: unknown): void;
}

/**
 * A node's handle to one thread of a worker. Frames posted before the thread starts are queued in the port.
 */
export class WorkerIncarnation {
  readonly #reference: WorkerReference;
  readonly #home: WorkerHome;
  readonly #listener: WorkerListener;
  readonly #channel = new MessageChannel();
  readonly #marker = new OwnerMarker();
  readonly #loaded = deferred<Readonly<Record<string, Chart>>>();
  #state: 'loading' | 'running' | 'ended' = 'loading';
  #thread: LastingThread | undefined;
  #watch: HangWatch | undefined;
  readonly #finished = deferred();
  #closed: Deferred<void> | undefined;
  /** Names the code that opens the worker's shared resources. Set when that code starts. */
  #opener: string | undefined;

  /** `listener.ended` is called only if the worker has loaded. */
  constructor(reference: WorkerReference, home: WorkerHome, listener: WorkerListener) {
    this.#reference = reference;
    this.#home = home;
    this.#listener = listener;
    this.#channel.port1.on('message', (message: FromWorker) => this.#receive(message));
  }

  /** Whether the worker has started to open shared resources. */
  get hasOpened(): boolean {
    return this.#opener !== undefined;
  }

  /** Starts the thread. Resolves with the worker's statecharts when it has loaded. */
  async start(): Promise<Readonly<Record<string, Chart>>> {
    let stopLimit: Cancel | undefined;
    loading += 1;
    try {
      ensureRoomForThreads(loading);
      stopLimit = this.#limitLoading(this.#spawn());
      return await this.#loaded.promise;
    } catch (error) {
      this.#close();
      throw error;
    } finally {
      loading -= 1;
      stopLimit?.();
    }
  }

  post(frame: Uint8Array<ArrayBuffer>): void {
    this.#channel.port1.postMessage(frame, [frame.buffer]);
  }

  /** Resolves when the worker's program has stopped its work and cleaned up, or the worker has exited. */
  async finishProgram(): Promise<void> {
    if (this.#state !== 'running') return;
    this.#channel.port1.postMessage({ type: 'finish' } satisfies ToWorker);
    await this.#finished.promise;
  }

  /** Closes the worker's program. Resolves when its output has reached this thread, or the worker has exited. */
  async closeProgram(withinMs: number): Promise<void> {
    if (this.#state !== 'running') return;
    this.#closed = deferred();
    this.#channel.port1.postMessage({ type: 'close', withinMs } satisfies ToWorker);
    await this.#closed.promise;
  }

  #spawn(): Worker | undefined {
    this.#thread = takeThread(this.#home.memoryMbMax);
    const port = this.#channel.port2;
    const name = `${this.#home.node}/${this.#home.index}`;
    const task: WorkerTask = { name, reference: this.#reference, port, marker: this.#marker.memory };
    this.#thread.live(task, { transferList: [port] }).catch((cause: unknown) => this.#exited(cause));
    return this.#thread.worker;
  }

  #limitLoading(worker: Worker | undefined): Cancel | undefined {
    const { node, nodeCount, loadingMsMax } = this.#home;
    if (worker === undefined || !Number.isFinite(loadingMsMax)) return undefined;
    const overdue = (): void => {
      const problem =
        this.#opener === undefined ? 'its worker was not ready' : `${this.#opener} had not finished`;
      const cause = new Error(`${problem} after ${loadingMsMax} ms (loadingMsMax)`);
      this.#loaded.reject(new StartFailedError(node, cause));
    };
    return limitLoading(worker, loadingMsMax, overdue, { parents: nodeCount });
  }

  #receive(message: FromWorker): void {
    if (this.#state === 'ended') return;
    if (isBinary(message)) this.#listener.receive(message);
    else if (message.type === 'opening') this.#opener = message.what;
    else if (message.type === 'warning') this.#home.warn(unpackError(message.error));
    else if (message.type === 'finished') this.#finished.resolve();
    else if (message.type === 'closed') {
      if (message.error !== undefined) this.#home.warn(unpackError(message.error));
      this.#closed?.resolve();
    } else if (message.type === 'failed') this.#loaded.reject(unpackError(message.error));
    else {
      this.#state = 'running';
      this.#watchForHangs(this.#thread!.worker!);
      this.#loaded.resolve(message.charts);
    }
  }

  #watchForHangs(worker: Worker): void {
    this.#watch = new HangWatch({
      marker: this.#marker,
      hungMs: this.#reference.hungMs,
      idleMs: () => usageOf(worker).idle,
      isPaused: () => this.#home.isPaused(worker.threadId),
      hung: (end) => {
        // Not awaited: a thread that is blocked in native code exits only when that call returns.
        void worker.terminate();
        this.#receiveRemaining();
        this.#end(end);
      },
    });
  }

  #exited(cause: unknown): void {
    this.#receiveRemaining();
    if (this.#state === 'running') {
      const { owner, step } = this.#marker;
      this.#end({ reason: isOutOfMemory(cause) ? 'outOfMemory' : 'exited', owner, step });
    } else if (isSynodError(cause)) this.#loaded.reject(unpackError(packError(cause)));
    else this.#loaded.reject(startErrorOf(this.#home.node, cause));
  }

  #receiveRemaining(): void {
    while (this.#state !== 'ended') {
      const arrived: { message: FromWorker } | undefined = receiveMessageOnPort(this.#channel.port1);
      if (arrived === undefined) return;
      this.#receive(arrived.message);
    }
  }

  #end(end: WorkerEnd): void {
    this.#close();
    this.#listener.ended(end);
  }

  #close(): void {
    this.#state = 'ended';
    this.#watch?.stop();
    this.#finished.resolve();
    this.#closed?.resolve();
    this.#channel.port1.close();
    void this.#thread?.end();
  }
}
