import type { AnyActorRef, AnyActorScope, AnyMachineSnapshot, EventObject } from 'xstate';
import { logicOf, parentOf } from '../../../../actors/xstate/actors.ts';
import type { Capacity } from '../../messages/executor-messages.ts';
import { CancelledError } from '../actor-errors.ts';
import { actorOf, referenceOf } from '../addressing.ts';
import { gates } from '../gated-machine.ts';
import { MissingServiceError } from '../services.ts';
import { Cancellation } from './cancellation.ts';
import {
  ADVANCE,
  type AdvanceEvent,
  CANCELLED,
  FAILURE,
  type FunctionCode,
  isCancellation,
  previousOf,
  type StepsDefinition,
} from './definition.ts';
import { DriverInputs } from './driver-inputs.ts';
import {
  BlockedCancellationError,
  CalleeGoneError,
  JobChangedError,
  StepsChangedError,
  StepsShiftedError,
  UnrepeatableStepError,
} from './errors.ts';
import type { Environment } from './execution.ts';
import type { HostedDriver, StepsHost } from './host.ts';
import { OperatorRetries } from './operator-retries.ts';
import { PLAIN_HOST } from './plain-host.ts';
import { type Difference, Progress } from './progress.ts';
import { Room } from './room.ts';
import { BadStepError, DroppedWorkError } from './scope.ts';
import type { Result } from './step-log.ts';
import { StepLog } from './step-log.ts';
import { StepRegistrar } from './step-registrar.ts';
import { type Origin, RunOrigin } from './time/body-ambient.ts';
import type { Steps, StepsContext } from './types.ts';
import { UnreceivedEvents } from './unreceived-events.ts';
import { Callees } from './work/callees.ts';
import { ServiceUse } from './work/service-use.ts';
import { StepChildren } from './work/step-children.ts';
import { type KeyHistory, StepKeys } from './work/step-keys.ts';
import { StepWork } from './work/step-work.ts';

const REFUSALS = [
  StepsChangedError,
  StepsShiftedError,
  JobChangedError,
  BlockedCancellationError,
  UnrepeatableStepError,
  CalleeGoneError,
];

/**
 * - `waiting`: the function has received all that it can. If it has thrown, the timer {@link FAILURE} is running.
 * - `continuing`: it runs in promise jobs, and nothing starts meanwhile.
 * - `stranded`: it does not fit its log, which stays as it is.
 */
type DriverState = 'waiting' | 'continuing' | 'stranded' | 'ended' | 'failed' | 'stopped';

const TRANSITIONS: Readonly<Record<DriverState, readonly DriverState[]>> = {
  waiting: ['continuing', 'ended', 'failed', 'stopped'],
  continuing: ['waiting', 'stranded', 'stopped'],
  stranded: ['stopped'],
  ended: [],
  failed: [],
  stopped: [],
};

const DRIVER = Symbol.for('synod.stepsRun');

/** Identifies the code that has last run a function. Older snapshots lack the signature. */
type CodeLabel = { readonly [Key in 'version' | 'signature']?: FunctionCode[Key] | undefined };
export type FunctionSnapshot = AnyMachineSnapshot &
  CodeLabel & { readonly keyHistory?: KeyHistory | undefined; readonly origin?: Origin | undefined };

export function codeLabelOf({ version, signature }: CodeLabel): CodeLabel {
  return { version, signature };
}

/** Returns the driver of an actor that has started a durable function. */
export function driverOf(actor: AnyActorRef): Driver | undefined {
  return (actor as { [DRIVER]?: Driver })[DRIVER];
}

/**
 * Connects an XState actor to an execution of its function. A transition adds a result or an event to the log. The
 * function then continues in promise jobs, and a second transition starts what it has asked for. In an actor system, both
 * belong to one macrostep, so no snapshot between them is stored, unless the actor is stranded there.
 */
export class Driver implements HostedDriver {
  readonly #scope: AnyActorScope;
  readonly #host: StepsHost;
  readonly #environment: Environment;
  readonly #log: StepLog;
  readonly #keys: StepKeys;
  readonly #events: UnreceivedEvents;
  readonly #children: StepChildren;
  readonly #callees: Callees;
  readonly #nowMs: () => number;
  readonly #progress: Progress;
  readonly #inputs: DriverInputs;
  readonly #work: StepWork;
  #state: DriverState = 'waiting';
  /** An error that ends the actor, and that the function cannot catch. */
  #fatal: { readonly error: unknown } | undefined;

  constructor(definition: StepsDefinition, snapshot: FunctionSnapshot, scope: AnyActorScope) {
    const { self, system } = scope;
    const context = snapshot.context as StepsContext;
    const gate = gates.get(system);
    const host = gate?.functions ?? PLAIN_HOST;
    const reference = gate?.addressOf(self) ?? (parentOf(self) ? self : referenceOf(self));
    const origin = new RunOrigin(snapshot.origin, self, host);
    const environment: Environment = {
      definition,
      origin,
      isRetried: host.retry !== undefined,
      key: host.key,
      input: context.input,
      services: new ServiceUse(definition.services ?? host.services),
      self: reference as Steps['self'],
      actorOf: (machine, id) => actorOf(self, machine, id),
      // A codec may draw random values.
      copy: (value, subject, isResult) => origin.hide(() => host.copy(value, subject, isResult)),
    };
    const children = new StepChildren(snapshot.children as Record<string, AnyActorRef>, scope, host);
    const log = new StepLog(context, (child) => children.stop(child));
    const keys = new StepKeys(self, host, log, snapshot.keyHistory, definition.job !== undefined);
    const room = new Room(host, log, String(reference.id));
    const events = new UnreceivedEvents(context.events, self, host, room);
    const callees = new Callees(self, log, children);
    const nowMs = (): number => Math.floor(host.timeMs(self));
    const registrar = new StepRegistrar({ self, host, log, keys, room, children, nowMs });
    const retries = new OperatorRetries({
      self,
      host,
      environment,
      log,
      children,
      callees,
      registrar,
      nowMs,
    });
    if (host.retry !== undefined) retries.store(host.retry);
    if (children.thrownAfter !== undefined) log.thrownOrder = log.at(children.thrownAfter)?.order;
    const progress = new Progress({
      self,
      host,
      environment,
      log,
      events,
      callees,
      registrar,
      retries,
      listener: this,
      earlierCode: snapshot.signature,
    });
    const cancellation = new Cancellation({ self, host, log, children, callees, progress, nowMs });
    const inputs = new DriverInputs({
      host,
      log,
      keys,
      room,
      events,
      children,
      callees,
      progress,
      cancellation,
      nowMs,
    });
    this.#work = new StepWork({
      scope,
      host,
      environment,
      log,
      keys,
      children,
      callees,
      progress,
      inputs,
      nowMs,
    });
    this.#scope = scope;
    this.#host = host;
    this.#environment = environment;
    this.#log = log;
    this.#keys = keys;
    this.#events = events;
    this.#children = children;
    this.#callees = callees;
    this.#progress = progress;
    this.#inputs = inputs;
    this.#nowMs = nowMs;
    if (context.cancelledAt !== undefined) host.hasCancelled = true;
    Object.assign(self, { [DRIVER]: this });
    host.noteDriver(self, this);
  }

  get previous(): FunctionCode | undefined {
    return previousOf(logicOf(this.#scope.self), this.#environment.definition.version);
  }

  get capacity(): Capacity {
    return this.#events.capacityFor(this.#progress.receivers);
  }

  /** Runs the function from its start. */
  start(): void {
    this.#drive(this.#inputs.load());
  }

  transition(snapshot: AnyMachineSnapshot, event: EventObject): AnyMachineSnapshot {
    if (event.type === 'xstate.stop') {
      this.#close('stopped');
      return { ...snapshot, status: 'stopped', children: {} } as AnyMachineSnapshot;
    }
    if (event.type !== ADVANCE.type) {
      this.#inputs.accept(event);
      if (this.#state === 'waiting') this.#drive(this.#inputs.continue());
    } else if (this.#reportsStray(event)) {
      this.#fatal ??= { error: new BadStepError('the function', 'foreign') };
    }
    // A function that the event does not wake needs no second transition.
    while (this.#state === 'waiting' && this.#advance()) this.#drive(this.#inputs.continue());
    const next = this.#snapshotAfter(snapshot);
    const end = this.#state === 'ended' ? this.#progress.execution.end : undefined;
    return end === undefined ? next : Object.assign(next, this.#ending(end));
  }

  /** See {@link Progress.replay}. Returns undefined while the function is busy. */
  *replay(): Generator<void, Difference | undefined> {
    return this.#state !== 'continuing' && this.#fatal === undefined
      ? yield* this.#progress.replay()
      : undefined;
  }

  strayed(): void {
    if (this.#state !== 'waiting' && this.#state !== 'continuing') return;
    const strayedCode = this.#environment.definition.signature;
    const event: AdvanceEvent = this.#fatal === undefined ? { ...ADVANCE, strayedCode } : ADVANCE;
    this.#fatal ??= { error: new BadStepError('the function', 'foreign') };
    this.#scope.self.send(event);
  }

  stranded(): void {
    this.#enter('stranded');
  }

  /** A retry delivers the report again, and a deploy may have corrected the code since. */
  #reportsStray({ strayedCode }: AdvanceEvent): boolean {
    const { definition, isRetried } = this.#environment;
    return strayedCode === definition.signature && !isRetried;
  }

  #enter(state: DriverState): void {
    if (!TRANSITIONS[this.#state].includes(state))
      throw new Error(`a driver cannot change from ${this.#state} to ${state}`);
    this.#state = state;
  }

  /** Derives all that is stored about the function. */
  #snapshotAfter(snapshot: FunctionSnapshot): FunctionSnapshot {
    const patches = this.#log.answers.items;
    const { cancelledAt, retry, thrownEvent } = this.#log;
    const published = this.#state === 'stranded' ? undefined : this.#progress.execution.published;
    const { state } = published ?? snapshot.context;
    return {
      ...snapshot,
      version: this.#environment.definition.version,
      signature: this.#environment.definition.signature,
      ...(this.#keys.history && { keyHistory: this.#keys.history }),
      ...(this.#environment.origin.stored && { origin: this.#environment.origin.stored }),
      value: this.#progress.currentName ?? snapshot.value,
      context: {
        input: this.#environment.input,
        steps: this.#log.steps,
        events: this.#events.list,
        ...(state !== undefined && { state }),
        ...(patches.length > 0 && { patches }),
        ...(cancelledAt !== undefined && { cancelledAt }),
        ...(retry && { retry }),
        ...(thrownEvent && { thrownEvent }),
      },
      children: this.#children.listed,
    };
  }

  /** A cancellation is an error for the state that has invoked the function, but no failure of an actor. */
  #ending({ status, output }: Result): object {
    const { self } = this.#scope;
    if (status === 'done') return { status, value: 'done', output };
    if (parentOf(self) === undefined) return { status: 'done', value: CANCELLED };
    return { status, value: CANCELLED, error: new CancelledError(`the function '${self.id}'`) };
  }

  /** Lets the function continue, and advances the actor afterwards unless that needs no promise jobs. */
  #drive(work: Generator<void, void>): void {
    const resume = (): void => {
      if (this.#state !== 'continuing') return;
      if (this.#resume(work)) this.#host.afterJobs(resume);
      else if (this.#isCurrent(this.#scope.self.getSnapshot())) this.#work.start().begin();
      else this.#scope.self.send(ADVANCE);
    };
    this.#enter('continuing');
    if (this.#resume(work)) this.#host.afterJobs(resume);
  }

  /** Returns whether the work has to wait for promise jobs. */
  #resume(work: Generator<void, void>): boolean {
    try {
      if (!work.next().done) return this.#state === 'continuing';
    } catch (error) {
      if (REFUSALS.some((kind) => error instanceof kind) && this.#host.refuse(error)) this.stranded();
      else this.#fatal ??= { error };
    }
    if (this.#state === 'continuing') this.#enter('waiting');
    return false;
  }

  /** A load that changes nothing must not count as a step. */
  #isCurrent(snapshot: FunctionSnapshot): boolean {
    const { end, waiting } = this.#progress.execution;
    if (this.#state !== 'waiting' || this.#fatal !== undefined) return false;
    if (end !== undefined || waiting.size === 0) return false;
    if (this.#events.hasExcess || this.#children.has(FAILURE) || this.#work.changesState) return false;
    const { context, ...next } = this.#snapshotAfter(snapshot);
    const isIn = (whole: object, part: object): boolean =>
      Object.entries(part).every(([name, value]) => Object.is(Reflect.get(whole, name), value));
    const absent = { state: undefined, retry: undefined, thrownEvent: undefined };
    return isIn(snapshot, next) && isIn(snapshot.context, { ...absent, ...context });
  }

  /** Ends the function, or starts what it is waiting for. Returns whether that has produced a result. */
  #advance(): boolean {
    const { end, waiting, isCancelled, last } = this.#progress.execution;
    if (end === undefined && waiting.size === 0)
      this.#fatal ??= { error: new BadStepError('the function', 'foreign') };
    if (this.#fatal !== undefined) return this.#fail(this.#fatal.error);
    const endsByCancellation = isCancelled && isCancellation(end?.error);
    if (end?.status === 'error' && !endsByCancellation) {
      if (this.#children.has(FAILURE)) return false;
      if (!this.#inputs.mustBeStored) return this.#fail(end.error);
      // A failure rolls its macrostep back, so this one is stored first, and a timer fails the actor in the next.
      this.#children.schedule(FAILURE, this.#nowMs(), { after: this.#log.indexOf(last?.key ?? '') });
      return false;
    }
    this.#children.stop(FAILURE);
    this.#events.refuseExcess(end !== undefined);
    if (end !== undefined) {
      this.#work.finish();
      this.#events.reportUnheard(this.#progress.unheard, this.#log);
      this.#close('ended');
      return false;
    }
    const { begin, hasResult } = this.#work.start();
    this.#scope.defer(begin);
    return hasResult;
  }

  /** Throws the error, unless a parent must not see it. */
  #fail(error: unknown): false {
    const isInvoked = this.#host !== PLAIN_HOST && parentOf(this.#scope.self) !== undefined;
    const forbidsFallback = error instanceof DroppedWorkError || error instanceof MissingServiceError;
    if (isInvoked && forbidsFallback) {
      this.#host.failMacrostep(error);
      return false;
    }
    for (const child of this.#children.ids) this.#children.disown(child);
    this.#close('failed');
    throw error;
  }

  /** Leaves the promises of the function pending, so that no `catch` or `finally` runs. */
  #close(state: 'ended' | 'failed' | 'stopped'): void {
    this.#enter(state);
    for (const child of this.#children.ids) this.#children.stop(child, state === 'failed');
    this.#callees.release(state === 'stopped' ? state : 'ended');
    this.#events.discard(state === 'failed' ? state : 'ended');
    this.#host.noteHeld(this.#scope.self, false);
  }
}
