import type { PostgresSettings } from '../options.ts';
import { Connection, type ConnectionOptions } from './connection.ts';

/** The timeout of a statement that may have much to do. */
export const LONG_STATEMENT_MS = 30_000;
/** Longer than the routines wait for a lock. */
const STATEMENT_MS = 3000;

type Settings = Pick<PostgresSettings, 'client' | 'leaseMs'>;

/** The settings of all connections, by their purpose. */
const PURPOSES = {
  // A renewal that gets no response must leave time for another. With the default lease, it outwaits a lock.
  renewals: ({ leaseMs }: Settings) => ({ timeoutMs: 0.4 * leaseMs, isLasting: true }),
  /** The commits and exchanges of a member, and the inbox of a client. */
  calls: () => ({ timeoutMs: STATEMENT_MS, isLasting: true }),
  maintenance: () => ({ timeoutMs: LONG_STATEMENT_MS }),
};

/** Returns a connection, which opens with its first statement. */
export function connectionFor(
  settings: Settings,
  purpose: keyof typeof PURPOSES = 'maintenance',
  own: Partial<Pick<ConnectionOptions, 'timeoutMs' | 'opened' | 'ended' | 'noticed'>> = {},
): Connection {
  return new Connection(settings.client, { ...PURPOSES[purpose](settings), ...own });
}
