import { type Chart, chartOf } from '../../../actors/core/inspection/chart.ts';
import type { WorkerContext, WorkerProgram } from '../../../actors/core/worker.ts';
import type { Cancel } from '../../../actors/core/world.ts';
import { AttemptsAbortedError } from '../../../src/support/attempts-aborted.ts';
import { UncaughtError, UnhandledRejectionError } from '../logic/errors.ts';
import { scope } from '../logic/scope.ts';
import { type ActorKey, machineOf } from '../messages/addresses.ts';
import { unpackTasks } from '../messages/executor-frames.ts';
import { ADAPTING, type DeliverTask, NO_ENTRY } from '../messages/executor-messages.ts';
import { type InspectionChannel, InspectionSender } from '../messages/inspection-channel.ts';
import { Totals } from '../messages/measurements.ts';
import { placeAmong } from '../messages/placement.ts';
import type { ResolvedSettings } from '../settings.ts';
import { Activation, type ActivationOptions } from './activation/activation.ts';
import type { ActivationScheduler } from './activation/activation-scheduler.ts';
import { DeployedCode } from './activation/deployed-code.ts';
import { Outbox } from './activation/outbox.ts';
import { OutgoingEvents } from './activation/outgoing-events.ts';
import { QueuedJobs } from './activation/queued-jobs.ts';
import { lacksQueue } from './activation/stored-queues.ts';
import { storedTermsOf } from './activation/stored-terms.ts';
import type { BackgroundTurns } from './background-turns.ts';
import type { CallerLink } from './caller/caller-link.ts';
import { BorrowedJobs } from './handover/borrowed-jobs.ts';
import { ExecutorDrain } from './handover/executor-drain.ts';
import type { Interception } from './instance/interception.ts';
import { Successors } from './instance/successors.ts';
import { JournalProgress } from './journal-progress.ts';
import { MacrostepRunner, type Suspended } from './macrostep-runner.ts';
import type { UserCode } from './module/machines-module.ts';
import { ExecutorTracing } from './monitoring/tracing/executor-tracing.ts';
import { type QueuedTask, type TaskQueue, TaskQueues } from './task-queues.ts';

/**
 * The time slice. When it is used up, the executor posts its reports and yields so that promises and timers
 * can run.
 */
const SLICE_MS = 4;
/**
 * A slice also ends after this many tasks, so that the shard stores their results while the executor runs the
 * next ones. With one large batch, the threads would take turns instead.
 */
const SLICE_TASKS_MAX = 64;

export interface ExecutorSettings extends ResolvedSettings {
  readonly isDurable: boolean;
  readonly inspection?: InspectionChannel | undefined;
  readonly interception?: Interception | undefined;
  readonly caller?: CallerLink | undefined;
  /** Without them, as in a test system, background tasks run like any other. */
  readonly turns?: BackgroundTurns | undefined;
}

type TaskOf<Kind extends QueuedTask['kind']> = Extract<QueuedTask, { readonly kind: Kind }>;
/** The tasks that need their actor in memory. */
type LoadedActorTask = Exclude<
  Extract<QueuedTask, { readonly activation: number }>,
  TaskOf<'load' | 'index' | 'borrow' | 'forLoan'>
>;

/**
 * Runs user machines for a shard on a separate thread. The executor stores nothing: the shard sends snapshots
 * and operations, and the executor reports the results. An operation has no side effects until the shard
 * reports that it is on disk.
 */
export class Executor implements WorkerProgram {
  readonly charts: Readonly<Record<string, Chart>>;
  readonly #context: WorkerContext;
  readonly #settings: ExecutorSettings;
  readonly #config: unknown;
  readonly #activations = new Map<number, Activation>();
  readonly #journal = new JournalProgress();
  readonly #totals = new Totals();
  readonly #outbox: Outbox;
  readonly #runner: MacrostepRunner;
  readonly #deployed: DeployedCode;
  readonly #queuedJobs: QueuedJobs;
  readonly #drain: ExecutorDrain;
  readonly #borrowed: BorrowedJobs;
  readonly #activationOptions: ActivationOptions;
  readonly #stopAnnouncing: Cancel | undefined;
  #queues: TaskQueues<Suspended>;
  #isStopped = false;
  #isScheduled = false;

  /** @param config The values to keep out of warnings about uncaught errors. */
  constructor(context: WorkerContext, code: UserCode, settings: ExecutorSettings, config?: unknown) {
    const { clock, timeMs } = context;
    const { isDurable, interception, caller } = settings;
    const activations = this.#activations;
    const totals = this.#totals;
    this.#context = context;
    this.#settings = settings;
    this.#config = config;
    this.#queues = new TaskQueues(settings.turns !== undefined);

    const schedulePost = (): void => this.#schedule();
    const outbox = new Outbox({ context, totals, interception, activations, schedulePost });
    this.#outbox = outbox;
    this.#runner = new MacrostepRunner(context, outbox, this.#journal);

    const runFor = (activation: Activation, run: () => void): void => this.#runner.runFor(activation, run);
    const shutDown = (activation: Activation): void => this.#shutDown([activation]);
    this.#drain = new ExecutorDrain({
      clock,
      activations,
      caller,
      runFor,
      shutDown,
      report: (report) => outbox.report(report),
      schedule: () => this.#schedule(),
      warnOfAborts: () => this.#warnOfAborts(),
      isSuspended: ({ number }) => this.#queues.progressOf(number) !== undefined,
      stopAll: () => {
        this.#post();
        this.#stopAll();
      },
    });
    this.#borrowed = new BorrowedJobs({ drain: this.#drain, activations, timeMs, runFor, shutDown });

    const tracing = new ExecutorTracing(context);
    const inspection = settings.inspection && new InspectionSender(settings.inspection);
    this.#stopAnnouncing = inspection?.onAttached(() => {
      for (const activation of activations.values()) activation.announce();
    });

    const outgoing = new OutgoingEvents({
      code,
      settings,
      outbox,
      tracing,
      interception,
      keepForDetached: (report) => this.#drain.detached.keepsSent(report),
    });
    this.#deployed = new DeployedCode({ code, data: outgoing.data, isDurable, timeMs, outbox });
    this.#queuedJobs = new QueuedJobs(this.#deployed, interception);
    this.#activationOptions = {
      deployed: this.#deployed,
      outbox,
      outgoing,
      scheduler: this.#createScheduler(),
      monitoring: { clock, timeMs, totals, tracing, inspection },
      queuedJobs: this.#queuedJobs,
      successors: new Successors(),
      interception,
      caller,
    };
    this.charts = Object.fromEntries(
      Array.from(code.machines, ([name, machine]) => [name, chartOf(machine)]),
    );
  }

  receive(bytes: Uint8Array): void {
    const frame = unpackTasks(bytes);
    const { epoch, isFenced } = this.#outbox;
    if (this.#isStopped || frame.epoch < epoch) return;
    if (frame.epoch === epoch && isFenced) return;
    if (frame.epoch > epoch || frame.kind === 'stop') this.#beginEpoch(frame.epoch, frame.kind === 'stop');
    this.#deployed.noteFrame();
    if (frame.kind === 'stop' || this.#drain.phase === 'drained') return;
    if (frame.durable > this.#journal.durable) this.#queues.noteDurable(frame.durable);
    this.#journal.durable = frame.durable;
    for (const task of frame.tasks) {
      if (task.kind === 'release') this.#release(task.count, task.partitions);
      else if (task.kind === 'promote') this.#queues.promote(task.activation);
      else this.#queues.push(task);
      if (task.kind === 'drain') this.#drain.noteArrived(task);
    }
    if (!this.#isScheduled) this.#work();
  }

  /** Stops the actors that still run, and ignores all later frames, even if the node becomes the leader. */
  stop(): void {
    this.#settings.interception?.noteStopping();
    // The attempts that are aborted here belong to a close, which `finish` reports, or to a lost lease.
    this.#warnOfAborts();
    this.#drain.abort();
    // An open port would keep this executor in memory, on a thread that continues to serve other shards.
    if (!this.#isStopped) this.#stopAnnouncing?.();
    this.#isStopped = true;
  }

  /** Stores that the running attempts are about to be interrupted as planned. A test system deploys without a drain. */
  announceStop(): void {
    for (const activation of this.#activations.values())
      activation.noteStopping(activation.instance?.runningAttempts ?? []);
  }

  /** Stops like {@link stop}, and resolves when the children that were aborted have cleaned up. */
  async finish(): Promise<void> {
    this.stop();
    const { detached, hasCleanups } = this.#drain;
    this.#drain.abortedAttempts += detached.count;
    this.#warnOfAborts();
    // Wait only if children were aborted, because an open connection pool would keep the thread busy indefinitely.
    if (hasCleanups) await new Promise<void>((resolve) => this.#context.whenIdle(resolve));
  }

  uncaught(error: unknown, owner: number, isRejection = false): void {
    const activation = this.#activations.get(owner);
    if (activation?.isOver === false) {
      this.#runner.runFor(activation, () => activation.uncaught(error, isRejection));
      return;
    }
    const packError = (): Uint8Array =>
      this.#deployed.data.packThrown(isRejection ? new UnhandledRejectionError(error) : error);
    if (this.#drain.detached.failLoan(owner, packError)) return;
    // The promise of such an attempt may never settle, and only its repetition can fail the actor.
    this.#drain.detached.abandon(owner);
    const warning = new UncaughtError(error, this.#config);
    // No shard reads the reports during the start or on a follower.
    if (this.#context.warn !== undefined) this.#context.warn(warning);
    else this.#outbox.warn(warning);
  }

  #createScheduler(): ActivationScheduler {
    const { clock, timeMs, alarm } = this.#context;
    return {
      clock,
      timeMs,
      alarm,
      // Nothing would start the attempt of an in-memory actor later.
      holdsAttempts: (activation) => this.#settings.isDurable && this.#drain.holds(activation),
      noteAction: (activation, promise) => this.#drain.noteAction(activation, promise),
      adapt: (activation, run) => this.#adapt(activation, run),
      saveLater: (activation, delayMs) => this.#saveLater(activation, delayMs),
    };
  }

  #adapt<Result>(activation: number, run: () => Result): Result {
    // The code of an in-memory system cannot change.
    return this.#settings.isDurable ? this.#context.runAs(activation, ADAPTING, run) : run();
  }

  #saveLater(activation: Pick<Activation, 'number' | 'isOver'>, delayMs: number): void {
    const queueSave = (): void => {
      if (activation.isOver) return;
      this.#queues.push({ kind: 'save', activation: activation.number, sequence: NO_ENTRY });
      this.#schedule();
    };
    if (delayMs === 0) queueSave();
    else this.#context.clock.after(delayMs, queueSave);
  }

  #warnOfAborts(): void {
    const count = this.#drain.abortedAttempts;
    this.#drain.abortedAttempts = 0;
    if (count > 0) this.#context.warn?.(new AttemptsAbortedError(count));
  }

  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#context.clock.soon(() => scope.run(undefined, () => this.#work()));
  }

  #work(): void {
    // Suppress scheduling, because this call posts its reports when it finishes.
    this.#isScheduled = true;
    this.#runner.startHeld();
    this.#queues.beginSlice();
    const spentMs = this.#runSlice(SLICE_MS, false);
    this.#endSlice(false);
    this.#settings.turns?.noteForeground(spentMs);
  }

  readonly #workInBackground = (ms: number): void =>
    scope.run(undefined, () => {
      const wasScheduled = this.#isScheduled;
      this.#isScheduled = true;
      this.#runner.startHeld();
      this.#runSlice(Math.max(ms, SLICE_MS), true);
      this.#endSlice(wasScheduled);
    });

  #endSlice(isScheduled: boolean): void {
    this.#drain.check();
    this.#post();
    const queues = this.#queues;
    this.#isScheduled = isScheduled;
    if (queues.hasBackground) this.#settings.turns!.request(this.#workInBackground, queues.hasAwaited);
    if (queues.hasReady || queues.hasYielded) this.#schedule();
  }

  /** Returns how long the tasks have taken. */
  #runSlice(sliceMs: number, isBackground: boolean): number {
    const { clock } = this.#context;
    const startMs = clock.now();
    for (let left = SLICE_TASKS_MAX; left > 0 && clock.now() < startMs + sliceMs; left--) {
      if (!(isBackground ? this.#queues.hasBackground : this.#queues.hasReady)) break;
      const queue = isBackground ? this.#queues.nextBackground() : this.#queues.next();
      const task = queue.tasks.at(0)!;
      clock.noteWork?.(1);
      if (!this.#runTask(task, queue)) {
        if (queue.progress?.kind === 'open') this.#queues.yield(queue);
        else this.#queues.wait(queue, (task as DeliverTask).sequence);
        continue;
      }
      this.#queues.finish(queue);
      const activation = 'activation' in task ? this.#activations.get(task.activation) : undefined;
      // Permits stay unused while an accepted cancellation is among the tasks, so that it finds their steps unstarted.
      if (activation?.hasDeferred && queue.cancelTask === undefined)
        this.#runner.runFor(activation, () => activation.startDeferred());
      activation?.instance?.functions?.releaseHeld();
      this.#drain.update(activation);
    }
    return clock.now() - startMs;
  }

  #post(): void {
    this.#outbox.post(this.#journal.takeRequest());
  }

  /**
   * Runs the first task of a queue. Returns false if the task has to wait for the journal, or for promise jobs. It then runs
   * again later, and `queue.progress` says how far it has come. The handlers below return the same.
   */
  #runTask(task: QueuedTask, queue: TaskQueue<Suspended>): boolean {
    if (!('activation' in task)) {
      if (task.kind === 'describe') this.#describe(task);
      else this.#drain.run(task);
      return true;
    }
    const activation = this.#activations.get(task.activation);
    if (queue.cancelTask !== undefined) activation?.setCancelQueued(true);
    if (queue.progress?.kind === 'open') {
      const { sequence } = queue.progress;
      if (!this.#runner.continueMacrostep(activation, sequence, queue)) return false;
      // Otherwise, the macrostep was that of an overdue timer, which precedes the delivery.
      if (task.kind === 'load' || sequence === task.sequence) return true;
    }
    if (task.kind === 'load') return this.#load(task, queue);
    if (task.kind === 'index') {
      this.#index(task);
      return true;
    }
    if (task.kind === 'borrow' || task.kind === 'forLoan') {
      this.#borrowed.run(task);
      return true;
    }
    // A drain or a move may have stopped the actor since the shard sent the task.
    if (activation === undefined) return true;
    this.#runner.saveJoinedBefore(task, activation, queue);
    return this.#runOnActor(task, activation, queue);
  }

  #runOnActor(task: LoadedActorTask, activation: Activation, queue: TaskQueue<Suspended>): boolean {
    switch (task.kind) {
      case 'deliver':
        return this.#runner.deliver(activation, task, queue);
      case 'pause':
      case 'resume':
        return this.#pauseOrResume(activation, task);
      case 'stop':
        return this.#stopActor(activation, task.sequence);
      case 'unload':
        this.#activations.delete(activation.number);
        this.#runner.runFor(activation, () => activation.unload());
        return true;
      case 'permit':
        activation.addPermit(task);
        return true;
      case 'start':
        this.#runner.runFor(activation, () => activation.noteStartStored(task.child));
        return true;
      case 'exempt':
        this.#drain.exempt(activation);
        return true;
      case 'receipt':
        activation.recorder!.noteReceipt();
        return true;
      case 'save':
        // Its only purpose is that it cannot join the unsaved macrosteps.
        return true;
    }
  }

  #describe({ histories }: TaskOf<'describe'>): void {
    // The executor serves a new leader, so the last drain was not for its own host.
    this.#drain.hasCleanups = false;
    const { code, attributes, versions } = this.#deployed;
    for (const warning of code.queues.warnings) this.#outbox.warn(warning);
    if (this.#settings.isDurable) attributes.restart();
    this.#outbox.report({
      kind: 'machines',
      machines: versions
        .resume(histories)
        .map((summary) => ({ ...summary, ...this.#queuedJobs.describe(summary.machine) })),
      queues: code.queues.list,
      perProcess: this.#settings.perProcess,
    });
  }

  #load({ activation: number, sequence, load }: TaskOf<'load'>, queue: TaskQueue<Suspended>): boolean {
    if (this.#drain.phase === 'draining') return true;
    if (!this.#journal.isDurableUpTo(sequence)) return false;
    const previous = load.previous === undefined ? undefined : this.#activations.get(load.previous);
    if (previous !== undefined) this.#activations.delete(previous.number);
    if (load.history !== undefined) this.#deployed.versions.resumeOne(machineOf(load.key), load.history);
    const activation = new Activation(number, load, this.#activationOptions);
    this.#activations.set(number, activation);
    if (queue.cancelTask !== undefined) activation.setCancelQueued(true);
    if (load.retry !== undefined) this.#totals.increment('operator', machineOf(load.key));
    return this.#runner.inMacrostep(activation, NO_ENTRY, queue, () => {
      activation.load(load, previous);
      return true;
    });
  }

  #pauseOrResume(activation: Activation, task: TaskOf<'pause' | 'resume'>): boolean {
    // The promises that an earlier macrostep has held back must start before the pause is confirmed.
    if (activation.held !== 'none' && !this.#journal.isDurableUpTo(task.sequence)) return false;
    if (task.kind === 'resume') activation.setCancelQueued(task.isCancelQueued === true);
    activation.setPaused(task.kind === 'pause');
    return true;
  }

  #stopActor(activation: Activation, sequence: number): boolean {
    // Stopping a child is a side effect, so the request must be on disk first.
    if (activation.hasActiveChildren && !this.#journal.isDurableUpTo(sequence)) return false;
    this.#activations.delete(activation.number);
    this.#runner.runFor(activation, () => activation.stop());
    this.#outbox.report({ kind: 'stopped', activation: activation.number });
    return true;
  }

  #index({ activation, key, snapshot, checksQueues }: TaskOf<'index'>): void {
    const deployed = this.#deployed;
    const values = this.#adapt(activation, () => storedTermsOf(key, snapshot, deployed.attributes, deployed));
    const respond = (fits: boolean): void =>
      this.#outbox.report({ kind: 'indexed', activation, terms: undefined, ...(fits && values) });
    const check = lacksQueue(key, snapshot, deployed);
    const advance = (): void => {
      const { done, value } = this.#adapt(activation, () => check.next());
      if (done) respond(!value);
      else this.#context.clock.soon(advance);
    };
    if (checksQueues && values !== undefined) advance();
    else respond(true);
  }

  /**
   * Stops all actors and discards pending reports. The shard has fenced off the previous epoch, so its
   * results can no longer be stored.
   */
  #beginEpoch(epoch: number, isFenced: boolean): void {
    this.#drain.noteFenced();
    this.#stopAll();
    this.#outbox.beginEpoch(epoch, isFenced);
    this.#deployed.beginEpoch();
    this.#journal.beginEpoch();
  }

  #stopAll(): void {
    this.#queues = new TaskQueues(this.#settings.turns !== undefined);
    this.#runner.dropHeld();
    this.#shutDown([...this.#activations.values()]);
  }

  /** Stops the actors of partitions that move to another executor. Their queued tasks then find no activation. */
  #release(count: number, partitions: readonly number[]): void {
    const released = new Set(partitions);
    const isReleased = (key: ActorKey): boolean => released.has(placeAmong(key, count));
    this.#queues.drop((task) => task.kind === 'load' && isReleased(task.load.key));
    const activations = [...this.#activations.values()].filter(({ key }) => isReleased(key));
    for (const activation of activations)
      this.#drain.noteAborted(activation, activation.instance?.runningAttempts ?? []);
    this.#warnOfAborts();
    this.#shutDown(activations);
    this.#outbox.report({ kind: 'released', partitions });
  }

  #shutDown(activations: readonly Activation[]): void {
    for (const { number } of activations) this.#activations.delete(number);
    for (const activation of activations) this.#runner.runFor(activation, () => activation.shutDown());
  }
}
