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

/**
 * Resolves once no old process has a lease. Only a renewal tells a running process from a killed one.
 * @throws OldProcessError if such a process renews its lease or joins.
 */
export async function awaitOldMembers(
  connection: Pick<Connection, 'query'>,
  schema: string,
  warn: (warning: Error) => void,
): Promise<void> {
  const s = quoted(schema);
  const details = await connection.query('SELECT WHERE to_regclass($1) IS NOT NULL', [`${s}.member_details`]);
  const read = (): Promise<OldMember[]> =>
    connection.query(`SELECT name, id || extract(epoch FROM expires_at) AS lease,
      (extract(epoch FROM expires_at) - extract(epoch FROM clock_timestamp()))::float8 * 1000 AS "remainingMs"
      FROM (${oldMembersSql(s, details.length > 0)}) found ORDER BY name`);
  let members = await read();
  if (members.length === 0) return;
  const leases = new Set(members.map(({ lease }) => lease));
  warn(new UpgradePendingError(namesOf(members), Math.max(...members.map(({ remainingMs }) => remainingMs))));
  while (members.length > 0) {
    await sleep(POLL_MS);
    members = await read();
    if (members.some(({ lease }) => !leases.has(lease))) throw new OldProcessError(namesOf(members));
  }
}

function namesOf(members: readonly OldMember[]): string[] {
  return members.map(({ name }) => name);
}
