import type { Program } from '../../../actors/core/program.ts';
import type { Journal } from '../../../actors/storage/journal.ts';
import { MemoryDisk } from '../../../actors/storage/memory-journal.ts';

/** Limits the size of one node's store, as `journalBytesMax` does on a real disk. */
export class StoreLimit {
  readonly bytesMax: number;
  #isFull = false;
  #isLifted = false;

  constructor(bytesMax: number) {
    this.bytesMax = bytesMax;
  }

  /** Whether the store has rejected a write. It then accepts no other one, and the node must be restarted. */
  get isFull(): boolean {
    return this.#isFull;
  }

  /** Loads the program of a node, whose store has the limit from then on. */
  async impose(store: Journal, disk: MemoryDisk, load: () => Promise<Program>): Promise<Program> {
    this.#isFull = false;
    // Unlike the disk, the copy includes the transactions that wait for a flush.
    const copy = new MemoryDisk();
    for (const record of disk.records.from('')) copy.records.put(record);
    const commitLater = store.commit.bind(store);
    // Virtual time stands still while a program loads, so a flush would never end.
    let commit: Journal['commit'] = (writes, durable) => {
      for (const write of writes) disk.write(write);
      durable();
    };
    const roomBytes = () => (this.#isLifted ? Number.POSITIVE_INFINITY : this.bytesMax - bytesOn(copy));
    store.roomBytes = roomBytes;
    store.commit = (writes, durable) => {
      if (!this.#isLifted) for (const write of writes) copy.write(write);
      this.#isFull ||= roomBytes() < 0;
      if (!this.#isFull) commit(writes, durable);
    };
    const program = await load();
    commit = commitLater;
    return program;
  }

  lift(): void {
    this.#isLifted = true;
  }
}

export function bytesOn({ records }: MemoryDisk): number {
  let bytes = 0;
  for (const { encoded, value } of records.from('')) bytes += encoded.length + value.byteLength;
  return bytes;
}
