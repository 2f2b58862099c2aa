import { join } from 'node:path';
import type { DamagePolicy } from '../../core/host.ts';
import { nextTurn } from '../../platform/real-time.ts';
import { OldCopyError } from '../../platform/thread-errors.ts';
import {
  CorruptJournalError,
  CorruptRecordError,
  FilesMissingError,
  SetAsideError,
} from '../../support/errors.ts';
import { isError } from '../../support/realms.ts';
import { type ClusterIdentity, type DataFolder, openDataFolder } from '../folder/data-folder.ts';
import { setAside } from '../folder/files.ts';
import { ownerOf } from '../lmdb/ownership.ts';
import { type Memory, majorityRemembers } from '../memory.ts';
import { Disk, type OpenedFolder } from './disk.ts';
import { diskErrorOf } from './disk-errors.ts';
import { ensureRoomForDiskThreads } from './disk-thread-pool.ts';
import type { FlushTimes } from './flush-times.ts';
import type { NodeStorage, PreparedNode, Repair } from './node-storage.ts';

/**
 * How long transactions to a busy store are batched. Stores are written behind anyway, so large batches are
 * preferred.
 */
const STORE_COLLECT_MS = 2000;

/** The two databases of a node. Each is a subfolder of the node's folder with this name. */
type Kind = 'journal' | 'store';

/** An error that means the files cannot be trusted, as opposed to being temporarily unavailable. */
type Damage = CorruptJournalError | CorruptRecordError | OldCopyError;

interface Inspection {
  readonly name: string;
  readonly found: OpenedFolder | Damage;
  readonly memory: Memory;
}

/** Persistent storage for the nodes of a host: a data folder and the two disk threads that write to it. */
export class DiskStorage implements NodeStorage {
  readonly #folder: DataFolder;
  /** Journals and stores have separate threads, so that a long commit to a store does not delay a journal. */
  readonly #disks: Readonly<Record<Kind, Disk>>;
  readonly #damaged: DamagePolicy;
  readonly #warn: (warning: Error) => void;
  /**
   * One promise per node with open files. It resolves after the files are closed and the data folder has
   * recorded that.
   */
  readonly #open = new Set<Promise<void>>();
  /** Incarnations whose files are closed but not yet recorded as closed in the data folder, by node name. */
  readonly #closed = new Map<string, string>();

  private constructor(
    folder: DataFolder,
    journalBytesMax: number,
    damaged: DamagePolicy,
    warn: (warning: Error) => void,
    usesStores: boolean,
  ) {
    this.#folder = folder;
    this.#damaged = damaged;
    const journal = new Disk(journalBytesMax, 0, warn);
    this.#disks = {
      journal,
      store: usesStores ? new Disk(journalBytesMax, STORE_COLLECT_MS, warn) : journal,
    };
    this.#warn = warn;
  }

  /**
   * Opens the data folder and starts the disk threads. @throws ProcessLimitError, or the errors of
   * {@link openDataFolder}.
   * @param usesStores If false, the stores stay empty, and the thread of the journals opens them.
   */
  static async open(
    dataDir: string,
    identity: ClusterIdentity,
    journalBytesMax: number,
    damaged: DamagePolicy,
    warn: (warning: Error) => void,
    usesStores = true,
  ): Promise<DiskStorage> {
    ensureRoomForDiskThreads(usesStores ? 2 : 1);
    return new DiskStorage(
      await openDataFolder(dataDir, identity),
      journalBytesMax,
      damaged,
      warn,
      usesStores,
    );
  }

  get id(): string {
    return this.#folder.identity.cluster;
  }

  get flushTimes(): FlushTimes {
    return this.#disks.journal.flushTimes;
  }

  get members(): readonly string[] {
    return this.#folder.members;
  }

  get removedNodes(): readonly string[] {
    return this.#folder.removedNodes;
  }

  add(name: string): Promise<void> {
    return this.#folder.addMember(name);
  }

  remove(name: string): Promise<void> {
    return this.#folder.removeMember(name);
  }

  /**
   * Opens the journals and stores of the given nodes. Corrupt files are set aside with a warning, and a node
   * whose journal was corrupt is marked as having lost its state.
   * @throws CorruptJournalError or CorruptRecordError, without changing any files, if the policy rejects
   * corruption or if no majority of the members would retain their state.
   */
  async prepare(
    names: readonly string[],
    running: (name: string) => Memory | undefined,
    repair?: Repair,
  ): Promise<PreparedNode[]> {
    this.#folder.reserveIncarnations(names);
    const inspect = async (kind: Kind): Promise<Inspection[]> =>
      repair === 'all' ? names.map((name) => this.#outdated(kind, name)) : this.#inspectAll(kind, names);
    const [journals, stores] = await bothOrNone(inspect('journal'), inspect('store'));
    const open = [...journals, ...stores].map(({ found }) => found).filter(isOpen);
    const damage = [...journals, ...stores].map(({ found }) => found).find(isDamage);
    if (repair === 'report' && damage !== undefined) {
      for (const { port } of open) port.close();
      const released = Promise.all(open.map(({ closed }) => closed)).then(() => {});
      return names.map(() => ({ memory: 'lost', disks: undefined, damage, released }));
    }
    try {
      if (repair === undefined) {
        await this.#checkStateLoss('journal', journals, running);
        // A running node has an intact store, because a corrupt store is replaced when its node starts.
        await this.#checkStateLoss('store', stores, (name) =>
          running(name) === undefined ? undefined : 'kept',
        );
      }
      // Record the loss before creating an empty journal, which would otherwise look intact after a crash.
      this.#folder.noteMemories(journals.map(({ name, memory }) => ({ name, isLost: memory === 'lost' })));
      const prepared: PreparedNode[] = [];
      for (const [index, { name, memory, found }] of journals.entries()) {
        const journal = isOpen(found) ? found : await this.#replace('journal', name, found, open);
        const kept = stores[index]!.found;
        const store = isOpen(kept) ? kept : await this.#replace('store', name, kept, open);
        prepared.push({
          memory,
          disks: {
            journalFolder: this.#pathOf('journal', name),
            journalDisk: journal.port,
            storeFolder: this.#pathOf('store', name),
            storeDisk: store.port,
            flushTimes: this.flushTimes,
          },
          released: this.#noteWhenClosed(name, [journal, store]),
        });
      }
      return prepared;
    } catch (reason) {
      for (const { port } of open) port.close();
      throw reason;
    }
  }

  begin(names: readonly string[]): void {
    this.#folder.noteRan(names);
  }

  raiseFormat(format: number): void {
    this.#folder.raiseFormat(format);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([...new Set(Object.values(this.#disks))].map((disk) => disk.close()));
    await Promise.all(this.#open);
    await this.#folder[Symbol.asyncDispose]();
  }

  /**
   * Opens the intact folders and reports the corrupt ones. If an open fails for another reason, closes them
   * all and throws.
   */
  async #inspectAll(kind: Kind, names: readonly string[]): Promise<Inspection[]> {
    return allOrNone(names.map((name) => this.#inspect(kind, name)));
  }

  async #inspect(kind: Kind, name: string): Promise<Inspection> {
    const ran = this.#folder.hasRun(name);
    try {
      const found = await this.#openFiles(kind, name, !ran);
      if (!found.isEmpty) return { name, found, memory: 'kept' };
      const isLost = kind === 'journal' && this.#folder.hasLost(name);
      return { name, found, memory: isLost ? 'lost' : ran ? 'kept' : 'new' };
    } catch (error) {
      if (!isDamage(error)) throw error;
      return { name, found: error, memory: ran ? 'lost' : 'new' };
    }
  }

  #outdated(kind: Kind, name: string): Inspection {
    return { name, found: new OldCopyError(this.#pathOf(kind, name)), memory: 'lost' };
  }

  async #checkStateLoss(
    kind: Kind,
    inspections: readonly Inspection[],
    running: (name: string) => Memory | undefined,
  ): Promise<void> {
    const lost = inspections.find(({ memory }) => memory === 'lost');
    if (lost === undefined) return;
    if (this.#damaged === 'setAside') {
      const others = this.members.filter((member) => inspections.every(({ name }) => name !== member));
      const memories = await Promise.all(
        others.map(async (name) => running(name) ?? (await this.#memoryOfStopped(kind, name))),
      );
      if (majorityRemembers([...inspections.map(({ memory }) => memory), ...memories])) return;
    }
    throw isOpen(lost.found)
      ? new CorruptJournalError(
          this.#pathOf(kind, lost.name),
          new Error('it was lost before an earlier start'),
        )
      : lost.found;
  }

  /** Returns the state that a stopped node would recover if it started now. */
  async #memoryOfStopped(kind: Kind, name: string): Promise<Memory> {
    // A node that never ran has no files to open and no state to lose.
    if (!this.#folder.hasRun(name)) return 'new';
    this.#folder.reserveIncarnations([name]);
    const { found, memory } = await this.#inspect(kind, name);
    if (isOpen(found)) {
      found.port.close();
      await found.closed;
    }
    return memory;
  }

  async #replace(kind: Kind, name: string, damage: Damage, open: OpenedFolder[]): Promise<OpenedFolder> {
    const path = this.#pathOf(kind, name);
    let aside: string | undefined;
    try {
      aside = setAside(path);
    } catch (cause) {
      throw diskErrorOf(path, cause);
    }
    this.#warn(aside === undefined ? new FilesMissingError(path) : new SetAsideError(path, aside, damage));
    const opened = await this.#openFiles(kind, name, true);
    open.push(opened);
    return opened;
  }

  #openFiles(kind: Kind, name: string, mayCreate: boolean): Promise<OpenedFolder> {
    const incarnations = this.#folder.incarnationsOf(name);
    return this.#disks[kind].open(this.#pathOf(kind, name), this.#ownerOf(kind, name), {
      mayCreate,
      incarnations,
    });
  }

  /**
   * Resolves after the files of a node's next incarnation are closed and the data folder has recorded that.
   */
  #noteWhenClosed(name: string, files: readonly OpenedFolder[]): Promise<void> {
    const { next } = this.#folder.incarnationsOf(name);
    const noted = Promise.all(files.map(({ closed }) => closed)).then(async (closed) => {
      for (const { error } of closed) if (error !== undefined) this.#warn(error);
      if (next === undefined || closed.some(({ isSound }) => !isSound)) return;
      this.#closed.set(name, next);
      // Batch the nodes that close in the same turn into one write.
      await nextTurn();
      try {
        this.#folder.noteClosed(this.#closed);
        this.#closed.clear();
      } catch {
        // Safe to ignore. The only effect is that a copy made while the node ran is not recognized as
        // outdated.
      }
    });
    this.#open.add(noted);
    void noted.then(() => this.#open.delete(noted));
    return noted;
  }

  #ownerOf(kind: Kind, name: string): string {
    return ownerOf(kind, name, this.#folder.identity.cluster);
  }

  #pathOf(kind: Kind, name: string): string {
    return join(this.#folder.nodeFolder(name), kind);
  }
}

function isDamage(error: unknown): error is Damage {
  return [CorruptJournalError, CorruptRecordError, OldCopyError].some((kind) => error instanceof kind);
}

function isOpen(found: OpenedFolder | Damage): found is OpenedFolder {
  return !isError(found);
}

/** Waits for all folders to open. If one fails, closes the others and throws. */
async function allOrNone(pending: readonly Promise<Inspection>[]): Promise<Inspection[]> {
  const results = await Promise.allSettled(pending);
  try {
    return await Promise.all(pending);
  } catch (reason) {
    close(results.flatMap((result) => (result.status === 'fulfilled' ? [result.value] : [])));
    throw reason;
  }
}

async function bothOrNone(
  first: Promise<Inspection[]>,
  second: Promise<Inspection[]>,
): Promise<[Inspection[], Inspection[]]> {
  const results = await Promise.allSettled([first, second]);
  try {
    return await Promise.all([first, second]);
  } catch (reason) {
    close(results.flatMap((result) => (result.status === 'fulfilled' ? result.value : [])));
    throw reason;
  }
}

function close(inspections: readonly Inspection[]): void {
  for (const { found } of inspections) if (isOpen(found)) found.port.close();
}
