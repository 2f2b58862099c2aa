import { bytesOf, type Kept } from '../../replication/sessions/batch.ts';
import { REPEATED_BYTES_MAX } from '../../shared/probes.ts';
import type { Pvalue, Slot } from '../ballot.ts';
import { loaded, type ReadBatch } from './acceptor-records.ts';

/*
 * An acceptor may hold more pvalues than fit in one frame, so it sends them in pages. Its reply counts only
 * when the last page arrives. Each page echoes the cursor of its request, and is used only while the receiver
 * waits for that cursor, so no page can be skipped.
 */

/** A position in an acceptor's pvalues: `incarnation` has sent all of its pvalues below `slot`. */
export interface Cursor {
  readonly slot: Slot;
  readonly incarnation: number;
}

/** The paging field of a request. */
export type Paged = { readonly cursor: Cursor };
/** The paging fields of a reply. The last page has no `next` cursor. */
export type Page = Paged & { readonly accepted: readonly Pvalue[]; readonly next?: Cursor };

/** The first page is small, and may be empty, so that its request can be repeated without a probe. */
export const FIRST_PAGE: Cursor = { slot: 0, incarnation: 0 };

/**
 * Page size as a multiple of `catchUpBytesMax`. Pages are large, because there is no leader until the last
 * page has arrived.
 */
const CATCH_UPS_PER_PAGE = 8;
const PAGE_BYTES_MAX = 8 * 1024 * 1024;

interface Acceptor {
  readonly accepted: ReadonlyMap<Slot, Kept<Pvalue>>;
  readonly readBatch?: ReadBatch | undefined;
  readonly incarnation: number;
  readonly settings: { readonly catchUpBytesMax?: number };
}

/** Returns the requested page of the pvalues at or above `fromSlot`. */
export function pageOf(
  { accepted, incarnation, settings, readBatch }: Acceptor,
  { cursor }: Paged,
  fromSlot: Slot,
): Page {
  // Start over if the cursor belongs to another incarnation, because the pvalues may differ after a journal
  // loss.
  const first = cursor.incarnation === incarnation ? Math.max(fromSlot, cursor.slot) : fromSlot;
  const rest = [...accepted.values()].filter(({ slot }) => slot >= first).sort((a, b) => a.slot - b.slot);
  const load = (pvalue: Kept<Pvalue>) => loaded(pvalue, readBatch);
  const room = Math.min(PAGE_BYTES_MAX, CATCH_UPS_PER_PAGE * (settings.catchUpBytesMax ?? PAGE_BYTES_MAX));
  let bytes = 0;
  for (const [index, { slot, batch }] of rest.entries()) {
    const isFull = bytes >= room;
    bytes += bytesOf(batch);
    if (isFull || (isFirstPage(cursor) && bytes > REPEATED_BYTES_MAX))
      return { cursor, accepted: rest.slice(0, index).map(load), next: { slot, incarnation } };
  }
  return { cursor, accepted: rest.map(load) };
}

export function isFirstPage({ slot }: Cursor = FIRST_PAGE): boolean {
  return slot === FIRST_PAGE.slot;
}

/** Returns whether a page answers the request with the cursor `awaited`, and not an earlier request. */
export function isAwaited({ cursor }: Page, awaited: Cursor = FIRST_PAGE): boolean {
  return cursor.slot === awaited.slot && cursor.incarnation === awaited.incarnation;
}
