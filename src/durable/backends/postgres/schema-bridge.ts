/*
 * Applies the application's schemas to the rows that SQL has written. The thread of a member runs no user code, so the
 * thread of the application converts these rows. That happens before a shard sees them, so a rejected row consumes no
 * key and creates no actor. The rows stay in the inbox until the shard commits, and it reads no later ones meanwhile.
 */
import { BroadcastChannel } from 'node:worker_threads';
import { freshId } from '../../../../actors/platform/real-time.ts';
import type { StoredOperation } from '../../shard/backend.ts';
import type { InboxRow } from '../fleet/database.ts';
import { type ConvertRows, convertRows, storedOperationOf } from '../fleet/exchange/inbox.ts';
import type { Validator } from '../fleet/exchange/inbox-rows.ts';

export interface SchemaBridge {
  readonly channel: string;
  /** The machines that have schemas. */
  readonly machines: readonly string[];
}

type Request = { readonly id: string; readonly rows: readonly InboxRow[] };
type Response = { readonly id: string; readonly operations: readonly StoredOperation[] };

/** Converts rows for a member, without keeping the process alive. Close the result to stop. */
export function serveSchemas({ channel }: SchemaBridge, validator: () => Validator): { close(): void } {
  const port = new BroadcastChannel(channel).unref();
  port.onmessage = (event) => {
    const { id, rows } = (event as { readonly data: Request }).data;
    port.postMessage({
      id,
      operations: rows.map((row) => storedOperationOf(row, validator())),
    } satisfies Response);
  };
  return port;
}

/** Returns a function that passes rows to {@link serveSchemas} if one of them has a schema. */
export function convertThrough({ channel, machines }: SchemaBridge): ConvertRows {
  const port = new BroadcastChannel(channel).unref();
  const pending = new Map<string, Parameters<ConvertRows>[1]>();
  port.onmessage = (event) => {
    const { id, operations } = (event as { readonly data: Response }).data;
    pending.get(id)?.(operations);
    pending.delete(id);
  };
  return (rows, done) => {
    if (!rows.some((row) => row.kind !== 'packed' && machines.includes(row.machine)))
      return convertRows(rows, done);
    // A counter would confuse a restarted thread with the responses to its predecessor.
    const id = freshId();
    pending.set(id, done);
    port.postMessage({ id, rows } satisfies Request);
  };
}
