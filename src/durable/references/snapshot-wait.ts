import type { AnyMachineSnapshot } from 'xstate';
import type { Cancel } from '../../../actors/core/world.ts';
import { ClosedError, isSynodError } from '../../../actors/support/errors.ts';
import { GivenUpError } from '../../errors.ts';
import type { CallLimits } from '../client/call-limits.ts';
import { limitsOf } from '../client/call-limits.ts';
import { ActorEndedError, ActorFailedError, NoSuchActorError } from '../client/errors.ts';
import { describeActor } from '../client/outcomes.ts';
import type { WaitOptions } from '../client/types.ts';
import { CancelledError, IdempotencyConflictError } from '../logic/actor-errors.ts';
import { isCancelled } from '../logic/steps/definition.ts';
import type { ActorKey } from '../messages/addresses.ts';
import {
  type End,
  type ObservedActor,
  type SnapshotListener,
  SnapshotSubscription,
} from './snapshot-subscription.ts';

/** What a caller is waiting for. The methods may throw, which rejects the wait. */
export interface Goal<Result> {
  readonly skipsActive: boolean;
  isReachedBy(snapshot: AnyMachineSnapshot): boolean;
  resultOf(snapshot: AnyMachineSnapshot, key: ActorKey): Result;
}

export const OUTPUT: Goal<unknown> = {
  skipsActive: true,
  isReachedBy: ({ status }) => status === 'done',
  resultOf(snapshot, key) {
    if (isCancelled(snapshot)) throw new CancelledError(describeActor(key));
    return snapshot.output;
  },
};

/** Resolves once a snapshot reaches a goal. See `ActorReference.waitFor` for the rejections. */
export function waitForGoal<Result>(
  actor: ObservedActor,
  goal: Goal<Result>,
  options: WaitOptions | undefined,
): Promise<Result> {
  return new Promise((resolve, reject) =>
    new SnapshotWait(actor, goal, resolve, reject).begin(limitsOf(options)),
  );
}

/** A backlog may have a pending wait for each job, and one object needs much less memory than a closure for each method. */
class SnapshotWait<Result> implements SnapshotListener {
  readonly waitsForStart = false;
  readonly #actor: ObservedActor;
  readonly #goal: Goal<Result>;
  readonly #resolve: (result: Result) => void;
  readonly #reject: (error: unknown) => void;
  #subscription: SnapshotSubscription | undefined;
  #releaseGateway: Cancel | undefined;
  #cancelTimeout: Cancel | undefined;
  #removeListener: Cancel | undefined;

  constructor(
    actor: ObservedActor,
    goal: Goal<Result>,
    resolve: (result: Result) => void,
    reject: (error: unknown) => void,
  ) {
    this.#actor = actor;
    this.#goal = goal;
    this.#resolve = resolve;
    this.#reject = reject;
  }

  get skipsActive(): boolean {
    return this.#goal.skipsActive;
  }

  begin({ timeoutMs, signal }: CallLimits): void {
    if (signal?.aborted) {
      this.#abort();
      return;
    }
    const { gateway } = this.#actor.client;
    this.#subscription = new SnapshotSubscription(this.#actor, this);
    this.#releaseGateway = gateway.hold();
    if (signal !== undefined) {
      const abort = (): void => this.#abort();
      signal.addEventListener('abort', abort);
      this.#removeListener = () => signal.removeEventListener('abort', abort);
    }
    if (timeoutMs !== Number.POSITIVE_INFINITY)
      this.#cancelTimeout = gateway.clock.after(timeoutMs, () => this.#timeOut(timeoutMs));
  }

  next(snapshot: AnyMachineSnapshot): void {
    try {
      if (!this.#goal.isReachedBy(snapshot)) return;
      this.#cleanUp();
      this.#resolve(this.#goal.resultOf(snapshot, this.#actor.key));
    } catch (error) {
      this.#fail(error);
    }
  }

  end(end: End): void {
    this.#fail(this.#errorOf(end));
  }

  get #description(): string {
    return `waiting for ${describeActor(this.#actor.key)}`;
  }

  #errorOf(end: End): Error {
    const name = describeActor(this.#actor.key);
    if (end.kind === 'failed') {
      const { error } = end;
      // An unreadable actor has not failed: it continues once fitting code is deployed.
      return isSynodError(error) && error.code === 'SYNOD_ACTOR_UNREADABLE'
        ? error
        : new ActorFailedError(name, error);
    }
    if (end.kind === 'absent') return new NoSuchActorError(name);
    if (end.kind === 'conflict') return new IdempotencyConflictError(name, 'input');
    return end.kind === 'closed'
      ? new ClosedError(this.#description)
      : new ActorEndedError(name, end.kind === 'stopped');
  }

  #abort(): void {
    this.#fail(new GivenUpError(this.#description, 'its signal was aborted', 'The actor is not affected'));
  }

  #timeOut(timeoutMs: number): void {
    const { client, key } = this.#actor;
    this.#fail(client.waitError(key, this.#description, timeoutMs));
  }

  #fail(error: unknown): void {
    this.#cleanUp();
    this.#reject(error);
  }

  #cleanUp(): void {
    // The condition may have aborted the signal.
    if (this.#subscription === undefined) return;
    this.#subscription.unsubscribe();
    this.#subscription = undefined;
    this.#releaseGateway?.();
    this.#removeListener?.();
    this.#cancelTimeout?.();
  }
}
