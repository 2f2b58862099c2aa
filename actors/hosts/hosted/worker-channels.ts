import {
  type NodeWorker,
  OWNER_GROUPS,
  ownerGroupOf,
  type WorkerContext,
  type WorkerListener,
  type WorkerProgram,
} from '../../core/worker.ts';
import { Bundler, framesIn } from './bundles.ts';

/*
 * Lets the hosted nodes of one thread share their workers. Each gets a channel, which behaves like a worker of its
 * own, except that all channels end together. An empty frame closes its channel.
 */

const CLOSE = new Uint8Array();
/** The group of owner 0, which stands for code without an owner. No hosted node uses this channel. */
const UNOWNED = 0;

/** One hosted node's handles to the shared workers. */
export interface WorkerChannel {
  readonly workers: readonly NodeWorker[];
  /** Stops the channel's work on all workers, and drops its further frames. */
  close(): void;
}

/** The node's end of the channels. The workers must run a {@link ChannelPrograms}. */
export class WorkerChannels {
  readonly #workers: readonly NodeWorker[];
  readonly #bundlers: readonly Bundler[];
  /** For each open channel, the listener of each worker. */
  readonly #listeners = new Map<number, (WorkerListener | undefined)[]>();
  #last = UNOWNED;

  constructor(workers: readonly NodeWorker[]) {
    this.#workers = workers;
    this.#bundlers = workers.map((worker) => new Bundler((bundle) => worker.post(bundle)));
    for (const [index, worker] of workers.entries())
      worker.listen({
        receive: (bundle) => {
          for (const { channel, frame } of framesIn(bundle))
            this.#listeners.get(channel)?.[index]?.receive(frame);
        },
        ended: (end) => {
          const blamed = this.#listeners.get(ownerGroupOf(end.owner))?.[index];
          const all = [...this.#listeners.values()].flatMap((listeners) => listeners[index] ?? []);
          for (const listener of all) {
            const isReported = listener !== (blamed ?? all[0]);
            listener.ended(listener === blamed ? end : { reason: end.reason, owner: 0, step: 0, isReported });
          }
        },
      });
  }

  /** Calls `run`, and sends each worker one message with the frames that the channels post meanwhile. */
  bundle(run: () => void): void {
    for (const bundler of this.#bundlers) bundler.cork();
    run();
    for (const bundler of this.#bundlers) bundler.uncork();
  }

  open(): WorkerChannel {
    // Numbers are reused as late as possible, because a closed channel's code may still be running.
    do this.#last = (this.#last + 1) % OWNER_GROUPS;
    while (this.#last === UNOWNED || this.#listeners.has(this.#last));
    const channel = this.#last;
    const listeners: (WorkerListener | undefined)[] = [];
    this.#listeners.set(channel, listeners);
    // A frame that follows the closing one would start a program that nothing stops, and that a later channel inherits.
    const isOpen = (): boolean => this.#listeners.get(channel) === listeners;
    return {
      workers: this.#workers.map((worker, index) => ({
        channel,
        get charts() {
          return worker.charts;
        },
        post: (frame) => {
          if (isOpen()) this.#bundlers[index]!.post(channel, frame);
        },
        listen: (listener) => {
          listeners[index] = listener;
        },
      })),
      close: () => {
        if (!isOpen()) return;
        this.#listeners.delete(channel);
        for (const bundler of this.#bundlers) bundler.post(channel, CLOSE);
      },
    };
  }
}

/** The code that serves one channel. */
export interface ChannelProgram extends Required<Omit<WorkerProgram, 'close'>> {
  /** Stops the work of the channel, which receives no further frames. */
  stop(): void;
}

/** The worker's end of the channels. It creates a program for a channel when the first frame arrives. */
export class ChannelPrograms implements ChannelProgram {
  readonly charts: WorkerProgram['charts'];
  readonly #context: WorkerContext;
  readonly #create: (context: WorkerContext) => ChannelProgram;
  readonly #programs = new Map<number, ChannelProgram>();
  /** Never corked, because the user code of one channel may block, and would hold back the results of the others. */
  readonly #bundler: Bundler;

  constructor(context: WorkerContext, create: (context: WorkerContext) => ChannelProgram) {
    this.#context = context;
    this.#create = create;
    this.#bundler = new Bundler((bundle) => context.post(bundle));
    this.charts = this.#programOf(UNOWNED).charts;
  }

  receive(bundle: Uint8Array): void {
    for (const { channel, frame } of framesIn(bundle)) {
      if (frame.byteLength > 0) {
        this.#programOf(channel).receive(frame);
      } else {
        this.#programs.get(channel)?.stop();
        this.#programs.delete(channel);
      }
    }
  }

  uncaught(error: unknown, owner: number, isRejection?: boolean): void {
    (this.#programs.get(ownerGroupOf(owner)) ?? this.#programOf(UNOWNED)).uncaught(error, owner, isRejection);
  }

  stop(): void {
    for (const program of this.#programs.values()) program.stop();
  }

  async finish(): Promise<void> {
    await Promise.all(Array.from(this.#programs.values(), (program) => program.finish()));
  }

  #programOf(channel: number): ChannelProgram {
    let program = this.#programs.get(channel);
    if (program === undefined) {
      const context = this.#context;
      program = this.#create({ ...context, post: (frame) => this.#bundler.post(channel, frame) });
      this.#programs.set(channel, program);
    }
    return program;
  }
}
