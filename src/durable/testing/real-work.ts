import { realClock } from '../../../actors/platform/real-time.ts';
import type { Activity } from './activity.ts';
import { RealWaitExpiredError } from './errors.ts';
import type { ExpiredWaits } from './expired-waits.ts';
import { remoteAddresses, watchSilence } from './sockets.ts';
import type { Task } from './task.ts';

/** A `Timeout` or an `Immediate`. Node.js has no public way to ask whether a timer is still pending. */
interface Timer {
  readonly _destroyed: boolean;
  readonly _idleTimeout?: number;
  readonly _repeat?: number | null;
  hasRef(): boolean;
}

/**
 * A timer of the test counts as real work only up to this delay. It may be about to resolve a fake, whereas a
 * longer one is usually the timeout of the test.
 */
const TEST_TIMER_MS_MAX = 250;
const FILE_IO = /^(?:FSReq|CloseReq)/;
const POLL_MS = 1;
/** Resources that stay open throughout a test, or that are tracked one by one. */
const NOT_IO = /^(Timeout|Immediate|TTYWrap|PipeWrap|MessagePort|TCPServerWrap|FSEventWrap|StatWatcher)$/;
/** Work on the thread pool or on a pipe, which `process.getActiveResourcesInfo` does not distinguish. */
const HIDDEN_IO = /REQUEST$|^(ZLIB|PIPEWRAP|WORKER)$/;

const CONNECTION = 'TCPSocketWrap';
const RESOURCE_NAMES: Readonly<Record<string, string>> = {
  Timeout: 'a real timer',
  ProcessWrap: 'a child process',
  hidden: 'a pipe, a worker thread or the thread pool',
};

/** A period in which virtual time stands still. */
interface Wait {
  readonly deadlineMs: number;
  /** Returns whether the open connections have carried no data since the wait began. */
  readonly isSilent: () => boolean;
  hasExpired: boolean;
}

/** The timers with which all test systems poll. They are not work. */
const pollTimers = new WeakSet<object>();
let isStartingPoll = false;

/**
 * Detects real timers and I/O that machine code is waiting for. Virtual time must stand still for them, or a
 * request to a loopback server would outlast every timeout. A promise that waits for neither, because only the
 * test can resolve it, does not hold up virtual time.
 */
export class RealWork {
  /** Whether {@link poll} has ever been called. */
  hasWaited = false;
  readonly #waitMsMax: number;
  readonly #activity: Activity;
  readonly #expired: ExpiredWaits;
  readonly #warn: (warning: RealWaitExpiredError) => void;
  /** The pending timers of the thread, each with its task if machine code started it. */
  readonly #timers = new Map<Timer, Task | undefined>();
  /** The tasks that may have started I/O, and whether any of that I/O is hidden. */
  readonly #ioTasks = new Map<Task, boolean>();
  /** The tasks that have outlasted a wait, such as polling loops. Calls do not wait for them again. */
  readonly #abandoned = new WeakSet<Task>();
  /** The real time at which the tasks that hold up a call are abandoned. */
  #busyUntilMs: number | undefined;
  #hasHiddenIo = false;
  /** Whether the test or machine code may have started I/O. That of earlier tests cannot end a wait. */
  #mayHaveIo = false;
  #wait: Wait | undefined;
  #fileCalls = 0;

  constructor(
    waitMsMax: number,
    activity: Activity,
    expired: ExpiredWaits,
    warn: (warning: RealWaitExpiredError) => void,
  ) {
    this.#waitMsMax = waitMsMax;
    this.#activity = activity;
    this.#expired = expired;
    this.#warn = warn;
  }

  noteResource(type: string, resource: object, task: Task | undefined): void {
    if (isStartingPoll) pollTimers.add(resource);
    if (pollTimers.has(resource)) return;
    this.#mayHaveIo ||=
      !NOT_IO.test(type) && type !== 'Microtask' && (type !== 'TickObject' || task !== undefined);
    if (type === 'Timeout' || type === 'Immediate') {
      this.#timers.set(resource as Timer, task);
      // A system that is never disposed must not collect the timers of all later tests.
      if (this.#timers.size % 1024 === 0) this.#forgetEnded();
    } else if (task !== undefined && type !== 'Microtask') {
      const isHidden = HIDDEN_IO.test(type);
      this.#hasHiddenIo ||= isHidden;
      // Synchronous functions, such as `randomUUID`, create this request too.
      if (type === 'RANDOMBYTESREQUEST') return;
      // A client may queue its request and send it from a `nextTick` callback, so any resource counts.
      this.#ioTasks.set(task, isHidden || this.#ioTasks.get(task) === true);
    }
  }

  /** Keeps virtual time still while a call of the system itself uses real files. Its timeouts would expire otherwise. */
  awaitFilesOf<Result>(call: Promise<Result>): Promise<Result> {
    this.#fileCalls += 1;
    return call.finally(() => {
      this.#fileCalls -= 1;
    });
  }

  /** Allows a full wait again, because machine code has started something new. */
  renew(): void {
    this.#wait = undefined;
  }

  /**
   * Returns whether virtual time should stand still.
   * @param isAdvancing Whether the test has asked for time to move. If not, the test is waiting for an event,
   * which may also come from an interval of machine code or from a timer of the test.
   */
  isPending(isAdvancing: boolean): boolean {
    if (this.#fileCalls > 0 && visibleIo().some((type) => FILE_IO.test(type))) return true;
    const resources = this.#pendingResources(isAdvancing);
    if (resources.length === 0) {
      this.renew();
      return false;
    }
    if (this.#waitMsMax === 0 || this.#wait?.hasExpired) return false;
    if (this.#areUnneeded(resources, isAdvancing)) {
      this.renew();
      return false;
    }
    this.#wait ??= {
      deadlineMs: realClock.now() + this.#waitMsMax,
      isSilent: watchSilence(),
      hasExpired: false,
    };
    const wait = this.#wait;
    if (realClock.now() < wait.deadlineMs) return true;
    wait.hasExpired = true;
    const children = this.#activity.runningChildren();
    this.#expired.add(children, { isAdvancing, isSilent: wait.isSilent });
    this.#report(children, resources);
    return false;
  }

  /**
   * Returns whether a task is waiting for a timer or I/O that it has started itself, so that a call should not
   * settle yet. That includes the tasks of actors that have stopped or crashed.
   * @param hasLeftovers Whether to count the timers that settled tasks have left behind.
   */
  isBusy(hasLeftovers = false): boolean {
    const tasks = this.#busyTasks(hasLeftovers).filter((task) => !this.#abandoned.has(task));
    this.#busyUntilMs ??= realClock.now() + this.#waitMsMax;
    if (tasks.length > 0 && realClock.now() < this.#busyUntilMs) return true;
    for (const task of tasks) this.#abandoned.add(task);
    this.#busyUntilMs = undefined;
    if (tasks.length > 0 && this.#waitMsMax > 0)
      this.#report(
        tasks.flatMap(({ origin }) => origin ?? []),
        this.#pendingResources(true),
      );
    return false;
  }

  /**
   * Returns whether no real timer or I/O is known that could still end a wait, however long that takes.
   * @param withinMs Timers of the test count only if they are shorter.
   */
  isQuiet(withinMs: number): boolean {
    this.#forgetEnded();
    for (const [timer, task] of this.#timers)
      if (timer.hasRef() && (task !== undefined || (timer._idleTimeout ?? 0) < withinMs)) return false;
    return !this.#hasHiddenIo && !(this.#mayHaveIo && visibleIo().length > 0);
  }

  /** Resolves after a short real delay. */
  poll(): Promise<void> {
    this.hasWaited = true;
    return new Promise((resolve) => {
      isStartingPoll = true;
      realClock.after(POLL_MS, resolve);
      isStartingPoll = false;
    });
  }

  #busyTasks(hasLeftovers: boolean): Task[] {
    this.#forgetEnded();
    const tasks: Task[] = [];
    for (const [timer, task] of this.#timers) {
      if (task === undefined) continue;
      if (task.isSettled && !hasLeftovers) continue;
      if (!timer.hasRef() || timer._repeat) continue;
      if ((timer._idleTimeout ?? 0) <= this.#waitMsMax) tasks.push(task);
    }
    const hasIo = this.#ioTasks.size > 0 && visibleIo().length > 0;
    for (const [task, isHidden] of this.#ioTasks) {
      // Without a promise, a pending request is indistinguishable from an open subscription.
      if (task.isSettled || task.promiseId === undefined) this.#ioTasks.delete(task);
      else if (isHidden || hasIo) tasks.push(task);
    }
    return tasks;
  }

  /** Returns whether the resources are only connections, for which every running child has waited in vain before. */
  #areUnneeded(resources: readonly string[], isAdvancing: boolean): boolean {
    if (resources.some((type) => type !== CONNECTION)) return false;
    return !this.#activity.hasRunningChildren((child) => !this.#expired.covers(child, isAdvancing));
  }

  #report(origins: readonly NonNullable<Task['origin']>[], resources: readonly string[]): void {
    if (this.#expired.hasWarned) return;
    this.#expired.hasWarned = true;
    const pending = origins.map(({ actor, name }) => `"${name}" of ${actor}`);
    const addresses = resources.includes(CONNECTION) ? remoteAddresses() : [];
    const others = resources
      .filter((type) => type !== CONNECTION)
      .map((type) => RESOURCE_NAMES[type] ?? `I/O (${type})`);
    this.#warn(new RealWaitExpiredError(this.#waitMsMax, pending, addresses, others));
  }

  /** Returns the types of the resources that machine code may be waiting for. */
  #pendingResources(isAdvancing: boolean): string[] {
    this.#forgetEnded();
    const hasChildren = this.#activity.hasRunningChildren();
    for (const [timer, task] of this.#timers) {
      if (!timer.hasRef()) continue;
      const isOwn = task !== undefined;
      const awaitsIntervals = isOwn && !isAdvancing;
      if (timer._repeat && !awaitsIntervals) continue;
      const delayMs = timer._idleTimeout ?? 0;
      const counts = isOwn || hasChildren || !isAdvancing;
      if (counts && delayMs <= (isOwn ? this.#waitMsMax : TEST_TIMER_MS_MAX)) return ['Timeout'];
    }
    this.#hasHiddenIo &&= hasChildren;
    if (!hasChildren) return [];
    // Machine code may use a connection that something else has opened, so all I/O of the thread counts.
    return this.#hasHiddenIo ? ['hidden', ...visibleIo()] : visibleIo();
  }

  #forgetEnded(): void {
    for (const timer of this.#timers.keys()) if (timer._destroyed) this.#timers.delete(timer);
  }
}

function visibleIo(): string[] {
  return process.getActiveResourcesInfo().filter((type) => !NOT_IO.test(type));
}
