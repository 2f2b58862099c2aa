import type { NodeWorker, WorkerEnd } from '../../../../actors/core/worker.ts';
import { ownerFloorOf } from '../../../../actors/core/worker.ts';
import { partsBySize } from '../../../../machines/shared/limits.ts';
import type { ActorKey } from '../../messages/addresses.ts';
import { packTasks, unpackReports } from '../../messages/executor-frames.ts';
import type { Report, Task, TaskFrame } from '../../messages/executor-messages.ts';
import { bytesOf } from '../../messages/operations.ts';
import { placeActor } from '../../messages/placement.ts';
import type { ProcessLimits } from '../../settings.ts';

export type UnsentTask = Task & {
  /** Until the journal is durable up to this number, the executor could do nothing useful, so the task travels only with others. */
  readonly idleUntil?: number | undefined;
};

/** The shard's end of the link to one executor. */
export interface ExecutorLink {
  readonly worker: Pick<NodeWorker, 'post' | 'listen'>;
  /** Fences off the executor's earlier work. See {@link TaskFrame}. */
  readonly epoch: number;
  /** Identifies the process of the executor among those of the system. */
  readonly process: string;
  /** The limits of that process, if it may differ from that of the shard. */
  perProcess?: ProcessLimits | undefined;
  tasks: UnsentTask[];
  /** The highest sequence number that the executor has waited for, and the last durable one that it has received. */
  awaited: number;
  notified: number;
  /** Whether to keep the tasks back. */
  isPaused: boolean;
  /** Whether the executor must start no further attempt. */
  isHeld?: boolean;
}

/** A group of actors that always run on the same executor. */
export interface Partition {
  readonly number: number;
  link: ExecutorLink | undefined;
  /** The tasks that have accumulated while the partition had no link. */
  held: UnsentTask[];
}

export interface ExecutorsListener {
  reported(reports: readonly Report[], link: ExecutorLink): void;
  ended(end: WorkerEnd, link: ExecutorLink): void;
}

/** Runs a callback in a turn of the shard that can handle `reports`. Callbacks run in order. */
export type Defer = (run: () => void, reports?: readonly Report[]) => void;

interface ExecutorsOptions {
  readonly run: number;
  /** Set if other shards use the same executors. Activation numbers must differ from theirs and from those of earlier runs. */
  readonly channel: number | undefined;
  readonly durable: number;
  readonly partitions: number;
}

/**
 * Sends tasks to a shard's executors and receives their reports. Every frame carries the epoch of its link, so a
 * result computed under an earlier leadership or lease is never stored.
 */
export class Executors {
  readonly links: Set<ExecutorLink> = new Set();
  readonly partitions: readonly Partition[];
  readonly run: number;
  /** Set once the shard's own host is closing, which holds all executors. See `Shard.quiesce` and `Shard.drain`. */
  closing: 'quiescing' | 'draining' | undefined;
  /** Increases whenever {@link isHeld}, the link of a partition or its limits may have changed. */
  routeChanges = 0;
  readonly #listener: ExecutorsListener;
  readonly #defer: Defer;
  /** The journal is durable up to this sequence number. */
  #durable: number;
  #lastActivation: number;

  constructor(
    { run, channel, durable, partitions }: ExecutorsOptions,
    listener: ExecutorsListener,
    defer: Defer,
  ) {
    this.run = run;
    this.#durable = durable;
    this.#listener = listener;
    this.#defer = defer;
    this.#lastActivation = ownerFloorOf(channel ?? run);
    this.partitions = Array.from({ length: partitions }, (_, number) => ({
      number,
      link: undefined,
      held: [],
    }));
  }

  get durable(): number {
    return this.#durable;
  }

  connect(worker: ExecutorLink['worker'], epoch: number, process: string): ExecutorLink {
    const link: ExecutorLink = {
      worker,
      epoch,
      process,
      tasks: [],
      awaited: 0,
      notified: 0,
      isPaused: false,
    };
    worker.listen({
      receive: (frame) => {
        const { epoch: frameEpoch, reports } = unpackReports(frame);
        // A replacement executor reports epoch 0 until it receives its first task.
        if (frameEpoch === epoch || frameEpoch === 0)
          this.#defer(() => this.#listener.reported(reports, link), reports);
      },
      ended: (end) =>
        this.#defer(() => {
          link.tasks = link.isHeld ? [{ kind: 'hold' }] : [];
          link.awaited = 0;
          link.notified = 0;
          this.#listener.ended(end, link);
        }),
    });
    this.links.add(link);
    if (this.closing !== undefined) this.hold(link);
    return link;
  }

  disconnect(link: ExecutorLink): void {
    link.worker.listen(undefined);
    this.links.delete(link);
  }

  hold(link: ExecutorLink): void {
    link.isHeld = true;
    link.tasks.push({ kind: 'hold' });
    this.routeChanges += 1;
  }

  noteLimits(link: ExecutorLink, perProcess: ProcessLimits | undefined): void {
    link.perProcess = perProcess;
    this.routeChanges += 1;
  }

  /** Returns whether an actor must start no further attempt. */
  isHeld(key: ActorKey): boolean {
    return this.closing !== undefined || this.partitionOf(key).link?.isHeld === true;
  }

  partitionOf(key: ActorKey): Partition {
    return placeActor(key, this.partitions);
  }

  /** Directs the tasks of a partition to an executor, starting with the held ones, or holds them from now on. */
  route(number: number, link: ExecutorLink | undefined): void {
    const partition = this.partitions[number]!;
    this.routeChanges += 1;
    partition.link = link;
    if (link !== undefined) for (const task of partition.held.splice(0)) link.tasks.push(task);
  }

  /** Disconnects a partition and drops its held tasks, because its activations no longer exist. */
  reset(number: number): void {
    this.route(number, undefined);
    this.partitions[number]!.held = [];
  }

  nextActivation(): number {
    return ++this.#lastActivation;
  }

  assign(key: ActorKey, task: UnsentTask): void {
    const { link, held } = this.partitionOf(key);
    (link?.tasks ?? held).push(task);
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
    for (const link of this.links) if (!link.isPaused && this.sendTo(link)) hasSent = true;
    return hasSent;
  }

  /** Like {@link send}, for one executor, even if its link is paused. */
  sendTo(link: ExecutorLink): boolean {
    const { tasks, awaited, notified } = link;
    const hasWork = tasks.some(({ idleUntil = 0 }) => idleUntil <= this.#durable);
    if (!hasWork && notified >= Math.min(awaited, this.#durable)) return false;
    link.notified = this.#durable;
    link.tasks = [];
    for (const { items } of partsBySize(tasks, sizeOf))
      link.worker.post(packTasks({ kind: 'tasks', epoch: link.epoch, durable: this.#durable, tasks: items }));
    return tasks.some(({ kind }) => kind === 'deliver' || kind === 'load' || kind === 'stop');
  }

  /** Asks an executor to finish its tasks and stop its actors. The executor responds with `drained`. */
  drain(link: ExecutorLink, withinMs: number, detaches: boolean): void {
    if (link.isPaused) link.tasks = [];
    link.tasks.push({ kind: 'drain', withinMs, detaches });
    this.sendTo(link);
  }

  /** Stops all actors because another node is taking over. */
  close(): void {
    for (const link of this.links) {
      this.disconnect(link);
      link.worker.post(packTasks({ kind: 'stop', epoch: link.epoch }));
    }
  }
}

function sizeOf(task: Task): number {
  if (task.kind === 'deliver') return bytesOf(task.operation);
  if (task.kind === 'index') return 64 + task.snapshot.byteLength;
  return 64 + (task.kind === 'load' ? (task.load.snapshot?.byteLength ?? 0) : 0);
}
