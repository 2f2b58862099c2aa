import { type Format, listOf, PLAIN, tupleOf } from './format.ts';
/** A version of a machine that has run, and whether it came with a migration. */
export interface DeployedVersion {
  readonly version: string | undefined;
  /** `unknown` if the version ran before the history was kept. */
  readonly hasMigration: boolean | 'unknown';
}

export const DEPLOYED_VERSION: Format<DeployedVersion> = tupleOf({ version: PLAIN, hasMigration: PLAIN });

/** The versions of a machine in the order in which they first ran. */
export type VersionHistory = readonly DeployedVersion[];

export const VERSION_HISTORY: Format<VersionHistory> = listOf(DEPLOYED_VERSION);

/**
 * How a machine treats a stored snapshot.
 *
 * - `current`: the machine's own version saved the snapshot.
 * - `older`: the snapshot needs the machine's migration, if there is one.
 * - `newer`: a later version saved the snapshot, but no migration separates the two. The machine continues
 *   without its migration, and the snapshot keeps the later version.
 */
export type SnapshotAge = 'current' | 'older' | 'newer';

/** Matches versions such as `3`, `v2` and `1.4.0`. Longer numbers could be commit hashes, which have no order. */
const NUMBERED = /^v?(\d{1,4}(?:\.\d{1,4})*)$/;

/**
 * Compares the version of a snapshot with the version of its machine.
 * @throws NewerVersionError if a migration of a later version may have converted the snapshot.
 */
export function ageOf(
  history: VersionHistory,
  stored: string | undefined,
  current: string | undefined,
): SnapshotAge {
  if (stored === current) return 'current';
  if (!isAfter(history, stored, current)) return 'older';
  const mayBeConverted =
    indexIn(history, stored) < 0 ||
    versionsBetween(history, current, stored).some(({ hasMigration }) => hasMigration !== false);
  if (mayBeConverted) throw new NewerVersionError(stored, current);
  return 'newer';
}

/** Returns the versions that follow `from`, up to and including `to`. */
export function versionsBetween(
  history: VersionHistory,
  from: string | undefined,
  to: string | undefined,
): VersionHistory {
  return history.filter(({ version }) => isAfter(history, version, from) && !isAfter(history, version, to));
}

function isAfter(history: VersionHistory, version: string | undefined, other: string | undefined): boolean {
  return (compareNumbers(version, other) || indexIn(history, version) - indexIn(history, other)) > 0;
}

/** Returns the history after a version has run. Returns the same history if that adds nothing. */
export function withDeployed(history: VersionHistory, deployed: DeployedVersion): VersionHistory {
  const { version, hasMigration } = deployed;
  const index = indexIn(history, version);
  if (index < 0) return [...history, deployed];
  const known = history[index]!.hasMigration;
  if (known === true || known === hasMigration || hasMigration === false) return history;
  return history.with(index, deployed);
}

/**
 * Returns the history with a version that ran before the history was kept. Returns the same history if it
 * already has that version.
 */
export function withEarlier(history: VersionHistory, version: string | undefined): VersionHistory {
  return indexIn(history, version) < 0 ? [{ version, hasMigration: 'unknown' }, ...history] : history;
}

function indexIn(history: VersionHistory, wanted: string | undefined): number {
  return history.findIndex(({ version }) => version === wanted);
}

/**
 * Orders numbered versions, which need not first run in that order: during a rolling deploy, a node with
 * version 3 can lead before any node with version 2 has. Returns 0 unless both versions are numbered.
 */
export function compareNumbers(version: string | undefined, other: string | undefined): number {
  const [first, second] = [version, other].map((text) => NUMBERED.exec(text ?? '')?.[1]?.split('.'));
  if (first === undefined || second === undefined) return 0;
  for (let index = 0; index < Math.max(first.length, second.length); index++) {
    const difference = Number(first[index] ?? 0) - Number(second[index] ?? 0);
    if (difference !== 0) return difference;
  }
  return 0;
}

/** The reason why an actor is unreadable if a later version of its machine has saved it. */
export class NewerVersionError extends Error {
  constructor(stored: string | undefined, current: string | undefined) {
    super(
      `version ${stored ?? 'none'} is newer than version ${current ?? 'none'}, and a migration lies between them. ` +
        `Finish the deploy, or roll back under a new version with a migration from version ${stored ?? 'none'}`,
    );
  }
}
