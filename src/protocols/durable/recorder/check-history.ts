import { pause } from '../../../../actors/core/world.ts';
import { type Violation, violationIn } from '../../../tools/simulation/violation.ts';
import { ACTOR_INVARIANTS } from '../invariants/index.ts';
import { type ActorInvariant, assertInvariants } from '../invariants/invariant.ts';
import { subscribersSeeEverySnapshot } from '../invariants/subscribers-see-every-snapshot.ts';
import { Evidence } from './evidence.ts';
import type { History } from './history.ts';
import type { Sender } from './sender.ts';

/** Time limits for the guarantees that a healthy system meets only eventually. */
export interface SettleLimits {
  readonly subscribersMs: number;
  /**
   * The limit for all other guarantees. Lost reports take the longest, because they are recovered by polling.
   */
  readonly reportsMs: number;
}

const FIRST_PAUSE_MS = 50;
const PAUSE_MS_MAX = 1000;

/**
 * Reads every actor and checks the history, retrying until all invariants hold, because timers, reports and
 * updates may still be in flight at first. Retrying cannot hide a bug: the history only grows, so a wrong
 * response stays wrong.
 *
 * @param collectEffects Adds the side effects of actors that run in other threads to the history.
 * @throws Violation if an invariant still does not hold when its time limit expires.
 */
export async function checkWhenSettled(
  history: History,
  reader: Sender,
  limits: SettleLimits,
  collectEffects?: () => void,
): Promise<void> {
  const { clock } = history;
  const beginMs = clock.now();
  const actors = [...new Set(history.calls.map(({ actor }) => actor))];
  for (let pauseMs = FIRST_PAUSE_MS; ; pauseMs = Math.min(2 * pauseMs, PAUSE_MS_MAX)) {
    for (const { actor, snapshot } of await Promise.all(actors.map((actor) => reader.getSnapshot(actor))))
      history.finals.set(actor, snapshot);
    collectEffects?.();
    const evidence = new Evidence(history);
    const violation = firstViolation(evidence, ACTOR_INVARIANTS);
    if (violation === undefined) return;
    const waitedMs = clock.now() - beginMs;
    if (waitedMs > limits.reportsMs) throw violation;
    if (waitedMs > limits.subscribersMs && firstViolation(evidence, [subscribersSeeEverySnapshot]))
      throw violation;
    await pause(clock, pauseMs);
  }
}

function firstViolation(evidence: Evidence, invariants: readonly ActorInvariant[]): Violation | undefined {
  return violationIn(() => assertInvariants(invariants, evidence)) ?? undefined;
}
