import { realClock } from '../../../actors/platform/real-time.ts';
import { checkOptions, milliseconds, optionsOf, type Rules } from '../../../actors/support/options.ts';
import { isObject, isObjectLiteral } from '../../../actors/support/realms.ts';
import { NodeGroup } from '../../cluster/node-group.ts';
import type { Actors } from '../references/actors.ts';
import { DrainedWaits } from './drained-waits.ts';

/** Options for `system.close()`. The same options of the system are their defaults. */
export interface CloseOptions {
  /**
   * How long closing first waits for the running steps and promises. Meanwhile, the process serves all calls, but takes no
   * further job. Defaults to 0. See docs/actors/shutdown.md.
   *
   * The drain also waits for a promise that a statechart invokes as soon as a running one has finished, and for a step that
   * blocks its thread for less than `hungMs`. It ends if a replicated system loses its majority.
   *
   * An actor still starts steps without a limit if a call of `output()` is pending, or if it gets a `request` or a new
   * subscription during the drain. So does an actor to which the service of a running step is subscribed, and the callee of
   * an awaited function. A pending `output()` prolongs the drain until its function sleeps, waits for an event or reaches a
   * step with a limit, even in another process.
   *
   * A job with a limit cannot start in a draining process. So the drain stops waiting for a step whose service has waited 2
   * s for such a job, or rejects because of a `SYNOD_TIMEOUT`. The step is aborted and runs again later, which does not
   * count against `attemptsMax`.
   */
  readonly drainMs?: number | undefined;
}

export const CLOSE_RULES: Rules<CloseOptions> = { drainMs: milliseconds(0, Number.POSITIVE_INFINITY) };
const OPTIONS = optionsOf<CloseOptions>(CLOSE_RULES);

/** Drains the nodes of a system, and then closes them. */
export class Closing {
  defaultDrainMs = 0;
  readonly #group: NodeGroup;
  readonly #actors: Pick<Actors, 'client' | 'reader'>;
  #drained: Promise<void> | undefined;

  constructor(group: NodeGroup, actors: Pick<Actors, 'client' | 'reader'>) {
    this.#actors = actors;
    this.#group = group;
  }

  /** A later call waits for the first, and can shorten its drain with a `drainMs` of its own. */
  async close(given: unknown): Promise<void> {
    // As a listener, `close` receives a signal's name or an event.
    const options: CloseOptions = isObject(given) && isObjectLiteral(given) ? given : {};
    checkOptions(OPTIONS, options);
    const { drainMs = this.#drained === undefined ? this.defaultDrainMs : undefined } = options;
    if (drainMs !== undefined)
      this.#drained = drainMs === 0 ? undefined : NodeGroup.quiesce(this.#group, drainMs, this.#followWaits);
    // Without a drain, calls must be rejected from this tick on.
    if (this.#drained === undefined) return this.#group.close();
    await this.#drained;
    return this.#group.close();
  }

  readonly #followWaits = (quiesced: Promise<void>): Promise<void> => {
    const { client, reader } = this.#actors;
    const pending = () => client.connections.flatMap(({ waits }) => waits);
    return new DrainedWaits({ reader, pending, clock: realClock }).follow(quiesced);
  };
}
