import type { SnapshotChunk } from '../../../machines/replication/snapshots/snapshot.ts';
import type { Gateway } from '../../client/gateway.ts';
import { type BackupDescription, type ClusterHeader, writeBackup } from './backup-file.ts';
import { throwIfAborted } from './progress.ts';
import { NodeSilentError, readSnapshot, type SnapshotOptions } from './read-snapshot.ts';

export interface BackupOptions {
  /** The node whose data to copy, even if it differs from the data of other nodes. By default, Synod chooses a node that does not differ. */
  readonly node?: number | undefined;
  /** Rejects the call with `GivenUpError` when aborted. */
  readonly signal?: AbortSignal | undefined;
  /** Limits the wait for a majority (default: 10 s) and for each response (default: 15 s), not the whole backup. */
  readonly timeoutMs?: number | undefined;
}

/**
 * Writes a backup from the first of `nodes` that keeps responding until the transfer is complete. Returns
 * undefined if no node does.
 */
export async function backUp(
  file: string,
  gateway: Gateway,
  nodes: readonly string[],
  options: Omit<ClusterHeader, 'position'> & SnapshotOptions,
): Promise<BackupDescription | undefined> {
  const { protocol, time, source, systemIds, signal } = options;
  for (const node of nodes) {
    throwIfAborted(signal, 'backup');
    const pieces = readSnapshot(gateway, node, options);
    try {
      const { value: first } = await pieces.next();
      const description = { protocol, position: (first as SnapshotChunk).index, time };
      await writeBackup(
        file,
        { ...description, source, systemIds },
        startingWith(first as SnapshotChunk, pieces),
        signal,
      );
      return description;
    } catch (error) {
      if (!(error instanceof NodeSilentError)) throw error;
    } finally {
      await pieces.return(undefined);
    }
  }
  throwIfAborted(signal, 'backup');
  return undefined;
}

async function* startingWith<Item>(first: Item, others: AsyncIterable<Item>): AsyncGenerator<Item> {
  yield first;
  yield* others;
}
