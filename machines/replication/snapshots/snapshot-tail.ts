import { type Effect, warn } from '../../../actors/core/effects.ts';
import { CannotCatchUpError } from '../errors.ts';
import { type Batch, bytesOf } from '../sessions/batch.ts';

/**
 * Consecutive log entries that follow a snapshot in transit. The journal holds a fixed number of entries, which a busy
 * cluster can use up during one transfer. The receiver would then need another snapshot, and so on. So these entries stay
 * in memory until the receiver has them. Mutated in place.
 */
export interface SnapshotTail<Entry extends { readonly batch: Batch }> {
  /** The position of the first entry. */
  first: number;
  entries: Entry[];
  bytes: number;
}

type AnyTail = SnapshotTail<{ readonly batch: Batch }>;

export function emptyTail<Entry extends { readonly batch: Batch }>(): SnapshotTail<Entry> {
  return { first: 0, entries: [], bytes: 0 };
}

/** Adds the entry at `position`. If it does not follow the last entry, it replaces all entries. */
export function addToTail<Entry extends { readonly batch: Batch }>(
  tail: SnapshotTail<Entry>,
  position: number,
  entry: Entry,
): void {
  if (position !== tail.first + tail.entries.length) {
    trimTail(tail, Number.POSITIVE_INFINITY);
    tail.first = position;
  }
  tail.entries.push(entry);
  tail.bytes += bytesOf(entry.batch);
}

/** Removes the entries before `position`. */
export function trimTail(tail: AnyTail, position: number): void {
  const count = Math.min(position - tail.first, tail.entries.length);
  if (count <= 0) return;
  for (const { batch } of tail.entries.splice(0, count)) tail.bytes -= bytesOf(batch);
  tail.first += count;
}

/**
 * Empties a tail that exceeds its limit, and warns that its receivers need another snapshot.
 * @param setting The setting from which `bytesMax` follows.
 */
export function limitTail(
  tail: AnyTail,
  receivers: readonly string[],
  bytesMax: number,
  setting: string,
): Effect[] {
  if (tail.bytes <= bytesMax) return [];
  trimTail(tail, Number.POSITIVE_INFINITY);
  return receivers.map((node) => warn(new CannotCatchUpError(node, bytesMax, setting)));
}

/** Returns the entries from `position` on, limited to about `bytesMax` bytes. Returns none if the tail lacks the first. */
export function tailFrom<Entry extends { readonly batch: Batch }>(
  { first, entries }: SnapshotTail<Entry>,
  position: number,
  bytesMax: number,
): Entry[] {
  const start = position - first;
  if (start < 0 || start >= entries.length) return [];
  let end = start + 1;
  for (let bytes = bytesOf(entries[start]!.batch); end < entries.length; end++) {
    bytes += bytesOf(entries[end]!.batch);
    if (bytes > bytesMax) break;
  }
  return entries.slice(start, end);
}
