import type { NodeWorker, WorkerEnd } from '../../../actors/core/worker.ts';
import { pack, unpack } from '../../../actors/encoding/codec.ts';
import { partsBySize } from '../../shared/limits.ts';
import type { Report, ReportFrame, Task, TaskFrame } from '../executor-messages.ts';
import { type ActorKey, bytesOf } from '../operations.ts';
import { placeActor } from '../placement.ts';

/** The shard's end of the link to one executor. */
export interface ExecutorLink {
  readonly worker: NodeWorker;
  tasks: Task[];
  /** The sequence number that the executor is waiting for, or 0 if it is not waiting. */
  awaited: number;
}

export interface ExecutorsListener {
  reported(reports: readonly Report[], link: ExecutorLink): void;
  ended(end: WorkerEnd, link: ExecutorLink): void;
}

/**
 * Sends tasks to a shard's executors and receives their reports. Every frame carries the shard's run number,
 * so a result computed under an earlier leadership is never stored.
 */
export class Executors {
  readonly links: readonly ExecutorLink[];
  readonly #run: number;
  /** The journal is durable up to this sequence number. */
  #durable: number;
  #lastActivation: number;

  /** @param defer Runs a callback in a turn of the shard. Callbacks run in order. */
  constructor(
    workers: readonly NodeWorker[],
    { run, durable }: { readonly run: number; readonly durable: number },
    listener: ExecutorsListener,
    defer: (run: () => void) => void,
  ) {
    this.#run = run;
    this.#durable = durable;
    this.#lastActivation = (run % 2 ** 16) * 2 ** 36;
    this.links = workers.map((worker) => {
      const link: ExecutorLink = { worker, tasks: [], awaited: 0 };
      worker.listen({
        receive: (frame) => {
          const [frameRun, reports] = unpack(frame) as ReportFrame;
          // A replacement executor reports run 0 until it receives its first task.
          if (frameRun === run || frameRun === 0) defer(() => listener.reported(reports, link));
        },
        ended: (end) =>
          defer(() => {
            link.tasks = [];
            link.awaited = 0;
            listener.ended(end, link);
          }),
      });
      return link;
    });
  }

  get run(): number {
    return this.#run;
  }

  get durable(): number {
    return this.#durable;
  }

  linkOf(key: ActorKey): ExecutorLink {
    return placeActor(key, this.links);
  }

  nextActivation(): number {
    return ++this.#lastActivation;
  }

  assign(key: ActorKey, task: Task): void {
    this.linkOf(key).tasks.push(task);
  }

  noteDurable(sequence: number): void {
    this.#durable = sequence;
  }

  /**
   * Sends new tasks, and notifies waiting executors of the journal's progress. Returns whether a task was
   * sent whose result is worth delaying a commit for.
   */
  send(): boolean {
    let hasSent = false;
    for (const link of this.links) {
      const { tasks, awaited } = link;
      const isAwaited = awaited > 0 && awaited <= this.#durable;
      if (tasks.length === 0 && !isAwaited) continue;
      if (isAwaited) link.awaited = 0;
      link.tasks = [];
      hasSent ||= tasks.some(([kind]) => kind !== 'unload' && kind !== 'permit' && kind !== 'describe');
      for (const { items } of partsBySize(tasks, sizeOf)) this.#post(link, [this.#run, this.#durable, items]);
    }
    return hasSent;
  }

  /** Asks an executor to finish its tasks and stop its actors. The executor responds with `drained`. */
  drain(link: ExecutorLink, graceMs: number): void {
    this.#post(link, [this.#run, this.#durable, link.tasks.splice(0), graceMs]);
  }

  /**
   * Stops all actors because another node is taking over. The frame's run number is above this run and below
   * any later run.
   */
  close(): void {
    for (const link of this.links) {
      link.worker.listen(undefined);
      this.#post(link, [this.#run + 0.5, 0, []]);
    }
  }

  #post({ worker }: ExecutorLink, frame: TaskFrame): void {
    worker.post(pack(frame));
  }
}

function sizeOf(task: Task): number {
  if (task[0] === 'deliver') return bytesOf(task[3]);
  return 64 + (task[0] === 'load' ? (task[3].snapshot?.byteLength ?? 0) : 0);
}
