import type { AnyActorRef, EventObject } from 'xstate';
import { CANCEL } from '../../../../actors/xstate/machines.ts';
import { endingOf, isOutcome } from '../../messages/child-events.ts';
import { ActorFailedError } from '../actor-errors.ts';
import { REPLY_TO } from '../responses.ts';
import type { Attempts } from '../retry/progress.ts';
import type { Cancellation, Ending } from './cancellation.ts';
import { DUE, type DueEvent, describeCall, FAILURE } from './definition.ts';
import { FunctionTooLargeError } from './errors.ts';
import type { StepsHost } from './host.ts';
import type { EarlyEvent, Progress } from './progress.ts';
import type { Room } from './room.ts';
import type { Result, StepLog } from './step-log.ts';
import type { OpenStep } from './step-states.ts';
import type { UnreceivedEvents } from './unreceived-events.ts';
import type { Callees } from './work/callees.ts';
import { asLate, asSent, keyAddressOf, withKeyAddress } from './work/event-keys.ts';
import type { StepChildren } from './work/step-children.ts';
import type { StepKeys } from './work/step-keys.ts';

interface DriverInputsOptions {
  readonly host: StepsHost;
  readonly log: StepLog;
  readonly keys: StepKeys;
  readonly room: Room;
  readonly events: UnreceivedEvents;
  readonly children: StepChildren;
  readonly callees: Callees;
  readonly progress: Progress;
  readonly cancellation: Cancellation;
  readonly nowMs: () => number;
}

/** Adds the results, timers and events of a function to its log, and lets the function continue on them. */
export class DriverInputs {
  /** What has woken the function last. */
  #cause: 'load' | 'result' | 'event' | 'failure' | 'failedActor' = 'load';
  /** The event of the current input, as it is kept. */
  #arrived: EventObject | undefined;
  /** The address of that event's idempotency key, until the function has had a chance to receive the event. */
  #arrivedKey: string | undefined;
  /** Set if the function is about to receive an event of an earlier input. */
  #early: EarlyEvent | undefined;
  readonly #host: StepsHost;
  readonly #log: StepLog;
  readonly #keys: StepKeys;
  readonly #room: Room;
  readonly #events: UnreceivedEvents;
  readonly #children: StepChildren;
  readonly #callees: Callees;
  readonly #progress: Progress;
  readonly #cancellation: Cancellation;
  readonly #nowMs: () => number;

  constructor(options: DriverInputsOptions) {
    this.#host = options.host;
    this.#log = options.log;
    this.#keys = options.keys;
    this.#room = options.room;
    this.#events = options.events;
    this.#children = options.children;
    this.#callees = options.callees;
    this.#progress = options.progress;
    this.#cancellation = options.cancellation;
    this.#nowMs = options.nowMs;
  }

  /**
   * Whether the last input must be stored before the function may fail, which rolls the actor's macrostep
   * back. An event fails it immediately, as in a statechart, unless the error is that of an earlier step.
   * So does the failure of an awaited actor. The function then still waits, and its retry sends no second request.
   */
  get mustBeStored(): boolean {
    if (this.#cause !== 'event') return this.#cause === 'result';
    const { hasRethrown, last } = this.#progress.execution;
    if (!hasRethrown || last === undefined) return false;
    return this.#log.stepOf(last.key).status !== 'error';
  }

  accept(event: EventObject): void {
    this.#keys.noteInput();
    this.#arrived = undefined;
    if (isOutcome(event)) {
      const key = this.#log.openKeys.get(event.actorId);
      this.#cause = 'result';
      if (key === undefined) return;
      // The result of a step is a copy already, and the function receives a copy of any result.
      const result = endingOf(event) as Result;
      if (reportsFailedActor(this.#log.openStepOf(key), result)) this.#cause = 'failedActor';
      this.addResult(key, result);
    } else if (event.type === DUE) {
      const { child, isEarly } = event as DueEvent;
      const key = this.#log.openKeys.get(child);
      this.#cause = child === FAILURE ? 'failure' : 'result';
      this.#children.stop(child);
      if (key === undefined) return;
      if (isEarly) this.#progress.execution.changed.add(key);
      else if (this.#progress.postponesTimerOf(key)) this.#progress.postponeTimerOf(key);
      else this.#end(key, { status: 'done' });
    } else {
      this.#cause = event.type === CANCEL ? 'result' : 'event';
      this.#arrivedKey = this.#host.keyAddressOf(event);
      const kept = withKeyAddress(event, this.#arrivedKey);
      this.#events.add(this.#progress.hasOverdueLoser ? asLate(kept, this.#nowMs()) : kept);
      this.#arrived = this.#events.list.at(-1);
    }
  }

  addResult(key: string, { status, output, error }: Result): void {
    const result: Result =
      status === 'done' ? { status, output } : { status, error: this.#host.copyThrown(error) };
    const fitting = this.#room.addResult(result);
    if (fitting !== undefined) {
      this.#end(key, fitting);
      return;
    }
    const step = this.#log.openStepOf(key);
    const tooLarge = new FunctionTooLargeError(`the result of the ${describeCall(step)} was not stored`);
    // It shows only Synod's own code, and may not fit.
    Reflect.deleteProperty(tooLarge, 'stack');
    // A function does not receive the result of a step that it has cancelled.
    if (this.#children.isInterrupted(step.child)) this.addResult(key, { status: 'error', error: tooLarge });
    else this.#host.failForResult(this.#children.get(step.child), tooLarge);
  }

  /** Brings the function up to date with the stored steps, which other code may have written. */
  *load(): Generator<void, void> {
    if (this.#log.size === 0) this.#keys.noteInput();
    for (const id of this.#children.ids) {
      const key = this.#log.openKeys.get(id);
      if (key === undefined) {
        // A migration has removed the step.
        if (id !== FAILURE) this.#children.stop(id);
        continue;
      }
      const { status, hasResult } = this.#children.get(id)?.getSnapshot() ?? {};
      // After a failure that was not the function's, `retry({ skip: true })` has ended this child without a result.
      if (status !== 'done' || hasResult) continue;
      this.#keys.noteSkipped(this.#children.get(id)!);
      this.#end(key, { status });
    }
    yield* this.continue(true);
  }

  /** Runs the function as far as it can. Yields whenever promise jobs must run. */
  *continue(isLoading = false): Generator<void, void> {
    // One event at a time, because the winner of a race may abort another `receive`.
    do {
      const early = this.#early;
      this.#early = undefined;
      yield* this.#progress.continue(isLoading, early);
      if (early !== undefined && this.#log.thrownEvent !== undefined) this.#noteThrownEvent();
    } while (this.#passNext());
    this.#keepKeyIfUnreceived();
  }

  #keepKeyIfUnreceived(): void {
    const address = this.#arrivedKey;
    this.#arrivedKey = undefined;
    if (address === undefined) return;
    if (this.#events.list.includes(this.#arrived!)) this.#host.keepKey(address);
  }

  /** A rollback would blame the current event, or undo a retry, although an earlier event has made the function throw. */
  #noteThrownEvent(): void {
    if (this.#cause === 'event' || this.#host.retry !== undefined) this.#cause = 'result';
  }

  #passNext(): boolean {
    if (this.#events.hasCancel) {
      this.#events.removeCancels();
      this.#cancellation.request();
    }
    const { execution, isBehind } = this.#progress;
    if (execution.end !== undefined) return false;
    return isBehind
      ? this.#passEvent() || this.#passCancellation()
      : this.#passCancellation() || this.#passEvent();
  }

  #passCancellation(): boolean {
    const hasResults = this.#cancellation.advance();
    // A load ends the steps that a crash has interrupted. Without these results, a retry would not find the failure.
    if (hasResults && this.#cause === 'load') this.#cause = 'result';
    return hasResults;
  }

  /** Completes the `receive` that matches the oldest event, if any. */
  #passEvent(): boolean {
    if (this.#events.list.length === 0) return false;
    const { receivers, execution } = this.#progress;
    const taken = this.#events.take(receivers, execution, this.#log);
    if (taken === undefined) return false;
    const { call, result } = taken;
    const event = result.output as EventObject | undefined;
    this.#end(call.key, event === undefined ? result : { ...result, output: asSent(event) });
    if (event !== undefined && event !== this.#arrived) {
      // The key of a request keeps the error of the actor.
      this.#early = { key: call.key, keyAddress: REPLY_TO in event ? undefined : keyAddressOf(event) };
    }
    return true;
  }

  #end(key: string, result: Result): void {
    const { execution } = this.#progress;
    const step = this.#log.openStepOf(key);
    if (step.kind === 'receive') this.#keys.noteReceive(step.name);
    const child = this.#children.get(step.child);
    const attempts: Partial<Attempts> = child?.getSnapshot() ?? {};
    if (result.status !== 'error') this.#callees.noteRepaired(key);
    else if (!this.#children.isInterrupted(step.child))
      this.#callees.noteRejected(key, execution.waiting.get(key), result.error);
    const ending = child === undefined ? result : withAttempts(result, step, child, this.#keys);
    // A child that is done has taken effect, even if its result has then become an error because it was too large.
    const isInDoubt = attempts.isInDoubt ?? attempts.status === 'done';
    if (this.#cancellation.withholds(key, ending, isInDoubt)) return;
    execution.store(key, { ...ending, endedAt: this.#nowMs() });
  }
}

function reportsFailedActor({ kind }: OpenStep, { error }: Result): boolean {
  return (kind === 'request' || kind === 'output') && error instanceof ActorFailedError;
}

/** Adds what only the child knows about the attempts of a `step`, because that child is about to be removed. */
function withAttempts(result: Result, step: OpenStep, child: AnyActorRef, keys: StepKeys): Ending {
  const { retry, interruptions }: Partial<Attempts> = child.getSnapshot();
  if (retry === undefined) return result;
  return {
    ...result,
    ...(retry.attempt > 1 && { attempts: retry.attempt, lastError: retry.lastError! }),
    ...(result.status === 'error' && { idempotencyKey: keys.keyOf(step, child) }),
    ...(interruptions && { interruptions }),
  };
}
