import type { AnyActorRef } from 'xstate';
import type { Clock } from '../../../../actors/core/world.ts';
import { Queue } from '../../../shared/queue.ts';
import { CancelledError } from '../../api/actor-errors.ts';
import type { Attempt } from '../../api/retry/attempt.ts';
import { scope } from '../../api/scope.ts';
import type { StepAttempts } from '../../api/steps/work/step-attempts.ts';
import {
  ATTEMPT_OUTPUTS,
  type AttemptOutput,
  type SentEvent,
  type Verdict,
} from '../../messages/attempts/remote-attempts.ts';
import { bytesOfEmit, type EmitBatch } from '../../messages/emitted-events.ts';
import type { Report } from '../../messages/executor-messages.ts';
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

interface Detached {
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
}

/** Runs the attempts that have outlived their actors on this executor, and keeps their output until the shard can take it. */
export class DetachedAttempts {
  readonly #host: DetachedHost;
  readonly #all = new Map<unknown, Detached>();
  readonly #byChild = new WeakMap<AnyActorRef, Detached>();
  /** The attempts that the next status has to mention, or to omit. */
  readonly #changed = new Set<Detached>();
  /** Whether the shard has stored the last status. */
  #mayReport = false;
  #reportedResults = 0;
  #lastNumber = 0;

  constructor(host: DetachedHost) {
    this.#host = host;
  }

  /** The number of attempts that are running, or whose result the shard has not stored. */
  get count(): number {
    return this.#all.size + this.#reportedResults;
  }

  /** Takes over the running attempt of a step, whose actor is about to stop. */
  add(activation: Activation, step: StepAttempts): void {
    const { ref } = step;
    const instance = activation.instance!;
    const path = instance.pathOf(ref);
    const child = instance.knownNumberOf(ref)!;
    const detached: Detached = {
      number: ++this.#lastNumber,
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
    const { number } = detached;
    const { attempt } = step.getSnapshot().retry;
    this.#host.report({ kind: 'detached', activation: activation.number, number, path, child, attempt });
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
  apply(verdict: Verdict, isReceipt: boolean): number {
    const wanted = new Set(verdict.wanted);
    const interrupted = new Set(verdict.interrupted);
    const count = this.#abort(({ number }) => !wanted.has(number));
    for (const { number, activation, attempt } of this.#all.values())
      if (interrupted.has(number))
        this.#host.runFor(activation, () => attempt.interrupt(new CancelledError('the function')));
    this.#mayReport ||= isReceipt;
    if (isReceipt || wanted.size === 0) this.#reportedResults = 0;
    // An executor that has replaced the holder has none of its attempts.
    if (this.#changed.size > 0 || wanted.size > this.#all.size) this.#report();
    return count;
  }

  /** Aborts the unfinished attempts of an activation, so that they run again elsewhere. */
  abandon(owner: number): void {
    this.#abort(({ result, activation }) => !result && activation.number === owner);
  }

  /** Aborts the unfinished attempt of a child for a close. Returns 1, or 0 if there is none. */
  stop(child: AnyActorRef): number {
    const found = this.#byChild.get(child);
    if (found === undefined || found.result !== undefined) return 0;
    found.isStopped = true;
    this.#abortOne(found);
    return 1;
  }

  /** Aborts all unfinished attempts, and returns their number. */
  abandonAll(isClosing: boolean): number {
    for (const detached of this.#all.values()) detached.isStopped = isClosing && !detached.result;
    return this.#abort(({ result }) => !result);
  }

  #abort(isAborted: (detached: Detached) => boolean): number {
    const aborted = [...this.#all.values()].filter(isAborted);
    for (const detached of aborted) this.#abortOne(detached);
    return aborted.length;
  }

  #abortOne(detached: Detached): void {
    this.#all.delete(detached.attempt);
    this.#byChild.delete(detached.child);
    this.#host.runFor(detached.activation, () => detached.attempt.dispose());
    this.#noteChanged(detached);
  }

  #noteChanged(detached: Detached): void {
    if (this.#changed.size === 0) this.#host.clock.soon(() => this.#report());
    this.#changed.add(detached);
  }

  #report(): void {
    if (!this.#mayReport) return;
    this.#mayReport = false;
    const outputs: AttemptOutput[] = [];
    let bytes = 0;
    for (const detached of this.#changed) {
      if (bytes >= STATUS_BYTES_MAX) break;
      const sent: SentEvent[] = [];
      while (detached.sent.length > 0 && bytes < STATUS_BYTES_MAX) {
        sent.push(detached.sent.shift()!);
        bytes += bytesOf(sent.at(-1)!.operation);
      }
      const isComplete = detached.sent.length === 0;
      const emitted = detached.emitted?.take();
      const result = isComplete ? detached.result : undefined;
      outputs.push({ number: detached.number, sent, emitted, result, isStopped: detached.isStopped });
      for (const event of emitted?.events ?? []) bytes += bytesOfEmit(event);
      this.#changed.delete(detached);
      if (!isComplete) this.#changed.add(detached);
      if (result === undefined) continue;
      bytes += bytesOf(result);
      this.#reportedResults += 1;
      this.#all.delete(detached.attempt);
    }
    const running = Array.from(this.#all.values(), ({ number }) => number);
    this.#host.report({
      kind: 'holderStatus',
      status: { running, outputs: ATTEMPT_OUTPUTS.encode(outputs) },
    });
  }
}
