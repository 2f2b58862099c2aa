import { AsyncLocalStorage } from 'node:async_hooks';
import type { AnyActorRef } from 'xstate';
import type { Ambient } from '../../../actors/platform/ambient.ts';
import type { ActorKey } from '../messages/addresses.ts';

/** Says for whom the running code works. Promises, timers and I/O inherit it. */
export interface Scope {
  /** Undefined under XState's own `createActor`. */
  readonly key?: ActorKey | undefined;
  readonly step?: string | undefined;
  readonly attempt?: number | undefined;
  /** The part of a durable function, if the code belongs to one. */
  readonly part?: 'body' | 'step' | undefined;
  /** Set in the body of a function. */
  readonly execution?: {
    readonly isReplaying: boolean;
    readonly isCancelled: boolean;
    readonly ambient: Ambient | undefined;
  };
  /** Set in the body of a function. See `Races.combine`. */
  readonly races?: {
    combine(
      name: 'race' | 'any' | 'all' | 'allSettled',
      members: readonly unknown[],
      run: () => Promise<unknown>,
    ): Promise<unknown>;
  };
  /** The step or the promise, on its executor. */
  readonly child?: AnyActorRef;
  /** Set in a service. Says that the call waits for something that a drain holds back. */
  readonly noteHeld?: () => void;
  /** The names that the code has looked up in vain among the services of the system. */
  missingServices?: Set<string>;
  /** Identifies the attempt. */
  readonly owner?: object;
  /** Set in an attempt, which fails if it ends without having noticed one of them. */
  readonly refusals?: Refusal[];
  /** Set in an attempt or a promise. Fails the actor, unseen by `catch` and `onError`. Returns false if it is too late. */
  readonly failActor?: (error: Error) => boolean;
}

/** Describes calls of services that were withdrawn together. */
export interface Refusal {
  readonly error: Error;
  /** Whether any code has awaited or handled the error. */
  isNoticed: boolean;
}

/** All copies of this module share the storage. It costs nothing on a thread that runs no actor. */
const STORAGE = Symbol.for('synod.scope');
const globals = globalThis as { [STORAGE]?: AsyncLocalStorage<Scope | undefined> };
globals[STORAGE] ??= new AsyncLocalStorage();
export const scope: AsyncLocalStorage<Scope | undefined> = globals[STORAGE];

/** Calls `code` in a scope, and awaits its result there too, because a lazy query starts only in its `then`. */
export function resolveIn(store: Scope | undefined, code: () => unknown): Promise<unknown> {
  return scope.run(store, () => Promise.resolve(code()));
}

/** The result of {@link currentActor}. */
export interface CurrentActor {
  /** The machine of the top-level actor, also in the code of its children. */
  readonly machine: string;
  /** The id of the top-level actor. */
  readonly id: string;
  /** The name of the step, or the id of the invoked promise. Undefined in actions and between steps. */
  readonly step: string | undefined;
  /** The number of the attempt, starting at 1. Undefined where `step` is. */
  readonly attempt: number | undefined;
  /** Whether a function is running code between its steps again, after a restart or an eviction. */
  readonly isReplaying: boolean;
}

/**
 * Returns the actor whose action, promise, step or function is running, also inside a service that it has called.
 * Returns undefined in any other code. Each call returns a new object.
 *
 * It also works in `onAttemptFailed`, and in timers and callbacks that such code has started. Under plain XState, it returns
 * undefined.
 *
 * @example
 * export function log(message: string): void {
 *   const actor = currentActor();
 *   if (!actor?.isReplaying) console.log(actor?.id, actor?.step, message);
 * }
 */
export function currentActor(): CurrentActor | undefined {
  const { key, step, attempt, execution } = scope.getStore() ?? {};
  return key && { machine: key[0], id: key[1], step, attempt, isReplaying: execution?.isReplaying === true };
}
