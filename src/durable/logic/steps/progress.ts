import type { AnyActorRef } from 'xstate';
import { unheardIn } from './branches/unheard-events.ts';
import { type Call, receivesEvent } from './call.ts';
import { checkPath } from './changes.ts';
import { isCancellation, isWait } from './definition.ts';
import { StepsShiftedError } from './errors.ts';
import type { Environment } from './execution.ts';
import { Execution } from './execution.ts';
import { HandledCallees } from './handled-failures.ts';
import type { StepsHost } from './host.ts';
import { isInserted } from './insertions.ts';
import type { OperatorRetries } from './operator-retries.ts';
import type { ReceiveRequest } from './requests.ts';
import { type Entry, keyOf, type StepLog } from './step-log.ts';
import type { StepRegistrar } from './step-registrar.ts';
import { isRunning } from './step-states.ts';
import type { StepName } from './types.ts';
import type { UnreceivedEvents } from './unreceived-events.ts';
import type { Callees } from './work/callees.ts';

/** The stored entries that a replay has not reached, and the steps that it would start. */
export interface Difference {
  readonly missed: readonly Entry[];
  readonly added: readonly StepName[];
}

/** An event that has waited in `context.events` for the `receive` with this key. */
export interface EarlyEvent {
  readonly key: string;
  readonly keyAddress: string | undefined;
}

interface ProgressListener {
  /** Something other than a step has woken the function. */
  strayed(): void;
  /** The host does not let the function's new code run. */
  stranded(): void;
}

interface ProgressOptions {
  readonly self: AnyActorRef;
  readonly host: StepsHost;
  readonly environment: Environment;
  readonly log: StepLog;
  readonly events: UnreceivedEvents;
  readonly callees: Callees;
  readonly registrar: StepRegistrar;
  readonly retries: OperatorRetries;
  readonly listener: ProgressListener;
  /** The signature of the code that ran the function before this load. */
  readonly earlierCode: string | undefined;
}

/** Moves a function forward on the results in its log, and adds the steps that it may start. It starts none itself. */
export class Progress {
  execution: Execution;
  /** See {@link unheardIn}. */
  unheard: readonly Call[] = [];
  readonly #self: AnyActorRef;
  readonly #host: StepsHost;
  readonly #environment: Environment;
  readonly #log: StepLog;
  readonly #events: UnreceivedEvents;
  readonly #callees: Callees;
  readonly #registrar: StepRegistrar;
  readonly #retries: OperatorRetries;
  readonly #listener: ProgressListener;
  readonly #earlierCode: string | undefined;
  #handledCallees: HandledCallees;
  /** Set until the function has caught up with its stored steps. */
  #needsCheck: boolean;

  constructor(options: ProgressOptions) {
    this.#self = options.self;
    this.#host = options.host;
    this.#environment = options.environment;
    this.#log = options.log;
    this.#events = options.events;
    this.#callees = options.callees;
    this.#registrar = options.registrar;
    this.#retries = options.retries;
    this.#listener = options.listener;
    this.#earlierCode = options.earlierCode;
    this.execution = this.#newExecution();
    this.#handledCallees = new HandledCallees(this.execution, this.#environment, this.#log);
    this.#needsCheck = this.execution.isBehind;
  }

  /**
   * Runs the function as far as its results allow. Yields whenever promise jobs must run.
   * @param early Set if the newest result is such an event.
   * @throws StepsChangedError, StepsShiftedError if it does not fit its stored steps.
   */
  *continue(isLoading: boolean, early?: EarlyEvent): Generator<void, void> {
    const isNewCode = this.#earlierCode !== this.#environment.definition.signature;
    if (isLoading && isNewCode && !this.execution.hasStarted) yield* this.#adapt();
    const execution = yield* this.#catchUp(isLoading);
    const { shifted } = execution.namesakes;
    if (shifted !== undefined) throw new StepsShiftedError(this.#registrar.functionName, shifted);
    const held = this.#needsCheck ? new Set(this.#check(isLoading)) : undefined;
    const hasThrownOnEvent = this.#updateThrownEvent(early);
    // The calls that the event has caused never start, and the function would not reach them again after a skip.
    const calls = hasThrownOnEvent
      ? execution.calls.filter(({ turn }) => turn < execution.turn)
      : execution.calls;
    execution.calls = held === undefined ? [] : calls.filter((call) => held.has(call));
    for (const call of calls) if (!held?.has(call)) this.#registrar.register(call, execution);
    for (const answer of execution.answers.splice(0))
      this.#registrar.registerAnswer(answer, this.#earlierCode);
    if (!execution.isBehind) this.#noteCaughtUp();
    yield* this.#handledCallees.update();
    this.unheard = yield* unheardIn(execution, this.#environment, this.#log);
  }

  /** Runs the function once more without any effect, and returns how it differs. Returns undefined during a deploy. */
  *replay(): Generator<void, Difference | undefined> {
    if (this.#needsCheck) return undefined;
    const execution = new Execution(this.#environment, this.#log);
    yield* execution.catchUp();
    const missed = [...execution.ahead].map((key) => this.#log.entry(key));
    return { missed, added: execution.newCalls.map(({ step }) => step) };
  }

  /** The name of the oldest running step that the function is waiting for. */
  get currentName(): string | undefined {
    return this.#log.oldestRunning((key) => !this.isUnreached(key))?.name;
  }

  /** Whether the function has yet to reach stored steps. */
  get isBehind(): boolean {
    return this.#needsCheck;
  }

  isUnreached(key: string): boolean {
    return this.execution.ahead.has(key) || this.#log.stepOf(key).isDetached === true;
  }

  /**
   * The calls of `receive` that have started, in the order in which they are offered an event. The loser of a race gets none
   * until the function awaits it again. A call that may have lost inside a helper gets only what no other call accepts.
   */
  get receivers(): Call<ReceiveRequest>[] {
    const calls = [...this.execution.waiting.values()]
      .filter(receivesEvent)
      .filter(({ key, promise }) => isRunning(this.#log.get(key)) && !promise.hasLostRace);
    return this.execution.races.losersLast(calls);
  }

  /**
   * Returns whether a timer must not end its wait while there are unreceived events. One may have arrived in time for a
   * `receive` that has lost a race, or that an inserted step keeps the function from reaching. The timer starts again afterwards.
   */
  postponesTimerOf(key: string): boolean {
    if (this.#isLoserWithEvent(key)) return true;
    if (!this.#needsCheck || this.#events.list.length === 0) return false;
    const timed = this.#log.stepOf(key);
    if (!isWait(timed.kind) || isInserted(timed)) return false;
    const { ahead } = this.execution;
    const { openSteps } = this.#log;
    // An inserted wait may never end, so it postpones no timer of another branch.
    const isBlocked = ahead.has(key) || openSteps.some((step) => isInserted(step) && !isWait(step.kind));
    return isBlocked && openSteps.some((step) => step.kind === 'receive' && ahead.has(keyOf(step)));
  }

  /** Whether the loser of a race is past its timeout. Events that arrive now are too late for it. */
  get hasOverdueLoser(): boolean {
    return this.#log.openSteps.some((step) => step.kind === 'receive' && step.isOverdue);
  }

  /** Lets a timer that has fired start again later. */
  postponeTimerOf(key: string): void {
    const step = this.#log.stepOf(key);
    if (step.kind === 'receive' && this.#isLoserWithEvent(key))
      this.#log.set(key, { ...step, isOverdue: true });
    this.execution.changed.add(key);
  }

  /** The loser of a race consumes no event, but must not miss one that has arrived in time if the function awaits it again. */
  #isLoserWithEvent(key: string): boolean {
    const call = this.execution.waiting.get(key);
    if (call === undefined || !receivesEvent(call)) return false;
    return call.promise.hasLostRace && this.#events.hasEventFor(call, this.#log.get(key)?.dueAt);
  }

  #newExecution(): Execution {
    const execution = new Execution(this.#environment, this.#log, () => {
      if (execution === this.execution) this.#listener.strayed();
    });
    return execution;
  }

  /** Passes the function its results, except those that a retry withdraws. */
  *#catchUp(isLoading: boolean): Generator<void, Execution> {
    yield* this.execution.catchUp();
    for (const call of this.execution.calls) this.#callees.note(call);
    const { retry } = this.#log;
    if (retry === undefined) return this.execution;
    const request = isLoading ? this.#host.retry : undefined;
    yield* this.#retries.apply(this.execution, retry, request, () => this.#restart());
    return this.execution;
  }

  /** Keeps `StepsContext.thrownEvent` up to date. Returns whether the function has ended by throwing on that event. */
  #updateThrownEvent(early: EarlyEvent | undefined): boolean {
    const { end, last, failures, hasRethrown, isBehind } = this.execution;
    const log = this.#log;
    if (end?.status !== 'error' || isCancellation(end.error)) {
      if (end !== undefined || !isBehind) log.thrownEvent = undefined;
      return false;
    }
    const order = log.get(last?.key ?? '')?.order ?? 0;
    if (order !== log.thrownEvent?.order) log.thrownEvent = undefined;
    const isDueToStep = failures.length > 0 || hasRethrown;
    if (early !== undefined && early.key === last?.key && !isDueToStep)
      log.thrownEvent = { order, ...(early.keyAddress !== undefined && { keyAddress: early.keyAddress }) };
    return log.thrownEvent?.order === order;
  }

  /** Replaces the execution with one that has not started. */
  #restart(): Execution {
    this.execution = this.#newExecution();
    this.#handledCallees = new HandledCallees(this.execution, this.#environment, this.#log);
    return this.execution;
  }

  *#adapt(): Generator<void, void> {
    if (!this.#host.beginAdapting()) this.#listener.stranded();
    // The host reports that before the code runs.
    yield;
  }

  #check(isLoading: boolean): readonly Call[] {
    const registrar = this.#registrar;
    return checkPath({
      execution: this.execution,
      environment: this.#environment,
      log: this.#log,
      get name() {
        return registrar.functionName;
      },
      isLoading,
      noteChange: (change) => this.#host.noteChange(this.#self, change),
    });
  }

  /** The inserted steps are now steps like any other, for which no result waits. */
  #noteCaughtUp(): void {
    this.execution.insertions.clear();
    this.#log.thrownOrder = undefined;
    if (!this.#needsCheck) return;
    this.#needsCheck = false;
    const inserted = this.#log.steps.filter(({ insertedAtOrder }) => insertedAtOrder !== undefined);
    for (const { insertedAtOrder, order, ...step } of inserted)
      this.#log.set(
        keyOf(step),
        order === undefined || step.status === 'running' ? step : { ...step, order, wasInserted: true },
      );
  }
}
