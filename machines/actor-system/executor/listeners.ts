import type { AnyActorRef } from 'xstate';
import { hasEnded } from './children.ts';

interface Listener {
  /** The actor whose end removes the listener. */
  readonly target: AnyActorRef;
  /** Whether the code that added the listener is known not to run again after a restart. */
  readonly isLost: boolean;
}

/** Tracks the functions that user code has passed to `on`, `subscribe` and `inspect`, which cannot be saved. */
export class Listeners {
  readonly #all = new Set<Listener>();

  /** Returns a subscription that also removes the listener from this set. */
  add<Subscription extends { unsubscribe(): void }>(
    subscription: Subscription,
    listener: Listener,
  ): Subscription {
    this.#all.add(listener);
    const unsubscribe = (): void => {
      this.#all.delete(listener);
      subscription.unsubscribe();
    };
    return { ...subscription, unsubscribe };
  }

  get current(): Listener[] {
    for (const listener of this.#all) if (hasEnded(listener.target)) this.#all.delete(listener);
    return [...this.#all];
  }
}
