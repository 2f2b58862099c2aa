import type { AnyActorRef, AnyActorScope, AnyMachineSnapshot, EventObject } from 'xstate';
import { logicOf, parentOf } from '../../../../actors/xstate/actors.ts';
import { CANCEL } from '../../../../actors/xstate/machines.ts';
import { endingOf, isOutcome } from '../../messages/child-events.ts';
import type { Capacity } from '../../messages/executor-messages.ts';
import { CancelledError } from '../actor-errors.ts';
import { actorOf, referenceOf } from '../addressing.ts';
import { UpgradePendingError } from '../errors.ts';
import { gates, idempotencyKey } from '../gated-machine.ts';
import type { RetryProgress } from '../retry/with-retry.ts';
import type { Call } from './call.ts';
import { Cancellation } from './cancellation.ts';
import {
  ADVANCE,
  CANCELLED,
  DUE,
  FAILURE,
  type FunctionCode,
  isCancellation,
  previousOf,
  type StepsDefinition,
} from './definition.ts';
import { StepsChangedError, UnrepeatableStepError } from './errors.ts';
import type { Environment } from './execution.ts';
import type { HostedRun, StepsHost } from './host.ts';
import { PLAIN_HOST } from './plain-host.ts';
import { type Difference, Progress } from './progress.ts';
import { Room } from './room.ts';
import { BadStepError } from './scope.ts';
import { type DueEvent, StepChildren } from './step-children.ts';
import { isOpenEnded, type Result, StepLog } from './step-log.ts';
import type { StepName, Steps, StepsContext } from './types.ts';
import { UnreceivedEvents } from './unreceived-events.ts';

/** An earlier release turns further unreceived events into dead letters. A function must wait before it gets the next. */
const EARLIER_EVENTS_MAX = 1000;

const REFUSALS = [StepsChangedError, UnrepeatableStepError, UpgradePendingError];

type Running = readonly [child: string, key: string];

const RUN = Symbol.for('synod.stepsRun');

/** Identifies the code that has last run a function. Earlier releases stored no signature. */
type CodeLabel = { readonly [Key in 'version' | 'signature']?: FunctionCode[Key] | undefined };
export type FunctionSnapshot = AnyMachineSnapshot & CodeLabel;

export function codeLabelOf({ version, signature }: CodeLabel): CodeLabel {
  return { version, signature };
}

/** Returns the run of an actor that has started a durable function. */
export function runOf(actor: AnyActorRef): Run | undefined {
  return (actor as { [RUN]?: Run })[RUN];
}

/**
 * Connects an XState actor to an execution of its function. A transition adds a result or an event to the log. The
 * function then continues in promise jobs, and a second transition starts what it has asked for. In an actor system, both
 * belong to one step, so no snapshot between them is stored, unless the actor is stranded there.
 */
export class Run implements HostedRun {
  readonly #scope: AnyActorScope;
  readonly #host: StepsHost;
  readonly #environment: Environment;
  readonly #log: StepLog;
  readonly #progress: Progress;
  readonly #children: StepChildren;
  readonly #room: Room;
  readonly #events: UnreceivedEvents;
  readonly #cancellation: Cancellation;
  /** Set while the function is catching up. */
  #work: Generator<void, void> | undefined;
  /** An error that ends the actor, and that the function cannot catch. */
  #fatal: { readonly error: unknown } | undefined;
  #status: 'active' | 'ended' | 'failed' | 'stranded' = 'active';
  /** Whether only the calls in `Execution.changed` can differ from the children and timers. */
  #isInSync = false;
  /** What has woken the function. */
  #cause: 'start' | 'event' | 'result' | 'failure' = 'start';

  constructor(definition: StepsDefinition, snapshot: FunctionSnapshot, scope: AnyActorScope) {
    const { self, system } = scope;
    const context = snapshot.context as StepsContext;
    const gate = gates.get(system);
    const host = gate?.functions ?? PLAIN_HOST;
    const reference = gate?.addressOf(self) ?? (parentOf(self) ? self : referenceOf(self));
    this.#scope = scope;
    this.#host = host;
    this.#environment = {
      definition,
      isStrict: host.strictDeploys,
      isRetried: host.retry !== undefined,
      key: host.key,
      input: context.input,
      services: definition.services ?? host.services,
      self: reference as Steps['self'],
      actorOf: (machine, id) => actorOf(self, machine, id),
      copy: (value, subject) => host.copy(value, subject),
    };
    this.#log = new StepLog(context);
    if (context.cancelledAt !== undefined) host.hasCancelled = true;
    this.#room = new Room(host, this.#log, String(reference.id));
    this.#events = new UnreceivedEvents(context.events, self, host, this.#room);
    this.#children = new StepChildren(
      snapshot.children as Record<string, AnyActorRef>,
      scope,
      host,
      this.#environment,
    );
    const parts = {
      environment: this.#environment,
      log: this.#log,
      room: this.#room,
      children: this.#children,
    };
    this.#progress = new Progress({ ...parts, self, host, earlierCode: snapshot.signature }, this);
    this.#cancellation = new Cancellation(context.cancelledAt, this.#log, this.#children, this.#progress);
    Object.assign(self, { [RUN]: this });
    host.noteRun(self, this);
  }

  get previous(): FunctionCode | undefined {
    return previousOf(logicOf(this.#scope.self), this.#environment.definition.version);
  }

  get capacity(): Capacity {
    return this.#events.capacityFor(this.#progress.receivers);
  }

  /** Runs the function from its start. */
  start(): void {
    this.#begin(this.#load());
  }

  transition(snapshot: AnyMachineSnapshot, event: EventObject): AnyMachineSnapshot {
    if (event.type === 'xstate.stop') {
      this.#close('ended');
      return { ...snapshot, status: 'stopped', children: {} } as AnyMachineSnapshot;
    }
    if (event.type !== ADVANCE.type) this.#accept(event);
    // A function that the event does not wake needs no second transition.
    if (this.#work === undefined && !this.#isOver) this.#advance();
    const { input, definition } = this.#environment;
    const patches = this.#log.answers.items;
    const cancelledAt = this.#cancellation.requestedAt;
    const { state } = this.#progress.execution.published ?? (snapshot.context as StepsContext);
    const next = {
      ...snapshot,
      ...codeLabelOf(definition),
      value: this.#progress.currentName ?? snapshot.value,
      context: {
        input,
        steps: this.#log.steps,
        events: this.#events.list,
        ...(state !== undefined && { state }),
        ...(patches.length > 0 && { patches }),
        ...(cancelledAt !== undefined && { cancelledAt }),
      },
      children: this.#children.listed,
    };
    return (this.#status === 'ended' ? { ...next, ...this.#ending() } : next) as AnyMachineSnapshot;
  }

  /** A cancellation is an error for the state that has invoked the function, but no failure of an actor. */
  #ending(): object {
    const { status, output } = this.#progress.execution.end!;
    if (status === 'done') return { status, value: 'done', output };
    if (parentOf(this.#scope.self) === undefined) return { status: 'done', value: CANCELLED };
    return { status, value: CANCELLED, error: new CancelledError(`the function '${this.#scope.self.id}'`) };
  }

  /** See {@link Progress.replay}. Returns undefined while the function is busy. */
  *replay(): Generator<void, Difference | undefined> {
    return this.#work === undefined && this.#fatal === undefined ? yield* this.#progress.replay() : undefined;
  }

  strayed(): void {
    if (this.#isOver) return;
    this.#fatal ??= { error: new BadStepError('the function', 'foreign') };
    this.#scope.self.send(ADVANCE);
  }

  stranded(): void {
    this.#status = 'stranded';
  }

  get #isOver(): boolean {
    return this.#status !== 'active';
  }

  get #nowMs(): number {
    return Math.floor(this.#host.timeMs(this.#scope.self));
  }

  #accept(event: EventObject): void {
    this.#cause = 'result';
    if (isOutcome(event)) {
      // The result of a step is a copy already, and the function receives a copy of any result.
      const { status, output, error } = endingOf(event);
      const step = this.#log.get(this.#log.running.get(event.actorId) ?? '');
      const result: Result = status === 'done' ? { status, output } : this.#failureOf(step, error);
      if (step !== undefined) this.#end(event.actorId, this.#room.addResult(step, result));
    } else if (event.type === DUE) {
      const { child, isEarly } = event as DueEvent;
      if (child === FAILURE) this.#cause = 'failure';
      const isEnd = !(isEarly || child === FAILURE || this.#postpones(child));
      this.#isInSync &&= isEnd;
      if (isEnd) this.#end(child, { status: 'done' });
      else this.#children.stop(child);
    } else {
      // The results of a cancellation must be stored before an error of the cleanup fails the actor.
      if (event.type !== CANCEL) this.#cause = 'event';
      this.#events.add(event);
    }
    if (this.#work === undefined && !this.#isOver) this.#begin(this.#continue());
  }

  #postpones(child: string): boolean {
    return this.#events.list.length > 0 && this.#progress.postpones(child);
  }

  #failureOf(step: StepName | undefined, error: unknown): Result {
    return {
      status: 'error',
      error: step && this.#host.copyThrown(error, `the error of ${step.kind} '${step.name}'`),
    };
  }

  /** Stores the result of the step that has this child or timer, if it is still running. */
  #end(child: string, result: Result): void {
    const key = this.#log.running.get(child);
    if (key === undefined) return;
    const actor = this.#children.get(child);
    const progress: RetryProgress | undefined = actor?.getSnapshot().retry;
    const hasFailed = result.status === 'error' && progress !== undefined;
    const keyed = hasFailed && {
      idempotencyKey: this.#log.get(key)!.idempotencyKey ?? idempotencyKey(actor!),
    };
    const retried = progress !== undefined &&
      progress.attempt > 1 && { attempts: progress.attempt, lastError: progress.lastError! };
    const ending = { ...result, ...retried, ...keyed };
    if (this.#cancellation.holds(key, ending, actor?.getSnapshot().isInDoubt === true)) return;
    this.#progress.execution.store(key, { ...result, endedAt: this.#nowMs, ...retried, ...keyed });
    this.#children.stop(child);
  }

  /** Drives some work, and advances the actor afterwards unless the work is finished immediately. */
  #begin(work: Generator<void, void>): void {
    this.#work = work;
    const resume = (): void => {
      if (!this.#isOver && this.#resume()) this.#host.afterJobs(resume);
      else if (this.#isOver) return;
      else if (this.#needsAdvance()) this.#scope.self.send(ADVANCE);
      else this.#supplyCode(this.#unsynced());
    };
    if (this.#resume()) this.#host.afterJobs(resume);
  }

  /** Returns whether the work has to wait for promise jobs. */
  #resume(): boolean {
    try {
      if (!this.#work!.next().done && !this.#isOver) return true;
    } catch (error) {
      const isRefusal = REFUSALS.some((kind) => error instanceof kind);
      if (isRefusal && this.#host.refuse(error)) this.#status = 'stranded';
      else this.#fatal ??= { error };
    }
    this.#work = undefined;
    return false;
  }

  /** A load that changes nothing must not count as a step. */
  #needsAdvance(): boolean {
    const { value, context, signature } = this.#scope.self.getSnapshot();
    const log = this.#log;
    const { end, waiting, published = context } = this.#progress.execution;
    if (published.state !== context.state) return true;
    if (this.#fatal !== undefined || end !== undefined || this.#progress.currentName !== value) return true;
    if (signature !== this.#environment.definition.signature || this.#events.hasExcess) return true;
    const patches = log.answers.items;
    if (log.steps !== context.steps || this.#events.list !== context.events) return true;
    if (patches.length > 0 && patches !== context.patches) return true;
    if (this.#cancellation.requestedAt !== context.cancelledAt) return true;
    const isOutOfStep = ([child, key]: Running): boolean =>
      waiting.has(key)
        ? !this.#children.has(child) && !isOpenEnded(log.get(key)!) && !log.get(key)!.outcome
        : !this.#progress.isUnreached(key);
    return this.#unsynced().some(isOutOfStep) || this.#orphans().length > 0;
  }

  /** Returns the running steps whose children or timers may have to start or stop, in the order of their calls. */
  #unsynced(): Running[] {
    const [log, { end, changed }] = [this.#log, this.#progress.execution];
    if (!this.#isInSync || end !== undefined) return [...log.running];
    const running = [...changed].filter((key) => log.get(key)?.status === 'running');
    return running.map((key) => [log.get(key)!.child!, key]);
  }

  /** Returns the children and timers whose steps are no longer running. */
  #orphans(): string[] {
    return this.#isInSync ? [] : this.#children.ids.filter((child) => !this.#log.running.has(child));
  }

  /** Brings the function up to date with the stored steps, which other code may have written. */
  *#load(): Generator<void, void> {
    // After a failure that was not the function's, `retry({ skip: true })` has ended these children without a result.
    for (const [id, child] of Object.entries(this.#children.listed)) {
      const { status, hasResult } = child.getSnapshot();
      if (status === 'done' && !hasResult) this.#end(id, { status });
    }
    yield* this.#continue(true);
  }

  *#continue(isLoading = false): Generator<void, void> {
    // One event at a time, because the winner of a race may abort another `receive`.
    do yield* this.#progress.continue(isLoading);
    while (this.#progress.execution.end === undefined && (this.#passCancellation() || this.#passEvent()));
    if (this.#events.list.length >= EARLIER_EVENTS_MAX) this.#host.useFeature('manyEvents');
  }

  /** Returns whether a cancellation has produced results. */
  #passCancellation(): boolean {
    if (this.#events.hasCancel) {
      this.#host.useFeature('cancel');
      this.#events.removeCancels();
      this.#cancellation.requestedAt ??= this.#nowMs;
    }
    if (this.#cancellation.requestedAt === undefined) return false;
    this.#host.hasCancelled = true;
    return this.#cancellation.advance(() => this.#nowMs);
  }

  /** Completes the `receive` that matches the oldest event, if any. */
  #passEvent(): boolean {
    const taken = this.#events.list.length === 0 ? undefined : this.#events.take(this.#progress.receivers);
    if (taken !== undefined) this.#end(this.#log.get(taken.call.key)!.child!, taken.result);
    return taken !== undefined;
  }

  /** Starts and stops children and timers, so that they match what the function is waiting for. */
  #advance(): void {
    const { end, waiting, isCancelled } = this.#progress.execution;
    if (end === undefined && waiting.size === 0)
      this.#fatal ??= { error: new BadStepError('the function', 'foreign') };
    if (this.#fatal !== undefined) this.#fail(this.#fatal.error);
    if (end?.status === 'error' && !(isCancelled && isCancellation(end.error))) {
      this.#failOnceStored(end.error);
      return;
    }
    const unsynced = this.#unsynced();
    const hasFailedToSend = this.#startSteps(unsynced);
    this.#endAbandonedSteps(unsynced);
    this.#events.refuseExcess();
    if (end !== undefined) {
      this.#close('ended');
      return;
    }
    this.#children.startSpawned();
    this.#supplyCode(unsynced);
    if (hasFailedToSend) this.#begin(this.#continue());
  }

  /** Failing rolls the actor's step back, so a result is stored first. An event fails immediately, as in a statechart. */
  #failOnceStored(error: unknown): void {
    if (this.#children.has(FAILURE)) return;
    if (this.#cause !== 'result') this.#fail(error);
    this.#children.schedule(FAILURE, this.#nowMs, {
      after: this.#log.indexOf(this.#progress.execution.last?.key ?? ''),
    });
  }

  /** Starts the registered steps in the order of their calls. Returns whether a message could not be sent. */
  #startSteps(steps: readonly Running[]): boolean {
    const { end, waiting } = this.#progress.execution;
    let hasFailure = false;
    const timers: [child: string, dueAt: number][] = [];
    for (const [child, key] of steps) {
      const call = waiting.get(key);
      if (call === undefined || this.#children.has(child)) continue;
      const { dueAt, outcome } = this.#log.get(key)!;
      if (outcome !== undefined) continue;
      const { effect, attempts, input } = call.request;
      // A function that has returned still sends the messages that it has not awaited.
      if (effect !== undefined && dueAt === undefined) hasFailure = !this.#send(child, call) || hasFailure;
      else if (end !== undefined) continue;
      else if (dueAt !== undefined) timers.push([child, dueAt]);
      else if ((attempts ?? input) && !this.#isHeld(call)) this.#children.spawn(child, call);
    }
    // Postponed timers are all overdue, and fire in the order in which they start.
    for (const [child, dueAt] of timers.sort(([, one], [, other]) => one - other))
      if (dueAt > this.#nowMs + 1 || !this.#postpones(child)) this.#children.schedule(child, dueAt);
    return hasFailure;
  }

  /** A cancellation waits behind earlier events, as after a pause. These must not start the work that it is going to abort. */
  #isHeld({ step: { kind }, request }: Call): boolean {
    if (!this.#host.isCancelQueued || this.#cancellation.requestedAt !== undefined) return false;
    const isCancellable = (kind === 'step' || kind === 'call') && request.options?.cancellable !== false;
    return isCancellable && parentOf(this.#scope.self) === undefined;
  }

  /** Returns false if the step has failed. */
  #send(child: string, { key, request, message }: Call): boolean {
    const step = this.#log.get(key)!;
    try {
      this.#log.set(key, {
        ...step,
        output: request.effect!(this.#scope.self, message),
        dueAt: step.startedAt,
      });
    } catch (error) {
      this.#end(child, this.#room.addResult(step, this.#failureOf(step, error)));
      return false;
    }
    // The function continues in a later step. If it threw in this one, the message would be rolled back.
    this.#children.schedule(child, step.startedAt);
    return true;
  }

  /** Ends the steps whose signal was aborted, or all steps if the function has returned. */
  #endAbandonedSteps(steps: readonly Running[]): void {
    const log = this.#log;
    const { end, waiting } = this.#progress.execution;
    for (const [child, key] of steps) {
      const call = waiting.get(key);
      const isNeeded = end === undefined && (call !== undefined || this.#progress.isUnreached(key));
      if (isNeeded || !log.running.has(child)) continue;
      log.end(key, { status: call?.request.effect ? 'done' : 'aborted', endedAt: this.#nowMs });
      this.#children.stop(child);
    }
    for (const child of this.#orphans()) this.#children.stop(child);
  }

  /** Completes the start of some steps. */
  #supplyCode(steps: readonly Running[]): void {
    const { waiting, changed } = this.#progress.execution;
    changed.clear();
    this.#isInSync = !this.#progress.isBehind;
    for (const [child, key] of steps) {
      const call = this.#children.has(child) ? waiting.get(key) : undefined;
      if (call !== undefined && !this.#isHeld(call))
        this.#children.supplyCode(child, call, this.#log.get(key)!.idempotencyKey);
    }
  }

  #fail(error: unknown): never {
    this.#children.disownCallees();
    this.#close('failed');
    throw error;
  }

  /** Leaves the promises of the function pending, so that no `catch` or `finally` runs. */
  #close(reason: 'ended' | 'failed'): void {
    this.#status = reason;
    for (const child of this.#children.ids) this.#children.stop(child);
    this.#events.discard(reason);
  }
}
