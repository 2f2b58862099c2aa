import type { AnyActorRef, AnyActorScope, AnyMachineSnapshot, EventObject } from 'xstate';
import { SynodError } from '../../../../actors/support/errors.ts';
import { parentOf } from '../../../../actors/xstate/actors.ts';
import { endingOf, isOutcome } from '../../messages/child-events.ts';
import { actorOf, referenceOf } from '../addressing.ts';
import { gates, idempotencyKey } from '../gated-machine.ts';
import { replyWithError } from '../responses.ts';
import type { RetryProgress } from '../retry/with-retry.ts';
import { type Difference, differenceOf } from './changes.ts';
import { ADVANCE, isWait, labelOf, type StepsDefinition } from './definition.ts';
import { TooManyStepsError } from './errors.ts';
import { type Call, type Environment, Execution } from './execution.ts';
import type { StepsHost } from './host.ts';
import { PLAIN_HOST } from './plain-host.ts';
import { recover } from './recovery.ts';
import { BadStepError } from './scope.ts';
import { DUE, type DueEvent, StepChildren } from './step-children.ts';
import { StepLog } from './step-log.ts';
import type { Steps, StepsContext, StoredStep } from './types.ts';

/** Each load runs through all steps, and each snapshot walks them. */
const STEPS_MAX = 10_000;
/** Further events become dead letters while the function has not received this many. */
const EVENTS_MAX = 1000;

/** The id of the timer after which the actor fails with the error of its function. */
const FAILURE = 'synod.steps.failure';

const RUN = Symbol.for('synod.stepsRun');

/** Returns the run of an actor that has started a durable function. */
export function runOf(actor: AnyActorRef): Run | undefined {
  return (actor as { [RUN]?: Run })[RUN];
}

/**
 * Connects an XState actor to an execution of its function. A transition adds a result or an event to the log. The
 * function then continues in promise jobs, and a second transition starts what it has asked for. In an actor system, both
 * belong to one step, so no snapshot between them is ever stored.
 */
export class Run {
  readonly #scope: AnyActorScope;
  readonly #host: StepsHost;
  readonly #environment: Environment;
  readonly #log: StepLog;
  #execution: Execution;
  readonly #children: StepChildren;
  #events: readonly EventObject[];
  /** Set while the function is catching up. */
  #work: Generator<void, void> | undefined;
  /** An error that ends the actor, and that the function cannot catch. */
  #fatal: { readonly error: unknown } | undefined;
  #isOver = false;
  /** What has woken the function. */
  #cause: 'start' | 'event' | 'result' | 'failure' = 'start';

  constructor(definition: StepsDefinition, snapshot: AnyMachineSnapshot, scope: AnyActorScope) {
    const { self, system } = scope;
    const { input, steps, events } = snapshot.context as StepsContext;
    const gate = gates.get(system);
    const host = gate?.functions ?? PLAIN_HOST;
    const reference = gate?.addressOf(self) ?? (parentOf(self) ? self : referenceOf(self));
    this.#scope = scope;
    this.#host = host;
    this.#environment = {
      definition,
      input,
      self: reference as Steps['self'],
      actorOf: (machine, id) => actorOf(self, machine, id),
      copy: (value, step) => host.copy(value, step),
    };
    this.#log = new StepLog(steps);
    this.#events = events;
    this.#children = new StepChildren(
      snapshot.children as StepChildren['listed'],
      scope,
      host,
      this.#environment,
    );
    this.#execution = this.#newExecution();
    Object.assign(self, { [RUN]: this });
  }

  /** Runs the function from its start. */
  start(): void {
    this.#begin(this.#recover());
  }

  transition(snapshot: AnyMachineSnapshot, event: EventObject): AnyMachineSnapshot {
    if (event.type === 'xstate.stop') {
      this.#close('ended');
      return { ...snapshot, status: 'stopped', children: {} } as AnyMachineSnapshot;
    }
    if (event.type !== ADVANCE.type) this.#accept(event);
    // A function that the event does not wake needs no second transition.
    if (this.#work === undefined) this.#advance();
    const { input } = this.#environment;
    const next = {
      ...snapshot,
      value: this.#log.current?.name ?? snapshot.value,
      context: { input, steps: this.#log.steps, events: this.#events },
      children: this.#children.listed,
    };
    const ending = this.#isOver && { status: 'done', value: 'done', output: this.#execution.end!.output };
    return (ending ? { ...next, ...ending } : next) as AnyMachineSnapshot;
  }

  /** Runs the function once more without any effect, and returns how it differs. Returns undefined while it is busy. */
  *replay(): Generator<void, Difference | undefined> {
    if (this.#work !== undefined || this.#fatal !== undefined) return undefined;
    const execution = new Execution(this.#environment, this.#log);
    yield* execution.catchUp();
    return differenceOf(execution, this.#log);
  }

  #newExecution(inserted?: ReadonlySet<string>): Execution {
    const execution = new Execution(this.#environment, this.#log, () => {
      if (this.#isOver || execution !== this.#execution) return;
      this.#fatal ??= { error: new BadStepError('the function', 'foreign') };
      this.#scope.self.send(ADVANCE);
    });
    return Object.assign(execution, { inserted });
  }

  #accept(event: EventObject): void {
    this.#cause = 'result';
    if (isOutcome(event)) {
      const { status, output, error } = endingOf(event);
      // The result of a step is a copy already, and the function receives a copy of any result.
      this.#end(
        event.actorId,
        status === 'done' ? { status, output } : { status: 'error', error: this.#host.copy(error) },
      );
    } else if (event.type === DUE) {
      const { child, isEarly } = event as DueEvent;
      if (child === FAILURE) this.#cause = 'failure';
      if (isEarly || child === FAILURE) this.#children.stop(child);
      else this.#end(child, { status: 'done' });
    } else {
      this.#cause = 'event';
      this.#events = [...this.#events, this.#host.copy(event) as EventObject];
    }
    if (this.#work === undefined) this.#begin(this.#continue());
  }

  /** Stores the result of the step that has this child or timer, if it is still running. */
  #end(child: string, result: Pick<StoredStep, 'status' | 'output' | 'error'>): void {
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
    this.#log.end(key, { ...result, endedAt: this.#nowMs, ...retried, ...keyed });
    this.#children.stop(child);
    this.#execution.noteResult(key);
  }

  get #nowMs(): number {
    return Math.floor(this.#host.timeMs(this.#scope.self));
  }

  /** Drives some work, and advances the actor afterwards unless the work is finished immediately. */
  #begin(work: Generator<void, void>): void {
    this.#work = work;
    const resume = (): void => {
      if (this.#isOver) return;
      if (this.#resume()) this.#host.afterJobs(resume);
      else if (this.#needsAdvance()) this.#scope.self.send(ADVANCE);
      else this.#supplyCode();
    };
    if (this.#resume()) this.#host.afterJobs(resume);
  }

  /** Returns whether the work has to wait for promise jobs. */
  #resume(): boolean {
    try {
      if (!this.#work!.next().done) return true;
    } catch (error) {
      this.#fatal ??= { error };
    }
    this.#work = undefined;
    return false;
  }

  /** A load that changes nothing must not count as a step. */
  #needsAdvance(): boolean {
    const { value, context } = this.#scope.self.getSnapshot();
    const log = this.#log;
    const { end, waiting } = this.#execution;
    if (this.#fatal !== undefined || end !== undefined || log.current?.name !== value) return true;
    if (log.steps !== context.steps || this.#events !== context.events || this.#events.length > EVENTS_MAX)
      return true;
    const isPending = ([child, key]: [string, string]): boolean =>
      !waiting.has(key) || (!this.#children.has(child) && !isOpenEnded(log.get(key)!));
    return [...log.running].some(isPending) || this.#children.ids.some((child) => !log.running.has(child));
  }

  *#recover(): Generator<void, void> {
    // After a failure that was not the function's, `retry({ skip: true })` has ended these children without a result.
    for (const [id, child] of Object.entries(this.#children.listed)) {
      const { status, hasResult } = child.getSnapshot();
      if (status === 'done' && !hasResult) this.#end(id, { status });
    }
    yield* recover(this.#execution, {
      self: this.#scope.self,
      host: this.#host,
      environment: this.#environment,
      log: this.#log,
      restart: (inserted) => {
        this.#execution = this.#newExecution(inserted);
        return this.#execution;
      },
      refuse: (error) => {
        this.#isOver = this.#host.refuse(error);
        throw error;
      },
    });
    yield* this.#continue();
  }

  *#continue(): Generator<void, void> {
    // One event at a time, because the winner of a race may abort another `receive`.
    do {
      yield* this.#execution.catchUp();
      for (const call of this.#execution.takeCalls()) this.#register(call);
    } while (this.#execution.end === undefined && this.#passEvent());
  }

  /** Adds a step to the log, unless the function has only asked for it again. */
  #register({ key, step, place, request: { until } }: Call): void {
    const log = this.#log;
    const stored = log.get(key);
    if (stored !== undefined && stored.status !== 'aborted') {
      const { isDetached, ...attached } = stored;
      // A deploy has added a timeout.
      const isTimed = isOpenEnded(stored) && stored.status === 'running' && Number.isFinite(until);
      if (isTimed) log.set(key, { ...attached, dueAt: stored.startedAt + (until as number) });
      else if (isDetached) log.set(key, attached);
    } else if (this.#execution.waiting.has(key)) {
      if (stored === undefined && log.size >= STEPS_MAX) throw new TooManyStepsError(STEPS_MAX);
      let child = step.kind === 'step' ? labelOf(step) : `${step.kind} ${labelOf(step)}`;
      while (log.running.has(child) || this.#children.has(child)) child += "'";
      const dueAt = until === undefined ? Number.POSITIVE_INFINITY : this.#children.dueAtOf(until);
      log.set(key, {
        ...step,
        status: 'running',
        startedAt: this.#nowMs,
        child,
        ...(place !== undefined && { order: place }),
        ...(stored?.idempotencyKey !== undefined && { idempotencyKey: stored.idempotencyKey }),
        ...(dueAt < Number.POSITIVE_INFINITY && { dueAt }),
      });
    }
  }

  /** Completes the `receive` that matches the oldest event, if any. */
  #passEvent(): boolean {
    if (this.#events.length === 0) return false;
    const receivers = [...this.#execution.waiting.values()].filter(({ request }) => request.accepts);
    for (const [index, event] of this.#events.entries()) {
      for (const { key, request } of receivers) {
        let result: Pick<StoredStep, 'status' | 'output' | 'error'> = { status: 'done', output: event };
        try {
          if (!request.accepts!(event)) continue;
        } catch (error) {
          // If the event stayed, it would make every later attempt throw.
          this.#host.deadLetter(this.#scope.self, event, 'threw');
          result = { status: 'error', error: this.#host.copy(error) };
        }
        this.#events = this.#events.toSpliced(index, 1);
        this.#end(this.#log.get(key)!.child!, result);
        return true;
      }
    }
    return false;
  }

  /** Starts and stops children and timers, so that they match what the function is waiting for. */
  #advance(): void {
    const log = this.#log;
    const { end, waiting } = this.#execution;
    if (end === undefined && waiting.size === 0)
      this.#fatal ??= { error: new BadStepError('the function', 'foreign') };
    if (this.#fatal !== undefined) this.#fail(this.#fatal.error);
    if (end?.status === 'error') {
      // Failing rolls the actor's step back, so a result is stored first. An event fails immediately, as in a statechart.
      if (this.#children.has(FAILURE)) return;
      if (this.#cause !== 'result') this.#fail(end.error);
      this.#children.schedule(FAILURE, this.#nowMs);
      return;
    }
    let hasFailure = false;
    for (const [child, key] of log.running) {
      const call = waiting.get(key);
      if (call !== undefined && !this.#children.has(child) && (end === undefined || call.request.effect))
        hasFailure = !this.#startStep(child, call) || hasFailure;
      if (!log.running.has(child) || (end === undefined && (call !== undefined || log.get(key)!.isDetached)))
        continue;
      if (call?.request.effect === undefined) log.end(key, { status: 'aborted', endedAt: this.#nowMs });
      else log.end(key, { status: 'done', endedAt: this.#nowMs });
    }
    for (const child of this.#children.ids) if (!log.running.has(child)) this.#children.stop(child);
    this.#limitEvents();
    if (end !== undefined) this.#close('ended');
    else if (hasFailure) this.#begin(this.#continue());
    if (end === undefined) this.#supplyCode();
  }

  /** Returns false if the step has failed immediately. */
  #startStep(child: string, call: Call): boolean {
    const { key, request } = call;
    const step = this.#log.get(key)!;
    if (step.dueAt !== undefined) this.#children.schedule(child, step.dueAt);
    else if (request.attempts ?? request.input) this.#children.spawn(child, call);
    else if (request.effect !== undefined) {
      try {
        this.#log.set(key, { ...step, output: request.effect(this.#scope.self), dueAt: step.startedAt });
      } catch (error) {
        this.#end(child, { status: 'error', error: this.#host.copy(error) });
        return false;
      }
      // The function continues in a later step. If it threw in this one, the effect would be rolled back.
      this.#children.schedule(child, step.startedAt);
    }
    return true;
  }

  #supplyCode(): void {
    for (const [child, key] of this.#log.running) {
      const call = this.#execution.waiting.get(key);
      if (call !== undefined) this.#children.supplyCode(child, call, this.#log.get(key)!.idempotencyKey);
    }
  }

  #limitEvents(): void {
    if (this.#events.length <= EVENTS_MAX) return;
    const message = `the function has ${EVENTS_MAX} events that it has not received. Send the event again later`;
    for (const event of this.#events.slice(EVENTS_MAX)) {
      this.#host.deadLetter(this.#scope.self, event, 'full');
      replyWithError(event, new SynodError('SYNOD_MAILBOX_FULL', message));
    }
    this.#events = this.#events.slice(0, EVENTS_MAX);
  }

  #fail(error: unknown): never {
    this.#close('failed');
    throw error;
  }

  /** Leaves the promises of the function pending, so that no `catch` or `finally` runs. */
  #close(reason: 'ended' | 'failed'): void {
    this.#isOver = true;
    for (const child of this.#children.ids) this.#children.stop(child);
    for (const event of this.#events) this.#host.deadLetter(this.#scope.self, event, reason);
    this.#events = [];
  }
}

/** Returns whether a running step needs neither a child nor a timer. */
function isOpenEnded({ kind, dueAt }: StoredStep): boolean {
  return dueAt === undefined && isWait(kind);
}
