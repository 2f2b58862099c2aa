import { ALWAYS_DUE, calleesOf } from '../../data/actor-record.ts';
import { type ActorKey, keyOf } from '../../messages/addresses.ts';
import type { AwaitedProgress } from '../../messages/inquiries.ts';
import type { Activations } from '../activations/activations.ts';
import type { Executors } from '../executors/executors.ts';
import type { Limiter } from '../limiter/limiter.ts';
import type { Directory } from '../state/directory.ts';

interface AwaitedActorsOptions {
  readonly directory: Directory;
  readonly activations: Activations;
  readonly executors: Executors;
  readonly limiter: Limiter;
}

/** Serves a draining process that is waiting for the results of actors. */
export class AwaitedActors {
  readonly #options: AwaitedActorsOptions;

  constructor(options: AwaitedActorsOptions) {
    this.#options = options;
  }

  /** Lets an actor continue during a drain, and returns what it is doing. The actor's record must be present. */
  continue(key: ActorKey): AwaitedProgress {
    const { directory, activations, executors } = this.#options;
    const actor = directory.inMemory(key);
    // A shard that is stopping is about to move, and its next owner holds nothing back.
    const isHeld = executors.isHeld(key) && executors.closing !== 'draining';
    if (actor !== undefined && isHeld) activations.exempt(actor);
    return {
      activity: this.#activityOf(key, isHeld),
      callees: calleesOf(directory.recordOf(key)!).map(keyOf),
    };
  }

  #activityOf(key: ActorKey, isHeld: boolean): AwaitedProgress['activity'] {
    const { directory, limiter } = this.#options;
    const actor = directory.inMemory(key);
    const { capacity, dueMs, isPaused } = directory.recordOf(key)!;
    if (isPaused || actor?.isBlocked) return 'waiting';
    if (actor?.execution.hasHeldService) return 'held';
    if (actor?.state === 'loading' || directory.mailboxDepthOf(key) > 0) return 'working';
    const { waiting = [], running = [] } = limiter.attemptsOf(key);
    if (running.length > 0) return 'waiting';
    // Only a function has a capacity. The callback of a statechart may never end.
    const mayEnd = capacity !== undefined || actor?.execution.hasPromises !== false;
    if (mayEnd && dueMs === ALWAYS_DUE) return 'working';
    return isHeld && waiting.length > 0 ? 'held' : 'waiting';
  }
}
