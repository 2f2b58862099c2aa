import {
  type NodeWorker,
  OWNER_GROUPS,
  ownerGroupOf,
  type WorkerContext,
  type WorkerListener,
  type WorkerProgram,
} from '../../core/worker.ts';

/*
 * Lets the hosted nodes of one thread share their workers. Each gets a channel, which behaves like a worker of its
 * own, except that all channels end together. A frame starts with the number of its channel, and a frame without
 * further bytes closes the channel.
 */

const HEADER_BYTES = 2;
const CLOSE = new Uint8Array();
/** The group of owner 0, which stands for code without an owner. No hosted node uses this channel. */
const UNOWNED = 0;

function withChannel(channel: number, payload: Uint8Array): Uint8Array<ArrayBuffer> {
  const frame = new Uint8Array(HEADER_BYTES + payload.byteLength);
  new DataView(frame.buffer).setUint16(0, channel);
  frame.set(payload, HEADER_BYTES);
  return frame;
}

function partsOf(frame: Uint8Array): { readonly channel: number; readonly payload: Uint8Array } {
  const channel = new DataView(frame.buffer, frame.byteOffset).getUint16(0);
  return { channel, payload: frame.subarray(HEADER_BYTES) };
}

/** One hosted node's handles to the shared workers. */
export interface WorkerChannel {
  readonly workers: readonly NodeWorker[];
  /** Stops the channel's work on all workers. */
  close(): void;
}

/** The node's end of the channels. The workers must run a {@link ChannelPrograms}. */
export class WorkerChannels {
  readonly #workers: readonly NodeWorker[];
  /** For each open channel, the listener of each worker. */
  readonly #listeners = new Map<number, (WorkerListener | undefined)[]>();
  #last = UNOWNED;

  constructor(workers: readonly NodeWorker[]) {
    this.#workers = workers;
    for (const [index, worker] of workers.entries())
      worker.listen({
        receive: (frame) => {
          const { channel, payload } = partsOf(frame);
          this.#listeners.get(channel)?.[index]?.receive(payload);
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

  open(): WorkerChannel {
    // Numbers are reused as late as possible, because a closed channel's code may still be running.
    do this.#last = (this.#last + 1) % OWNER_GROUPS;
    while (this.#last === UNOWNED || this.#listeners.has(this.#last));
    const channel = this.#last;
    const listeners: (WorkerListener | undefined)[] = [];
    this.#listeners.set(channel, listeners);
    return {
      workers: this.#workers.map((worker, index) => ({
        channel,
        get charts() {
          return worker.charts;
        },
        post: (frame) => worker.post(withChannel(channel, frame)),
        listen: (listener) => {
          listeners[index] = listener;
        },
      })),
      close: () => {
        this.#listeners.delete(channel);
        for (const worker of this.#workers) worker.post(withChannel(channel, CLOSE));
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

  constructor(context: WorkerContext, create: (context: WorkerContext) => ChannelProgram) {
    this.#context = context;
    this.#create = create;
    this.charts = this.#programOf(UNOWNED).charts;
  }

  receive(frame: Uint8Array): void {
    const { channel, payload } = partsOf(frame);
    if (payload.byteLength > 0) {
      this.#programOf(channel).receive(payload);
      return;
    }
    this.#programs.get(channel)?.stop();
    this.#programs.delete(channel);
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
      program = this.#create({ ...context, post: (frame) => context.post(withChannel(channel, frame)) });
      this.#programs.set(channel, program);
    }
    return program;
  }
}
