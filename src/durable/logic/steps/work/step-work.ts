import type { AnyActorScope } from 'xstate';
import { isObject } from '../../../../../actors/support/realms.ts';
import { type Call, isProtected, needsChild, runsCode, sendsMessage, startsCallee } from '../call.ts';
import type { DriverInputs } from '../driver-inputs.ts';
import type { Environment } from '../execution.ts';
import type { StepsHost } from '../host.ts';
import type { Progress } from '../progress.ts';
import type { CodeRequest, MessageRequest } from '../requests.ts';
import type { StepLog } from '../step-log.ts';
import { isOpen, isOpenEnded, isRunning } from '../step-states.ts';
import type { Callees } from './callees.ts';
import type { StepAttempts } from './step-attempts.ts';
import type { StepChildren } from './step-children.ts';
import { codeOf } from './step-code.ts';
import type { StepKeys } from './step-keys.ts';

/** What a step needs next. */
type Need =
  /** `delay`: another visit later. `abort`: its end, because the function no longer waits for it. */
  | { readonly kind: 'nothing' | 'delay' | 'abort' }
  /** Its code, with which its child runs the attempts. */
  | { readonly kind: 'attempts'; readonly call: Call<CodeRequest> }
  /** A child, or the request that this child has yet to send to another actor. */
  | { readonly kind: 'child' | 'request'; readonly call: Call }
  | { readonly kind: 'message'; readonly call: Call<MessageRequest> }
  | TimerNeed;

interface TimerNeed {
  readonly kind: 'timer';
  readonly child: string;
  readonly dueAt: number;
}

const NOTHING: Need = { kind: 'nothing' };
const DELAY: Need = { kind: 'delay' };
/** The needs that leave the stored state as it is. */
const UNSTORED: readonly Need['kind'][] = ['nothing', 'delay', 'attempts'];

interface StepWorkOptions {
  readonly scope: AnyActorScope;
  readonly host: StepsHost;
  readonly environment: Environment;
  readonly log: StepLog;
  readonly keys: StepKeys;
  readonly children: StepChildren;
  readonly callees: Callees;
  readonly progress: Progress;
  readonly inputs: DriverInputs;
  readonly nowMs: () => number;
}

/** Starts what the running steps of the log need. The log itself stops the work of a step that ends. */
export class StepWork {
  readonly #scope: AnyActorScope;
  readonly #host: StepsHost;
  readonly #environment: Environment;
  readonly #log: StepLog;
  readonly #keys: StepKeys;
  readonly #children: StepChildren;
  readonly #callees: Callees;
  readonly #progress: Progress;
  readonly #inputs: DriverInputs;
  readonly #nowMs: () => number;
  /** The keys of the steps that a queued cancellation holds, or whose timers are postponed. */
  readonly #delayed = new Set<string>();

  constructor(options: StepWorkOptions) {
    this.#scope = options.scope;
    this.#host = options.host;
    this.#environment = options.environment;
    this.#log = options.log;
    this.#keys = options.keys;
    this.#children = options.children;
    this.#callees = options.callees;
    this.#progress = options.progress;
    this.#inputs = options.inputs;
    this.#nowMs = options.nowMs;
  }

  /** Whether {@link start} has to be part of a transition. */
  get changesState(): boolean {
    return [...this.#keysToVisit()].some((key) => !UNSTORED.includes(this.#needOf(key).kind));
  }

  /** Serves the steps in the order of their calls. `begin` then runs their code. A message that cannot be sent has a result. */
  start(): { readonly begin: () => void; readonly hasResult: boolean } {
    const attempts: Call<CodeRequest>[] = [];
    const timers: TimerNeed[] = [];
    const keys = this.#keysToVisit();
    let hasResult = false;
    for (const key of keys) {
      const need = this.#ensureChild(key);
      switch (need.kind) {
        case 'attempts':
          attempts.push(need.call);
          break;
        case 'timer':
          timers.push(need);
          break;
        case 'request':
          this.#request(need.call);
          break;
        case 'message':
          if (!this.#send(need.call)) hasResult = true;
          break;
        case 'delay':
          this.#delayed.add(key);
          break;
        case 'abort':
          this.#abort(key);
          break;
      }
    }
    keys.clear();
    // Postponed timers are all overdue, and fire in the order in which they start.
    timers.sort((one, other) => one.dueAt - other.dueAt);
    for (const { child, dueAt } of timers) this.#children.schedule(child, dueAt);
    this.#host.noteHeld(this.#scope.self, this.#isHolding && this.#delayed.size > 0);
    return { begin: () => this.#attempt(attempts), hasResult };
  }

  /** Ends all steps of a function that has returned. It still sends the messages that it has not awaited. */
  finish(): void {
    const { waiting } = this.#progress.execution;
    for (const call of waiting.values()) {
      const step = this.#log.get(call.key);
      const isUnsent = isRunning(step) && step.dueAt === undefined;
      if (isUnsent && sendsMessage(call)) this.#send(call);
    }
    for (const key of [...this.#log.openKeys.values()]) {
      const call = waiting.get(key);
      const isSent = call !== undefined && sendsMessage(call);
      this.#log.end(key, { status: isSent ? 'done' : 'aborted', endedAt: this.#nowMs() });
    }
  }

  /** Returns the keys of the changed steps, to which it adds the delayed ones unless they are still held. */
  #keysToVisit(): Set<string> {
    const { changed } = this.#progress.execution;
    if (this.#isHolding) return changed;
    for (const key of this.#delayed) changed.add(key);
    this.#delayed.clear();
    return changed;
  }

  /**
   * Creates the child of a step if it lacks one, and returns what the step needs then. A step that is held gets its child too,
   * so that all have the same numbers and keys as in a run without the hold.
   */
  #ensureChild(key: string): Need {
    const need = this.#needOf(key);
    if (need.kind !== 'child') return need;
    this.#children.add(this.#log.openStepOf(key), this.#inputOf(need.call));
    return this.#needOf(key);
  }

  #needOf(key: string): Need {
    const step = this.#log.get(key);
    if (!isOpen(step)) return NOTHING;
    const call = this.#progress.execution.waiting.get(key);
    if (call === undefined) return this.#progress.isUnreached(key) ? NOTHING : { kind: 'abort' };
    if (!isRunning(step) || isOpenEnded(step)) return NOTHING;
    const { child, dueAt } = step;
    if (this.#children.isUnsent(child)) return this.#holds(call) ? DELAY : { kind: 'request', call };
    if (this.#children.has(child)) return runsCode(call) ? { kind: 'attempts', call } : NOTHING;
    if (dueAt !== undefined && !needsChild(call)) {
      const isPostponed = dueAt <= this.#nowMs() + 1 && this.#progress.postponesTimerOf(key);
      return isPostponed ? DELAY : { kind: 'timer', child, dueAt };
    }
    if (!sendsMessage(call)) return { kind: 'child', call };
    return this.#holds(call) ? DELAY : { kind: 'message', call };
  }

  /** A cancellation waits behind earlier events, as after a pause. These must not start the work that it is going to abort. */
  get #isHolding(): boolean {
    return this.#host.isCancelQueued && this.#log.cancelledAt === undefined;
  }

  /** Returns whether a queued cancellation keeps a call from starting its work. */
  #holds(call: Call): boolean {
    if (!this.#isHolding || isProtected(call)) return false;
    // A repeated call only waits for its callee, which the cancellation has to reach.
    if (this.#log.stepOf(call.key).callee !== undefined) return false;
    // A message without a copy cannot be stored either, and its step is going to fail without any effect.
    return !isObject(call.message) || call.message !== call.request.message?.value;
  }

  #inputOf(call: Call): object | undefined {
    if (startsCallee(call)) return this.#callees.inputOf(call);
    const { request, message } = call;
    return request.kind === 'request' || request.kind === 'output' ? request.input(message) : undefined;
  }

  #attempt(calls: readonly Call<CodeRequest>[]): void {
    const steps = calls.flatMap((call) => {
      const stored = this.#log.stepOf(call.key);
      // The step may have ended later in the same transition.
      if (!isOpen(stored)) return [];
      const step = this.#children.get(stored.child) as StepAttempts | undefined;
      if (step === undefined) return [];
      const code = codeOf(call, {
        actorScope: this.#scope,
        host: this.#host,
        environment: this.#environment,
        idempotencyKey: () => this.#keys.keyOf(stored, step.ref),
        holds: () => this.#delays(call),
      });
      return { step, code };
    });
    for (const { step, code } of steps) step.prepare(code);
    for (const { step, code } of steps) step.run(code);
  }

  #delays(call: Call): boolean {
    if (!this.#holds(call)) return false;
    this.#delayed.add(call.key);
    this.#host.noteHeld(this.#scope.self, true);
    return true;
  }

  #abort(key: string): void {
    const step = this.#log.openStepOf(key);
    // A retry may withdraw the failure that has caused the abort, and then repeats the step.
    const mayRepeat = step.kind === 'step' && this.#progress.execution.failures.length > 0;
    const child = mayRepeat ? this.#children.get(step.child) : undefined;
    const keyed = child && { idempotencyKey: this.#keys.keyOf(step, child) };
    this.#log.end(key, { status: 'aborted', endedAt: this.#nowMs(), ...keyed });
  }

  #request(call: Call): void {
    this.#children.begin(this.#log.openStepOf(call.key).child);
    this.#callees.note(call);
  }

  #send({ key, request, message }: Call<MessageRequest>): boolean {
    const step = this.#log.openStepOf(key);
    try {
      this.#log.set(key, {
        ...step,
        output: request.effect(this.#scope.self, message),
        dueAt: step.startedAt,
      });
    } catch (error) {
      this.#inputs.addResult(key, { status: 'error', error });
      return false;
    }
    // The function continues in a later macrostep. If it threw in this one, the message would be rolled back.
    this.#children.schedule(step.child, step.startedAt);
    return true;
  }
}
