/**
 * The features that are safe only if every process that may own a shard has them, by the level that has added each.
 * A process announces its level: on PostgreSQL in the id of its release, and in a cluster to the leader.
 */
export const FEATURES = {
  /** The records of data format 8: patches, attributes, and the outcomes of idempotency keys. */
  format8: 8,
  pause: 9,
  erase: 10,
  actorTable: 10,
} as const;

export type Feature = keyof typeof FEATURES;

/** The level that this release announces. */
export const FEATURE_LEVEL: number = Math.max(...Object.values(FEATURES));
