import type { EventObject } from 'xstate';
import { CANCEL } from '../../../../actors/xstate/machines.ts';
import { endingOf, isOutcome } from '../../messages/child-events.ts';
import { idempotencyKey } from '../gated-machine.ts';
import type { Attempts } from '../retry/progress.ts';
import { Cancellation } from './cancellation.ts';
import { DUE, type DueEvent, FAILURE } from './definition.ts';
import type { Progress, ProgressOptions } from './progress.ts';
import type { Result } from './step-log.ts';

/** An earlier release turns further unreceived events into dead letters. A function must wait before it gets the next. */
const EARLIER_EVENTS_MAX = 1000;

/** Adds the results, timers and events of a run to its log, and lets the function continue on them. */
export class RunInputs {
  /** What has woken the function last. */
  #cause: 'load' | 'result' | 'event' | 'failure' = 'load';
  readonly #parts: ProgressOptions;
  readonly #progress: Progress;
  readonly #cancellation: Cancellation;

  constructor(parts: ProgressOptions, progress: Progress) {
    this.#parts = parts;
    this.#progress = progress;
    this.#cancellation = new Cancellation(parts, progress);
  }

  /**
   * Whether the last input must be stored before the function may fail, which rolls the actor's macrostep
   * back. An event fails it immediately, as in a statechart, unless the error is that of an earlier step.
   */
  get mustBeStored(): boolean {
    const { errors, end, last } = this.#progress.execution;
    const isEarlier = errors.has(end?.error) && this.#parts.log.get(last!.key)!.status !== 'error';
    return this.#cause === 'result' || (this.#cause === 'event' && isEarlier);
  }

  accept(event: EventObject): void {
    const { log, children, events } = this.#parts;
    if (isOutcome(event)) {
      const key = log.running.get(event.actorId);
      this.#cause = 'result';
      // The result of a step is a copy already, and the function receives a copy of any result.
      if (key !== undefined) this.addResult(key, endingOf(event) as Result);
    } else if (event.type === DUE) {
      const { child, isEarly } = event as DueEvent;
      const key = log.running.get(child);
      this.#cause = child === FAILURE ? 'failure' : 'result';
      children.stop(child);
      if (key === undefined) return;
      if (isEarly || this.#progress.postpones(child)) this.#progress.execution.changed.add(key);
      else this.#end(key, { status: 'done' });
    } else {
      this.#cause = event.type === CANCEL ? 'result' : 'event';
      events.add(event);
    }
  }

  addResult(key: string, { status, output, error }: Result): void {
    const { log, room, host } = this.#parts;
    const step = log.get(key)!;
    const result: Result =
      status === 'done'
        ? { status, output }
        : { status, error: host.copyThrown(error, `the error of ${step.kind} '${step.name}'`) };
    this.#end(key, room.addResult(step, result));
  }

  /** Brings the function up to date with the stored steps, which other code may have written. */
  *load(): Generator<void, void> {
    const { log, children } = this.#parts;
    for (const id of children.ids) {
      const [key, { status, hasResult }] = [log.running.get(id), children.get(id)?.getSnapshot() ?? {}];
      // A migration has removed the step.
      if (key === undefined && id !== FAILURE) children.stop(id);
      // After a failure that was not the function's, `retry({ skip: true })` has ended this child without a result.
      else if (status === 'done' && !hasResult) this.#end(key!, { status });
    }
    yield* this.continue(true);
  }

  /** Runs the function as far as it can. Yields whenever promise jobs must run. */
  *continue(isLoading = false): Generator<void, void> {
    // One event at a time, because the winner of a race may abort another `receive`.
    do yield* this.#progress.continue(isLoading);
    while (this.#passNext());
    if (this.#parts.events.list.length >= EARLIER_EVENTS_MAX) this.#parts.host.useFeature('manyEvents');
  }

  #passNext(): boolean {
    const { events, host } = this.#parts;
    if (events.hasCancel) {
      host.useFeature('cancel');
      events.removeCancels();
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
    const { events } = this.#parts;
    const taken = events.list.length === 0 ? undefined : events.take(this.#progress.receivers);
    if (taken !== undefined) this.#end(taken.call.key, taken.result);
    return taken !== undefined;
  }

  #end(key: string, result: Result): void {
    const { log, children, callees, nowMs } = this.#parts;
    const { execution } = this.#progress;
    const step = log.get(key)!;
    const child = children.get(step.child!);
    const { status, retry, isInDoubt, interruptions }: Partial<Attempts> = child?.getSnapshot() ?? {};
    const hasFailed = result.status === 'error';
    if (hasFailed && !children.isInterrupted(step.child!)) callees.keep(key, execution.waiting.get(key));
    if (!hasFailed) callees.noteRepaired(key);
    const keyed = hasFailed && retry && { idempotencyKey: step.idempotencyKey ?? idempotencyKey(child!) };
    const retried = retry && retry.attempt > 1 && { attempts: retry.attempt, lastError: retry.lastError! };
    const ending = { ...result, ...retried, ...keyed, ...(interruptions && { interruptions }) };
    // The result of a child that is done may have been too large.
    if (!this.#cancellation.withholds(key, ending, isInDoubt ?? status === 'done'))
      execution.store(key, { ...ending, endedAt: nowMs() });
  }
}
