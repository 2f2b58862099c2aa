import { unpack } from '../../../actors/encoding/codec.ts';
import type { JournalKey } from '../../../actors/storage/journal.ts';
import type { Redo } from '../../../machines/eventual/replica/records.ts';
import type { Origin } from '../../../machines/eventual/versions/origin.ts';
import { readSiblings } from '../../../machines/eventual/versions/siblings.ts';
import type { VectorClock } from '../../../machines/eventual/versions/vector-clock.ts';
import { type Ranges, WriteSet } from '../../../machines/eventual/versions/write-set.ts';
import { callEach, Violation } from '../../tools/simulation/violation.ts';
import { type DiskListener, nodeOfDisk } from '../../tools/simulation/watch/disk-watch.ts';
import { follows, type Write, type WriteHistory, writesIn } from './write-history.ts';

/** Observes the writes in the records that reach the servers' disks. */
export interface ServerDiskListener {
  /** Called when a server persists its own writes, before they are added to the history. */
  logged?(node: string, writes: readonly Write[]): void;
  /** Called when a server persists a write from another server. */
  took?(node: string, write: Write): void;
  /**
   * Called when a store transaction or the end of a transfer changes the writes that a server holds on disk.
   */
  changed?(node: string, disk: ServerDisk): void;
  /** Called when a server's journal drops these writes. */
  dropped?(node: string, writes: readonly Write[], disk: ServerDisk): void;
  /** Called when a server loses its journal or its store. */
  lost?(node: string): void;
}

/** Models the servers' disks by decoding each record that is written or deleted. */
export class ServerDisks {
  readonly #history: WriteHistory;
  readonly #listeners: readonly ServerDiskListener[];
  readonly #disks = new Map<string, ServerDisk>();
  #records = 0;

  constructor(history: WriteHistory, listeners: readonly ServerDiskListener[]) {
    this.#history = history;
    this.#listeners = listeners;
  }

  readonly journal = {
    put: (disk: string, key: JournalKey, value: Uint8Array) => this.#journalPut(nodeOfDisk(disk), key, value),
    deleted: (disk: string, key: JournalKey) => this.#journalDeleted(nodeOfDisk(disk), key),
    lost: (disk: string) => this.#lost(nodeOfDisk(disk), (known) => known.loseJournal()),
  } satisfies DiskListener;

  readonly store: DiskListener = {
    put: (disk, key, value) => this.#storePut(nodeOfDisk(disk), key, value),
    deleted: (disk, [table, key]) => {
      if (table === 'versions') this.of(nodeOfDisk(disk)).siblings.delete(String(key));
    },
    lost: (disk) => this.#lost(nodeOfDisk(disk), (known) => known.loseStore()),
  };

  of(node: string): ServerDisk {
    const disk = this.#disks.get(node) ?? new ServerDisk();
    this.#disks.set(node, disk);
    return disk;
  }

  /** Takes the model of a server back to a copy, or to empty disks. */
  restore(node: string, copy: ServerDisk | undefined): void {
    this.#lost(node, (disk) => disk.assign(copy ?? new ServerDisk()));
  }

  get all(): readonly ServerDisk[] {
    return [...this.#disks.values()];
  }

  /** The number of records written so far. */
  get records(): number {
    return this.#records;
  }

  #journalPut(node: string, [table, number]: JournalKey, value: Uint8Array): void {
    this.#records += 1;
    const disk = this.of(node);
    if (table === 'log') {
      const writes = writesIn(value);
      callEach(this.#listeners, (listener) => listener.logged?.(node, writes));
      for (const write of writes) this.#history.add(write);
      const overwritten = disk.dropLog(Number(number));
      disk.log(Number(number), writes);
      this.#dropped(node, overwritten);
    } else if (table === 'redo') {
      const parts = unpack(value) as readonly Redo[];
      disk.redo(
        Number(number),
        parts.map((part) =>
          part[0] === 'held'
            ? { held: new WriteSet(part[1]), dropped: new WriteSet(part[3]) }
            : { isHeld: part[0] === 'entries', writes: this.#received(node, part[1]) },
        ),
      );
      if (parts.some(([kind]) => kind === 'held')) this.#changed(node);
    } else if (table === 'self') {
      const [, hasStored] = unpack(value) as [Origin, boolean];
      disk.hasStored = hasStored;
    }
  }

  #journalDeleted(node: string, [table, number]: JournalKey): void {
    const disk = this.of(node);
    const removed =
      table === 'log' ? disk.dropLog(Number(number)) : table === 'redo' ? disk.dropRedo(Number(number)) : [];
    this.#dropped(node, removed);
  }

  #dropped(node: string, removed: readonly Write[]): void {
    if (removed.length === 0) return;
    callEach(this.#listeners, (listener) => listener.dropped?.(node, removed, this.of(node)));
  }

  #storePut(node: string, [table, key]: JournalKey, value: Uint8Array): void {
    this.#records += 1;
    const disk = this.of(node);
    if (table === 'versions') {
      const bytes = Buffer.from(value.buffer, value.byteOffset, value.byteLength);
      const siblings = readSiblings(bytes, 0, bytes.byteLength);
      disk.siblings.set(
        String(key),
        siblings.map(({ origin, counter }) => this.#findWrite(node, origin, counter)),
      );
    } else if (table === 'state') {
      const [held] = unpack(value) as [Ranges, VectorClock];
      disk.stored = new WriteSet(held);
      disk.ever.addRanges(held);
      this.#changed(node);
    }
  }

  #lost(node: string, lose: (disk: ServerDisk) => void): void {
    lose(this.of(node));
    callEach(this.#listeners, (listener) => listener.lost?.(node));
  }

  #changed(node: string): void {
    callEach(this.#listeners, (listener) => listener.changed?.(node, this.of(node)));
  }

  #received(node: string, run: Uint8Array): Write[] {
    return writesIn(run).map((write) => {
      callEach(this.#listeners, (listener) => listener.took?.(node, write));
      return this.#findWrite(node, write.origin, write.counter);
    });
  }

  #findWrite(node: string, origin: number, counter: number): Write {
    const write = this.#history.find(origin, counter);
    if (write !== undefined) return write;
    throw new Violation(
      'only durable writes are replicated',
      `${node} has write ${origin}:${counter}, which its origin has not persisted`,
    );
  }
}

/**
 * One part of a redo record: either versions from other servers, which may not count as held yet, or newly
 * held and dropped writes.
 */
export type RedoPart =
  | { readonly isHeld: boolean; readonly writes: readonly Write[] }
  | { readonly held: WriteSet; readonly dropped: WriteSet };

/** A model of one server's disks, and of the state that the server would restore from them. */
export class ServerDisk {
  #log = new Map<number, readonly Write[]>();
  #redo = new Map<number, readonly RedoPart[]>();
  /** The versions in the store, by key. */
  siblings = new Map<string, readonly Write[]>();
  /** The held writes according to the store. */
  stored = new WriteSet();
  /**
   * Whether the journal records that the store was written. From then on, the journal drops records that the
   * store has.
   */
  hasStored = false;
  /** All writes that these disks have ever held. */
  readonly ever = new WriteSet();

  /** Replaces the records with those of another model. */
  assign(other: ServerDisk): this {
    this.#log = new Map(other.#log);
    this.#redo = new Map(other.#redo);
    this.siblings = new Map(other.siblings);
    this.stored = other.stored;
    this.hasStored = other.hasStored;
    return this;
  }

  log(first: number, writes: readonly Write[]): void {
    this.#log.set(first, writes);
    this.#markEverHeld(writes);
  }

  redo(number: number, parts: readonly RedoPart[]): void {
    this.#redo.set(number, parts);
    for (const part of parts) {
      if ('held' in part) this.ever.addAll(part.held);
      else if (part.isHeld) this.#markEverHeld(part.writes);
    }
  }

  dropLog(first: number): readonly Write[] {
    const writes = this.#log.get(first) ?? [];
    this.#log.delete(first);
    return writes;
  }

  dropRedo(number: number): readonly Write[] {
    const parts = this.#redo.get(number) ?? [];
    this.#redo.delete(number);
    return parts.flatMap((part) => ('held' in part ? [] : part.writes));
  }

  loseJournal(): void {
    this.#log.clear();
    this.#redo.clear();
    this.hasStored = false;
  }

  /** Models the loss of the store. It may have had the versions of a transfer, so the end of a transfer no longer counts. */
  loseStore(): void {
    this.siblings.clear();
    this.stored = new WriteSet();
    if (!this.hasStored) return;
    for (const [number, parts] of this.#redo)
      this.#redo.set(
        number,
        parts.filter((part) => !('held' in part)),
      );
  }

  /** The writes that a server with these disks would hold. */
  get held(): WriteSet {
    return this.#replay().held;
  }

  /** The versions that a server with these disks would have, by key. */
  get versions(): ReadonlyMap<string, readonly Write[]> {
    return this.#replay().versions;
  }

  /**
   * Replays the records in the order that a server uses. The order matters, because a superseded version does
   * not return when its successor is dropped.
   */
  #replay(): { readonly held: WriteSet; readonly versions: ReadonlyMap<string, readonly Write[]> } {
    const held = new WriteSet(this.stored.ranges);
    const versions = new Map<string, readonly Write[]>(this.siblings);
    const apply = (writes: readonly Write[], isHeld: boolean) => {
      for (const write of writes) {
        // The version of a held write is already stored, or was superseded.
        if (!held.has(write.origin, write.counter)) putVersion(versions, write);
        if (isHeld) held.add(write.origin, write.counter);
      }
    };
    for (const writes of this.#log.values()) apply(writes, true);
    for (const part of [...this.#redo.values()].flat()) {
      if ('held' in part) {
        held.addAll(part.held);
        dropVersions(versions, part.dropped);
      } else apply(part.writes, part.isHeld);
    }
    return { held, versions };
  }

  #markEverHeld(writes: readonly Write[]): void {
    for (const { origin, counter } of writes) this.ever.add(origin, counter, counter);
  }
}

/**
 * Adds a write and removes the versions that it supersedes. Does nothing if the write or a successor is
 * already present.
 */
function putVersion(versions: Map<string, readonly Write[]>, write: Write): void {
  const known = versions.get(write.key) ?? [];
  if (known.some((other) => other === write || follows(other, write))) return;
  versions.set(write.key, [...known.filter((other) => !follows(write, other)), write]);
}

function dropVersions(versions: Map<string, readonly Write[]>, dropped: WriteSet): void {
  if (dropped.isEmpty) return;
  for (const [key, writes] of versions) {
    const left = writes.filter(({ origin, counter }) => !dropped.has(origin, counter));
    if (left.length > 0) versions.set(key, left);
    else versions.delete(key);
  }
}
