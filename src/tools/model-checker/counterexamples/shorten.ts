import { minimize } from '../../../support/delta-debugging.ts';
import type { Violation } from '../../simulation/violation.ts';
import { type ClusterModel, isViolation } from '../cluster-model.ts';
import type { WorldEvent } from '../world-events.ts';

/** Removes the events that a violation does not need, and the events that become impossible without them. */
export function shorten(
  { world, start }: ClusterModel,
  events: readonly WorldEvent[],
  { invariant }: Violation,
  isOver: () => boolean = () => false,
): Promise<readonly WorldEvent[]> {
  return minimize(events, async (current, first, count) => {
    if (isOver()) return undefined;
    const applied: WorldEvent[] = [];
    let state = start;
    for (const event of current.toSpliced(first, count)) {
      const next = await world.after(state, event);
      if (next === undefined) continue;
      applied.push(event);
      if (isViolation(next)) return next.invariant === invariant ? applied : undefined;
      state = next;
    }
    return undefined;
  });
}
