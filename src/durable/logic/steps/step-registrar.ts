import type { AnyActorRef } from 'xstate';
import type { CronDelay } from '../cron.ts';
import { scheduleOf } from '../schedule.ts';
import { CronChangedError } from '../schedules/errors.ts';
import type { Call } from './call.ts';
import { isAdded, isProtected } from './call.ts';
import { CaughtCancellationError, TooManyStepsError } from './errors.ts';
import type { Execution } from './execution.ts';
import type { StepsHost } from './host.ts';
import { isInserted } from './insertions.ts';
import type { Room } from './room.ts';
import { keyOf, type StepLog } from './step-log.ts';
import type { LoggedStep } from './step-states.ts';
import { isOpen } from './step-states.ts';
import type { StoredAnswer, StoredStep } from './types.ts';
import type { StepChildren } from './work/step-children.ts';
import type { StepKeys } from './work/step-keys.ts';

/** Each load runs through all steps, and each snapshot walks them. */
const STEPS_MAX = 10_000;
/** A due time stems from two readings of the clock. Occurrences are at least a second apart. */
const DUE_TOLERANCE_MS = 500;
/** On a clock that is behind, a sleep skips the occurrence that has just ended its predecessor. */
const CLOCK_LAG_MS = 5000;

interface StepRegistrarOptions {
  readonly self: AnyActorRef;
  readonly host: StepsHost;
  readonly log: StepLog;
  readonly keys: StepKeys;
  readonly room: Room;
  readonly children: StepChildren;
  readonly nowMs: () => number;
}

/** Adds the calls that a function has made to its log. It starts no work for them. */
export class StepRegistrar {
  readonly #self: AnyActorRef;
  readonly #host: StepsHost;
  readonly #log: StepLog;
  readonly #keys: StepKeys;
  readonly #room: Room;
  readonly #children: StepChildren;
  readonly #nowMs: () => number;

  constructor(options: StepRegistrarOptions) {
    this.#self = options.self;
    this.#host = options.host;
    this.#log = options.log;
    this.#keys = options.keys;
    this.#room = options.room;
    this.#children = options.children;
    this.#nowMs = options.nowMs;
  }

  /** Adds a step to the log, unless the function has only asked for it again. */
  register(call: Call, execution: Execution): void {
    const stored = this.#log.get(call.key);
    if (execution.waiting.has(call.key)) {
      execution.changed.add(call.key);
      if (stored === undefined || stored.status === 'aborted') this.#addRunning(call, execution);
      else this.#reattach(call, stored);
    } else if (stored !== undefined) {
      this.#reattach(call, stored);
    } else if (call.turn !== execution.turn) {
      // A call that a later result has aborted must be stored, or a replay would take it for an inserted step.
      this.#reserveRoom(call, execution);
      const startedAt = this.#nowMs();
      this.#log.set(call.key, { ...call.step, status: 'aborted', startedAt, endedAt: startedAt });
    }
  }

  /** @param signature That of the code which ran the function before this load. */
  registerAnswer(answer: StoredAnswer, signature: string | undefined): void {
    const earlierCode = answer.isPatched ? undefined : signature;
    this.#log.answers.set(keyOf(answer), { ...answer, ...(earlierCode && { earlierCode }) });
  }

  /** The name of the function in messages. */
  get functionName(): string {
    return this.#host.nameOf(this.#self) || this.#self.id;
  }

  #reserveRoom({ key, step }: Call, { isCancelled }: Execution): void {
    // The cleanup may need a step for each of the others.
    const stepsMax = isCancelled ? 2 * STEPS_MAX : STEPS_MAX;
    if (this.#log.size >= stepsMax && this.#log.get(key) === undefined) throw new TooManyStepsError(stepsMax);
    this.#room.addStep(step);
  }

  /** A step that starts again keeps its idempotency key and its callee. */
  #addRunning(call: Call, execution: Execution): void {
    const { key, step, fingerprint } = call;
    const { until } = call.request;
    this.#reserveRoom(call, execution);
    const startedAt = this.#nowMs();
    if (this.#log.isCancelledName(step) && !isProtected(call))
      this.#host.warnOnce(
        `cancelled ${step.name}`,
        () => new CaughtCancellationError(this.functionName, step),
      );
    const dueAt = until === undefined ? Number.POSITIVE_INFINITY : this.#children.dueAtOf(until);
    const stored = this.#log.get(key);
    const isOnlyRepeated = this.#log.withdrawn.has(key) && !isInserted(stored);
    const isInsertion = execution.isBehind && !isOnlyRepeated;
    const child = this.#children.unusedIdFor(step, this.#log.openKeys);
    const keyDigest = this.#keys.digestToStore(step, child, isInsertion && isAdded(call));
    this.#log.set(key, {
      ...step,
      status: 'running',
      startedAt,
      child,
      ...(isInsertion && { insertedAtOrder: execution.insertions.orderAtStart }),
      ...(keyDigest !== undefined && { keyDigest }),
      ...fingerprint,
      ...(stored?.idempotencyKey !== undefined && { idempotencyKey: stored.idempotencyKey }),
      ...(stored?.callee && { callee: stored.callee }),
      ...(stored?.kept && { kept: stored.kept }),
      ...(dueAt < Number.POSITIVE_INFINITY && { dueAt }),
    });
  }

  /** Warns if the stored due time of a sleep is no occurrence of its expression, or not the first. */
  #compareCron(until: CronDelay, { name, startedAt, dueAt = Number.POSITIVE_INFINITY }: StoredStep): void {
    const schedule = scheduleOf(until)!;
    const fromMs = dueAt - DUE_TOLERANCE_MS;
    if (
      schedule.nextMs(startedAt + CLOCK_LAG_MS) >= fromMs &&
      schedule.nextMs(fromMs) <= dueAt + DUE_TOLERANCE_MS
    )
      return;
    this.#host.warnOnce(`cron ${name}`, () => new CronChangedError(this.functionName, name, schedule.name));
  }

  /** Updates a stored step that the function has asked for again. A deploy may add or remove the timeout of a `receive`. */
  #reattach({ key, request: { until } }: Call, stored: LoggedStep): void {
    if (typeof until === 'function' && isOpen(stored)) this.#compareCron(until, stored);
    const isReceiving = stored.kind === 'receive' && isOpen(stored);
    const hasTimeout = Number.isFinite(until);
    const hadTimeout = stored.dueAt !== undefined;
    if (isReceiving && hasTimeout !== hadTimeout) {
      this.#children.stop(stored.child);
      this.#log.set(key, attached(stored, stored.startedAt + Number(until)));
    } else if (stored.isDetached || stored.isAhead) {
      this.#log.set(key, attached(stored, stored.dueAt));
    }
  }
}

/** Returns a step without the marks of one that its function does not reach. */
function attached(stored: StoredStep, dueAt = Number.POSITIVE_INFINITY): StoredStep {
  const { isDetached, isAhead, dueAt: _, ...step } = stored;
  return Number.isFinite(dueAt) ? { ...step, dueAt } : step;
}
