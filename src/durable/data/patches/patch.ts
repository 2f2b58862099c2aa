import { pack, unpack } from '../../../../actors/encoding/codec.ts';
import { countUpTo } from '../../../../actors/support/binary-search.ts';
import { FORMAT_BYTE } from '../codec/tags.ts';

/*
 * A patch turns the bytes of one snapshot into those of the next. It is FORMAT_BYTE twice, with which no packed value
 * starts, and then a MessagePack array: the size of the previous snapshot, followed by the parts of the next one. A part
 * is either a binary, or the start and the end of a range of the previous snapshot. This format is stored.
 */

/** A smaller snapshot is never patched, because a record for the patch would cost more than it saves. */
export const PATCHED_BYTES_MIN = 4096;

/** A range of `bytes`, or of the previous snapshot if `bytes` is undefined. */
export interface Part {
  readonly bytes: Uint8Array | undefined;
  readonly start: number;
  readonly end: number;
}

export function isPatch(data: Uint8Array): boolean {
  return data[0] === FORMAT_BYTE && data[1] === FORMAT_BYTE;
}

export function packPatch(previousSize: number, parts: readonly Part[]): Uint8Array<ArrayBuffer> {
  const items: (number | Uint8Array)[] = [previousSize];
  for (const { bytes, start, end } of parts)
    if (bytes === undefined) items.push(start, end);
    else items.push(bytes.subarray(start, end));
  // Two enclosing arrays reserve the bytes for the marker.
  return pack([[items]]).fill(FORMAT_BYTE, 0, 2);
}

/**
 * Returns the parts of the snapshot that a patch produces.
 * @throws RangeError if the patch is corrupt, or belongs to a snapshot of another size.
 */
export function partsOf(patch: Uint8Array, previousSize: number): Part[] {
  const items = unpack(patch.subarray(2)) as readonly unknown[];
  if (!isPatch(patch) || items[0] !== previousSize)
    throw new RangeError('a patch belongs to another snapshot');
  const parts: Part[] = [];
  for (let index = 1; index < items.length; index++) {
    const item = items[index];
    if (typeof item !== 'number') {
      parts.push({ bytes: item as Uint8Array, start: 0, end: (item as Uint8Array).byteLength });
      continue;
    }
    const end = items[++index] as number;
    if (!(item >= 0 && item <= end && end <= previousSize)) throw new RangeError('a patch is corrupt');
    parts.push({ bytes: undefined, start: item, end });
  }
  return parts;
}

export function sizeOf(parts: readonly Part[]): number {
  return parts.reduce((size, { start, end }) => size + end - start, 0);
}

/**
 * Applies patches in order. They are combined first, so the snapshot is copied only once.
 * @throws RangeError if a patch is corrupt.
 */
export function applyPatches(snapshot: Uint8Array, patches: readonly Uint8Array[]): Uint8Array {
  if (patches.length === 0) return snapshot;
  let size = snapshot.byteLength;
  const steps = patches.map((patch) => {
    const parts = partsOf(patch, size);
    size = sizeOf(parts);
    return parts;
  });
  return join(snapshot, combine(steps));
}

export function join(previous: Uint8Array | undefined, parts: readonly Part[]): Uint8Array<ArrayBuffer> {
  const result = new Uint8Array(sizeOf(parts));
  let position = 0;
  for (const { bytes = previous!, start, end } of parts) {
    result.set(bytes.subarray(start, end), position);
    position += end - start;
  }
  return result;
}

/** Combining by halves avoids quadratic time, because the number of parts grows with each patch. */
function combine(steps: readonly (readonly Part[])[]): readonly Part[] {
  if (steps.length === 1) return steps[0]!;
  const half = steps.length >> 1;
  const earlier = combine(steps.slice(0, half));
  const starts = [0];
  for (const { start, end } of earlier) starts.push(starts.at(-1)! + end - start);
  const parts: Part[] = [];
  for (const part of combine(steps.slice(half))) {
    if (part.bytes !== undefined) {
      parts.push(part);
      continue;
    }
    for (let index = lastAtMost(starts, part.start); starts[index]! < part.end; index++) {
      const { bytes, start, end } = earlier[index]!;
      const shift = start - starts[index]!;
      parts.push({ bytes, start: Math.max(start, part.start + shift), end: Math.min(end, part.end + shift) });
    }
  }
  return parts;
}

function lastAtMost(sorted: readonly number[], value: number): number {
  return Math.max(0, countUpTo(sorted, (number) => number <= value) - 1);
}
