import type { AnyActorRef, AnyActorScope, AnyMachineSnapshot, EventObject } from 'xstate';
import { logicOf, parentOf } from '../../../../actors/xstate/actors.ts';
import { endingOf, isOutcome } from '../../messages/child-events.ts';
import type { Capacity } from '../../messages/executor-messages.ts';
import { actorOf, referenceOf } from '../addressing.ts';
import { gates, idempotencyKey } from '../gated-machine.ts';
import type { RetryProgress } from '../retry/with-retry.ts';
import type { Call } from './call.ts';
import { checkPath } from './changes.ts';
import {
  ADVANCE,
  DUE,
  FAILURE,
  type FunctionCode,
  isWait,
  previousOf,
  type StepsDefinition,
} from './definition.ts';
import { StepsChangedError, TooManyStepsError, UnrepeatableStepError } from './errors.ts';
import { type Environment, Execution } from './execution.ts';
import type { HostedRun, StepsHost } from './host.ts';
import { isInserted } from './insertions.ts';
import { PLAIN_HOST } from './plain-host.ts';
import { Room } from './room.ts';
import { BadStepError } from './scope.ts';
import { type DueEvent, StepChildren } from './step-children.ts';
import { type Entry, keyOf, type Result, StepLog } from './step-log.ts';
import type { StepName, Steps, StepsContext, StoredStep } from './types.ts';
import { undoFailure } from './undo-failure.ts';
import { UnreceivedEvents } from './unreceived-events.ts';

/** Each load runs through all steps, and each snapshot walks them. */
const STEPS_MAX = 10_000;

const RUN = Symbol.for('synod.stepsRun');

/** Identifies the code that has last run a function. Earlier releases stored no signature. */
type CodeLabel = { readonly [Key in 'version' | 'signature']?: FunctionCode[Key] | undefined };
export type FunctionSnapshot = AnyMachineSnapshot & CodeLabel;

export function codeLabelOf({ version, signature }: CodeLabel): CodeLabel {
  return { version, signature };
}

/** The stored entries that a replay has not reached, and the steps that it would start. */
export interface Difference {
  readonly missed: readonly Entry[];
  readonly added: readonly StepName[];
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
  #execution: Execution;
  readonly #children: StepChildren;
  readonly #room: Room;
  readonly #events: UnreceivedEvents;
  /** The signature of the code that ran the function before this load. */
  readonly #earlierCode: string | undefined;
  /** Set until the function has caught up with its stored steps. */
  #needsCheck: boolean;
  /** The operator's retry, until the function has come to the failure that it concerns. */
  #retry: StepsHost['retry'];
  /** Set while the function is catching up. */
  #work: Generator<void, void> | undefined;
  /** An error that ends the actor, and that the function cannot catch. */
  #fatal: { readonly error: unknown } | undefined;
  #status: 'active' | 'ended' | 'failed' | 'stranded' = 'active';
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
      input: context.input,
      self: reference as Steps['self'],
      actorOf: (machine, id) => actorOf(self, machine, id),
      copy: (value, subject) => host.copy(value, subject),
    };
    this.#log = new StepLog(context);
    this.#room = new Room(host, this.#log, String(reference.id));
    this.#events = new UnreceivedEvents(context.events, self, host, this.#room);
    this.#children = new StepChildren(
      snapshot.children as StepChildren['listed'],
      scope,
      host,
      this.#environment,
    );
    this.#earlierCode = snapshot.signature;
    this.#retry = host.retry;
    this.#execution = this.#newExecution();
    this.#needsCheck = this.#execution.isBehind;
    Object.assign(self, { [RUN]: this });
    host.noteRun(self, this);
  }

  get previous(): FunctionCode | undefined {
    return previousOf(logicOf(this.#scope.self), this.#environment.definition.version);
  }

  get capacity(): Capacity {
    return this.#events.capacityFor(this.#receivers);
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
    const next = {
      ...snapshot,
      ...codeLabelOf(definition),
      value: this.#currentName ?? snapshot.value,
      context: {
        input,
        steps: this.#log.steps,
        events: this.#events.list,
        ...(patches.length > 0 && { patches }),
      },
      children: this.#children.listed,
    };
    const ending = this.#status === 'ended' && {
      status: 'done',
      value: 'done',
      output: this.#execution.end!.output,
    };
    return (ending ? { ...next, ...ending } : next) as AnyMachineSnapshot;
  }

  /** Runs the function once more without any effect, and returns how it differs. Returns undefined while it is busy. */
  *replay(): Generator<void, Difference | undefined> {
    if (this.#work !== undefined || this.#fatal !== undefined || this.#needsCheck) return undefined;
    const execution = new Execution(this.#environment, this.#log);
    yield* execution.catchUp();
    const missed = [...execution.ahead].map((key) => this.#log.entry(key));
    return { missed, added: execution.newCalls.map(({ step }) => step) };
  }

  /** The name of the oldest running step that the function is waiting for. */
  get #currentName(): string | undefined {
    const log = this.#log;
    let [oldest, index] = ['', Number.POSITIVE_INFINITY];
    for (const key of log.running.values())
      if (log.indexOf(key) < index && !this.#isUnreached(key)) [oldest, index] = [key, log.indexOf(key)];
    return log.get(oldest)?.name;
  }

  #isUnreached(key: string): boolean {
    return this.#execution.ahead.has(key) || this.#log.get(key)!.isDetached === true;
  }

  /** The calls of `receive` that have started. */
  get #receivers(): Call[] {
    const isReceiving = ({ key, request }: Call) =>
      request.accepts && this.#log.get(key)?.status === 'running';
    return [...this.#execution.waiting.values()].filter(isReceiving);
  }

  get #isOver(): boolean {
    return this.#status !== 'active';
  }

  get #nowMs(): number {
    return Math.floor(this.#host.timeMs(this.#scope.self));
  }

  #newExecution(): Execution {
    const execution = new Execution(this.#environment, this.#log, () => {
      if (this.#isOver || execution !== this.#execution) return;
      this.#fatal ??= { error: new BadStepError('the function', 'foreign') };
      this.#scope.self.send(ADVANCE);
    });
    return execution;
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
      if (isEarly || child === FAILURE || this.#postpones(child)) this.#children.stop(child);
      else this.#end(child, { status: 'done' });
    } else {
      this.#cause = 'event';
      this.#events.add(event);
    }
    if (this.#work === undefined && !this.#isOver) this.#begin(this.#continue());
  }

  /**
   * Returns whether a timer must not end its wait yet. An event may have arrived in time for a `receive` that an inserted
   * step keeps the function from reaching. The timer starts again afterwards.
   */
  #postpones(child: string): boolean {
    if (!this.#needsCheck || this.#events.list.length === 0) return false;
    const [log, { ahead }] = [this.#log, this.#execution];
    const key = log.running.get(child) ?? '';
    if (!isWait(log.get(key)?.kind ?? 'step') || isInserted(log.get(key))) return false;
    const running = [...log.running.values()].map((other) => log.get(other)!);
    // An inserted wait may never end, so it postpones no timer of another branch.
    const isBlocked = ahead.has(key) || running.some((step) => isInserted(step) && !isWait(step.kind));
    return isBlocked && running.some((step) => step.kind === 'receive' && ahead.has(keyOf(step)));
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
    const actor = this.#children.listed[child];
    const progress: RetryProgress | undefined = actor?.getSnapshot().retry;
    const hasFailed = result.status === 'error' && progress !== undefined;
    const keyed = hasFailed && {
      idempotencyKey: this.#log.get(key)!.idempotencyKey ?? idempotencyKey(actor!),
    };
    const retried = progress !== undefined &&
      progress.attempt > 1 && { attempts: progress.attempt, lastError: progress.lastError! };
    this.#execution.store(key, { ...result, endedAt: this.#nowMs, ...retried, ...keyed });
    this.#children.stop(child);
  }

  /** Drives some work, and advances the actor afterwards unless the work is finished immediately. */
  #begin(work: Generator<void, void>): void {
    this.#work = work;
    const resume = (): void => {
      if (!this.#isOver && this.#resume()) this.#host.afterJobs(resume);
      else if (this.#isOver) return;
      else if (this.#needsAdvance()) this.#scope.self.send(ADVANCE);
      else this.#supplyCode();
    };
    if (this.#resume()) this.#host.afterJobs(resume);
  }

  /** Returns whether the work has to wait for promise jobs. */
  #resume(): boolean {
    try {
      if (!this.#work!.next().done && !this.#isOver) return true;
    } catch (error) {
      const isRefusal = error instanceof StepsChangedError || error instanceof UnrepeatableStepError;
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
    const { end, waiting } = this.#execution;
    if (this.#fatal !== undefined || end !== undefined || this.#currentName !== value) return true;
    if (signature !== this.#environment.definition.signature || this.#events.hasExcess) return true;
    const patches = log.answers.items;
    if (log.steps !== context.steps || this.#events.list !== context.events) return true;
    if (patches.length > 0 && patches !== context.patches) return true;
    const isOutOfStep = ([child, key]: [string, string]): boolean =>
      waiting.has(key) ? !this.#children.has(child) && !isOpenEnded(log.get(key)!) : !this.#isUnreached(key);
    return [...log.running].some(isOutOfStep) || this.#children.ids.some((child) => !log.running.has(child));
  }

  /** Brings the function up to date with the stored steps, which other code may have written. */
  *#load(): Generator<void, void> {
    const { signature } = this.#environment.definition;
    // After a failure that was not the function's, `retry({ skip: true })` has ended these children without a result.
    for (const [id, child] of Object.entries(this.#children.listed)) {
      const { status, hasResult } = child.getSnapshot();
      if (status === 'done' && !hasResult) this.#end(id, { status });
    }
    if (this.#earlierCode !== signature) yield* this.#adapt();
    yield* this.#continue(true);
  }

  /** Passes the function its results. A retry withdraws those with which it fails, even if added steps have come first. */
  *#catchUp(isLoading: boolean): Generator<void, Execution> {
    const [execution, retry] = [this.#execution, this.#retry];
    yield* execution.catchUp();
    if (retry === undefined || (execution.end === undefined && execution.isBehind)) return execution;
    this.#retry = undefined;
    const isOld = (step: StoredStep) => !isInserted(step) && step.order! <= execution.insertions.orderAtStart;
    const isOldFailure = isLoading || (execution.failures.length > 0 && execution.failures.every(isOld));
    if (execution.end?.status !== 'error' || !isOldFailure) return execution;
    if (!undoFailure(execution, retry.isSkipping, this.#log, this.#host, this.#scope.self)) return execution;
    this.#execution = this.#newExecution();
    yield* this.#execution.catchUp();
    return this.#execution;
  }

  *#adapt(): Generator<void, void> {
    if (!this.#host.beginAdapting()) this.#status = 'stranded';
    // The host reports that before the code runs.
    yield;
  }

  *#continue(isLoading = false): Generator<void, void> {
    // One event at a time, because the winner of a race may abort another `receive`.
    do {
      const execution = yield* this.#catchUp(isLoading);
      const held = this.#needsCheck ? new Set(yield* this.#check(isLoading)) : undefined;
      const { calls } = execution;
      execution.calls = held === undefined ? [] : calls.filter((call) => held.has(call));
      for (const call of calls) if (!held?.has(call)) this.#register(call);
      for (const answer of execution.answers.splice(0)) {
        const earlierCode = answer.isPatched ? undefined : this.#earlierCode;
        this.#log.answers.set(keyOf(answer), { ...answer, ...(earlierCode && { earlierCode }) });
      }
      if (!execution.isBehind) this.#noteCaughtUp();
    } while (this.#execution.end === undefined && this.#passEvent());
  }

  *#check(isLoading: boolean): Generator<void, readonly Call[]> {
    const [host, { self }] = [this.#host, this.#scope];
    return yield* checkPath({
      execution: this.#execution,
      environment: this.#environment,
      log: this.#log,
      get name() {
        return host.nameOf(self) || self.id;
      },
      isLoading,
      noteChange: (change) => host.noteChange(self, change),
      adapt: () => this.#adapt(),
    });
  }

  /** The inserted steps are now steps like any other, for which no result waits. */
  #noteCaughtUp(): void {
    this.#execution.insertions.clear();
    if (!this.#needsCheck) return;
    this.#needsCheck = false;
    const inserted = this.#log.steps.filter(({ insertedAtOrder }) => insertedAtOrder !== undefined);
    for (const { insertedAtOrder, ...step } of inserted) this.#log.set(keyOf(step), step);
  }

  /** Adds a step to the log, unless the function has only asked for it again. */
  #register(call: Call): void {
    const { key, step, turn } = call;
    const [log, execution] = [this.#log, this.#execution];
    const stored = log.get(key);
    const isPending = execution.waiting.has(key);
    if (stored !== undefined && (stored.status !== 'aborted' || !isPending)) {
      this.#reattach(call, stored);
      return;
    }
    // A call that a later result has aborted must be stored, or a replay would take it for an inserted step.
    if (!isPending && turn === execution.turn) return;
    if (stored === undefined && log.size >= STEPS_MAX) throw new TooManyStepsError(STEPS_MAX);
    this.#room.addStep(step);
    const { until } = call.request;
    const startedAt = this.#nowMs;
    if (!isPending) {
      log.set(key, { ...step, status: 'aborted', startedAt, endedAt: startedAt });
      return;
    }
    const dueAt = until === undefined ? Number.POSITIVE_INFINITY : this.#children.dueAtOf(until);
    log.set(key, {
      ...step,
      status: 'running',
      startedAt,
      child: this.#children.unusedIdFor(step, log.running),
      ...(execution.isBehind && { insertedAtOrder: execution.insertions.orderAtStart }),
      ...(stored?.idempotencyKey !== undefined && { idempotencyKey: stored.idempotencyKey }),
      ...(dueAt < Number.POSITIVE_INFINITY && { dueAt }),
    });
  }

  /** Updates a stored step that the function has asked for again. */
  #reattach({ key, request: { until } }: Call, stored: StoredStep): void {
    const isReceiving = stored.kind === 'receive' && stored.status === 'running';
    const changesTimeout = isReceiving && Number.isFinite(until) === isOpenEnded(stored);
    if (!(changesTimeout || stored.isDetached || stored.isAhead)) return;
    const { isDetached, isAhead, dueAt, ...step } = stored;
    const newDueAt = changesTimeout ? stored.startedAt + (until as number) : dueAt;
    if (changesTimeout) this.#children.stop(stored.child!);
    this.#log.set(key, Number.isFinite(newDueAt) ? { ...step, dueAt: newDueAt! } : step);
  }

  /** Completes the `receive` that matches the oldest event, if any. */
  #passEvent(): boolean {
    const taken = this.#events.list.length === 0 ? undefined : this.#events.take(this.#receivers);
    if (taken !== undefined) this.#end(this.#log.get(taken.call.key)!.child!, taken.result);
    return taken !== undefined;
  }

  /** Starts and stops children and timers, so that they match what the function is waiting for. */
  #advance(): void {
    const { end, waiting } = this.#execution;
    if (end === undefined && waiting.size === 0)
      this.#fatal ??= { error: new BadStepError('the function', 'foreign') };
    if (this.#fatal !== undefined) this.#fail(this.#fatal.error);
    if (end?.status === 'error') {
      this.#failOnceStored(end.error);
      return;
    }
    const hasFailedToSend = this.#startSteps();
    this.#endAbandonedSteps();
    this.#events.refuseExcess();
    if (end !== undefined) {
      this.#close('ended');
      return;
    }
    this.#children.startSpawned();
    if (hasFailedToSend) this.#begin(this.#continue());
    this.#supplyCode();
  }

  /** Failing rolls the actor's step back, so a result is stored first. An event fails immediately, as in a statechart. */
  #failOnceStored(error: unknown): void {
    if (this.#children.has(FAILURE)) return;
    if (this.#cause !== 'result') this.#fail(error);
    this.#children.schedule(FAILURE, this.#nowMs, {
      after: this.#log.indexOf(this.#execution.last?.key ?? ''),
    });
  }

  /** Starts the registered steps in the order of their calls. Returns whether a message could not be sent. */
  #startSteps(): boolean {
    const { end, waiting } = this.#execution;
    let hasFailure = false;
    const timers: [child: string, dueAt: number][] = [];
    for (const [child, key] of this.#log.running) {
      const call = waiting.get(key);
      if (call === undefined || this.#children.has(child)) continue;
      const { dueAt } = this.#log.get(key)!;
      const { effect, attempts, input } = call.request;
      // A function that has returned still sends the messages that it has not awaited.
      if (effect !== undefined && dueAt === undefined) hasFailure = !this.#send(child, call) || hasFailure;
      else if (end !== undefined) continue;
      else if (dueAt !== undefined) timers.push([child, dueAt]);
      else if (attempts ?? input) this.#children.spawn(child, call);
    }
    // Postponed timers are all overdue, and fire in the order in which they start.
    for (const [child, dueAt] of timers.sort(([, one], [, other]) => one - other))
      if (dueAt > this.#nowMs || !this.#postpones(child)) this.#children.schedule(child, dueAt);
    return hasFailure;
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
  #endAbandonedSteps(): void {
    const log = this.#log;
    const { end, waiting } = this.#execution;
    for (const key of log.running.values()) {
      const call = waiting.get(key);
      const isNeeded = end === undefined && (call !== undefined || this.#isUnreached(key));
      if (!isNeeded)
        log.end(key, { status: call?.request.effect ? 'done' : 'aborted', endedAt: this.#nowMs });
    }
    for (const child of this.#children.ids) if (!log.running.has(child)) this.#children.stop(child);
  }

  #supplyCode(): void {
    for (const [child, key] of this.#log.running) {
      const call = this.#execution.waiting.get(key);
      if (call !== undefined) this.#children.supplyCode(child, call, this.#log.get(key)!.idempotencyKey);
    }
  }

  #fail(error: unknown): never {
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

/** Returns whether a running step needs neither a child nor a timer. */
function isOpenEnded({ kind, dueAt }: StoredStep): boolean {
  return dueAt === undefined && isWait(kind);
}
