import type { Span } from '../../../actors/encoding/span.ts';
import { readPayload } from '../../../actors/storage/cache/record-payload.ts';
import { skipContents } from '../encoding/operations.ts';
import { readContext } from '../encoding/run.ts';
import { VarintReader, varintBytes, writeVarint } from '../encoding/varint.ts';
import type { DottedVersion, Version } from './causality.ts';
import type { Origin } from './origin.ts';

/*
 * The record of a key contains its siblings, the versions that no other version supersedes. Each is encoded
 * as:
 *
 *   origin | counter | context bytes | context ... | contents ...      as in run.ts
 *
 * A record has at most one version per origin, because a write supersedes all earlier writes of its origin.
 */

/** A version in a record, with the offsets of its parts. */
export interface Sibling extends Version {
  readonly start: number;
  readonly context: number;
  readonly contents: number;
  readonly end: number;
}

/** A version with its decoded context. `bytes` belongs to the record cache and must not be retained. */
export interface DecodedSibling extends DottedVersion {
  readonly bytes: Buffer;
  readonly offsets: Sibling;
}

/**
 * Decodes the versions in a record.
 * @throws RangeError if the bytes are invalid.
 */
export function readSiblings(bytes: Buffer, start: number, end: number): Sibling[] {
  const siblings: Sibling[] = [];
  const reader = new VarintReader(bytes, start);
  while (reader.position < end) {
    const at = reader.position;
    const origin = reader.next();
    const counter = reader.next();
    const context = reader.skip(reader.next());
    const contents = reader.position;
    const isTombstone = skipContents(reader) === undefined;
    siblings.push({ origin, counter, isTombstone, start: at, context, contents, end: reader.position });
  }
  if (reader.position !== end) throw new RangeError('a stored version is truncated');
  return siblings;
}

/** Returns the size of a version in a record, in bytes. */
export function siblingBytes(
  origin: Origin,
  counter: number,
  contextBytes: number,
  contentsBytes: number,
): number {
  return (
    varintBytes(origin) + varintBytes(counter) + varintBytes(contextBytes) + contextBytes + contentsBytes
  );
}

/** Writes the dot and context of a version, and returns the offset for its contents. */
export function writeSiblingHead(
  origin: Origin,
  counter: number,
  context: Span,
  target: Span,
  start: number,
): number {
  let position = writeVarint(origin, target.bytes, start);
  position = writeVarint(counter, target.bytes, position);
  position = writeVarint(context.length, target.bytes, position);
  return context.copyTo(target, position);
}

/** Decodes the causal context of a version. */
export function decodeSibling(bytes: Buffer, sibling: Sibling): DecodedSibling {
  const { origin, counter, isTombstone } = sibling;
  const context = readContext(new VarintReader(bytes, sibling.context));
  return { origin, counter, isTombstone, context, bytes, offsets: sibling };
}

/**
 * Decodes the value of a version. Returns undefined for a tombstone.
 * @throws if the payload is invalid.
 */
export function valueIn(bytes: Buffer, sibling: Sibling): unknown {
  if (sibling.isTombstone) return undefined;
  const reader = new VarintReader(bytes, sibling.contents + 1);
  const payloadBytes = reader.next();
  return readPayload(bytes, reader.position, reader.position + payloadBytes);
}
