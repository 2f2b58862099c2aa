/* Keeps this release from using a schema on which a process older than `OLDEST_PEER` is running. */
import { setTimeout as sleep } from 'node:timers/promises';
import { OldProcessError, UpgradePendingError } from '../errors.ts';
import type { Connection } from './connection.ts';
import { oldMembersSql, quoted } from './schema.ts';

const POLL_MS = 200;

interface OldMember {
  readonly name: string;
  /** Changes with each renewal. */
  readonly lease: string;
  readonly remainingMs: number;
}

export interface WaitOptions {
  readonly warn: (warning: Error) => void;
  readonly signal?: AbortSignal | undefined;
}

/** Returns the old processes that have a lease. */
export async function readOldMembers(
  connection: Pick<Connection, 'query'>,
  schema: string,
): Promise<OldMember[]> {
  const s = quoted(schema);
  const details = await connection.query('SELECT WHERE to_regclass($1) IS NOT NULL', [`${s}.member_details`]);
  return connection.query(`SELECT name, id || extract(epoch FROM expires_at) AS lease,
    (extract(epoch FROM expires_at) - extract(epoch FROM clock_timestamp()))::float8 * 1000 AS "remainingMs"
    FROM (${oldMembersSql(s, details.length > 0)}) found ORDER BY name`);
}

/**
 * Resolves once no old process has a lease. Only a renewal distinguishes a running process from a killed one.
 * @throws OldProcessError if such a process renews its lease or joins.
 */
export async function awaitOldMembers(
  connection: Pick<Connection, 'query'>,
  schema: string,
  { warn, signal }: WaitOptions,
): Promise<void> {
  let members = await readOldMembers(connection, schema);
  if (members.length === 0) return;
  const leases = new Set(members.map(({ lease }) => lease));
  warn(new UpgradePendingError(namesOf(members), Math.max(...members.map(({ remainingMs }) => remainingMs))));
  while (members.length > 0) {
    await sleep(POLL_MS, undefined, { signal });
    members = await readOldMembers(connection, schema);
    if (members.some(({ lease }) => !leases.has(lease))) throw new OldProcessError(namesOf(members));
  }
}

export function namesOf(members: readonly OldMember[]): string[] {
  return members.map(({ name }) => name);
}
