import { minimize } from '../../../support/delta-debugging.ts';
import { type ClusterModel, isViolation } from '../cluster-model.ts';
import type { Finding } from '../search/search.ts';
import type { WorldEvent } from '../world-events.ts';

/** Removes the events that a violation does not need, and the events that become impossible without them. */
export function shorten(
  { world, start, checks }: ClusterModel,
  events: readonly WorldEvent[],
  { violation: { invariant }, allows }: Pick<Finding, 'violation' | 'allows'>,
  isOver: () => boolean = () => false,
): Promise<readonly WorldEvent[]> {
  return minimize(events, async (current, first, count) => {
    if (isOver()) return undefined;
    const applied: WorldEvent[] = [];
    let state = start;
    for (const event of current.toSpliced(first, count)) {
      if (allows?.(state, event) === false) continue;
      const next = await world.after(state, event);
      if (next === undefined) continue;
      applied.push(event);
      if (isViolation(next)) return next.invariant === invariant ? applied : undefined;
      if (checks?.isWithinConstraint(next) === false) return undefined;
      state = next;
    }
    return undefined;
  });
}
