import type { SimulatedHost } from '../../../../actors/hosts/simulated/index.ts';
import { checksumOf } from '../../../../actors/hosts/simulated/seed.ts';
import type { JournalKey } from '../../../../actors/storage/journal.ts';
import type { MemoryDisk } from '../../../../actors/storage/memory-journal.ts';
import type { Batch } from '../../../../machines/replication/sessions/batch.ts';
import type { RunCheck } from './violation-recorder.ts';

/**
 * Receives each record that reaches a disk, either when it is flushed or when it survives a crash. A disk is
 * named after its node, with a suffix for its purpose, and gets a new name each time it is lost: `2`, `2~1`,
 * `2~2` for a journal, and `2~store`, `2~store~1` for a store.
 */
export interface DiskListener {
  put?(disk: string, key: JournalKey, value: Uint8Array, on: MemoryDisk): void;
  /** Called when a record is deleted. `value` is the deleted value. */
  deleted?(disk: string, key: JournalKey, value: Uint8Array): void;
  lost?(disk: string): void;
}

/** Returns the node that owns a disk. */
export function nodeOfDisk(disk: string): string {
  return disk.split('~')[0]!;
}

/** Returns whether a node's journal or store has a corrupt record. */
export function hasDamagedDisk(host: SimulatedHost, node: string): boolean {
  return host.diskOf(node).isDamaged || host.storeDiskOf(node).isDamaged;
}

/** Passes the records of a disk to listeners. `initialName` is the disk's name until it is first lost. */
export function watchDisk(
  initialName: string,
  disk: MemoryDisk,
  listeners: readonly DiskListener[],
  runCheck: RunCheck,
): void {
  let losses = 0;
  let name = initialName;
  disk.watch({
    put: (key, value) => {
      for (const listener of listeners) runCheck(() => listener.put?.(name, key, value, disk));
    },
    deleted: (key, value) => {
      for (const listener of listeners) runCheck(() => listener.deleted?.(name, key, value));
    },
    erased: () => {
      for (const listener of listeners) runCheck(() => listener.lost?.(name));
      losses += 1;
      name = `${initialName}~${losses}`;
    },
  });
}

/** Returns a fingerprint that is equal for equal batches. */
export function identityOf(batch: Batch): string {
  return batch.map((chunk) => `${chunk.byteLength}:${checksumOf(chunk)}`).join(' ') || 'no-op';
}
