import type { SimulatedHost } from '../../../actors/hosts/simulated/index.ts';
import type { JournalKey } from '../../../actors/storage/journal.ts';
import type { MemoryDisk } from '../../../actors/storage/memory-journal.ts';
import { type DiskListener, nodeOfDisk } from '../../tools/simulation/watch/disk-watch.ts';
import { isStore } from './state-disks.ts';

/** A copy of all disks at one moment, in the form of the changes that have led there. */
export type DiskCopy = readonly (() => void)[];

/**
 * Records every change of the disks. Repeating the changes up to some moment on empty disks restores these disks, and
 * also shows their past to new invariants.
 */
export class DiskHistory implements DiskListener {
  readonly #host: SimulatedHost;
  readonly #changes: (() => void)[] = [];

  constructor(host: SimulatedHost) {
    this.#host = host;
  }

  put(_: string, key: JournalKey, value: Uint8Array, on: MemoryDisk): void {
    this.#changes.push(() => on.write({ key, value }));
  }

  deleted(name: string, key: JournalKey): void {
    const disk = this.#diskOf(name);
    this.#changes.push(() => disk.write({ key, value: undefined }));
  }

  lost(name: string): void {
    const disk = this.#diskOf(name);
    this.#changes.push(() => disk.erase());
  }

  copy(): DiskCopy {
    return [...this.#changes];
  }

  #diskOf(name: string): MemoryDisk {
    const node = nodeOfDisk(name);
    return isStore(name) ? this.#host.storeDiskOf(node) : this.#host.diskOf(node);
  }
}
