/* Reads the replicated data of a node in short parts, so that a store of any size does not delay its node. */
import { crc32 } from 'node:zlib';
import { roleOf } from '../../../../actors/core/address.ts';
import { LISTED, type Listed } from '../../../../actors/core/inspection/inspection.ts';
import type { NodeContents } from '../../../../actors/core/inspection/probe.ts';
import { partOf } from '../../../../actors/core/inspection/views.ts';
import { isBinary } from '../../../../actors/encoding/plain-data.ts';
import type { ContentView } from '../protocol-views.ts';

export const DATA_PROBE = import.meta.url;

const PART_MAX = { entries: 1000, characters: 1_000_000 };
const TEXT_LENGTH_MAX = 200;

export interface PartRequest extends Pick<ContentView, 'role' | 'path'> {
  /** The last key of the previous part. */
  readonly after: string | undefined;
}

export interface DataPart {
  /** In key order. Different values have different texts. */
  readonly entries: readonly (readonly [key: string, text: string])[];
  readonly isLast: boolean;
}

/** Returns undefined for a node that is down, and null for one that keeps no such data. */
export function probe(
  { running }: NodeContents,
  { role, path, after }: PartRequest,
): DataPart | null | undefined {
  if (running === undefined) return undefined;
  const actor = running.actors.find(({ address }) => roleOf(address) === role);
  const store = partOf(actor?.snapshot?.context, path) as Listed | undefined;
  if (store === undefined) return null;
  const entries: [string, string][] = [];
  let characters = 0;
  for (const [key, value] of store[LISTED](after ?? '')) {
    if (key === after) continue;
    if (entries.length === PART_MAX.entries || characters > PART_MAX.characters)
      return { entries, isLast: false };
    const text = textOf(value);
    characters += key.length + text.length;
    entries.push([key, text.length > TEXT_LENGTH_MAX ? shortened(text) : text]);
  }
  return { entries, isLast: true };
}

/** A string is quoted if it could be mistaken for another value, or has white space that the page would hide. */
function textOf(value: unknown): string {
  if (typeof value === 'string' && /^(?!true$|false$|null$)[\p{L}]\S*(?: \S+)*$/u.test(value)) return value;
  return JSON.stringify(value, function (this: Record<string, unknown>, key, part: unknown) {
    const original = this[key];
    if (isBinary(original)) return `0x${Buffer.from(original).toString('hex')}`;
    const isLost = typeof part === 'bigint' || (typeof part === 'number' && !Number.isFinite(part));
    return isLost ? String(part) : part;
  });
}

function shortened(text: string): string {
  const checksum = crc32(text).toString(16).padStart(8, '0');
  return `${text.slice(0, TEXT_LENGTH_MAX)}… (${text.length} characters, checksum ${checksum})`;
}
