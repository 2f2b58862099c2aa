import type { AnyActorLogic, AnyActorRef, EventObject } from 'xstate';
import { cancelTimer, hasStarted } from '../../../../../actors/xstate/actors.ts';
import { ChildReference } from '../../../../../actors/xstate/child-reference.ts';
import { CancelledError, type StepOutcome } from '../../actor-errors.ts';
import { gates } from '../../gated-machine.ts';
import { Attempt, type AttemptEnded } from '../../retry/attempt.ts';
import { ATTEMPT_LOST, type DueAttempt } from '../../retry/attempt-host.ts';
import { beginBackOff } from '../../retry/back-off.ts';
import {
  type Attempts,
  attemptsAfter,
  BACK_OFF_ENDED,
  hasStoredResult,
  mayHaveRun,
  NO_ATTEMPTS,
} from '../../retry/progress.ts';
import type { StepCode } from './step-code.ts';

/** Never runs. It lets an executor treat the reference of a step like a `withRetry` actor. */
export const ATTEMPTS_LOGIC = {
  config() {},
  start() {},
  isIdle: (step: StepAttempts): boolean => !step.isRunning,
} as unknown as AnyActorLogic;

/** Runs the attempts of a `step`. Its snapshot is what is stored as the child of that step. */
export class StepAttempts extends ChildReference<Attempts> {
  /** Undefined until the function has asked for the step. */
  #code: StepCode | undefined;
  /** Whether the attempt or the back-off that the snapshot describes has begun. */
  #state: 'restored' | 'due' | 'begun';
  #attempt: Attempt | undefined;
  /** Remembers `mayHaveRun` from the macrostep that has made the attempt due. Undefined for a restored attempt. */
  #dueMayHaveRun: boolean | undefined;
  #isInterrupted = false;
  /** Set if the restored attempt was remote, and has turned out to have no result. */
  #lost: DueAttempt['lost'];
  #failure: DueAttempt['failure'];
  /** The last attempt for which the interruptions were counted. */
  #counted = 0;

  constructor(parent: AnyActorRef, id: string, restored?: Attempts) {
    super(parent, id, 'step', ATTEMPTS_LOGIC, restored ?? NO_ATTEMPTS);
    this.#state = restored === undefined ? 'due' : 'restored';
    if (restored === undefined) this.#dueMayHaveRun = mayHaveRun(this.ref, 1, false);
  }

  get isRunning(): boolean {
    return this.#attempt?.hasStarted === true;
  }

  get isInterrupted(): boolean {
    return this.#isInterrupted;
  }

  /** Set while the step waits for an attempt that is lent, or that still runs where its actor was before. */
  get remoteId(): string | undefined {
    const { status, retry } = this.getSnapshot();
    if (this.#state !== 'restored' || this.#lost || status !== 'active') return undefined;
    return gates.get(this.system)?.attempts.remoteIdOf(this.ref, retry.attempt);
  }

  /** Gives up the running attempt, which then passes its result to `post`. */
  detach(post: (event: AttemptEnded) => void): Attempt {
    const attempt = this.#attempt!;
    this.#attempt = undefined;
    attempt.redirect(post);
    return attempt;
  }

  /** See {@link Attempt.failActor}. */
  failActor(error: Error): void {
    this.#attempt?.failActor(error);
  }

  /** The name of the step, once it has its code. */
  get name(): string | undefined {
    return this.#code?.name;
  }

  /** Lets the host find what keeps the actor from continuing, before any of its steps starts. */
  prepare(code: StepCode): void {
    const { retry } = this.getSnapshot();
    if (!this.#needsAttempt) return;
    const { queue } = code.policy;
    if (queue !== undefined) code.host.checkQueue(this.ref, queue);
    if (this.#state !== 'begun' && !retry.isBackingOff && !code.holds()) this.#countInterruptions(code);
  }

  /** Begins what is due. Later attempts follow by themselves, unless they are held. */
  run(code: StepCode): void {
    const self = this.ref;
    const { retry } = this.getSnapshot();
    this.#code = code;
    if (this.#state === 'begun' || !hasStarted(self)) return;
    if (!this.#needsAttempt) return;
    if (!retry.isBackingOff && code.holds()) return;
    const wasRestored = this.#state === 'restored';
    this.#state = 'begun';
    if (retry.isBackingOff) {
      const backOff = (): void => beginBackOff(self, retry, code.policy);
      if (wasRestored) code.host.resumeBackOff(self, backOff, BACK_OFF_ENDED);
      else backOff();
      return;
    }
    this.#countInterruptions(code);
    const scope = { self, system: this.system, emit: (event: EventObject) => this.emit(event) };
    this.#attempt = new Attempt({
      ...code,
      scope,
      input: undefined,
      number: retry.attempt,
      mayHaveRun: this.#mayHaveRun,
      onStart: () => this.amend({ started: retry.attempt }),
    });
    this.#attempt.begin();
  }

  /** Aborts the running attempt, and starts no other. Returns the outcome if no result is going to follow. */
  interrupt(): StepOutcome | undefined {
    const { retry, isInDoubt } = this.getSnapshot();
    this.#isInterrupted = true;
    this.#attempt?.interrupt(new CancelledError('the function'));
    if (this.isRunning || this.#expectsResult) return undefined;
    if (!retry.isBackingOff) {
      this.#countLastInterruption();
      if (this.#mayHaveRun) return 'unknown';
    }
    if (isInDoubt) return 'unknown';
    return retry.attempt > 1 ? 'failed' : 'notStarted';
  }

  protected receive(event: EventObject): void {
    if (event.type === ATTEMPT_LOST) {
      if (Reflect.get(event, 'id') === this.remoteId) this.#noteLost(event);
      return;
    }
    const before = this.getSnapshot();
    const after = attemptsAfter(before, event, this.ref, this.#isInterrupted);
    if (after === before) return;
    if (before.retry.isBackingOff) cancelTimer(this.ref, BACK_OFF_ENDED.type);
    this.#attempt?.dispose();
    this.#attempt = undefined;
    this.#state = 'due';
    this.#lost = undefined;
    this.#dueMayHaveRun = mayHaveRun(this.ref, after.retry.attempt, false);
    this.update(after);
    if (this.#code !== undefined) this.run(this.#code);
  }

  #noteLost(event: EventObject): void {
    this.#failure = Reflect.get(event, 'failure');
    if ('isDeclined' in event) {
      this.#lost = 'unstarted';
    } else {
      this.#lost = 'isStopped' in event ? 'stopped' : 'started';
      this.#dueMayHaveRun = true;
    }
    if (this.#isInterrupted) {
      this.#countLastInterruption();
      const error = new CancelledError('the function');
      this.update({ ...this.getSnapshot(), status: 'error', output: undefined, error, isInDoubt: true });
    } else if (this.#code !== undefined) {
      this.run(this.#code);
    }
  }

  #countInterruptions({ name, host, policy }: StepCode): void {
    this.#count(host, name, policy.interruptionsMax);
  }

  /** A cancelled step is not repeated, so it has no bound to exceed. */
  #countLastInterruption(): void {
    const host = this.#state === 'restored' ? gates.get(this.system)?.attempts : undefined;
    if (host !== undefined) this.#count(host, this.id, undefined);
  }

  #count(host: StepCode['host'], name: string, interruptionsMax: number | undefined): void {
    const { started, retry, interruptions: before = 0 } = this.getSnapshot();
    const { attempt } = retry;
    if (this.#counted === attempt) return;
    this.#counted = attempt;
    const saved = { interruptions: before, hasStarted: started === attempt };
    const due = { step: name, attempt, interruptionsMax, saved, lost: this.#lost, failure: this.#failure };
    const interruptions = host.countInterruptions(this.ref, due);
    if (interruptions > before) this.amend({ started: undefined, interruptions });
  }

  get #needsAttempt(): boolean {
    if (this.#isInterrupted || this.getSnapshot().status !== 'active') return false;
    return !this.#expectsResult;
  }

  /** Whether the result of the current attempt is in the mailbox, or is going to come from another process. */
  get #expectsResult(): boolean {
    return hasStoredResult(this.ref) || this.remoteId !== undefined;
  }

  /** Whether the code of the current attempt may have started before this load, without leaving a result. */
  get #mayHaveRun(): boolean {
    return this.#dueMayHaveRun ?? mayHaveRun(this.ref, this.getSnapshot().retry.attempt, true);
  }
}
