import { ARRIVAL_GROUPS } from '../../../machines/shared/arrivals.ts';
import type { ActorKey } from './addresses.ts';

/**
 * Selects the shard or partition for an actor. Existing data folders depend on this mapping, so it must never
 * change.
 */
export function placeActor<Target>(key: ActorKey, targets: readonly Target[]): Target {
  return targets[placeAmong(key, targets.length)]!;
}

/** Returns the index that {@link placeActor} selects among `count` targets. */
export function placeAmong([machine, id]: ActorKey, count: number): number {
  if (count === 1) return 0;
  // FNV-1a hash.
  let hash = 0x811c9dc5;
  for (const character of `${machine}/${id}`) hash = Math.imul(hash ^ character.codePointAt(0)!, 0x01000193);
  return (hash >>> 0) % count;
}

/** Returns the group in which the starts of a machine reserve their times. See `Arrivals`. */
export function arrivalGroupOf(machine: string): number {
  return placeAmong([machine, ''], ARRIVAL_GROUPS);
}
