import type { AnyActorRef, AnyMachineSnapshot, AnyStateMachine, EventObject } from 'xstate';
import type { Alarm } from '../../../../actors/core/world.ts';
import type { SynodError } from '../../../../actors/support/errors.ts';
import { CannotRetryError } from '../../api/actor-errors.ts';
import {
  ChildLostError,
  DelayLostError,
  ListenerLostError,
  NotExportedError,
  RefusedLoadError,
  UncaughtError,
  UnreadableActorError,
} from '../../api/errors.ts';
import type { Outgoing } from '../../api/remote-actor.ts';
import type { AttemptTrace } from '../../api/retry/attempt-host.ts';
import { ATTEMPT_ENDED } from '../../api/retry/attempt-host.ts';
import type { SavedInstance } from '../../data/saved-machine.ts';
import { fromStored, type StoredSnapshot, snapshotPath, toStored } from '../../data/stored-snapshot.ts';
import { DATA_BYTES_MAX, EVENT, type PackOptions, type UserData } from '../../data/user-data.ts';
import { INIT, isOutcome, isSnapshotOfChild } from '../../messages/child-events.ts';
import type { Load, Origin, Report, State } from '../../messages/executor-messages.ts';
import { type InspectionSender, inspectedActorOf } from '../../messages/inspection-channel.ts';
import {
  type ActorKey,
  type InputOperation,
  isInput,
  isInvocationPath,
  type MachineOperation,
  partiesOf,
  sourceOf,
  uniqueName,
} from '../../messages/operations.ts';
import { stateTextOf } from '../../messages/summary.ts';
import { type TraceContext, withTrace } from '../../messages/trace-context.ts';
import type { DeployedVersions } from '../definitions/deployed-versions.ts';
import type { LogicLocator } from '../definitions/logic-locator.ts';
import type { PureEvents } from '../definitions/pure-events.ts';
import type { Input, StepMode } from '../instance/family.ts';
import { Instance, type InstanceOptions } from '../instance/instance.ts';
import type { Successors } from '../instance/successors.ts';
import type { UserCode } from '../module/machines-module.ts';
import { ActivationInspector } from '../monitoring/activation-inspector.ts';
import { ActivationTracer } from '../monitoring/activation-tracer.ts';
import { type MonitorHost, StepMonitor } from '../monitoring/step-monitor.ts';
import type { ExecutorTracing } from '../monitoring/tracing/executor-tracing.ts';
import { releaseAbandonedWatches } from '../reconcile/abandoned-watches.ts';
import { type Reconciled, reconcile } from '../reconcile/reconcile.ts';
import { forRetry, hasInvocations, withoutError } from '../reconcile/resumption.ts';

/**
 * The size limit for snapshots of in-memory actors. They are not stored, but must fit into a frame to reach
 * callers.
 */
const IN_MEMORY_BYTES_MAX = 60 * 1024 * 1024;
const EMITTED: PackOptions = { ...EVENT, isTolerant: true };
const NO_NOTIFICATIONS: State[3] = [];

/** A machine that the user's module exports. */
export interface MachineEntry {
  readonly machine: AnyStateMachine;
  readonly pureEvents: PureEvents;
  /** The topics of the warnings already emitted for this machine. */
  readonly warned: Set<string>;
}

/** The services that an executor provides to its activations. */
export interface ActivationHost extends Outgoing, MonitorHost {
  readonly code: UserCode;
  readonly logic: LogicLocator;
  readonly data: UserData;
  readonly versions: DeployedVersions;
  readonly successors: Successors;
  readonly tracing: ExecutorTracing;
  readonly inspection: InspectionSender | undefined;
  readonly isDurable: boolean;
  readonly alarm: Alarm;
  readonly timeMs: () => number;
  machineNamed(name: string): MachineEntry | undefined;
  /** Runs code that strands the actor, instead of failing it, if the code hangs or crashes the thread. */
  adapt<Result>(activation: number, run: () => Result): Result;
  report(report: Report): void;
  warn(warning: SynodError): void;
}

/** An unpacked operation. */
export type Delivery = Input | { readonly input: unknown };

type Observation = { readonly snapshot: AnyMachineSnapshot } | { readonly emitted: EventObject };

/**
 * An actor that is loaded on an executor. Runs tasks as steps of the actor's instance, and reports the
 * results.
 */
export class Activation implements InstanceOptions {
  readonly number: number;
  readonly key: ActorKey;
  readonly incarnation: string;
  readonly #host: ActivationHost;
  readonly #entry: MachineEntry | undefined;
  readonly #monitor: StepMonitor;
  readonly #tracer: ActivationTracer;
  #instance: Instance | undefined;
  /** Undefined until the system has an observer. */
  #inspector: ActivationInspector | undefined;
  /** Inputs that were reported to the shard. The shard delivers them back in the same order. */
  #arrived: Input[] | undefined;
  /** Collects snapshots and emitted events during a step. Undefined unless the actor has subscribers. */
  #observations: Observation[] | undefined;
  /**
   * The last saved state before packing, kept only if packing lost values, so that a supervised restart
   * preserves them.
   */
  #unpacked: StoredSnapshot | undefined;
  /** The version that snapshots are saved with. */
  #version: string | undefined;
  #eventType = INIT;
  /** The overdue timer whose step is running or has thrown. */
  #firing: Input | undefined;
  #isOver = false;
  #hasFinished = false;
  #wasEvicted = false;

  constructor(number: number, { key, incarnation }: Load, host: ActivationHost) {
    this.number = number;
    this.key = key;
    this.incarnation = incarnation;
    this.#host = host;
    this.#monitor = new StepMonitor(key, host);
    this.#tracer = new ActivationTracer(key, host.tracing);
    this.#entry = host.machineNamed(key[0]);
    this.#version = this.#entry?.machine.version;
    this.#attachInspector();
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

  /** Whether a promise is pending anywhere in the actor, or its outcome has not been processed yet. */
  get hasRunningPromises(): boolean {
    if (this.#instance === undefined) return false;
    const hasOutcome = this.#arrived?.some((input) => 'event' in input && isOutcome(input.event));
    return hasOutcome === true || this.#instance.hasRunningPromises;
  }

  /** The trace of the current or last step. */
  get stepTrace(): TraceContext | undefined {
    return this.#tracer.stepTrace;
  }

  get held(): Instance['held'] {
    return this.#instance?.held ?? 'none';
  }

  /** Reports the actor's current state to an observer that has just attached. */
  announce(): void {
    if (!this.#attachInspector() && this.#host.inspection?.isOn) this.#inspector?.announce();
  }

  /** Resumes the actor from its snapshot, if it has one. */
  load(load: Load, previous: Activation | undefined): void {
    if (previous !== undefined) this.#unpacked = previous.#unpacked;
    if (load.snapshot === undefined && this.#entry !== undefined) return;
    const resumeUnchanged = this.#host.adapt(this.number, () => this.#adapt(load));
    resumeUnchanged?.();
  }

  /**
   * Returns the unpacked input or event of an operation.
   * @throws Error if a codec is missing or throws.
   */
  unpack(operation: MachineOperation, origin: Origin): Delivery {
    const { data } = this.#host;
    if (origin === 'live') return this.#arrived!.shift()!;
    if (operation[0] === 'start') return { input: data.unpack(operation[3]) };
    const [kind, , , bytes, path, source] = operation;
    // An in-memory actor's input that could not be packed is mapped to timer 0, which never exists, so it is
    // skipped.
    if (kind === 'timer' || (bytes === undefined && typeof source === 'number'))
      return { path, timer: kind === 'timer' ? source : 0 };
    const parties = isInput(operation) ? partiesOf(operation) : undefined;
    return { path, event: data.eventOf(operation), child: parties?.sender, receiver: parties?.receiver };
  }

  /**
   * Returns whether the step has no side effects other than starting children. Such a step may run before its
   * input is on disk.
   */
  isPure(delivery: Delivery): boolean {
    if ('input' in delivery) return this.#entry!.pureEvents.has(INIT);
    const type = this.hasActiveChildren ? undefined : this.#instance?.rootEventType(delivery);
    return type !== undefined && this.#entry!.pureEvents.has(type);
  }

  /** Returns whether the root machine has no transition for an event. */
  ignores(delivery: Delivery): boolean {
    return 'event' in delivery && this.#instance?.snapshot.can(delivery.event) === false;
  }

  /**
   * Runs a step, after which the caller must call {@link finishStep}. If there is no receiver, reports
   * `skipped` and returns false instead.
   */
  step(delivery: Delivery, mode: StepMode, isObserved: boolean, trace?: TraceContext): boolean {
    this.#observations = isObserved ? [] : undefined;
    this.#attachInspector();
    this.#monitor.begin(delivery, this.#instance);
    if ('input' in delivery && this.#instance === undefined) {
      this.#tracer.beginStep(INIT, trace);
      this.#instance = this.#tracer.inStep(() => new Instance(this, delivery, mode));
      return true;
    }
    if (!('input' in delivery)) {
      this.#eventType = this.#instance?.eventType(delivery) ?? '';
      if (this.#deliver(delivery, mode, trace)) return true;
    }
    this.#observations = undefined;
    this.#monitor.cancel();
    this.#instance?.endStep();
    this.#host.report(['skipped', this.number]);
    return false;
  }

  setChildFloor(floor: number): void {
    this.#instance?.setChildFloor(floor);
  }

  timersDueBefore(timeMs: number): Input[] {
    return this.#instance?.timersDueBefore(timeMs) ?? [];
  }

  /** Fires a timer that has no mailbox entry, unless an earlier step has cancelled it. */
  fire(timer: Input, isObserved: boolean): void {
    this.#observations = isObserved ? [] : undefined;
    this.#eventType = this.#instance!.eventType(timer) ?? '';
    this.#firing = timer;
    this.#attachInspector();
    this.#monitor.begin(timer, this.#instance);
    if (this.#deliver(timer, 'normal', undefined)) this.#reportState('fired', true);
    else this.#monitor.cancel();
    this.#firing = undefined;
    this.#observations = undefined;
  }

  /** Notes that the step waits for the journal before {@link startHeld} continues it. */
  suspendStep(): void {
    this.#monitor.suspend();
  }

  finishStep(): void {
    this.#reportState('stepped', true);
  }

  startHeld(isPartOfStep: boolean): void {
    if (isPartOfStep) this.#monitor.resume();
    const start = () => this.#instance?.startHeld(isPartOfStep);
    if (isPartOfStep) this.#tracer.inStep(start);
    else this.#host.tracing.run(undefined, start);
  }

  /** Starts the attempt that was waiting for this permit. */
  grant(ticket: string): void {
    this.#instance?.grant(ticket);
  }

  /** Stops the actor and reports the error. `kind` is `threw` if the error occurred during a delivery. */
  fail(kind: 'threw' | 'failed', error: unknown): void {
    const lastChild = this.#instance?.lastChild ?? 0;
    const reservations = this.#instance?.reservations;
    const bytes = this.#host.data.packThrown(error);
    const timer = this.#firing && withTrace(this.#operationOf(this.#firing), this.stepTrace);
    const failedStart = this.#eventType === INIT ? this.#packFailedStart() : undefined;
    this.#monitor.end();
    this.#tracer.failStep(error);
    this.#inspector?.end({ status: 'error', error });
    this.stop();
    this.#host.report([kind, this.number, bytes, lastChild, reservations, timer, failedStart]);
  }

  /** Aborts the actor's promises and runs its cleanups. Any resulting state changes are not saved. */
  stop(): void {
    const instance = this.#instance;
    this.#inspector?.close();
    this.#instance = undefined;
    this.#observations = undefined;
    this.#isOver = true;
    try {
      this.#host.tracing.run(undefined, () => instance?.stop());
    } catch (error) {
      this.#host.warn(new UncaughtError(error));
    }
    this.#tracer.release();
  }

  /** Stops the actor because its system closes. An in-memory actor never resumes. */
  shutDown(): void {
    if (!this.#host.isDurable) this.#inspector?.end({ status: 'stopped' });
    this.stop();
  }

  unload(): void {
    this.#inspector?.close();
    if (this.#instance?.isIdle === false) this.stop();
    this.#wasEvicted = this.#instance !== undefined;
    this.#instance?.release();
    if (this.#instance !== undefined) this.#host.successors.noteEvicted(this.#name, this.#instance);
    this.#tracer.release();
    this.#instance = undefined;
    this.#isOver = true;
  }

  // The following members implement InstanceOptions.

  get machine(): AnyStateMachine {
    return this.#entry!.machine;
  }

  get inspect(): InstanceOptions['inspect'] {
    return this.#inspector?.note;
  }

  get logic(): LogicLocator {
    return this.#host.logic;
  }

  get outgoing(): Outgoing {
    return this.#host;
  }

  get alarm(): Alarm {
    return this.#host.alarm;
  }

  get timeMs(): () => number {
    return this.#host.timeMs;
  }

  exportNameOf(machine: AnyStateMachine): string | undefined {
    return this.#host.versions.nameOf(machine);
  }

  noteChild(child: AnyActorRef, number: number): void {
    this.#tracer.noteChild(child, number);
  }

  traceAttempt(child: AnyActorRef, attempt: number): AttemptTrace {
    return this.#tracer.traceAttempt(child, attempt);
  }

  arrived(input: Input): void {
    let operation: InputOperation;
    try {
      operation = withTrace(this.#operationOf(input), this.#tracer.traceOfArrived(input));
    } catch (error) {
      this.failed(error);
      return;
    }
    this.#monitor.noteArrived(input);
    this.#arrived ??= [];
    if (!this.#isOver) this.#arrived.push(input);
    this.#host.report(['arrived', this.number, this.incarnation, operation]);
  }

  failed(error: unknown): void {
    // Defer the failure, because XState is still processing an event.
    this.#host.alarm(0, () => this.#isOver || this.fail('failed', error));
  }

  listenerAdded(): void {
    if (this.#instance !== undefined) {
      if (this.#checkUnsaved(this.#instance)) this.#host.report(['pinned', this.number]);
    } else if (this.#wasEvicted) {
      this.#warnOnce('listener', () => new ListenerLostError(this.key.join('/')));
    }
  }

  observed(snapshot: AnyMachineSnapshot): void {
    this.#observations?.push({ snapshot });
  }

  emitted(emitted: EventObject): void {
    this.#observations?.push({ emitted });
  }

  logged(values: readonly unknown[]): void {
    console.log(`${this.key.join('/')}:`, ...values);
  }

  get #name(): string {
    return `${uniqueName(this.key)}@${this.incarnation}`;
  }

  /** Starts reporting to the system's observers, if there are any. Returns whether this call has started it. */
  #attachInspector(): boolean {
    const { inspection } = this.#host;
    if (this.#inspector !== undefined || !inspection?.isOn || this.#isOver) return false;
    const identity = inspectedActorOf(this.key, this.incarnation);
    this.#inspector = new ActivationInspector(inspection, identity, () => this.#instance);
    this.#inspector.announce();
    return true;
  }

  /** A step without a receiver has no span, because a span is exported only when it ends. */
  #deliver(input: Input, mode: StepMode, trace: TraceContext | undefined): boolean {
    const instance = this.#instance;
    if (instance === undefined) return false;
    if (this.#inspector !== undefined) this.#inspector.source = input.between?.sender;
    this.#tracer.beginStep(this.#eventType, trace ?? this.#storedTraceOf(input, instance));
    if (this.#tracer.inStep(() => instance.deliver(input, mode))) return true;
    this.#tracer.beginStep(this.#eventType, undefined);
    return false;
  }

  /** An overdue timer has no operation, and a response has no trace if its sender had none. */
  #storedTraceOf(input: Input, instance: Instance): TraceContext | undefined {
    if ('timer' in input) return this.#tracer.traceOfTimer(input.timer);
    return isInvocationPath(input.path)
      ? this.#tracer.traceOfChild(instance.receiverAt(input.path))
      : undefined;
  }

  /**
   * Fits the stored snapshot to the machine, and resumes the actor if that has changed it. Otherwise, returns the
   * function that resumes the actor, because a hang in that function is not due to a deploy.
   */
  #adapt(load: Load): (() => void) | undefined {
    const { snapshot, lastChild, refusal, retry } = load;
    let stored: StoredSnapshot = { snapshot: undefined, version: undefined, timers: [] };
    let reconciled: Reconciled;
    const refuse = (): void => {
      if (refusal !== undefined) throw new RefusedLoadError(refusal);
    };
    try {
      if (refusal?.of === 'decoding') refuse();
      if (snapshot !== undefined) stored = this.#unpacked ?? fromStored(this.#host.data.unpack(snapshot));
      const resumable = withoutError(stored);
      if (this.#entry === undefined) throw new NotExportedError(this.key[0]);
      const { code, versions } = this.#host;
      if (versions.ageOf(this.key[0], stored.version, this.machine.version) === 'newer')
        this.#version = stored.version;
      reconciled = reconcile(
        { ...resumable, lastChild: Math.max(lastChild, stored.lastChild ?? 0) },
        {
          name: this.key[0],
          code,
          versions,
          logic: this.logic,
          nowMs: this.timeMs(),
          beforeAdapting: refuse,
        },
      );
      if (resumable !== stored && hasInvocations(this.machine, reconciled.saved)) {
        this.#refuseLoad(new CannotRetryError(`${this.key[0]} '${this.key[1]}'`, 'noInput'));
        return undefined;
      }
      if (retry !== undefined) {
        const saved = forRetry(reconciled.saved, retry, (input) => this.#host.data.eventOf(input, true));
        reconciled = { ...reconciled, saved };
      }
    } catch (cause) {
      this.#reportUnreadable(stored, cause);
      return undefined;
    }
    const resume = (): void => this.#resume(stored, reconciled, load);
    if (reconciled.changes.length === 0) return resume;
    resume();
    return undefined;
  }

  #resume(
    stored: StoredSnapshot,
    { saved, changes, lostDelays, isLegacy }: Reconciled,
    { reservations, senders, isObserved, retry, trace }: Load,
  ): void {
    const isChanged = changes.length > 0;
    try {
      this.#observations = isObserved ? [] : undefined;
      this.#tracer.restore(saved);
      if (this.#inspector !== undefined) this.#inspector.isResuming = true;
      this.#tracer.beginStep('synod.retry', trace);
      this.#instance = this.#tracer.inStep(() => new Instance(this, { saved, reservations, senders }));
      this.#host.successors.noteLoaded(this.#name, this.#instance);
      for (const type of lostDelays) this.#warnOnce(type, () => new DelayLostError(this.key.join('/'), type));
      if (isChanged && this.#instance.snapshot.status === 'active')
        releaseAbandonedWatches(this.key, stored.snapshot, this.#instance.save().snapshot, this.#host);
    } catch (cause) {
      this.#reportUnreadable(stored, cause);
      return;
    }
    const isAdapted = isChanged || isLegacy;
    const hasChanged = isAdapted || retry !== undefined || this.#instance.hasChanged;
    this.#reportState('loaded', hasChanged, isAdapted ? stored : undefined);
  }

  #operationOf(input: Input): InputOperation {
    const { data, isDurable } = this.#host;
    if ('timer' in input) return ['timer', ...this.key, data.tryPack(input.delayed), input.path, input.timer];
    const { event, path, child: sender, receiver } = input;
    // Do not check child snapshots for data loss: an observable's snapshot contains its subscription, which
    // XState does not persist either.
    const isChecked = isDurable && !isSnapshotOfChild(event);
    const bytes = isChecked ? data.pack(this.key, event, EVENT) : data.tryPack(event);
    const kind =
      isOutcome(event) || isSnapshotOfChild(event) || event.type === ATTEMPT_ENDED ? 'outcome' : 'input';
    return [kind, ...this.key, bytes, path, sourceOf({ sender, receiver })];
  }

  #reportUnreadable(stored: StoredSnapshot, cause: unknown): void {
    this.#refuseLoad(
      new UnreadableActorError(this.key.join('/'), stored, this.#entry?.machine.version, cause),
    );
  }

  #refuseLoad(error: SynodError): void {
    this.#tracer.failStep(error);
    this.#inspector?.end({ status: 'error', error });
    this.stop();
    this.#host.report(['unreadable', this.number, this.#host.data.packThrown(error)]);
  }

  /**
   * @param reconciled The stored snapshot, if loading has adapted it to changed code. An error then leaves the
   * actor unreadable instead of failing it, so that a bad deploy can be corrected.
   */
  #reportState(kind: 'loaded' | 'stepped' | 'fired', hasChanged: boolean, reconciled?: StoredSnapshot): void {
    const instance = this.#instance!;
    const failure = kind === 'stepped' ? 'threw' : 'failed';
    const { status, error, output, value } = instance.snapshot;
    if (status === 'error') {
      if (reconciled === undefined) this.fail(failure, error);
      else this.#reportUnreadable(reconciled, error);
      return;
    }
    let state: State;
    try {
      const saved = this.#tracer.save(instance.save());
      const isActive = status === 'active';
      const staysInMemory = this.#checkUnsaved(instance) || !instance.isIdle;
      const notifications = this.#packObservations(instance);
      state = [
        hasChanged ? this.#packSnapshot(saved) : undefined,
        !isActive ? undefined : staysInMemory ? 0 : nextDueMs(saved),
        isActive ? undefined : (this.#host.data.tryPack(output) ?? this.#host.data.tryPack(undefined)),
        notifications,
        this.#eventType,
        stateTextOf(value),
      ];
      const { claims } = instance;
      const hasLosses = this.#unpacked !== undefined;
      if ((claims !== undefined || hasLosses) && isActive)
        state = [state[0], state[1], state[2], state[3], state[4], state[5], claims, hasLosses];
    } catch (cause) {
      if (reconciled === undefined) this.fail(failure, cause);
      else this.#reportUnreadable(reconciled, cause);
      return;
    }
    if (kind !== 'loaded') instance.endStep();
    this.#monitor.end();
    this.#tracer.endStep(value);
    this.#inspector?.flush();
    this.#hasFinished = status !== 'active';
    if (this.#hasFinished) this.stop();
    this.#host.report([kind, this.number, state]);
    this.#instance?.postQueued();
  }

  /** Returns whether evicting the actor would lose a part of it. If so, warns that a restart will lose that part. */
  #checkUnsaved({ unsaved }: Instance): boolean {
    if (unsaved === undefined || !this.#host.isDurable) return false;
    const { kind, name } = unsaved;
    this.#warnOnce(kind, () =>
      kind === 'listener' ? new ListenerLostError(name) : new ChildLostError(name, kind),
    );
    return true;
  }

  #warnOnce(topic: string, warning: () => SynodError): void {
    const { warned } = this.#entry!;
    if (!warned.has(topic)) this.#host.warn(warning());
    warned.add(topic);
  }

  #packSnapshot(saved: SavedInstance, isLast = true): Uint8Array {
    const { data, isDurable } = this.#host;
    const version = this.#version;
    let hasLosses = false;
    const bytes = data.pack(this.key, toStored(saved, version), {
      pathOf: snapshotPath,
      isTolerant: !isDurable || !isLast,
      bytesMax: isDurable ? DATA_BYTES_MAX : IN_MEMORY_BYTES_MAX,
      onLoss: () => {
        hasLosses = true;
      },
    });
    if (isLast) this.#unpacked = hasLosses ? { ...saved, version } : undefined;
    return bytes;
  }

  /** Packs the initial state of a machine whose entry action has thrown. A context factory that throws leaves none. */
  #packFailedStart(): Uint8Array | undefined {
    const instance = this.#instance;
    if (instance?.snapshot.value === undefined) return undefined;
    try {
      // The error is stored separately, and may be impossible to store with the snapshot.
      return this.#packSnapshot(instance.save({ ...instance.snapshot, error: undefined }), false);
    } catch {
      // The actor fails either way, and its own error is the one to report.
      return undefined;
    }
  }

  #packObservations(instance: Instance): State[3] {
    const observations = this.#observations;
    this.#observations = undefined;
    if (observations === undefined) return NO_NOTIFICATIONS;
    return observations.map((observation) => {
      if ('emitted' in observation)
        return ['emitted', this.#host.data.pack(this.key, observation.emitted, EMITTED)];
      const isLast = observation.snapshot === instance.snapshot;
      return [
        'snapshot',
        isLast ? undefined : this.#packSnapshot(instance.save(observation.snapshot), false),
      ];
    });
  }
}

/**
 * Returns the due time of the earliest timer as a positive integer, so that it can be part of a journal key.
 */
function nextDueMs({ timers }: SavedInstance): number | undefined {
  const dueMs = timers.reduce((earliest, timer) => Math.min(earliest, timer.dueMs), Number.POSITIVE_INFINITY);
  return dueMs > Number.MAX_SAFE_INTEGER ? undefined : Math.max(1, Math.ceil(dueMs));
}
