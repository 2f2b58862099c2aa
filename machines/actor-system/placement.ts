import type { ActorKey } from './operations.ts';

/** Picks the shard or executor of an actor. Data folders depend on the result: never change it. */
export function placeActor<Place>([machine, id]: ActorKey, places: readonly Place[]): Place {
  if (places.length === 1) return places[0]!;
  // FNV-1a.
  let hash = 0x811c9dc5;
  for (const character of `${machine}/${id}`) hash = Math.imul(hash ^ character.codePointAt(0)!, 0x01000193);
  return places[(hash >>> 0) % places.length]!;
}
