/*
 * On PostgreSQL, each process announces a feature level, in its id or that of its release. PostgreSQL has no handshake, so the
 * level does the work of the wire version: a schema rejects a process whose level is below the schema's version.
 */

/** The level that this release announces. */
export const FEATURE_LEVEL: number = 18;

/** The format of the data that this release writes, and the highest that it reads. */
export const STORED_LEVEL: number = FEATURE_LEVEL;

/** The first release that announces this level. No earlier one may run beside it. */
export const OLDEST_PEER = { release: '0.7.0', level: FEATURE_LEVEL } as const;

/** The level of data that has no record of a needed level. */
export const OPEN_LEVEL: number = 10;
