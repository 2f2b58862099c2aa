/** The number of small actors that are woken at a time: in all shards of a process together, and at least in each. */
const WAKING = { total: 128, min: 8 };

/**
 * Returns how many actors of a shard may be at each stage of stored work, such as being read or being loaded. More would
 * only wait in memory, and delay the calls that share their thread and their requests to the database.
 */
export type Pace = () => number;

export function paceOf(countShards: () => number): Pace {
  return () => Math.max(WAKING.min, Math.ceil(WAKING.total / countShards()));
}
