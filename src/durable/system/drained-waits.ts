import { type Clock, pause } from '../../../actors/core/world.ts';
import type { Wait } from '../client/subscriptions.ts';
import { type ActorKey, uniqueName } from '../messages/addresses.ts';
import type { AwaitedProgress } from '../messages/inquiries.ts';
import type { ActorReader } from '../operating/actor-reader.ts';
import { forEachActor } from '../operating/for-each-actor.ts';

const POLL_MS = 100;
/** An actor may only seem to have stopped working, while the result of its callee is on the way. */
const IDLE_MS = 250;
/** A shard holds its actors back for a moment before it moves, which must not cost a step its attempt. */
const HELD_MS = 2000;

type Activity = AwaitedProgress['activity'];

interface DrainedWaitsOptions {
  readonly reader: Pick<ActorReader, 'continueAwaited'>;
  readonly clock: Clock;
  /** Returns the pending waits of this process. There are none once it has closed. */
  readonly pending: () => Wait[];
}

/**
 * Follows the actors for which a draining process is waiting, wherever they run. It lets them continue, extends the drain
 * while they work, and ends the wait for a step whose service needs an actor that the drain holds back.
 */
export class DrainedWaits {
  readonly #options: DrainedWaitsOptions;
  readonly #seen = new WeakMap<Wait, { readonly activity: Activity; readonly sinceMs: number }>();

  constructor(options: DrainedWaitsOptions) {
    this.#options = options;
  }

  /** Resolves once the nodes have quiesced, and the actors of the waits that are pending then have stopped working. */
  async follow(quiesced: Promise<void>): Promise<void> {
    const { pending } = this.#options;
    const following = new AbortController();
    void this.#pollUntil(following.signal);
    await quiesced.finally(() => following.abort());
    // Later waits do not count, or a steady stream of requests would use up the whole drain.
    for (let waits = pending(); waits.length > 0;) {
      await this.#poll(waits);
      const left = new Set(pending());
      waits = waits.filter((wait) => left.has(wait) && this.#mayBeWorking(wait));
    }
  }

  async #pollUntil(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) await this.#poll(this.#options.pending());
  }

  /** Checks some waits, and then pauses for at least as long, because there may be very many. */
  async #poll(waits: readonly Wait[]): Promise<void> {
    const { clock } = this.#options;
    const startMs = clock.now();
    await forEachActor(waits, async (wait) => {
      const activity = await this.#activityOf(wait.key);
      if (this.#seen.get(wait)?.activity !== activity)
        this.#seen.set(wait, { activity, sinceMs: clock.now() });
      if (activity === 'held' && this.#hasLasted(wait, HELD_MS)) wait.noteHeld?.();
    });
    await pause(clock, Math.max(POLL_MS, clock.now() - startMs), false);
  }

  #mayBeWorking(wait: Wait): boolean {
    return this.#seen.get(wait)!.activity === 'working' || !this.#hasLasted(wait, IDLE_MS);
  }

  #hasLasted(wait: Wait, ms: number): boolean {
    return this.#options.clock.now() - this.#seen.get(wait)!.sinceMs >= ms;
  }

  /** Returns what an actor and all its callees are doing together. */
  async #activityOf(root: ActorKey): Promise<Activity> {
    const visited = new Set([uniqueName(root)]);
    const activities = new Set<Activity | undefined>();
    const next = [root];
    const visit = async (key: ActorKey): Promise<void> => {
      // A drain does not wait for a shard that cannot be reached.
      const progress = await this.#options.reader.continueAwaited(key).catch(() => undefined);
      activities.add(progress?.activity);
      for (const callee of progress?.callees ?? []) {
        if (!visited.has(uniqueName(callee))) next.push(callee);
        visited.add(uniqueName(callee));
      }
    };
    while (next.length > 0) await forEachActor(next.splice(0), visit);
    if (activities.has('working')) return 'working';
    return activities.has('held') ? 'held' : 'waiting';
  }
}
