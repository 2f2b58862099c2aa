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
  patched: 11,
  added: 11,
  manyEvents: 11,
  call: 12,
  cancel: 12,
  /** `total` and `priority`, which an earlier coordinator would ignore. */
  fairQueues: 12,
  /** Attempts that outlive the move of their shard. An earlier release would repeat them, and free their permits. */
  remoteAttempts: 13,
  queues: 14,
  /** An earlier release would repeat an attempt without counting that. */
  interruptionsMax: 15,
  /** Jobs that run in another process than their actor. An earlier coordinator also ignores a process's own limits. */
  loans: 16,
  /** An earlier release strands a schedule, as it does any actor whose machine it lacks. */
  schedules: 16,
} as const;

export type Feature = keyof typeof FEATURES;

/** The level that this release announces. */
export const FEATURE_LEVEL: number = Math.max(...Object.values(FEATURES));

/**
 * The features whose data an earlier release would misread, each with its description in a warning. The first use of one
 * makes its level the format of the data folder or the schema, and of backups. See `DataLevel`.
 */
export const STORED_FEATURES = {
  patched: 'calls `patched`',
  added: 'inserts a step with `added`',
  manyEvents: 'has 1,000 events that it has not received',
  call: 'uses `call`',
  cancel: 'is cancelled',
  queues: 'uses `queue`',
  interruptionsMax: 'uses `interruptionsMax`',
} as const satisfies Partial<Record<Feature, string>>;

export type StoredFeature = keyof typeof STORED_FEATURES;

const STORED_LEVELS: readonly number[] = Object.keys(STORED_FEATURES).map(
  (feature) => FEATURES[feature as StoredFeature],
);

/** The highest format that this release reads. */
export const STORED_LEVEL: number = Math.max(...STORED_LEVELS);

/** Data that uses none of these features needs no higher level than this. */
export const OPEN_LEVEL: number = 10;

/** Returns whether a format stands for a level of {@link STORED_FEATURES} that this release has. */
export function isStoredLevel(format: number): boolean {
  return STORED_LEVELS.includes(format);
}
