import type { JournalKey } from '../../../actors/storage/journal.ts';
import type { MemoryDisk } from '../../../actors/storage/memory-journal.ts';
import { decodeHeader, type StateHeader } from '../../../machines/replication/state-records.ts';
import { callEach } from '../../tools/simulation/violation.ts';
import { type DiskListener, nodeOfDisk } from '../../tools/simulation/watch/disk-watch.ts';

/** Receives the state headers that replicas write to their stores. */
export interface StateDiskListener {
  /** Called with the header, which is the last record of a transaction that advances the state to a slot. */
  applied(disk: string, header: StateHeader, on: MemoryDisk): void;
  /** Called when a replica deletes its whole state, to make room for a snapshot. */
  discarded?(disk: string): void;
}

/** Decodes the headers of replicated states as they reach the disks. */
export class StateDisks implements DiskListener {
  readonly #listeners: readonly StateDiskListener[];

  constructor(listeners: readonly StateDiskListener[]) {
    this.#listeners = listeners;
  }

  put(disk: string, [table]: JournalKey, value: Uint8Array, on: MemoryDisk): void {
    if (table !== 'state') return;
    callEach(this.#listeners, (listener) => listener.applied(disk, decodeHeader(value), on));
  }

  deleted(disk: string, [table]: JournalKey): void {
    if (table === 'state') callEach(this.#listeners, (listener) => listener.discarded?.(disk));
  }
}

/**
 * Tracks the nodes that have lost only their store and have not restored it yet. Acceptors and logs discard
 * entries that a majority has in its stores, so another node may lose its store only after such a node has
 * caught up. A node that also lost its journal is not tracked, because the protocol denies it a vote until it
 * has fully recovered.
 */
export class LostStores implements DiskListener {
  /** For each such node, the slot that its store must reach. */
  readonly #missing = new Map<string, number>();
  /** The nodes that have lost their journal and have not written to the new one yet. */
  readonly #withoutJournal = new Set<string>();
  #highest = 0;

  put(disk: string, [table]: JournalKey, value: Uint8Array): void {
    const node = nodeOfDisk(disk);
    if (!isStore(disk)) this.#withoutJournal.delete(node);
    if (table !== 'state') return;
    const { applied } = decodeHeader(value);
    this.#highest = Math.max(this.#highest, applied);
    if (applied >= (this.#missing.get(node) ?? 0)) this.#missing.delete(node);
  }

  lost(disk: string): void {
    const node = nodeOfDisk(disk);
    if (!isStore(disk)) {
      this.#withoutJournal.add(node);
      this.#missing.delete(node);
    } else if (!this.#withoutJournal.has(node)) {
      this.#missing.set(node, this.#highest);
    }
  }

  isIncomplete(node: string): boolean {
    return (this.#missing.get(node) ?? 0) > 0;
  }
}

export function isStore(disk: string): boolean {
  return disk.includes('~store');
}
