import type { AnyActorRef, AnyMachineSnapshot, EventObject } from 'xstate';
import { isSynodError, type SynodError } from '../../../../actors/support/errors.ts';
import { CANCEL } from '../../../../actors/xstate/machines.ts';
import type { TraceContext } from '../../../support/tracing/span-context.ts';
import { ALWAYS_DUE } from '../../data/actor-record.ts';
import type { SavedInstance, SavedMachine } from '../../data/saved-machine.ts';
import type { StoredSnapshot } from '../../data/stored-snapshot.ts';
import {
  DelayLostError,
  ListenerLostError,
  QueueMissingError,
  RepetitionEndedError,
  StrandingAheadError,
  UncaughtError,
  UnhandledRejectionError,
  UnreadableActorError,
} from '../../logic/errors.ts';
import type { AttemptTrace } from '../../logic/retry/attempt-host.ts';
import { ignoresCancel, isCancellation, isCancelled } from '../../logic/steps/definition.ts';
import type { Space } from '../../logic/steps/host.ts';
import { uniqueName } from '../../messages/addresses.ts';
import { INIT, isOutcome } from '../../messages/child-events.ts';
import type {
  DeliverTask,
  Load,
  Origin,
  Report,
  State,
  StateReport,
  Task,
} from '../../messages/executor-messages.ts';
import { childOfAttempt } from '../../messages/executor-messages.ts';
import type { HandledError } from '../../messages/history.ts';
import { LOADED } from '../../messages/history.ts';
import type { InputOperation } from '../../messages/operations/input.ts';
import {
  bytesOf,
  eventKeyPathOf,
  isResult,
  type MachineOperation,
  withTrace,
} from '../../messages/operations.ts';
import { stateTextOf } from '../../messages/summary.ts';
import { isPendingPromise, stepOf } from '../definitions/logic-kinds.ts';
import type { CancelHold } from '../instance/cancel-hold.ts';
import { someRunning } from '../instance/children.ts';
import { EmitRecorder } from '../instance/emit-recorder.ts';
import type { Delivery, Input, MacrostepMode } from '../instance/family.ts';
import { Instance, type InstanceOptions } from '../instance/instance.ts';
import type { Successors } from '../instance/successors.ts';
import type { TermTracker } from '../module/attributes.ts';
import { ActivationMonitor, type Monitoring } from '../monitoring/activation-monitor.ts';
import type { Reconciled } from '../reconcile/reconcile.ts';
import { checkedDelivery, deliveryOf, operationOfInput } from './conversions.ts';
import { DeferredStarts } from './deferred-starts.ts';
import { InstanceServices, type InstanceServicesOptions } from './instance-services.ts';
import { JoinedMacrosteps } from './joined-macrosteps.ts';
import { hasAdvanced, prepareLoad, releaseAbandonedWatches } from './loading.ts';
import type { QueuedJobs } from './queued-jobs.ts';
import type { SentReports } from './sent-reports.ts';
import { Snapshots } from './snapshots.ts';
import { EMITTED, StatePacker } from './state-packer.ts';

/** The collaborators that the activations of an executor share. */
export interface ActivationOptions extends InstanceServicesOptions {
  readonly monitoring: Monitoring;
  readonly queuedJobs: QueuedJobs;
  readonly successors: Successors;
}

/** The snapshot from which an actor is being loaded. */
interface Loading {
  readonly stored: StoredSnapshot;
  readonly isAdapted: boolean;
  /** Whether a deploy has changed the actor. Converting an earlier format adapts it without changing it. */
  readonly isChanged: boolean;
}

/**
 * An actor that is loaded on an executor. Runs tasks as macrosteps of the actor's instance, and reports the
 * results.
 */
export class Activation extends InstanceServices implements InstanceOptions {
  readonly recorder: EmitRecorder | undefined;
  readonly #queuedJobs: QueuedJobs;
  readonly #successors: Successors;
  readonly #monitor: ActivationMonitor;
  readonly #snapshots: Snapshots;
  readonly #packer: StatePacker;
  readonly #joined: JoinedMacrosteps;
  /** The value of `Instance.customActions` before the current macrostep. */
  #customActions = 0;
  readonly #changedTerms: TermTracker | undefined;
  readonly #reportsPromises: boolean | undefined;
  #instance: Instance | undefined;
  /** Inputs that were reported to the shard. The shard delivers them back in the same order. */
  #arrived: Input[] | undefined;
  #deferred: DeferredStarts | undefined;
  #eventType = INIT;
  #handledError: HandledError | undefined;
  /** The overdue timer whose macrostep is running or has thrown. */
  #firing: Input | undefined;
  /** See {@link failMacrostep}. */
  #macrostepError: Error | undefined;
  /** Stands for the result of a step that does not fit, so that a retry runs the step again. */
  #rejection: InputOperation | undefined;
  #isOver = false;
  #hasFinished = false;
  #wasEvicted = false;
  #isPaused = false;
  /** What the unsaved macrosteps have sent. */
  unsavedSent: SentReports | undefined;
  /** The rest of a macrostep in which a durable function is running, and how that macrostep is going to be reported. */
  #open: { readonly kind: StateReport['kind']; readonly resume: () => void } | undefined;

  constructor(number: number, load: Load, options: ActivationOptions) {
    super(number, load, options);
    const { deployed } = options;
    const { key, recording, reportsPromises } = load;
    this.#queuedJobs = options.queuedJobs;
    this.#successors = options.successors;
    this.#reportsPromises = reportsPromises;
    this.#snapshots = new Snapshots(key, deployed);
    this.#packer = new StatePacker(key, this.#snapshots, deployed.data);
    this.#joined = new JoinedMacrosteps(load.savesEachStep !== true);
    this.#monitor = new ActivationMonitor(this, options.monitoring);
    this.recorder =
      recording &&
      new EmitRecorder(recording, {
        pack: (event) => deployed.data.pack(key, event, EMITTED),
        emittedBetweenMacrosteps: (isUrgent) =>
          this.outbox.holdEmits(number, this.recorder!, isUrgent ? 0 : recording.batchMs),
      });
    this.#changedTerms = deployed.attributes.trackerOf(key);
  }

  /** Undefined before the actor has started, and after it has left memory. */
  get instance(): Instance | undefined {
    return this.#instance;
  }

  /** Whether the actor has finished, failed or been unloaded. */
  get isOver(): boolean {
    return this.#isOver;
  }

  /** Whether the machine has reached a final state. */
  get hasFinished(): boolean {
    return this.#hasFinished;
  }

  get hasActiveChildren(): boolean {
    return this.#instance?.hasActiveChildren === true;
  }

  /** Returns whether a promise is pending anywhere in the actor, or its outcome is about to be processed. */
  isBusy(isIgnored: (child: AnyActorRef) => boolean): boolean {
    const instance = this.#instance;
    if (instance === undefined) return false;
    if (this.usedStarts?.hasStarting) return true;
    if (!this.#isPaused && this.#arrived?.some((input) => 'event' in input && isOutcome(input.event)))
      return true;
    const isAwaited = (child: AnyActorRef): boolean =>
      instance.hasResult(child) ? !this.#isPaused : !isIgnored(child);
    return someRunning(instance.root, (child) => isPendingPromise(child) && isAwaited(child));
  }

  /** The trace of the current or last macrostep. */
  get macrostepTrace(): TraceContext | undefined {
    return this.#monitor.tracer.macrostepTrace;
  }

  get held(): Instance['held'] {
    return this.#instance?.held ?? 'none';
  }

  /** Whether the current macrostep needs {@link continueMacrostep} once the promise jobs have run. */
  get isMacrostepOpen(): boolean {
    return this.#open !== undefined && !this.#isOver;
  }

  /** Identifies the macrosteps since the last save, if there are any besides the current one. */
  get unsavedMacrosteps(): object | undefined {
    const { unsaved } = this.#joined;
    return unsaved.length === 0 || this.#isOver ? undefined : unsaved;
  }

  continueMacrostep(): void {
    const { resume } = this.#open!;
    this.#open = undefined;
    resume();
  }

  /** Reports the actor's current state to an observer that has just attached. */
  announce(): void {
    this.#monitor.announce();
  }

  /** Resumes the actor from its snapshot, if it has one. */
  load(load: Load, previous: Activation | undefined): void {
    if (previous !== undefined) this.#snapshots.inherit(previous.#snapshots);
    if (load.snapshot === undefined && this.entry !== undefined) return;
    const resumeUnchanged = this.scheduler.adapt(this.number, () => this.#adapt(load));
    resumeUnchanged?.();
  }

  /**
   * Returns the unpacked input or event of an operation, or undefined if the actor is stranded instead.
   * @throws Error if a codec is missing or throws, or the schemas do not accept an unchecked input.
   */
  unpack(operation: MachineOperation, origin: Origin): Delivery | undefined {
    const delivery = this.#decode(operation, origin);
    const isUnchecked = 'isUnchecked' in operation && operation.isUnchecked;
    return delivery && isUnchecked ? checkedDelivery(this.key, delivery, this.deployed) : delivery;
  }

  #decode(operation: MachineOperation, origin: Origin): Delivery | undefined {
    if (operation.kind === 'start') this.#snapshots.spareBytes -= operation.data?.byteLength ?? 0;
    try {
      return origin === 'live' ? this.#arrived!.shift()! : deliveryOf(operation, this.outgoing);
    } catch (cause) {
      // During a deploy, the input may come from code that has a further codec.
      if (operation.kind !== 'start' || !this.deployed.isDurable) throw cause;
      this.#reportUnreadable({ snapshot: undefined, version: undefined }, cause);
      return undefined;
    }
  }

  /**
   * Returns whether the macrostep has no side effects other than starting children. Such a macrostep may run before its
   * input is on disk.
   */
  isPure(delivery: Delivery): boolean {
    if ('input' in delivery) return this.entry!.pureEvents.has(INIT);
    const type = this.hasActiveChildren ? undefined : this.#instance?.rootEventType(delivery);
    return type !== undefined && this.entry!.pureEvents.has(type);
  }

  /** Returns whether the root machine has no transition for an event. */
  ignores(delivery: Delivery): boolean {
    return 'event' in delivery && this.#instance?.snapshot.can(delivery.event) === false;
  }

  /**
   * Runs a macrostep, after which the caller must call {@link finishMacrostep}. If there is no receiver, reports
   * `skipped` and returns false instead. It also returns false for a job that has joined its queue.
   */
  macrostep(delivery: Delivery, mode: MacrostepMode, task: DeliverTask): boolean {
    const { isObserved } = task;
    const { kind, trace } = task.operation;
    this.isAcknowledged = task.isAcknowledged === true;
    this.isAwaited = (kind === 'send' || kind === 'ask') && !this.isAcknowledged;
    const address = eventKeyPathOf(task.operation)?.[0];
    this.keyed =
      address !== undefined && 'event' in delivery ? { event: delivery.event, address } : undefined;
    if (!('input' in delivery)) {
      if (this.#deliver(delivery, mode, isObserved, trace)) return true;
    } else if (this.#instance === undefined) {
      this.#packer.reset(isObserved);
      this.#monitor.begin(delivery, INIT, trace);
      if (this.#queueJob(delivery.input, task)) return false;
      this.#instance = this.#monitor.tracer.inMacrostep(() => new Instance(this, delivery, mode));
      return true;
    }
    this.#instance?.endMacrostep();
    if (this.unsavedMacrosteps !== undefined) {
      this.save();
      if (this.#isOver) return false;
    }
    const error = 'rejection' in delivery ? delivery.rejection : undefined;
    this.outbox.report({ kind: 'skipped', activation: this.number, ...(error && { error }) });
    return false;
  }

  /** Reports the macrosteps that were joined. Call it only if there are {@link unsavedMacrosteps}. */
  save(): void {
    const last = this.#joined.unsaved.pop()!;
    this.#eventType = last.type;
    this.#handledError = last.handledError;
    this.#save('stepped', true);
  }

  /** Prepares the macrosteps of a task: those of the overdue timers, and that of its entry. */
  beginDelivery({ operation, isRepeat = false, acceptedMs, childFloor = 0 }: DeliverTask): void {
    this.cause = { isResult: isResult(operation), isRepeat, acceptedMs };
    this.#instance?.setChildFloor(childFloor);
  }

  timersDueBefore(timeMs: number): Input[] {
    return this.#instance?.timersDueBefore(timeMs) ?? [];
  }

  /** Fires a timer that has no mailbox entry, unless an earlier macrostep has cancelled it. */
  fire(timer: Input, isObserved: boolean): void {
    this.#firing = timer;
    if (this.#deliver(timer, 'normal', isObserved, undefined)) this.#reportState('fired', true);
    else this.#firing = undefined;
  }

  /** Notes that the macrostep waits for the journal before {@link startHeld} continues it. */
  suspendMacrostep(): void {
    this.#monitor.suspend();
  }

  finishMacrostep(): void {
    this.#reportState('stepped', true);
  }

  startHeld(isPartOfMacrostep: boolean): void {
    if (isPartOfMacrostep) this.#monitor.resume();
    const start = () => this.#instance?.startHeld(isPartOfMacrostep);
    if (isPartOfMacrostep) this.#monitor.tracer.inMacrostep(start);
    else this.#monitor.tracer.outsideMacrostep(start);
  }

  /** Whether any attempt or promise waits for {@link startDeferred}. */
  get hasDeferred(): boolean {
    if (this.#instance === undefined) return false;
    if (this.cancelHold || this.#deferred?.hasPermits || this.usedStarts?.hasStarting) return true;
    const { attempts } = this.#instance;
    return attempts !== undefined && (attempts.hasHeld || attempts.isExhausted);
  }

  /** Keeps a permit for {@link startDeferred}. */
  addPermit({ attemptId, hasRate, queue }: Extract<Task, { readonly kind: 'permit' }>): void {
    if (this.#isPaused || this.haltsAfterStart || this.#instance === undefined) return;
    if (queue !== undefined && this.#instance.attempts?.queueOf(attemptId) !== queue) return;
    const report = (): void => this.outbox.report({ kind: 'started', activation: this.number, attemptId });
    const onStart = (): void => this.starts.afterStart(childOfAttempt(attemptId), report);
    this.#deferred ??= new DeferredStarts(this.#instance);
    this.#deferred.addPermit(attemptId, hasRate ? onStart : undefined);
  }

  /** Starts the attempts and promises that no longer have to wait. Call it between macrosteps. */
  startDeferred(): void {
    this.#releaseCancelHold();
    const instance = this.#instance;
    if (instance?.attempts === undefined) return;
    if (instance.attempts.isExhausted) {
      this.#failIfSettled(instance);
    } else {
      this.#deferred ??= new DeferredStarts(instance);
      this.#deferred.usePermits();
      const mayStart = !this.holdsAttempts && !this.#isPaused && !this.isCancelQueued;
      if (mayStart && instance.attempts.hasHeld) this.#deferred.startHeld();
    }
    if (this.unsavedMacrosteps === undefined) this.usedStarts?.reportStarting();
  }

  /** A failure would discard the stored results of other steps, and a cancellation may still end the interrupted one. */
  #failIfSettled(instance: Instance): void {
    if (this.isCancelQueued || this.unsavedMacrosteps !== undefined || instance.hasQueuedResults) return;
    const { error, result } = instance.attempts!.exhaustion();
    this.fail('failed', error, operationOfInput(this.key, result, this.deployed));
  }

  /** Runs the attempt whose start the shard has stored. */
  noteStartStored(child: number): void {
    this.starts.noteStored(child);
    if (this.#isPaused) this.#reportPause();
  }

  #releaseCancelHold(): void {
    const { cancelHold } = this;
    if (cancelHold === undefined || this.isCancelQueued) return;
    this.cancelHold = undefined;
    const obstacle = this.#instance!.attempts?.obstacle;
    if (obstacle !== undefined && !this.#hasStartedPromises(cancelHold)) this.#strand(obstacle);
    else cancelHold.release();
  }

  #hasStartedPromises(hold: CancelHold): boolean {
    return someRunning(this.#instance!.root, (child) => isPendingPromise(child) && !hold.has(child));
  }

  /** Stranding aborts the running promises, which would then run twice, so it waits for their results. */
  #checkObstacle(instance: Instance): void {
    const obstacle = instance.attempts?.obstacle;
    if (obstacle === undefined || this.cancelHold !== undefined) return;
    if (instance.snapshot.status !== 'active') return;
    if (!instance.hasRunningPromises) instance.refuse(obstacle);
    else if (obstacle instanceof QueueMissingError)
      this.warnOnce('obstacle', () => new StrandingAheadError(this.key.join('/'), obstacle));
  }

  /** Stores that a close or a move is about to abort the attempts of some children. */
  noteStopping(children: readonly AnyActorRef[]): void {
    for (const child of children) this.starts.noteStopping(this.#instance!.knownNumberOf(child)!);
  }

  /** Ends the spans of the children, which continue elsewhere. */
  suspendTraces(): void {
    this.#monitor.tracer.release();
  }

  /**
   * Returns the operation with which an input passes through the mailbox.
   * @throws Error if its event cannot be stored.
   */
  operationOf(input: Input, onChange?: () => void): InputOperation {
    return withTrace(
      operationOfInput(this.key, input, this.deployed, onChange),
      this.#monitor.tracer.traceOfArrived(input),
    );
  }

  setPaused(isPaused: boolean): void {
    this.#isPaused = isPaused;
    // The shard takes the permits back.
    this.#deferred = undefined;
    if (!isPaused) this.haltsAfterStart = false;
    this.#reportPause();
  }

  /**
   * Strands an actor whose last macrostep has led a function away from its stored steps. Call it between
   * macrosteps: within one, stopping the actor would cancel its requests, and discard its unreceived events.
   */
  strandAfterMacrostep(): void {
    this.#strand(this.#instance!.functions!.refusal!.error);
  }

  /** Handles an uncaught exception or an unhandled rejection of the actor's code. */
  uncaught(thrown: unknown, isRejection: boolean): void {
    // A cancellation also rejects the branches of a function that nothing awaits.
    if (isRejection && this.#instance?.functions?.hasCancelled && isCancellation(thrown)) return;
    // The error alone would suggest that a `catch` around the later `await` has been skipped.
    const error = isRejection && this.#instance?.functions ? new UnhandledRejectionError(thrown) : thrown;
    if (this.isAdapting && this.#open?.kind === 'loaded') this.#strand(error);
    // A retry must deliver the result of the open macrostep again.
    else this.fail(this.#open?.kind === 'stepped' ? 'threw' : 'failed', error);
  }

  /** Makes the actor fail at the end of the current macrostep. Unlike a throw, that reaches no `catch` or `onError`. */
  failMacrostep(error: Error): void {
    this.#macrostepError ??= error;
  }

  failForResult(child: AnyActorRef | undefined, error: Error): void {
    this.failMacrostep(error);
    if (child === undefined || stepOf(child) === undefined) return;
    this.#rejection ??= this.operationOf(this.#instance!.attempts!.rejectionOf(child, error));
  }

  /** Stops the actor and reports the error. `kind` is `threw` if the error occurred during a delivery. */
  fail(kind: 'threw' | 'failed', thrown: unknown, exhausted?: InputOperation): void {
    const { serviceUse } = this.deployed.code;
    const error = this.data.redactThrown(serviceUse === undefined ? thrown : serviceUse.explain(thrown, {}));
    if (this.unsavedMacrosteps !== undefined) {
      // The repetition may not lead to an error of asynchronous code again.
      if (kind === 'failed') this.outbox.warn(new UncaughtError(error));
      this.stop();
      this.outbox.report({ kind: 'interrupted', activation: this.number });
      return;
    }
    const lastChild = this.#instance?.lastChild ?? 0;
    const reservations = this.#instance?.reservations;
    const bytes = this.deployed.data.packThrown(error);
    const timer =
      this.#firing && withTrace(operationOfInput(this.key, this.#firing, this.deployed), this.macrostepTrace);
    const failedStart = this.#eventType === INIT ? this.#packer.packFailedStart(this.#instance) : undefined;
    const isDeaf = this.#instance !== undefined && ignoresCancel(this.#instance.snapshot);
    this.#monitor.fail(error);
    this.stop();
    this.outbox.report({
      kind,
      activation: this.number,
      error: bytes,
      lastChild,
      reservations,
      timer,
      failedStart,
      ignoresCancel: isDeaf,
      exhausted,
    });
  }

  /** Aborts the actor's promises and runs its cleanups. Any resulting state changes are not saved. */
  stop(): void {
    const instance = this.#instance;
    this.#instance = undefined;
    this.#deferred = undefined;
    this.#packer.reset();
    this.#isOver = true;
    this.recorder?.stop();
    this.#monitor.close(() => {
      try {
        this.#monitor.tracer.outsideMacrostep(() => instance?.stop());
      } catch (error) {
        this.outbox.warn(new UncaughtError(this.data.redactThrown(error)));
      }
    });
  }

  /** Stops the actor because its system closes. An in-memory actor never resumes. */
  shutDown(): void {
    if (!this.deployed.isDurable) this.#monitor.noteStopped();
    this.stop();
  }

  unload(): void {
    const instance = this.#instance;
    if (instance === undefined || !instance.isIdle) {
      this.stop();
      return;
    }
    this.#wasEvicted = true;
    this.#monitor.close(() => instance.release());
    this.#successors.noteEvicted(this.#name, instance);
    this.#instance = undefined;
    this.#isOver = true;
  }

  // The following members complete InstanceOptions.

  get inspect(): InstanceOptions['inspect'] {
    return this.#monitor.inspect;
  }

  noteChild(child: AnyActorRef, number: number): void {
    this.#monitor.tracer.noteChild(child, number);
  }

  traceAttempt(child: AnyActorRef, attempt: number): AttemptTrace {
    return this.#monitor.tracer.traceAttempt(child, attempt);
  }

  get space(): Space {
    return this.#snapshots;
  }

  arrived(input: Input): void {
    if (this.unsavedMacrosteps === undefined ? this.isMacrostepOpen : !this.#joined.mayOvertake(input)) {
      this.#instance!.queue(input);
      return;
    }
    let operation: InputOperation;
    let delivered = input;
    try {
      let hasChanged = false;
      operation = this.operationOf(input, () => {
        hasChanged = true;
      });
      if (hasChanged) delivered = deliveryOf(operation, this.outgoing) as Input;
    } catch (error) {
      this.failed(error);
      return;
    }
    this.#monitor.noteArrived(input);
    this.#arrived ??= [];
    if (!this.#isOver) this.#arrived.push(delivered);
    this.outbox.report({
      kind: 'arrived',
      activation: this.number,
      incarnation: this.incarnation,
      operation,
    });
    if (this.#isPaused && operation.kind === 'outcome') this.#reportPause();
  }

  failed(error: unknown): void {
    // Defer the failure, because XState is still processing an event.
    this.scheduler.alarm(0, () => this.#isOver || this.fail('failed', error));
  }

  actionPending(promise: Promise<unknown>): void {
    this.scheduler.noteAction(this.number, promise);
  }

  listenerAdded(): void {
    if (this.#instance !== undefined) {
      // The check is deferred like any failure, so a listener that is removed immediately does no harm.
      this.scheduler.alarm(0, () => {
        const loss = this.#instance && this.lossOf(this.#instance);
        if (loss !== undefined) this.fail('failed', loss);
      });
    } else if (this.#wasEvicted) {
      this.warnOnce('listener', () => new ListenerLostError(this.key.join('/')));
    }
  }

  observed(snapshot: AnyMachineSnapshot): void {
    this.#packer.noteSnapshot(snapshot);
  }

  emitted(emitted: EventObject): void {
    this.#packer.noteEmitted(emitted);
  }

  get #name(): string {
    return `${uniqueName(this.key)}@${this.incarnation}`;
  }

  /** Ends the activation of a job that can wait without an instance. Returns false for any other actor. */
  #queueJob(input: unknown, { operation, isObserved }: DeliverTask): boolean {
    // The actor would be loaded again immediately.
    if (this.isCancelQueued || this.haltsAfterStart) return false;
    const { key: actor, acceptedMs, isRepeat, macrostepTrace: trace, scheduler } = this;
    const start = { actor, input, nowMs: scheduler.timeMs(), acceptedMs, isRepeat, isObserved, trace };
    const queued = this.#queuedJobs.queue(start, bytesOf(operation));
    if (queued === undefined) return false;
    this.#monitor.end(queued.job.name);
    this.stop();
    this.outbox.report({ kind: 'stepped', activation: this.number, state: queued.state });
    return true;
  }

  /** Returns false, and discards the macrostep, if the input has no receiver. */
  #deliver(input: Input, mode: MacrostepMode, isObserved: boolean, trace: TraceContext | undefined): boolean {
    const instance = this.#instance;
    this.#eventType = instance?.eventType(input) ?? '';
    this.timerMs = 'timer' in input ? instance?.dueMsOf(input.timer) : undefined;
    this.#customActions = instance?.customActions ?? 0;
    if (this.unsavedMacrosteps === undefined) this.#packer.reset(isObserved);
    else this.#packer.join(isObserved);
    this.#monitor.begin(input, this.#eventType, trace);
    const isIgnored = this.#eventType === CANCEL && input.path.length === 0 && this.ignores(input);
    const mayReceive = instance !== undefined && !isIgnored;
    if (mayReceive && this.#monitor.tracer.inMacrostep(() => instance.deliver(input, mode))) return true;
    // The subscribers have yet to see the result of the unsaved macrosteps.
    if (this.unsavedMacrosteps === undefined) this.#packer.reset();
    else if (instance!.functions?.root !== undefined) this.#packer.noteSnapshot(instance!.snapshot);
    this.#monitor.cancel();
    return false;
  }

  /**
   * Fits the stored snapshot to the machine, and resumes the actor if that has changed it. Otherwise, returns the
   * function that resumes the actor, because a hang in that function is not due to a deploy.
   */
  #adapt(load: Load): (() => void) | undefined {
    const loaded = prepareLoad(load, this.entry?.machine, this.#snapshots, this.deployed.data);
    if ('error' in loaded) {
      this.#refuseLoad(loaded.error);
      return undefined;
    }
    const { stored, reconciled } = loaded;
    const resume = (): void => this.#resume(stored, reconciled, load);
    if (reconciled.changes.length === 0) return resume;
    resume();
    return undefined;
  }

  #resume(
    stored: StoredSnapshot,
    { saved, changes, lostDelays, endedDelays, lacksDeclarations }: Reconciled,
    { reservations, keyGeneration, senders, settled, isObserved, retry, trace }: Load,
  ): void {
    const isChanged = changes.length > 0;
    this.retry = retry;
    try {
      this.#packer.reset(isObserved);
      this.#monitor.beginLoad(saved, trace);
      this.#instance = this.#monitor.tracer.inMacrostep(
        () => new Instance(this, { saved, reservations, keyGeneration, senders, settled }),
      );
      this.#successors.noteLoaded(this.#name, this.#instance);
      for (const type of lostDelays) this.warnOnce(type, () => new DelayLostError(this.key.join('/'), type));
      for (const type of endedDelays) this.outbox.warn(new RepetitionEndedError(this.key.join('/'), type));
      if (isChanged && this.#instance.snapshot.status === 'active')
        releaseAbandonedWatches(this.key, stored.snapshot, this.#instance.save().snapshot, this.outgoing);
    } catch (cause) {
      this.#reportUnreadable(stored, cause);
      return;
    }
    const isAdapted = isChanged || lacksDeclarations;
    const hasChanged = isAdapted || retry !== undefined || this.#instance.hasChanged;
    this.#reportState('loaded', hasChanged, { stored, isAdapted, isChanged });
  }

  #reportPause(): void {
    const instance = this.#instance;
    if (instance === undefined) return;
    // No code may start once the pause is confirmed.
    if (this.#isPaused && this.usedStarts?.hasStarting) return;
    const kind = this.#isPaused ? 'paused' : 'resumed';
    const claims = this.#isPaused ? instance.runningClaims : instance.claims;
    const mayUnload = !instance.hasUnfinishedPromises && !this.#snapshots.hasLosses;
    const hasObstacle = instance.attempts?.obstacle !== undefined;
    this.outbox.report({ kind, activation: this.number, claims, mayUnload, hasObstacle });
  }

  #reportUnreadable(stored: Pick<StoredSnapshot, 'snapshot' | 'version'>, cause: unknown): void {
    this.#refuseLoad(
      new UnreadableActorError(this.key.join('/'), stored, this.entry?.machine.version, cause),
    );
  }

  /** Strands an actor that is in memory. */
  #strand(cause: unknown): void {
    this.#reportUnreadable({ snapshot: this.#instance!.snapshot, version: this.#snapshots.version }, cause);
  }

  #refuseLoad(error: SynodError): void {
    this.#monitor.fail(this.data.redactThrown(error));
    this.stop();
    this.outbox.report({
      kind: 'unreadable',
      activation: this.number,
      error: this.deployed.data.packThrown(error),
    });
  }

  /**
   * @param load If loading has adapted the snapshot to changed code, an error leaves the actor unreadable instead of
   * failing it, so that a bad deploy can be corrected.
   */
  #reportState(kind: StateReport['kind'], hasChanged: boolean, load?: Loading): void {
    const instance = this.#instance!;
    if (instance.isMacrostepOpen) {
      const resume = (): void => {
        this.#monitor.tracer.inMacrostep(() => instance.continueMacrostep());
        this.#reportState(kind, hasChanged || instance.hasChanged, load);
      };
      this.#open = { kind, resume };
      return;
    }
    this.#checkObstacle(instance);
    this.#handledError = instance.takeHandledError();
    if (kind === 'stepped' && this.#mayJoin(instance)) {
      const { value } = instance.snapshot;
      if (this.unsavedMacrosteps === undefined) this.scheduler.saveLater(this, this.#joined.waitMs);
      this.#joined.unsaved.push({
        kind: 'joined',
        activation: this.number,
        type: this.#eventType,
        value: stateTextOf(value),
        handledError: this.#handledError,
      });
      instance.endMacrostep();
      this.#monitor.end(value);
    } else {
      this.#save(kind, hasChanged, load);
    }
  }

  /**
   * A later failure loads the actor again and repeats the macrostep, so no part of the actor may be unsaved,
   * and no action may have run. A statechart shows its subscribers every state.
   */
  #mayJoin(instance: Instance): boolean {
    if (!this.#joined.isWide || !this.cause.isResult) return false;
    if (this.retry !== undefined || this.#snapshots.hasLosses) return false;
    if (instance.unsaved !== undefined || this.#macrostepError !== undefined) return false;
    const { snapshot, functions, customActions } = instance;
    if (snapshot.status !== 'active' || functions?.refusal || customActions > this.#customActions)
      return false;
    return functions?.root !== undefined || !this.#packer.hasSnapshots;
  }

  #isChangedBy({ stored, isChanged }: Loading, saved: SavedInstance): boolean {
    if (isChanged) return true;
    // The history shows a retry by the event that it repeats or skips.
    if (this.retry !== undefined || !this.#instance!.hasChanged) return false;
    return hasAdvanced(stored.snapshot as SavedMachine, saved.snapshot as SavedMachine);
  }

  #save(kind: StateReport['kind'], hasChanged: boolean, load?: Loading): void {
    const instance = this.#instance!;
    const refusal = instance.functions?.refusal;
    const fail = (error: unknown): void => {
      // This keeps the original failure.
      if (isSynodError(error) && error.code === 'SYNOD_CANNOT_RETRY' && refusal) this.#refuseLoad(error);
      else if (load !== undefined && (load.isAdapted || refusal)) this.#reportUnreadable(load.stored, error);
      else this.fail(kind === 'stepped' ? 'threw' : 'failed', error, this.#rejection);
    };
    if (this.#macrostepError !== undefined) {
      fail(this.#macrostepError);
      return;
    }
    const { status, error, value } = instance.snapshot;
    // A macrostep that strands the actor is stored, because its result has led there.
    if ((refusal !== undefined && load !== undefined) || status === 'error') {
      fail(refusal === undefined ? error : refusal.error);
      return;
    }
    let state: State;
    let joined: readonly Report[];
    try {
      const startMs = this.scheduler.clock.now();
      const saved = this.#monitor.tracer.save(instance.save());
      const loss = status === 'active' ? this.lossOf(instance) : undefined;
      if (loss !== undefined) throw loss;
      const type = load !== undefined && this.#isChangedBy(load, saved) ? LOADED : this.#eventType;
      state = this.#packer.pack(instance, saved, type, hasChanged, !instance.isIdle);
      joined = this.#joined.noteSave(saved, this.scheduler.clock.now() - startMs);
    } catch (cause) {
      fail(cause);
      return;
    }
    state = this.#withDetails(state, instance);
    if (kind !== 'loaded') instance.endMacrostep();
    this.isAdapting = false;
    this.isFull = false;
    this.isAcknowledged = false;
    this.isAwaited = false;
    this.keyed = undefined;
    if (instance.functions !== undefined && refusal === undefined) this.warnOfChanges(instance.functions);
    this.retry = undefined;
    this.#firing = undefined;
    this.#monitor.end(value);
    this.#hasFinished = status !== 'active';
    if (this.#hasFinished) this.stop();
    for (const report of joined) this.outbox.report(report);
    const emitted = this.recorder?.takeOfMacrostep();
    if (emitted !== undefined) this.outbox.report({ kind: 'emitted', activation: this.number, ...emitted });
    this.outbox.report({ kind, activation: this.number, state });
    this.#instance?.postQueued();
  }

  /** Adds the parts of a state that only some actors have. */
  #withDetails(packed: State, instance: Instance): State {
    let state = packed;
    const attributes = this.#changedTerms?.(instance.snapshot);
    if (attributes !== undefined) state = { ...state, ...attributes };
    const capacity = instance.functions?.root?.capacity;
    const isPinnedChart = capacity === undefined && state.dueMs === ALWAYS_DUE;
    if (this.#reportsPromises || isPinnedChart)
      state = {
        ...state,
        hasPromises: instance.hasRunningPromises || instance.attempts?.hasPending === true,
      };
    if (capacity !== undefined) state = { ...state, capacity, isFull: this.isFull };
    if (isCancelled(instance.snapshot)) state = { ...state, isCancelled: true };
    if (this.remote !== undefined) state = { ...state, remote: instance.attempts!.remote };
    const ended = this.usedStarts?.takeEnded((child) => instance.attemptOf(child));
    if (ended?.length) state = { ...state, ended };
    if (this.#handledError !== undefined) state = { ...state, handledError: this.#handledError };
    return state;
  }
}
