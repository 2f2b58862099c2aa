import type { AnyActorRef } from 'xstate';
import type { PromiseCreator } from '../../logic/retry/attempt-host.ts';
import { resolveIn, scope } from '../../logic/scope.ts';

/**
 * Keeps the code of promises from running until a queued cancellation has been delivered. A retry, or the start of a job
 * from a backlog, would otherwise begin the work that the cancellation is about to abort.
 */
export class CancelHold {
  readonly #held = new Map<AnyActorRef, () => void>();

  has(child: AnyActorRef): boolean {
    return this.#held.has(child);
  }

  /** Returns a function that calls `create` at the {@link release}, unless its promise has been aborted by then. */
  wrap(create: PromiseCreator): PromiseCreator {
    return (args) =>
      new Promise((resolve) => {
        const store = scope.getStore()!;
        this.#held.set(args.self, () => {
          if (!args.signal.aborted) resolve(resolveIn(store, async () => create(args)));
        });
      });
  }

  release(): void {
    for (const run of this.#held.values()) run();
  }
}
