import { Queue } from '../../../machines/shared/queue.ts';
import { isCancel } from '../data/event-type.ts';
import { RANK, type Rank, type Task } from '../messages/executor-messages.ts';
import { BackgroundLines } from './background-turns.ts';

/** The executor adds a `save` itself, to end a series of joined macrosteps. */
export type QueuedTask =
  | Exclude<Task, { readonly kind: 'release' | 'promote' }>
  | { readonly kind: 'save'; readonly activation: number; readonly sequence: number };

/** The pending tasks of one activation, or a single task that belongs to none. */
export interface TaskQueue<Progress> {
  readonly activation: number | undefined;
  readonly tasks: Queue<QueuedTask>;
  /** The most urgent rank of these tasks. */
  rank: Rank;
  /** What the first task has done before it had to wait. */
  progress: Progress | undefined;
  /** The last of these tasks that delivers an accepted cancellation. See {@link isAcceptedCancel}. */
  cancelTask?: QueuedTask | undefined;
}

/**
 * The tasks of an executor. Those of one activation run in order, and activations take turns with one task each, so an
 * actor with a backlog, or one that waits for the journal, does not hold up the others. A task that belongs to no
 * activation runs after all earlier tasks, and before all later ones. The queues of each `Rank` take turns among themselves.
 */
export class TaskQueues<Progress> {
  readonly #byActivation = new Map<number, TaskQueue<Progress>>();
  readonly #ready = new Queue<TaskQueue<Progress>>();
  readonly #background = new BackgroundLines<TaskQueue<Progress>>();
  readonly #hasPriorities: boolean;
  #waiting: { readonly queue: TaskQueue<Progress>; readonly sequence: number }[] = [];
  #yielded: TaskQueue<Progress>[] = [];
  /** The first task without an activation, and all tasks that have arrived since. */
  readonly #later = new Queue<QueuedTask>();

  /** The activations that were promoted while their tasks may have been among those. */
  readonly #promotedLater = new Set<number>();

  constructor(hasPriorities: boolean) {
    this.#hasPriorities = hasPriorities;
  }

  get hasBackground(): boolean {
    return this.#background.size > 0;
  }

  get hasAwaited(): boolean {
    return this.#background.hasAwaited;
  }

  get hasReady(): boolean {
    return this.#ready.length > 0 || (this.#byActivation.size === 0 && this.#later.length > 0);
  }

  get hasYielded(): boolean {
    return this.#yielded.length > 0;
  }

  progressOf(activation: number): Progress | undefined {
    return this.#byActivation.get(activation)?.progress;
  }

  push(task: QueuedTask): void {
    if (this.#later.length === 0 && 'activation' in task) {
      this.#add(task);
      return;
    }
    if (this.#later.length === 0) this.#promoteAll();
    this.#later.push(task);
  }

  /** Makes the tasks of an activation as urgent as a call. */
  promote(activation: number): void {
    if (this.#later.length > 0) this.#promotedLater.add(activation);
    this.#raiseRank(activation, RANK.called);
  }

  /** Returns the queue whose turn it is, if {@link hasReady}. End the turn with {@link finish} or {@link wait}. */
  next(): TaskQueue<Progress> {
    const ready = this.#ready.shift();
    if (ready !== undefined) return ready;
    const queue = queueOf<Progress>(undefined);
    queue.tasks.push(this.#later.shift()!);
    for (let task = this.#later.at(0); task !== undefined && 'activation' in task; task = this.#later.at(0)) {
      this.#add(task);
      this.#later.shift();
    }
    if (this.#later.length > 0) {
      this.#promoteAll();
    } else {
      for (const activation of this.#promotedLater) this.#raiseRank(activation, RANK.called);
      this.#promotedLater.clear();
    }
    return queue;
  }

  /** Like {@link next}, if {@link hasBackground}. */
  nextBackground(): TaskQueue<Progress> {
    return this.#background.shift()!;
  }

  /** Removes the first task of a queue. */
  finish(queue: TaskQueue<Progress>): void {
    queue.tasks.shift();
    queue.progress = undefined;
    if (queue.tasks.length > 0) this.#makeReady(queue);
    else this.#byActivation.delete(queue.activation!);
  }

  /** Gives a queue no turn until the journal is durable up to a sequence number. */
  wait(queue: TaskQueue<Progress>, sequence: number): void {
    this.#waiting.push({ queue, sequence });
  }

  /** Gives a queue no turn until {@link beginSlice}, by when the promise jobs have run. */
  yield(queue: TaskQueue<Progress>): void {
    this.#yielded.push(queue);
  }

  beginSlice(): void {
    for (const queue of this.#yielded) this.#makeReady(queue);
    this.#yielded = [];
  }

  noteDurable(durable: number): void {
    const waiting = this.#waiting;
    this.#waiting = [];
    for (const entry of waiting)
      if (entry.sequence <= durable) this.#makeReady(entry.queue);
      else this.#waiting.push(entry);
  }

  /** Removes some tasks, and lets the waiting queues check whether they still have to wait. */
  drop(isDropped: (task: QueuedTask) => boolean): void {
    this.noteDurable(Number.POSITIVE_INFINITY);
    const filter = (tasks: Queue<QueuedTask>): void => {
      for (const task of tasks.takeAll()) if (!isDropped(task)) tasks.push(task);
    };
    filter(this.#later);
    const queues = this.#ready.takeAll();
    while (this.hasBackground) queues.push(this.nextBackground());
    for (const queue of queues) {
      filter(queue.tasks);
      if (queue.tasks.length > 0) this.#makeReady(queue);
      else this.#byActivation.delete(queue.activation!);
    }
  }

  /** Calls wait behind a task without an activation, and so for all tasks before it. */
  #promoteAll(): void {
    for (const activation of this.#byActivation.keys()) this.#raiseRank(activation, RANK.called);
  }

  #raiseRank(activation: number, rank: Rank): void {
    const queue = this.#byActivation.get(activation);
    if (queue === undefined || queue.rank <= rank) return;
    queue.rank = rank;
    if (this.#background.delete(queue)) this.#makeReady(queue);
  }

  #makeReady(queue: TaskQueue<Progress>): void {
    if (queue.rank === RANK.called) this.#ready.push(queue);
    else this.#background.add(queue, queue.rank === RANK.awaited);
  }

  #add(task: Extract<QueuedTask, { readonly activation: number }>): void {
    const rank = this.#hasPriorities && 'rank' in task ? task.rank : undefined;
    let queue = this.#byActivation.get(task.activation);
    if (queue === undefined) {
      queue = queueOf(task.activation, rank);
      this.#byActivation.set(task.activation, queue);
      this.#makeReady(queue);
    } else if (rank !== undefined) {
      this.#raiseRank(task.activation, rank);
    }
    queue.tasks.push(task);
    if (isAcceptedCancel(task)) queue.cancelTask = task;
  }
}

/** A caller that is still waiting for the response to its cancellation has been promised nothing, so an earlier permit may start its step. */
function isAcceptedCancel(task: QueuedTask): boolean {
  if (task.kind !== 'deliver') return false;
  const isAwaited = task.operation.kind === 'ask' && !task.isAcknowledged;
  return !isAwaited && isCancel(task.operation);
}

function queueOf<Progress>(activation: number | undefined, rank: Rank = RANK.called): TaskQueue<Progress> {
  return { activation, rank, tasks: new Queue(), progress: undefined };
}
