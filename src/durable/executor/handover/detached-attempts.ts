import type { AnyActorRef } from 'xstate';
import type { Clock } from '../../../../actors/core/world.ts';
import { Queue } from '../../../../machines/shared/queue.ts';
import { CancelledError } from '../../logic/actor-errors.ts';
import type { Attempt } from '../../logic/retry/attempt.ts';
import { scope } from '../../logic/scope.ts';
import type { StepAttempts } from '../../logic/steps/work/step-attempts.ts';
import { LOAN_NUMBER, statusOfLoss } from '../../messages/attempts/loans.ts';
import type { Decline } from '../../messages/attempts/remote-attempts.ts';
import {
  ATTEMPT_OUTPUTS,
  type AttemptOutput,
  type SentEvent,
  type Verdict,
} from '../../messages/attempts/remote-attempts.ts';
import { bytesOfEmit, type EmitBatch } from '../../messages/emitted-events.ts';
import type { DetachedReport, Report } from '../../messages/executor-messages.ts';
import type { ChildOperation } from '../../messages/operations/input.ts';
import { bytesOf } from '../../messages/operations.ts';
import type { Activation } from '../activation/activation.ts';

/** A status takes no further output once it has this size. */
const STATUS_BYTES_MAX = 1024 * 1024;

export interface DetachedHost {
  readonly clock: Clock;
  report(report: Report): void;
  /** Runs user code between the macrosteps of an actor. */
  runFor(activation: Activation, run: () => void): void;
}

/** The attempts that share their statuses: those that a shard has left behind, or one loan. */
interface Holder {
  readonly loan: number | undefined;
  readonly attempts: Set<Detached>;
  /** The attempts that the next status has to mention, or to omit. */
  readonly changed: Set<Detached>;
  /** Whether the shard has stored the last status. */
  mayReport: boolean;
  reportedResults: number;
}

interface Detached {
  readonly holder: Holder;
  readonly number: number;
  /** Has stopped, but still owns the code of the attempt. */
  readonly activation: Activation;
  readonly child: AnyActorRef;
  readonly attempt: Attempt;
  readonly sent: Queue<SentEvent>;
  readonly emitted: { take(): EmitBatch | undefined } | undefined;
  result?: ChildOperation;
  /** See `AttemptOutput`. */
  isStopped?: boolean;
  failure?: Uint8Array;
}

/** Runs the attempts that have outlived their actors on this executor, and keeps their output until the shard can take it. */
export class DetachedAttempts {
  readonly #host: DetachedHost;
  readonly #all = new Map<unknown, Detached>();
  readonly #byChild = new WeakMap<AnyActorRef, Detached>();
  readonly #holders = new Map<Holder['loan'], Holder>();
  #lastNumber = 0;

  constructor(host: DetachedHost) {
    this.#host = host;
  }

  /** The number of attempts that are running, or whose result the shard has not stored. */
  get count(): number {
    return [...this.#holders.values()].reduce(
      (sum, { reportedResults }) => sum + reportedResults,
      this.#all.size,
    );
  }

  /** Takes over the running attempt of a step, whose actor is about to stop. */
  add(activation: Activation, step: StepAttempts): void {
    const number = ++this.#lastNumber;
    const { path, child } = this.#detach(activation, step, this.#holderOf(undefined), number);
    const { attempt } = step.getSnapshot().retry;
    this.#host.report({ kind: 'detached', activation: activation.number, number, path, child, attempt });
  }

  /** Takes over the attempt of a borrowed job, which is about to start. Any output confirms that to the shard. */
  addLoan(activation: Activation, step: StepAttempts, reportsStart: boolean): void {
    const holder = this.#holderOf(activation.number);
    holder.mayReport = true;
    const { detached } = this.#detach(activation, step, holder, LOAN_NUMBER);
    if (reportsStart) this.#noteChanged(detached);
  }

  /** Reports the only status of a loan whose code is not going to run. */
  decline(loan: number, declined: Decline): void {
    this.#host.report({ kind: 'holderStatus', status: statusOfLoss({ declined }), loan });
  }

  #detach(
    activation: Activation,
    step: StepAttempts,
    holder: Holder,
    number: number,
  ): Pick<DetachedReport, 'path' | 'child'> & { readonly detached: Detached } {
    const { ref } = step;
    const instance = activation.instance!;
    const path = instance.pathOf(ref);
    const child = instance.knownNumberOf(ref)!;
    const detached: Detached = {
      holder,
      number,
      activation,
      child: ref,
      sent: new Queue(),
      emitted: activation.recorder?.detach(ref, () => this.#noteChanged(detached)),
      attempt: step.detach((event) => {
        const input = { path, event, receiver: child, between: { receiver: ref } };
        detached.result = activation.operationOf(input) as ChildOperation;
        this.#noteChanged(detached);
      }),
    };
    this.#all.set(detached.attempt, detached);
    this.#byChild.set(ref, detached);
    holder.attempts.add(detached);
    return { detached, path, child };
  }

  /** Keeps an event, and returns true, if the running code belongs to one of these attempts. */
  keepsSent(event: SentEvent): boolean {
    const detached = this.#all.get(scope.getStore()?.owner);
    if (detached === undefined) return false;
    detached.sent.push(event);
    this.#noteChanged(detached);
    return true;
  }

  /** Aborts the attempts that the shard no longer wants, and returns their number. */
  apply(verdict: Verdict, isReceipt: boolean, loan: Holder['loan']): number {
    const holder = this.#holderOf(loan);
    const wanted = new Set(verdict.wanted);
    const interrupted = new Set(verdict.interrupted);
    const count = this.#abort(holder.attempts, ({ number }) => !wanted.has(number));
    for (const { number, activation, attempt } of holder.attempts)
      if (interrupted.has(number))
        this.#host.runFor(activation, () => attempt.interrupt(new CancelledError('the function')));
    holder.mayReport ||= isReceipt;
    if (isReceipt || wanted.size === 0) holder.reportedResults = 0;
    // No further task follows for a loan that has ended.
    if (loan !== undefined && wanted.size === 0) this.#holders.delete(loan);
    // An executor that has replaced the holder has none of its attempts.
    if (holder.changed.size > 0 || wanted.size > holder.attempts.size) this.#report(holder);
    return count;
  }

  /** Aborts the attempt of a loan, and lets its job fail. Returns false if no such attempt is running. */
  failLoan(loan: number, packError: () => Uint8Array): boolean {
    const [detached] = this.#holders.get(loan)?.attempts ?? [];
    if (detached === undefined || detached.result !== undefined) return false;
    detached.failure = packError();
    this.#abortOne(detached);
    return true;
  }

  /** Aborts the unfinished attempts of an activation, so that they run again elsewhere. */
  abandon(owner: number): void {
    this.#abort(this.#all.values(), ({ result, activation }) => !result && activation.number === owner);
  }

  /** Aborts the unfinished attempt of a child for a close. Returns 1, or 0 if there is none. */
  stop(child: AnyActorRef): number {
    const found = this.#byChild.get(child);
    if (found === undefined || found.result !== undefined) return 0;
    found.isStopped = true;
    this.#abortOne(found);
    return 1;
  }

  /** Aborts the unfinished attempts of one holder, and returns their number. */
  abandonHolder(isClosing: boolean, loan: Holder['loan']): number {
    const attempts = this.#holders.get(loan)?.attempts ?? [];
    for (const detached of attempts) detached.isStopped = isClosing && !detached.result;
    return this.#abort(attempts, ({ result }) => !result);
  }

  /** The same for all holders, because the executor is closing. */
  abandonAll(): number {
    return [...this.#holders.keys()].reduce<number>((sum, loan) => sum + this.abandonHolder(true, loan), 0);
  }

  #holderOf(loan: Holder['loan']): Holder {
    if (!this.#holders.has(loan))
      this.#holders.set(loan, {
        loan,
        attempts: new Set(),
        changed: new Set(),
        mayReport: false,
        reportedResults: 0,
      });
    return this.#holders.get(loan)!;
  }

  #forget(detached: Detached): void {
    this.#all.delete(detached.attempt);
    detached.holder.attempts.delete(detached);
  }

  #abort(attempts: Iterable<Detached>, isAborted: (detached: Detached) => boolean): number {
    const aborted = [...attempts].filter(isAborted);
    for (const detached of aborted) this.#abortOne(detached);
    return aborted.length;
  }

  #abortOne(detached: Detached): void {
    this.#forget(detached);
    this.#byChild.delete(detached.child);
    this.#host.runFor(detached.activation, () => detached.attempt.dispose());
    this.#noteChanged(detached);
  }

  #noteChanged(detached: Detached): void {
    const { holder } = detached;
    if (holder.changed.size === 0) this.#host.clock.soon(() => this.#report(holder));
    holder.changed.add(detached);
  }

  #report(holder: Holder): void {
    if (!holder.mayReport) return;
    holder.mayReport = false;
    const outputs: AttemptOutput[] = [];
    let bytes = 0;
    for (const detached of holder.changed) {
      if (bytes >= STATUS_BYTES_MAX) break;
      const sent: SentEvent[] = [];
      while (detached.sent.length > 0 && bytes < STATUS_BYTES_MAX) {
        sent.push(detached.sent.shift()!);
        bytes += bytesOf(sent.at(-1)!.operation);
      }
      const isComplete = detached.sent.length === 0;
      const emitted = detached.emitted?.take();
      const result = isComplete ? detached.result : undefined;
      const { number, isStopped, failure } = detached;
      outputs.push({ number, sent, emitted, result, isStopped, failure });
      for (const event of emitted?.events ?? []) bytes += bytesOfEmit(event);
      holder.changed.delete(detached);
      if (!isComplete) holder.changed.add(detached);
      if (result === undefined) continue;
      bytes += bytesOf(result);
      holder.reportedResults += 1;
      this.#forget(detached);
    }
    const running = Array.from(holder.attempts, ({ number }) => number);
    this.#host.report({
      kind: 'holderStatus',
      status: { running, outputs: ATTEMPT_OUTPUTS.encode(outputs) },
      loan: holder.loan,
    });
  }
}
