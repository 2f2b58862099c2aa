import type { Address, Received } from '../../../actors/core/address.ts';
import { type Effect, send } from '../../../actors/core/effects.ts';
import type { ProposalRefused, Propose } from '../replica-messages.ts';
import type { PendingSettings } from '../settings.ts';

/**
 * The commands in one log slot, as chunks encoded by clients. Only replicas decode them. An empty batch is a
 * no-op.
 */
export type Batch = readonly Uint8Array[];

export const NO_OP: Batch = [];

/** Returns a new batch with the leader's stamp in front, if its operations need one. */
export type StampBatch = (batch: Batch) => Batch;

/** A placeholder for a batch that is in the journal but not in memory. */
export interface Unloaded {
  readonly bytes: number;
}

/**
 * A Raft entry or Paxos pvalue as held in a log. Its batch may be unloaded, because it is rarely needed once
 * applied and on disk.
 */
export type Kept<Item> = Omit<Item, 'batch'> & { readonly batch: Batch | Unloaded };

export function isLoaded<Item extends { readonly batch: Batch | Unloaded }>(
  item: Item,
): item is Item & { readonly batch: Batch } {
  return Array.isArray(item.batch);
}

/** Returns the size of a batch in bytes, including an overhead for each chunk. */
export function bytesOf(batch: Batch | Unloaded): number {
  if ('bytes' in batch) return batch.bytes;
  let bytes = 64;
  for (const chunk of batch) bytes += chunk.byteLength + 16;
  return bytes;
}

/** Returns the number of nodes that form a majority. */
export function majorityOf(nodes: number): number {
  return Math.floor(nodes / 2) + 1;
}

/** The chunks that are queued at the leader for a log slot. */
export interface Pending {
  chunks: Uint8Array[];
  bytes: number;
  /** The queued chunks that were admitted although the queue was full, by client. */
  readonly reserved: Map<Address, Uint8Array>;
}

/**
 * A full queue still admits one small chunk from each of a few clients. Otherwise a busy client, which sends as soon as
 * it gets a reply, would take every place that becomes free, and the retries of other clients would never succeed.
 */
const RESERVE = { clientsMax: 64, chunkBytesMax: 64 * 1024 };

export function nothingPending(): Pending {
  return { chunks: [], bytes: 0, reserved: new Map() };
}

/** Queues a chunk. Returns false if the queue is full. */
export function enqueue(
  pending: Pending,
  client: Address,
  chunk: Uint8Array,
  settings: PendingSettings,
): boolean {
  const isFull = pending.bytes > 0 && pending.bytes + chunk.byteLength > settings.pendingBytesMax;
  if (isFull) {
    const { reserved } = pending;
    if (reserved.has(client) || reserved.size >= RESERVE.clientsMax) return false;
    if (chunk.byteLength > RESERVE.chunkBytesMax) return false;
    reserved.set(client, chunk);
  }
  pending.chunks.push(chunk);
  pending.bytes += chunk.byteLength;
  return true;
}

/** Returns a proposal that was not queued to its replica, which notifies the client. */
export function refuse({ from, chunk, client }: Received<Propose>): Effect {
  return send<ProposalRefused>(from, { type: 'proposalRefused', chunk, client });
}

/** Dequeues the chunks for the next slot. Returns undefined if the queue is empty. */
export function takeBatch(
  pending: Pending,
  settings: PendingSettings,
  stamp?: StampBatch,
): Batch | undefined {
  let count = 0;
  let bytes = 0;
  for (const chunk of pending.chunks) {
    if (count > 0 && bytes + chunk.byteLength > settings.slotBytesMax) break;
    count += 1;
    bytes += chunk.byteLength;
  }
  if (count === 0) return undefined;
  pending.bytes -= bytes;
  const batch = pending.chunks.splice(0, count);
  for (const [client, chunk] of pending.reserved) if (batch.includes(chunk)) pending.reserved.delete(client);
  return stamp?.(batch) ?? batch;
}
