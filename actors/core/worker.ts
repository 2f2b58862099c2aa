import type { Chart } from './inspection/chart.ts';
import type { Alarm, Clock } from './world.ts';

/*
 * A worker runs code that a node cannot trust to be fast or well-behaved: the code may block, loop, throw or
 * exit. On threads, each worker has its own thread, which the node monitors. In the simulator, workers run in
 * virtual time. A node and its workers exchange only frames of bytes, reliably and in order.
 */

/** Identifies a worker's code so that another thread can load it. */
export interface WorkerReference {
  /** The URL of a module that exports a {@link LoadWorker} as `worker`. */
  readonly module: string;
  /** Plain data that is passed to the `worker` function. */
  readonly options: unknown;
  /** The thread is replaced when the code of one owner has blocked it for this long. */
  readonly hungMs: number;
}

/** What the host provides to the code of a worker. */
export interface WorkerContext {
  /** Identifies the worker within its host. A replacement has the same name. Provided only on threads. */
  readonly name?: string;
  readonly clock: Clock;
  /** Returns the wall-clock time in milliseconds since 1970. */
  readonly timeMs: () => number;
  readonly alarm: Alarm;
  /**
   * Sends a frame to the node, which then owns the bytes. A posted frame arrives even if the thread exits
   * immediately afterwards.
   */
  post(frame: Uint8Array<ArrayBuffer>): void;
  /**
   * Calls `run` on behalf of an owner, identified by a positive safe integer. The owner is blamed if `run`,
   * or any asynchronous code that it starts, hangs, exits the thread or throws an uncaught exception. `step`
   * identifies the call itself, and is 0 for its asynchronous code.
   */
  runAs<Result>(owner: number, step: number, run: () => Result): Result;
  /** Calls `done` once the thread has no pending timers or I/O beyond those that it had when it was loaded. */
  whenIdle(done: () => void): void;
  /**
   * Declares, during loading, that the worker is about to open resources that all owners share. `what` names
   * the code that opens them in errors. From then on, connections have no owner, and a replacement that fails
   * to load is started again, since the service that it needs may be back soon. Until the worker has
   * loaded, `uncaught` receives the uncaught errors of the thread. Provided only on threads.
   */
  readonly noteOpening?: (what: string, uncaught: (error: unknown) => void) => void;
  /** Emits a warning, whether or not the node listens to the worker. Provided only on threads. */
  readonly warn?: (warning: Error) => void;
}

/** The code of a worker. */
export interface WorkerProgram {
  /** The statecharts of the machines that the worker runs. */
  readonly charts: Readonly<Record<string, Chart>>;
  receive(frame: Uint8Array): void;
  /** Handles an uncaught exception or an unhandled rejection. `owner` is 0 if no owner started the code. */
  uncaught(error: unknown, owner: number, isRejection?: boolean): void;
  /** Stops the worker's work, and resolves when it has cleaned up. Called once the node's program has drained. */
  finish?(): Promise<void>;
  /**
   * Releases what the worker has opened, and settles after at most `withinMs`. Called when the host closes,
   * after {@link finish} has resolved or has taken too long.
   */
  close?(withinMs: number): Promise<void>;
}

export type LoadWorker = (context: WorkerContext, options: unknown) => Promise<WorkerProgram>;

/** Why a worker stopped, and whose code was running at the time. */
export interface WorkerEnd {
  readonly reason: 'hung' | 'exited' | 'outOfMemory';
  /** 0 if the thread was idle, or ran code without an owner. */
  readonly owner: number;
  readonly step: number;
  /** Set if another program that shares the worker warns of this end. */
  readonly isReported?: boolean;
}

export interface WorkerListener {
  receive(frame: Uint8Array): void;
  /**
   * Called when a worker has stopped, after its last frame. Frames posted from this call on go to its
   * replacement.
   */
  ended(end: WorkerEnd): void;
}

/**
 * A node's handle to a worker. The host replaces the worker whenever it exits, and stops it together with the
 * node.
 */
export interface NodeWorker {
  readonly charts: Readonly<Record<string, Chart>>;
  /** Sends a frame to the worker, which then owns the bytes. */
  post(frame: Uint8Array<ArrayBuffer>): void;
  /** Replaces the listener. Without a listener, frames and exits are ignored. */
  listen(listener: WorkerListener | undefined): void;
  /** Set if several programs share the worker. The owners of this handle must belong to this {@link ownerGroupOf | group}. */
  readonly channel?: number | undefined;
}

/** Owners are divided into this many groups, so that programs and their runs can number their owners independently. */
export const OWNER_GROUPS = 2 ** 16;
const OWNERS_PER_GROUP = 2 ** 36;

/** Returns the number above which the owners of a group start. */
export function ownerFloorOf(group: number): number {
  return (group % OWNER_GROUPS) * OWNERS_PER_GROUP;
}

export function ownerGroupOf(owner: number): number {
  return Math.floor(owner / OWNERS_PER_GROUP);
}

/** A worker that a member has leased to the program on the leader. Its frames arrive reliably and in order. */
export interface LeasedWorker extends Pick<NodeWorker, 'post' | 'listen'> {
  readonly node: string;
  /** Whether the worker runs on the same node as the program. */
  readonly isLocal: boolean;
  /** The position of the worker among those of its node. */
  readonly index: number;
  /** Higher than the epoch of every earlier lease, of any worker and under any leader. */
  readonly epoch: number;
  /** How long the worker's node waits for {@link release} when it closes. */
  readonly graceMs: number;
  /** Ends the lease. */
  release(): void;
}

export interface WorkerPoolListener {
  joined(worker: LeasedWorker): void;
  /** The worker's node is about to close. It waits until the program releases the worker, for `drainMs` plus its grace period. */
  leaving(worker: LeasedWorker, drainMs?: number): void;
  /** The lease has ended, and no more frames arrive. Unless its node is stalled, the worker has stopped its work. */
  left(worker: LeasedWorker): void;
}

/** The workers of all members. None is leased before there is a listener. */
export interface WorkerPool {
  listen(listener: WorkerPoolListener): void;
}

/** Starts a worker. Resolves when the worker has loaded, or rejects with the error that its module threw. */
export type StartWorker = (reference: WorkerReference) => Promise<NodeWorker>;
