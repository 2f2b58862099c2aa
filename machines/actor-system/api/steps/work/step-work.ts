import { isObject } from '../../../../../actors/support/realms.ts';
import { idempotencyKey } from '../../gated-machine.ts';
import { type Call, isProtected } from '../call.ts';
import type { Progress, ProgressOptions } from '../progress.ts';
import type { RunInputs } from '../run-inputs.ts';
import { isOpenEnded } from '../step-log.ts';
import type { StepAttempts } from './step-attempts.ts';
import { codeOf } from './step-code.ts';

/** What a step needs next. Only the first three leave the stored state as it is. */
type Need = 'nothing' | 'delay' | 'attempts' | 'child' | 'request' | 'message' | 'timer' | 'abort';

/** Starts what the running steps of the log need. The log itself stops the work of a step that ends. */
export class StepWork {
  readonly #parts: ProgressOptions;
  readonly #progress: Progress;
  readonly #inputs: RunInputs;
  /** The keys of the steps that a queued cancellation holds, or whose timers are postponed. */
  readonly #delayed = new Set<string>();

  constructor(parts: ProgressOptions, progress: Progress, inputs: RunInputs) {
    this.#parts = parts;
    this.#progress = progress;
    this.#inputs = inputs;
  }

  /** Whether {@link start} has to be part of a transition. */
  get changesState(): boolean {
    return [...this.#changed].some((key) => !['nothing', 'delay', 'attempts'].includes(this.#needOf(key)));
  }

  /** Serves the steps in the order of their calls. `begin` then runs their code. A message that cannot be sent has a result. */
  start(): { readonly begin: () => void; readonly hasResult: boolean } {
    const { log, children, host, scope } = this.#parts;
    const [attempts, timers]: [Call[], string[]] = [[], []];
    const changed = this.#changed;
    let hasResult = false;
    for (const key of changed) {
      const call = this.#progress.execution.waiting.get(key)!;
      // A step that is held gets its child too, so that all have the same numbers and keys as in a run without the hold.
      if (this.#needOf(key) === 'child') children.add(log.get(key)!, this.#inputOf(call));
      const need = this.#needOf(key);
      if (need === 'attempts') attempts.push(call);
      else if (need === 'timer') timers.push(key);
      else if (need === 'request') this.#request(call);
      else if (need === 'message') hasResult = !this.#send(call) || hasResult;
      else if (need === 'delay') this.#delayed.add(key);
      else if (need === 'abort') this.#abort(key);
    }
    changed.clear();
    // Postponed timers are all overdue, and fire in the order in which they start.
    for (const { child, dueAt } of timers
      .map((key) => log.get(key)!)
      .sort((one, other) => one.dueAt! - other.dueAt!))
      children.schedule(child!, dueAt!);
    host.noteHeld(scope.self, this.#isHolding && this.#delayed.size > 0);
    return { begin: () => this.#attempt(attempts), hasResult };
  }

  /** Ends all steps of a function that has returned. It still sends the messages that it has not awaited. */
  finish(): void {
    const { log, nowMs } = this.#parts;
    const { waiting } = this.#progress.execution;
    for (const call of waiting.values()) {
      const step = log.get(call.key);
      if (call.request.effect && step?.status === 'running' && (step.dueAt ?? step.outcome) === undefined)
        this.#send(call);
    }
    for (const key of [...log.running.values()])
      log.end(key, { status: waiting.get(key)?.request.effect ? 'done' : 'aborted', endedAt: nowMs() });
  }

  get #changed(): Set<string> {
    const { changed } = this.#progress.execution;
    if (this.#isHolding) return changed;
    for (const key of this.#delayed) changed.add(key);
    this.#delayed.clear();
    return changed;
  }

  #needOf(key: string): Need {
    const { log, children, nowMs } = this.#parts;
    const [step, call] = [log.get(key), this.#progress.execution.waiting.get(key)];
    if (step?.status !== 'running') return 'nothing';
    if (call === undefined) return this.#progress.isUnreached(key) ? 'nothing' : 'abort';
    if (step.outcome !== undefined || isOpenEnded(step)) return 'nothing';
    const [{ attempts, input }, child] = [call.request, step.child!];
    if (children.isUnsent(child)) return this.#holds(call) ? 'delay' : 'request';
    if (children.has(child)) return attempts === undefined ? 'nothing' : 'attempts';
    if (attempts ?? input) return 'child';
    if (step.dueAt === undefined) return this.#holds(call) ? 'delay' : 'message';
    return step.dueAt <= nowMs() + 1 && this.#progress.postpones(child) ? 'delay' : 'timer';
  }

  /** A cancellation waits behind earlier events, as after a pause. These must not start the work that it is going to abort. */
  get #isHolding(): boolean {
    return this.#parts.host.isCancelQueued && this.#parts.log.cancelledAt === undefined;
  }

  #holds(call: Call): boolean {
    if (!this.#isHolding || isProtected(call) || this.#parts.log.get(call.key)!.callee) return false;
    // A message without a copy cannot be stored either, and its step is going to fail without any effect.
    return !isObject(call.message) || call.message !== call.request.message!.value;
  }

  #inputOf(call: Call): object | undefined {
    return call.step.kind === 'call' ? this.#parts.callees.inputOf(call) : call.request.input?.(call.message);
  }

  #attempt(calls: readonly Call[]): void {
    const { log, children } = this.#parts;
    const steps = calls.flatMap((call) => {
      const step = children.get(log.get(call.key)!.child ?? '') as StepAttempts | undefined;
      return step === undefined ? [] : { step, code: codeOf(call, this.#parts, () => this.#delays(call)) };
    });
    for (const { step, code } of steps) step.prepare(code);
    for (const { step, code } of steps) step.run(code);
  }

  #delays(call: Call): boolean {
    if (!this.#holds(call)) return false;
    this.#delayed.add(call.key);
    this.#parts.host.noteHeld(this.#parts.scope.self, true);
    return true;
  }

  #abort(key: string): void {
    const { log, children, nowMs } = this.#parts;
    const step = log.get(key)!;
    // A retry may withdraw the failure that has caused the abort, and then repeats the step.
    const mayRepeat = step.kind === 'step' && this.#progress.execution.failures.length > 0;
    const child = mayRepeat ? children.get(step.child!) : undefined;
    const keyed = child && { idempotencyKey: step.idempotencyKey ?? idempotencyKey(child) };
    log.end(key, { status: 'aborted', endedAt: nowMs(), ...keyed });
  }

  #request(call: Call): void {
    const { log, children, callees } = this.#parts;
    children.begin(log.get(call.key)!.child!);
    callees.note(call);
  }

  #send({ key, request, message }: Call): boolean {
    const { log, children, scope } = this.#parts;
    const step = log.get(key)!;
    try {
      log.set(key, { ...step, output: request.effect!(scope.self, message), dueAt: step.startedAt });
    } catch (error) {
      this.#inputs.addResult(key, { status: 'error', error });
      return false;
    }
    // The function continues in a later macrostep. If it threw in this one, the message would be rolled back.
    children.schedule(step.child!, step.startedAt);
    return true;
  }
}
