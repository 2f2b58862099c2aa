import type { EventObject } from 'xstate';
import { type Chart, chartOf } from '../../../actors/core/inspection/chart.ts';
import type { WorkerContext, WorkerProgram } from '../../../actors/core/worker.ts';
import type { Alarm, Cancel } from '../../../actors/core/world.ts';
import type { SynodError } from '../../../actors/support/errors.ts';
import { AttemptsAbortedError } from '../../../src/support/attempts-aborted.ts';
import { isCancel } from '../data/event-type.ts';
import { UserData } from '../data/user-data.ts';
import { UncaughtError, UnhandledRejectionError } from '../logic/errors.ts';
import { rejectionOf, requesterOf } from '../logic/responses.ts';
import { scope } from '../logic/scope.ts';
import { FAILURE } from '../logic/steps/definition.ts';
import type { ActorKey, ChildPath } from '../messages/addresses.ts';
import { machineOf } from '../messages/addresses.ts';
import type { DeadLetterReason } from '../messages/dead-letters.ts';
import { packReports, unpackTasks } from '../messages/executor-frames.ts';
import type { DeliverTask } from '../messages/executor-messages.ts';
import { ADAPTING, NO_ENTRY, type Report } from '../messages/executor-messages.ts';
import { type InspectionChannel, InspectionSender } from '../messages/inspection-channel.ts';
import { Totals } from '../messages/measurements.ts';
import { isResult } from '../messages/operations.ts';
import { placeAmong } from '../messages/placement.ts';
import type { ResolvedSettings } from '../settings.ts';
import { Activation } from './activation/activation.ts';
import type { ActivationHost, MachineEntry } from './activation/activation-host.ts';
import { checkActorKey, reportOfSent } from './activation/conversions.ts';
import { HeldEmits } from './activation/held-emits.ts';
import { describeJob } from './activation/queued-jobs.ts';
import { SentReports, traced } from './activation/sent-reports.ts';
import { lacksQueue } from './activation/stored-queues.ts';
import { storedTermsOf } from './activation/stored-terms.ts';
import type { BackgroundTurns } from './background-turns.ts';
import type { CallerLink } from './caller/caller-link.ts';
import { checkExports } from './definitions/check-exports.ts';
import { DeployedVersions } from './definitions/deployed-versions.ts';
import { LogicLocator } from './definitions/logic-locator.ts';
import { PureEvents } from './definitions/pure-events.ts';
import { BorrowedJobs } from './handover/borrowed-jobs.ts';
import { ExecutorDrain } from './handover/executor-drain.ts';
import type { Delivery } from './instance/family.ts';
import type { Interception } from './instance/interception.ts';
import { Successors } from './instance/successors.ts';
import { AttributeFunctions } from './module/attributes.ts';
import type { UserCode } from './module/machines-module.ts';
import { machineIn } from './module/machines-module.ts';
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

/** The saved progress of a task that has to wait. */
type Suspended =
  /** The macrostep has not run, and waits for the journal. */
  | { readonly kind: 'unpacked'; readonly delivery: Delivery }
  /**
   * The macrostep has run, and has sent these events. Its children wait for the journal, or its functions for
   * promise jobs.
   */
  | { readonly kind: 'held' | 'open'; readonly sent: SentReports; readonly sequence: number };

/**
 * Runs user machines for a shard on a separate thread. The executor stores nothing: the shard sends snapshots
 * and operations, and the executor reports the results. An operation has no side effects until the shard
 * reports that it is on disk.
 */
export class Executor implements WorkerProgram, ActivationHost {
  readonly charts: Readonly<Record<string, Chart>>;
  readonly code: UserCode;
  readonly settings: ExecutorSettings;
  readonly interception: Interception | undefined;
  readonly caller: CallerLink | undefined;
  readonly logic: LogicLocator;
  readonly data: UserData;
  readonly versions: DeployedVersions;
  readonly attributes: AttributeFunctions;
  readonly successors: Successors = new Successors();
  readonly totals: Totals = new Totals();
  readonly tracing: ExecutorTracing;
  readonly heldEmits: HeldEmits;
  readonly inspection: InspectionSender | undefined;
  readonly isDurable: boolean;
  readonly alarm: Alarm;
  readonly timeMs: () => number;
  readonly clock: WorkerContext['clock'];
  /** When the first frame of the current epoch has arrived. */
  deployedMs: number | undefined;
  readonly #context: WorkerContext;
  readonly #config: unknown;
  readonly #stopAnnouncing: Cancel | undefined;
  readonly #machines = new Map<string, MachineEntry>();
  readonly #activations = new Map<number, Activation>();
  #queues: TaskQueues<Suspended>;
  /** Activations whose promises are held back until the journal is durable up to `sequence`. */
  #held: { readonly activation: Activation; readonly sequence: number }[] = [];
  #reports: Report[] = [];
  /**
   * Buffers the events sent during a macrostep. They must reach the shard together with the macrostep's result, or they
   * could be sent twice.
   */
  #sentInMacrostep: SentReports | undefined;
  #epoch = 0;
  /** Whether the shard has stopped the epoch, and no longer reads its reports. */
  #isFenced = false;
  #durable = 0;
  /** The highest sequence numbers that a task has waited for, and that the shard was asked to make durable. */
  #needed = 0;
  #requested = 0;
  readonly #drain: ExecutorDrain;
  readonly #borrowed: BorrowedJobs;
  #isStopped = false;
  #isScheduled = false;

  /** @param config The values to keep out of warnings about uncaught errors. */
  constructor(context: WorkerContext, code: UserCode, settings: ExecutorSettings, config?: unknown) {
    const { isDurable, inspection } = settings;
    this.settings = settings;
    this.#queues = new TaskQueues(settings.turns !== undefined);
    this.interception = settings.interception;
    this.caller = settings.caller;
    this.#config = config;
    this.#context = context;
    this.isDurable = isDurable;
    this.alarm = context.alarm;
    this.timeMs = context.timeMs;
    this.clock = context.clock;
    this.heldEmits = new HeldEmits(context.clock, (report) => this.report(report));
    this.#drain = new ExecutorDrain({
      warnOfAborts: () => this.#warnOfAborts(),
      clock: context.clock,
      activations: this.#activations,
      caller: settings.caller,
      report: (report) => this.report(report),
      runFor: (activation, run) => this.#runAs(activation, NO_ENTRY, run),
      isSuspended: ({ number }) => this.#queues.progressOf(number) !== undefined,
      shutDown: (activation) => this.#shutDown([activation]),
      stopAll: () => {
        this.#post();
        this.#stopAll();
      },
    });
    this.#borrowed = new BorrowedJobs({
      drain: this.#drain,
      activations: this.#activations,
      timeMs: context.timeMs,
      runFor: (activation, run) => this.#runAs(activation, NO_ENTRY, run),
      shutDown: (activation) => this.#shutDown([activation]),
    });
    this.tracing = new ExecutorTracing(context);
    this.inspection = inspection && new InspectionSender(inspection);
    this.#stopAnnouncing = this.inspection?.onAttached(() => {
      for (const activation of this.#activations.values()) activation.announce();
    });
    this.code = code;
    this.logic = new LogicLocator(code.exported);
    this.versions = new DeployedVersions(code, (machine, version) =>
      this.report({ kind: 'earlierVersion', machine, version }),
    );
    const warn = (warning: SynodError) => this.warn(warning);
    this.data = new UserData({ codecs: code.codecs, settings, outgoing: this, warn });
    this.attributes = new AttributeFunctions(code, warn, (machine, names) =>
      this.report({ kind: 'attributeNames', machine, names }),
    );
    this.charts = Object.fromEntries(
      Array.from(code.machines, ([name, machine]) => [name, chartOf(machine)]),
    );
  }

  machineNamed(name: string): MachineEntry | undefined {
    const machine = machineIn(this.code, name);
    if (machine !== undefined && !this.#machines.has(name))
      this.#machines.set(name, {
        machine,
        pureEvents: new PureEvents(machine),
        warned: new Set(),
        checkedChildren: new WeakSet(),
      });
    return this.#machines.get(name);
  }

  /** Nothing would start the attempt of an in-memory actor later. */
  holdsAttempts(activation: number): boolean {
    return this.isDurable && this.#drain.holds(activation);
  }

  receive(bytes: Uint8Array): void {
    const frame = unpackTasks(bytes);
    if (this.#isStopped || frame.epoch < this.#epoch) return;
    if (frame.epoch === this.#epoch && this.#isFenced) return;
    if (frame.epoch > this.#epoch || frame.kind === 'stop') this.#beginEpoch(frame.epoch);
    this.deployedMs ??= this.timeMs();
    this.#isFenced = frame.kind === 'stop';
    if (frame.kind === 'stop' || this.#drain.phase === 'drained') return;
    if (frame.durable > this.#durable) this.#queues.noteDurable(frame.durable);
    this.#durable = frame.durable;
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
    this.interception?.noteStopping();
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
      this.#runAs(activation, NO_ENTRY, () => activation.uncaught(error, isRejection));
      return;
    }
    const packError = (): Uint8Array =>
      this.data.packThrown(isRejection ? new UnhandledRejectionError(error) : error);
    if (this.#drain.detached.failLoan(owner, packError)) return;
    // The promise of such an attempt may never settle, and only its repetition can fail the actor.
    this.#drain.detached.abandon(owner);
    const warning = new UncaughtError(error, this.#config);
    // No shard reads the reports during the start or on a follower.
    if (this.#context.warn !== undefined) this.#context.warn(warning);
    else this.warn(warning);
  }

  report(report: Report): void {
    if (this.interception !== undefined) {
      const activation = this.#activationOf(report);
      if (activation !== undefined) this.interception.noteReport(activation.key, report);
    }
    this.heldEmits.releaseBefore(report);
    this.#reports.push(report);
    this.#schedule();
  }

  reportNow(report: Report): void {
    // Between macrosteps, the pending reports are complete, and must not wait for blocking code either.
    const reports = this.#sentInMacrostep === undefined ? [...this.#reports.splice(0), report] : [report];
    if (!this.#isFenced) this.#context.post(packReports({ epoch: this.#epoch, reports }));
  }

  /**
   * Reports an outgoing event to the shard.
   * @throws TypeError if the value is not an event, since it would make the receiver fail.
   */
  sent(to: ActorKey, event: EventObject, path: ChildPath): void {
    if (typeof event?.type !== 'string')
      throw new TypeError(`an event for ${to.join('/')} must be an object with a \`type\``);
    const report = reportOfSent(this, to, event, path);
    if (this.#sentInMacrostep !== undefined) {
      this.interception?.noteSent(this.#sentInMacrostep.sender.key, to);
      this.#sentInMacrostep.add(report);
    } else if (report.operation.kind !== 'unwatch') {
      // Between macrosteps, an invocation stops only because its actor is unloaded. It resumes later and
      // needs its watch.
      const sent = traced(report, this.tracing.active);
      if (!this.#drain.detached.keepsSent(sent)) this.report(sent);
    }
  }

  dropped([machine, id]: ActorKey, path: ChildPath, event: EventObject, reason: DeadLetterReason): void {
    const operation = { kind: 'post', machine, id, data: this.data.tryPack(event)!, path } as const;
    this.#sentInMacrostep?.add({ kind: 'unsent', operation, reason });
  }

  adapt<Result>(activation: number, run: () => Result): Result {
    // The code of an in-memory system cannot change.
    return this.isDurable ? this.#context.runAs(activation, ADAPTING, run) : run();
  }

  saveLater(activation: Pick<Activation, 'number' | 'isOver'>, delayMs: number): void {
    const queueSave = (): void => {
      if (activation.isOver) return;
      this.#queues.push({ kind: 'save', activation: activation.number, sequence: NO_ENTRY });
      this.#schedule();
    };
    if (delayMs === 0) queueSave();
    else this.clock.after(delayMs, queueSave);
  }

  checkKey(key: ActorKey): void {
    checkActorKey(key, this.code.machines);
  }

  warn({ code, message }: SynodError): void {
    this.report({ kind: 'warning', code: code as `SYNOD_${string}`, message });
  }

  #warnOfAborts(): void {
    const count = this.#drain.abortedAttempts;
    this.#drain.abortedAttempts = 0;
    if (count > 0) this.#context.warn?.(new AttemptsAbortedError(count));
  }

  #runAs<Result>({ number, key }: Activation, sequence: number, run: () => Result): Result {
    return this.#context.runAs(number, sequence, () => scope.run({ key }, run));
  }

  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#context.clock.soon(() => scope.run(undefined, () => this.#work()));
  }

  #work(): void {
    // Suppress scheduling, because this call posts its reports when it finishes.
    this.#isScheduled = true;
    this.#startHeld();
    this.#queues.beginSlice();
    const spentMs = this.#runSlice(SLICE_MS, false);
    this.#endSlice(false);
    this.settings.turns?.noteForeground(spentMs);
  }

  readonly #workInBackground = (ms: number): void =>
    scope.run(undefined, () => {
      const wasScheduled = this.#isScheduled;
      this.#isScheduled = true;
      this.#startHeld();
      this.#runSlice(Math.max(ms, SLICE_MS), true);
      this.#endSlice(wasScheduled);
    });

  #endSlice(isScheduled: boolean): void {
    this.#drain.check();
    this.#post();
    const queues = this.#queues;
    this.#isScheduled = isScheduled;
    if (queues.hasBackground) this.settings.turns!.request(this.#workInBackground, queues.hasAwaited);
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
      const activation = this.#activationOf(task);
      // Permits stay unused while an accepted cancellation is among the tasks, so that it finds their steps unstarted.
      if (activation?.hasDeferred && queue.cancelTask === undefined)
        this.#runAs(activation, NO_ENTRY, () => activation.startDeferred());
      activation?.instance?.functions?.releaseHeld();
      this.#drain.update(activation);
    }
    return clock.now() - startMs;
  }

  #post(): void {
    if (this.#needed > this.#requested) this.#reports.push({ kind: 'waiting', sequence: this.#needed });
    this.#requested = this.#needed;
    if (this.#reports.length === 0) return;
    const totals = this.totals.take();
    if (totals.length > 0) this.#reports.push({ kind: 'totals', totals });
    const reports = this.#reports;
    this.#reports = [];
    if (!this.#isFenced) this.#context.post(packReports({ epoch: this.#epoch, reports }));
  }

  #activationOf(message: QueuedTask | Report): Activation | undefined {
    return 'activation' in message ? this.#activations.get(message.activation) : undefined;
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
      if (!this.#continueMacrostep(activation, sequence, queue)) return false;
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
    this.#saveJoinedBefore(task, activation, queue);
    return this.#runOnActor(task, activation, queue);
  }

  #runOnActor(task: LoadedActorTask, activation: Activation, queue: TaskQueue<Suspended>): boolean {
    switch (task.kind) {
      case 'deliver':
        return this.#deliver(activation, task, queue);
      case 'pause':
      case 'resume':
        return this.#pauseOrResume(activation, task);
      case 'stop':
        return this.#stopActor(activation, task.sequence);
      case 'unload':
        this.#activations.delete(activation.number);
        this.#runAs(activation, NO_ENTRY, () => activation.unload());
        return true;
      case 'permit':
        activation.addPermit(task);
        return true;
      case 'start':
        this.#runAs(activation, NO_ENTRY, () => activation.noteStartStored(task.child));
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
    for (const warning of checkExports(this.code)) this.warn(warning);
    if (this.isDurable) this.attributes.restart();
    this.report({
      kind: 'machines',
      machines: this.versions
        .resume(histories)
        .map((summary) => ({ ...summary, ...describeJob(summary.machine, this) })),
      queues: this.code.queues.list,
      perProcess: this.settings.perProcess,
    });
  }

  #load({ activation: number, sequence, load }: TaskOf<'load'>, queue: TaskQueue<Suspended>): boolean {
    if (this.#drain.phase === 'draining') return true;
    if (!this.#isDurableUpTo(sequence)) return false;
    const previous = load.previous === undefined ? undefined : this.#activations.get(load.previous);
    if (previous !== undefined) this.#activations.delete(previous.number);
    if (load.history !== undefined) this.versions.resumeOne(machineOf(load.key), load.history);
    const activation = new Activation(number, load, this);
    this.#activations.set(number, activation);
    if (queue.cancelTask !== undefined) activation.setCancelQueued(true);
    if (load.retry !== undefined) this.totals.increment('operator', machineOf(load.key));
    return this.#inMacrostep(activation, NO_ENTRY, queue, () => {
      activation.load(load, previous);
      return true;
    });
  }

  /** Saves the joined macrosteps of an actor, unless the next task can join them too. */
  #saveJoinedBefore(task: QueuedTask, activation: Activation, queue: TaskQueue<Suspended>): void {
    if (activation.unsavedMacrosteps === undefined) return;
    const hasBegun = queue.progress !== undefined;
    if (hasBegun || mayJoin(task, activation)) return;
    this.#inMacrostep(activation, NO_ENTRY, queue, () => {
      activation.save();
      return true;
    });
  }

  /** Delivers an entry of the mailbox, after the timers that were due before it. */
  #deliver(activation: Activation, task: DeliverTask, queue: TaskQueue<Suspended>): boolean {
    activation.beginDelivery(task);
    const hasBegun = queue.progress !== undefined;
    if (!hasBegun && !this.#fireOverdue(activation, task, queue)) return false;
    if (activation.isOver) return true;
    if (queue.cancelTask === task) queue.cancelTask = undefined;
    // This cancellation is no longer queued, but another one may follow it.
    if (activation.isCancelQueued && isCancel(task.operation))
      activation.setCancelQueued(queue.cancelTask !== undefined);
    return this.#inMacrostep(activation, task.sequence, queue, () => this.#runEntry(activation, task, queue));
  }

  #pauseOrResume(activation: Activation, task: TaskOf<'pause' | 'resume'>): boolean {
    // The promises that an earlier macrostep has held back must start before the pause is confirmed.
    if (activation.held !== 'none' && !this.#isDurableUpTo(task.sequence)) return false;
    if (task.kind === 'resume') activation.setCancelQueued(task.isCancelQueued === true);
    activation.setPaused(task.kind === 'pause');
    return true;
  }

  #stopActor(activation: Activation, sequence: number): boolean {
    // Stopping a child is a side effect, so the request must be on disk first.
    if (activation.hasActiveChildren && !this.#isDurableUpTo(sequence)) return false;
    this.#activations.delete(activation.number);
    this.#runAs(activation, NO_ENTRY, () => activation.stop());
    this.report({ kind: 'stopped', activation: activation.number });
    return true;
  }

  #index({ activation, key, snapshot, checksQueues }: TaskOf<'index'>): void {
    const values = this.adapt(activation, () => storedTermsOf(key, snapshot, this.attributes, this));
    const respond = (fits: boolean): void =>
      this.report({ kind: 'indexed', activation, terms: undefined, ...(fits && values) });
    const check = lacksQueue(key, snapshot, this);
    const advance = (): void => {
      const { done, value } = this.adapt(activation, () => check.next());
      if (done) respond(!value);
      else this.clock.soon(advance);
    };
    if (checksQueues && values !== undefined) advance();
    else respond(true);
  }

  /** Runs user code on behalf of an activation. If the code throws, only that actor fails. */
  #inMacrostep(
    activation: Activation,
    sequence: number,
    queue: TaskQueue<Suspended>,
    run: () => boolean,
  ): boolean {
    const { progress } = queue;
    const isNew = progress === undefined || progress.kind === 'unpacked';
    const sent = isNew ? (activation.unsavedSent ?? new SentReports(activation)) : progress.sent;
    const firstReport = this.#reports.length;
    this.#sentInMacrostep = sent;
    const isComplete = this.#runAs(activation, sequence, () => {
      try {
        return run();
      } catch (error) {
        activation.fail(sequence === NO_ENTRY ? 'failed' : 'threw', error);
        return true;
      }
    });
    this.#sentInMacrostep = undefined;
    if (isComplete)
      queue.progress = activation.isMacrostepOpen ? { kind: 'open', sent, sequence } : undefined;
    if (activation.isMacrostepOpen) return false;
    activation.unsavedSent = activation.unsavedMacrosteps && sent;
    if (!isComplete) return false;
    if (activation.unsavedSent !== undefined) return true;
    // A macrostep that failed is rolled back, together with everything that it has sent.
    if (activation.isOver && !activation.hasFinished) return true;
    // The last events of an actor must arrive before the notification that it has finished.
    const results = activation.hasFinished ? this.#reports.splice(firstReport) : undefined;
    for (const report of sent.take()) this.#reports.push(report);
    if (results !== undefined) for (const report of results) this.#reports.push(report);
    if (activation.instance?.functions?.refusal !== undefined)
      this.#runAs(activation, NO_ENTRY, () => activation.strandAfterMacrostep());
    return true;
  }

  #continueMacrostep(
    activation: Activation | undefined,
    sequence: number,
    queue: TaskQueue<Suspended>,
  ): boolean {
    if (activation?.isMacrostepOpen !== true) {
      queue.progress = undefined;
      return true;
    }
    return this.#inMacrostep(activation, sequence, queue, () => {
      activation.continueMacrostep();
      return true;
    });
  }

  /**
   * Fires the timers that precede a delivery, each in a macrostep of its own. Returns false if it has to wait for the
   * journal, because only the stored entry fixes this order.
   */
  #fireOverdue(
    activation: Activation,
    { sequence, isObserved, afterTimersMs }: DeliverTask,
    queue: TaskQueue<Suspended>,
  ): boolean {
    if (afterTimersMs === undefined) return true;
    for (const timer of activation.timersDueBefore(afterTimersMs)) {
      if (!this.#isDurableUpTo(sequence)) return false;
      if (activation.isOver) break;
      const isComplete = this.#inMacrostep(activation, NO_ENTRY, queue, () => {
        activation.fire(timer, isObserved);
        return true;
      });
      if (!isComplete) return false;
    }
    return true;
  }

  /** Runs the macrostep of an entry. One without side effects runs early, while the entry is still being stored. */
  #runEntry(activation: Activation, task: DeliverTask, queue: TaskQueue<Suspended>): boolean {
    const { sequence, operation, origin } = task;
    const { progress } = queue;
    if (progress?.kind === 'held') {
      if (!this.#isDurableUpTo(sequence)) return false;
      activation.startHeld(true);
      activation.finishMacrostep();
      return true;
    }
    const delivery = progress?.kind === 'unpacked' ? progress.delivery : activation.unpack(operation, origin);
    if (delivery === undefined) return true;
    const isEarly = sequence > this.#durable;
    if (isEarly && !activation.isPure(delivery)) {
      queue.progress = { kind: 'unpacked', delivery };
      return this.#isDurableUpTo(sequence);
    }
    const storedMode = origin === 'format4' ? 'format4' : 'normal';
    const mode = isEarly ? 'early' : storedMode;
    const isUnhandled = requesterOf(operation) !== undefined && activation.ignores(delivery);
    if (!activation.macrostep(delivery, mode, task)) return true;
    if (isUnhandled)
      this.#sentInMacrostep!.add({ kind: 'sent', operation: rejectionOf(operation, 'unhandled')! });
    const { held } = activation;
    if (held === 'others') {
      queue.progress = { kind: 'held', sent: this.#sentInMacrostep!, sequence };
      activation.suspendMacrostep();
      return this.#isDurableUpTo(sequence);
    }
    activation.finishMacrostep();
    if (held === 'promises' && !this.#isDurableUpTo(sequence)) this.#held.push({ activation, sequence });
    return true;
  }

  /**
   * Returns whether the journal is durable up to `sequence`. If not, asks the shard to notify the executor
   * when it is.
   */
  #isDurableUpTo(sequence: number): boolean {
    if (sequence <= this.#durable) return true;
    this.#needed = Math.max(this.#needed, sequence);
    return false;
  }

  #startHeld(): void {
    if (this.#held.length === 0) return;
    const held = this.#held;
    this.#held = held.filter(({ sequence }) => sequence > this.#durable);
    for (const { activation, sequence } of held)
      if (sequence <= this.#durable) this.#runAs(activation, NO_ENTRY, () => activation.startHeld(false));
  }

  /**
   * Stops all actors and discards pending reports. The shard has fenced off the previous epoch, so its
   * results can no longer be stored.
   */
  #beginEpoch(epoch: number): void {
    this.#drain.noteFenced();
    this.#stopAll();
    this.heldEmits.clear();
    this.#reports = [];
    this.#epoch = epoch;
    this.deployedMs = undefined;
    this.#needed = 0;
    this.#requested = 0;
  }

  #stopAll(): void {
    this.#queues = new TaskQueues(this.settings.turns !== undefined);
    this.#held = [];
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
    this.report({ kind: 'released', partitions });
  }

  #shutDown(activations: readonly Activation[]): void {
    for (const { number } of activations) this.#activations.delete(number);
    for (const activation of activations) this.#runAs(activation, NO_ENTRY, () => activation.shutDown());
  }
}

/** Returns whether a task can run before the earlier macrosteps of its activation are saved. */
function mayJoin(task: QueuedTask, activation: Activation): boolean {
  if (task.kind !== 'deliver') return task.kind === 'permit' || task.kind === 'start';
  const { operation, afterTimersMs } = task;
  // After that failure, the joined macrosteps would be repeated with a save for each.
  if (operation.kind === 'timer' && activation.instance?.timerIdOf(operation.timer) === FAILURE) return false;
  return (
    isResult(operation) &&
    (afterTimersMs === undefined || activation.timersDueBefore(afterTimersMs).length === 0)
  );
}
