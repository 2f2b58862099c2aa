import type { JournalView, JournalWrite } from '../../../actors/storage/journal.ts';
import { CorruptSnapshotError } from '../errors.ts';
import { DATA, decodeHeader, encodeHeader, HEADER_KEY, SESSION, type StateHeader } from '../state-records.ts';
import { openChunk, type SnapshotChunk, type SnapshotCursor, type SnapshotEntry } from './snapshot.ts';

/**
 * Installs a snapshot. Its pieces are written to a new generation of records, and a final write switches to
 * that generation. After a crash before the switch, the old state remains, and the incomplete generation is
 * deleted later. If the store has no room for both generations, see `makeRoom`.
 */
export class SnapshotInstall {
  readonly index: number;
  readonly generation: number;
  #header: StateHeader | undefined;
  #sequence = 0;
  #next: SnapshotCursor | null = null;

  constructor(index: number, generation: number) {
    this.index = index;
    this.generation = generation;
  }

  /** The cursor of the next piece, or null for the first. Meaningless once {@link complete}. */
  get next(): SnapshotCursor | null {
    return this.#next;
  }

  get complete(): boolean {
    return this.#sequence > 0 && this.#next === null;
  }

  /**
   * Returns the writes for a piece, or none for a duplicate.
   * @throws CorruptSnapshotError if the piece is corrupt or out of order. The installation is then unchanged.
   */
  take(chunk: SnapshotChunk): JournalWrite[] {
    if (chunk.index !== this.index) {
      throw new CorruptSnapshotError(
        `received a piece of the snapshot at index ${chunk.index} while installing the one at ${this.index}`,
      );
    }
    if (chunk.sequence < this.#sequence) return [];
    if (chunk.sequence > this.#sequence || this.complete) {
      throw new CorruptSnapshotError(
        `received snapshot piece ${chunk.sequence}, but expected piece ${this.#sequence}`,
      );
    }
    const entries = openChunk(chunk);
    if (chunk.sequence === 0) this.#header = headerOf(entries, this.index);
    this.#sequence += 1;
    this.#next = chunk.next;
    return entries.filter(([key]) => key.length > 1).map((entry) => this.#write(entry));
  }

  /** Returns the write that switches to the snapshot. */
  finish(): JournalWrite[] {
    if (!this.complete || this.#header === undefined)
      throw new Error('cannot switch to an incomplete snapshot');
    return [{ key: HEADER_KEY, value: encodeHeader({ ...this.#header, generation: this.generation }) }];
  }

  #write([[table, ...rest], record]: SnapshotEntry): JournalWrite {
    // Copy the record, which is a view into the frame that carried it.
    return { key: [String(table), this.generation, ...rest], value: new Uint8Array(record) };
  }
}

export function clearGeneration(generation: number): JournalWrite[] {
  return [{ clear: [SESSION, generation] }, { clear: [DATA, generation] }];
}

/** Returns the generations that have records. */
export function generationsIn(store: JournalView): Set<number> {
  const generations = new Set<number>();
  for (const table of [SESSION, DATA]) {
    for (let next = 0; ;) {
      const [first] = store.range([table], [table, next]);
      if (first === undefined) break;
      const generation = Number(first[0][1]);
      generations.add(generation);
      next = generation + 1;
    }
  }
  return generations;
}

function headerOf(entries: readonly SnapshotEntry[], index: number): StateHeader {
  const first = entries[0];
  if (first === undefined || first[0][0] !== HEADER_KEY[0]) {
    throw new CorruptSnapshotError('a snapshot does not begin with its header');
  }
  let header: StateHeader;
  try {
    header = decodeHeader(first[1]);
  } catch (cause) {
    throw new CorruptSnapshotError('the snapshot header is corrupt', { cause });
  }
  if (header.applied !== index)
    throw new CorruptSnapshotError(
      `the snapshot header has index ${header.applied}, but the offer had ${index}`,
    );
  return header;
}
