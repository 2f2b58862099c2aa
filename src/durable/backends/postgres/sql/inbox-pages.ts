/* Converts between the requests and pages of inboxes, and the JSON of the procedure `exchange`. */
import type { InboxPage, InboxRequest, InboxRow } from '../../fleet/database.ts';
import { encodeLabel, INBOX } from './read-inboxes.ts';

/** What the procedure returns. */
export interface InboxesRead {
  readonly rows: readonly (InboxRow & { readonly size: number })[];
  readonly readMs?: number | undefined;
  readonly placeMs?: number | null;
  /** Those that have rows. Undefined before revision 5. */
  readonly inboxes?: readonly (Pick<InboxPage, 'unread' | 'actors' | 'lastId'> & {
    readonly shard: number;
  })[];
}

/** @param isInOrder Asks for the oldest rows of each inbox, whatever their machines. */
export function encodeRequests(requests: readonly InboxRequest[], isInOrder: boolean): string {
  const byShard = (isInOrder ? [] : requests).map(({ shard, countMax, skipped, actors }) => [
    shard,
    { countMax, skipped: skipped.map(encodeLabel), actors: actors.map((key) => key.map(encodeLabel)) },
  ]);
  return JSON.stringify({
    ...Object.fromEntries(byShard),
    needsPlace: requests.some(({ needsPlace }) => needsPlace),
  });
}

export function parseRead(json: string | null): InboxesRead | null {
  const read = JSON.parse(json ?? 'null');
  // Before revision 3, only the rows have the time.
  return Array.isArray(read) ? { rows: read, readMs: read[0]?.readMs } : read;
}

export function pageOf(shard: number, { rows: all, readMs, placeMs, inboxes }: InboxesRead): InboxPage {
  const own = all.filter((row) => row.shard === shard);
  const rows = own.filter(({ id }) => Number.isSafeInteger(id)).map(decodeRow);
  if (inboxes === undefined) return { rows, unread: unreadAfter(own), actors: [], readMs, placeMs: readMs };
  const { unread = [], actors = [], lastId } = inboxes.find((inbox) => inbox.shard === shard) ?? {};
  return { rows, unread, actors, lastId, readMs, placeMs: placeMs ?? undefined };
}

/** Before revision 5, only a full page shows that rows may be left. */
function unreadAfter(rows: InboxesRead['rows']): InboxPage['unread'] {
  const bytes = rows.reduce((sum, { size }) => sum + size, 0);
  if (rows.length < INBOX.countMax && bytes < INBOX.bytesMax) return [];
  const { id, writtenMs } = rows.at(-1)!;
  return [{ machine: null, id: id + 1, placeMs: writtenMs ?? 0 }];
}

function decodeRow(row: InboxRow): InboxRow {
  return row.kind === 'packed' ? { ...row, operation: Buffer.from(String(row.operation), 'base64') } : row;
}
