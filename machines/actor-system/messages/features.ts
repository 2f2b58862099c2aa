/*
 * Each process announces a feature level: on PostgreSQL in its id or that of its release, and in a cluster on request.
 * A feature that the previous release would misread raises the level, and waits for `ShardBackend.supports`.
 */

/** The level that this release announces. */
export const FEATURE_LEVEL: number = 16;

/** The format of the data that this release writes, and the highest that it reads. */
export const STORED_LEVEL: number = 15;

/** The oldest release that may run beside this one. It is the first that announces this level, and that reads this format. */
export const OLDEST_PEER = { release: '0.4.0', level: 16, format: 15 } as const;

/** The level of data that has no record of a needed level. */
export const OPEN_LEVEL: number = 10;
