import { type Call, isProtected } from './call.ts';
import { checkPath, isAdded } from './changes.ts';
import { isWait } from './definition.ts';
import { CaughtCancellationError, MixedPatchError, TooManyStepsError } from './errors.ts';
import { Execution } from './execution.ts';
import { HandledCallees } from './handled-failures.ts';
import type { StepsHost } from './host.ts';
import { isInserted } from './insertions.ts';
import type { Room } from './room.ts';
import { type Entry, isOpenEnded, keyOf, type StepLog } from './step-log.ts';
import type { StepName, StoredStep } from './types.ts';
import { applyRetry } from './undo-failure.ts';
import type { UnreceivedEvents } from './unreceived-events.ts';
import type { Callees } from './work/callees.ts';
import type { StepChildren } from './work/step-children.ts';
import type { RunParts } from './work/step-code.ts';

/** Each load runs through all steps, and each snapshot walks them. */
const STEPS_MAX = 10_000;

/** The stored entries that a replay has not reached, and the steps that it would start. */
export interface Difference {
  readonly missed: readonly Entry[];
  readonly added: readonly StepName[];
}

interface ProgressListener {
  /** Something other than a step has woken the function. */
  strayed(): void;
  /** The host does not let the function's new code run. */
  stranded(): void;
}

export interface ProgressOptions extends RunParts {
  readonly room: Room;
  readonly events: UnreceivedEvents;
  readonly children: StepChildren;
  readonly callees: Callees;
  /** The signature of the code that ran the function before this load. */
  readonly earlierCode: string | undefined;
}

/** Moves a function forward on the results in its log, and adds the steps that it may start. It starts none itself. */
export class Progress {
  execution: Execution;
  readonly #parts: ProgressOptions;
  readonly #host: StepsHost;
  readonly #log: StepLog;
  readonly #listener: ProgressListener;
  #handledCallees: HandledCallees;
  /** Set until the function has caught up with its stored steps. */
  #needsCheck: boolean;

  constructor(parts: ProgressOptions, listener: ProgressListener) {
    this.#parts = parts;
    this.#host = parts.host;
    this.#log = parts.log;
    this.#listener = listener;
    if (parts.host.retry) {
      const { isSkipping, repairedCallees = [] } = parts.host.retry;
      parts.log.retry = {
        isSkipping,
        order: parts.log.lastOrder,
        ...(repairedCallees.length > 0 && { repairedCallees }),
      };
    }
    parts.log.thrownOrder = parts.log.at(parts.children.thrownAfter ?? -1)?.order;
    this.execution = this.#newExecution();
    this.#handledCallees = new HandledCallees(this.execution, parts);
    this.#needsCheck = this.execution.isBehind;
  }

  /**
   * Runs the function as far as its results allow. Yields whenever promise jobs must run.
   * @throws StepsChangedError if it does not fit its stored steps.
   */
  *continue(isLoading: boolean): Generator<void, void> {
    const isNewCode = this.#parts.earlierCode !== this.#parts.environment.definition.signature;
    if (isLoading && isNewCode && !this.execution.hasStarted) yield* this.#adapt();
    const execution = yield* this.#catchUp(isLoading);
    const held = this.#needsCheck ? new Set(yield* this.#check(isLoading)) : undefined;
    const { calls } = execution;
    if (execution.answers.length + this.#log.answers.indexes.size > 0) this.#host.useFeature('patched');
    if (calls.some(({ step }) => step.kind === 'call')) this.#host.useFeature('call');
    if (execution.isBehind && execution.newCalls.some(isAdded)) this.#host.useFeature('added');
    execution.calls = held === undefined ? [] : calls.filter((call) => held.has(call));
    for (const call of calls) if (!held?.has(call)) this.#register(call);
    for (const answer of execution.answers.splice(0)) {
      const earlierCode = answer.isPatched ? undefined : this.#parts.earlierCode;
      this.#log.answers.set(keyOf(answer), { ...answer, ...(earlierCode && { earlierCode }) });
      const first = this.#log.answers.get(keyOf({ ...answer, number: 1 }));
      if (answer.id === undefined && first?.isPatched === !answer.isPatched)
        this.#host.warnOnce(`patched ${answer.name}`, () => new MixedPatchError(this.#name, answer.name));
    }
    if (!execution.isBehind) this.#noteCaughtUp();
    yield* this.#handledCallees.update();
  }

  /** Runs the function once more without any effect, and returns how it differs. Returns undefined during a deploy. */
  *replay(): Generator<void, Difference | undefined> {
    if (this.#needsCheck) return undefined;
    const execution = new Execution(this.#parts.environment, this.#log);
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
    return this.execution.ahead.has(key) || this.#log.get(key)!.isDetached === true;
  }

  /** The calls of `receive` that have started. */
  get receivers(): Call[] {
    const isReceiving = ({ key, request }: Call) =>
      request.accepts && this.#log.get(key)?.status === 'running' && !this.#log.get(key)!.outcome;
    return [...this.execution.waiting.values()].filter(isReceiving);
  }

  /**
   * Returns whether a timer must not end its wait while there are unreceived events. One may have arrived in time for a `receive` that an inserted
   * step keeps the function from reaching. The timer starts again afterwards.
   */
  postpones(child: string): boolean {
    if (!this.#needsCheck || this.#parts.events.list.length === 0) return false;
    const [log, { ahead }] = [this.#log, this.execution];
    const key = log.running.get(child) ?? '';
    if (!isWait(log.get(key)?.kind ?? 'step') || isInserted(log.get(key))) return false;
    const running = [...log.running.values()].map((other) => log.get(other)!);
    // An inserted wait may never end, so it postpones no timer of another branch.
    const isBlocked = ahead.has(key) || running.some((step) => isInserted(step) && !isWait(step.kind));
    return isBlocked && running.some((step) => step.kind === 'receive' && ahead.has(keyOf(step)));
  }

  get #name(): string {
    return this.#host.nameOf(this.#parts.scope.self) || this.#parts.scope.self.id;
  }

  #newExecution(): Execution {
    const execution = new Execution(this.#parts.environment, this.#log, () => {
      if (execution === this.execution) this.#listener.strayed();
    });
    return execution;
  }

  /** Passes the function its results, except those that a retry withdraws. */
  *#catchUp(isLoading: boolean): Generator<void, Execution> {
    yield* this.execution.catchUp();
    for (const call of this.execution.calls) this.#parts.callees.note(call);
    if (this.#log.retry === undefined) return this.execution;
    yield* applyRetry(this.execution, {
      ...this.#parts,
      request: isLoading ? this.#host.retry : undefined,
      register: (call) => this.#register(call),
      restart: () => {
        this.execution = this.#newExecution();
        this.#handledCallees = new HandledCallees(this.execution, this.#parts);
        return this.execution;
      },
    });
    return this.execution;
  }

  *#adapt(): Generator<void, void> {
    if (!this.#host.beginAdapting()) this.#listener.stranded();
    // The host reports that before the code runs.
    yield;
  }

  *#check(isLoading: boolean): Generator<void, readonly Call[]> {
    const nameOf = (): string => this.#name;
    return yield* checkPath({
      execution: this.execution,
      environment: this.#parts.environment,
      log: this.#log,
      get name() {
        return nameOf();
      },
      isLoading,
      noteChange: (change) => this.#host.noteChange(this.#parts.scope.self, change),
      adapt: () => this.#adapt(),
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
        order === undefined || step.status === 'running' ? step : { ...step, order },
      );
  }

  /** Adds a step to the log, unless the function has only asked for it again. */
  #register(call: Call): void {
    const { key, step, turn } = call;
    const [log, execution] = [this.#log, this.execution];
    const stored = log.get(key);
    const isPending = execution.waiting.has(key);
    if (isPending) execution.changed.add(key);
    if (stored !== undefined && (stored.status !== 'aborted' || !isPending)) {
      this.#reattach(call, stored);
      return;
    }
    // A call that a later result has aborted must be stored, or a replay would take it for an inserted step.
    if (!isPending && turn === execution.turn) return;
    // The cleanup may need a step for each of the others.
    const stepsMax = execution.isCancelled ? 2 * STEPS_MAX : STEPS_MAX;
    if (stored === undefined && log.size >= stepsMax) throw new TooManyStepsError(stepsMax);
    this.#parts.room.addStep(step);
    const { until } = call.request;
    const startedAt = this.#parts.nowMs();
    if (!isPending) {
      log.set(key, { ...step, status: 'aborted', startedAt, endedAt: startedAt });
      return;
    }
    if (log.isCancelledName(step) && !isProtected(call))
      this.#host.warnOnce(`cancelled ${step.name}`, () => new CaughtCancellationError(this.#name, step));
    const dueAt = until === undefined ? Number.POSITIVE_INFINITY : this.#parts.children.dueAtOf(until);
    log.set(key, {
      ...step,
      status: 'running',
      startedAt,
      child: this.#parts.children.unusedIdFor(step, log.running),
      ...(execution.isBehind &&
        (!log.withdrawn.has(key) || isInserted(stored)) &&
        execution.insertions.marksFor(call)),
      ...(stored?.idempotencyKey !== undefined && { idempotencyKey: stored.idempotencyKey }),
      ...(stored?.callee && { callee: stored.callee }),
      ...(stored?.kept && { kept: stored.kept }),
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
    if (changesTimeout) this.#parts.children.stop(stored.child!);
    this.#log.set(key, Number.isFinite(newDueAt) ? { ...step, dueAt: newDueAt! } : step);
  }
}
