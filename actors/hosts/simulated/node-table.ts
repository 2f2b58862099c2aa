import { CLIENTS, type DamagePolicy } from '../../core/host.ts';
import { type JournalKind, type Memory, majorityRemembers } from '../../storage/memory.ts';
import { MemoryDisk } from '../../storage/memory-journal.ts';
import {
  CorruptJournalError,
  CorruptRecordError,
  FilesMissingError,
  SetAsideError,
} from '../../support/errors.ts';
import { BadSimulationError } from './errors.ts';
import type { Pace } from './settings.ts';
import type { SimulatedNode } from './simulated-node.ts';

/** A node's two disks: the journal's and the store's. */
const DISKS = ['disk', 'storeDisk'] as const;
type Disk = (typeof DISKS)[number];

/** The state of a node that persists whether or not it is running. */
export interface NodeEntry {
  readonly disk: MemoryDisk;
  readonly storeDisk: MemoryDisk;
  /** Whether the node has ever started, or was about to. */
  ran: boolean;
  /** Whether the node's files were deleted. */
  isMissing: boolean;
  /** Whether the node started after losing its data, and has written nothing since. */
  hasLost: boolean;
  /** The data status that the current or most recent incarnation started with. */
  memory: Memory;
  /** The incarnation that is running or starting. */
  incarnation: SimulatedNode | undefined;
  pace: Pace;
}

interface NodeTableOptions {
  readonly journal: JournalKind;
  readonly damaged: DamagePolicy;
  /** The default pace of a node. */
  readonly pace: Pace;
}

/** The nodes of a simulated host and their disks. This is the simulated counterpart of the data folder. */
export class NodeTable {
  readonly #options: NodeTableOptions;
  readonly #entries = new Map<string, NodeEntry>();
  readonly #removed = new Set<string>();

  constructor(options: NodeTableOptions) {
    this.#options = options;
  }

  get names(): readonly string[] {
    return [...this.#entries.keys()];
  }

  get removedNodes(): readonly string[] {
    return [...this.#removed];
  }

  has(name: string): boolean {
    return this.#entries.has(name);
  }

  /**
   * Returns a node's entry, or undefined if the node is unknown. Frames may still be in flight to a removed
   * node.
   */
  find(name: string): NodeEntry | undefined {
    return this.#entries.get(name);
  }

  /**
   * Returns a node's entry.
   * @throws BadSimulationError if the node is unknown.
   */
  of(name: string): NodeEntry {
    const entry = this.#entries.get(name);
    if (entry === undefined)
      throw new BadSimulationError(`unknown node "${name}"`, `the nodes are ${this.names.join(', ')}`);
    return entry;
  }

  /**
   * Adds a node with empty disks.
   * @throws BadSimulationError if the name is invalid or already in use.
   */
  add(name: string): void {
    if (
      name === '' ||
      name === CLIENTS ||
      name.includes('/') ||
      name.includes(' ') ||
      this.#entries.has(name)
    ) {
      throw new BadSimulationError(
        `"${name}" is not a valid name for a new node`,
        `use a unique name without slashes or spaces, other than "${CLIENTS}"`,
      );
    }
    this.#removed.delete(name);
    this.#entries.set(name, {
      disk: new MemoryDisk(),
      storeDisk: new MemoryDisk(),
      ran: false,
      isMissing: false,
      hasLost: false,
      memory: 'new',
      incarnation: undefined,
      pace: this.#options.pace,
    });
  }

  /**
   * Removes a node.
   * @throws BadSimulationError if it is the last node.
   */
  remove(name: string): void {
    if (this.#entries.size === 1)
      throw new BadSimulationError(`"${name}" is the last node`, 'add another node before you remove it');
    this.#entries.delete(name);
    this.#removed.add(name);
  }

  /**
   * Returns the data status of a running node, or the one that its next incarnation would start with.
   */
  memoryOf(name: string): Memory {
    const entry = this.of(name);
    return entry.incarnation === undefined ? this.#memoryOnDisk('disk', entry) : memoryOfRunning(entry);
  }

  /**
   * Determines the data status of nodes that are about to start, and replaces damaged disks, as a host on
   * threads does.
   * @param members The nodes that count towards the majority. A node that still runs but is not a member has
   * no data to lose.
   * @throws CorruptJournalError if no majority of the members would keep its data, or if the damage policy is
   * `refuse`.
   */
  prepareStart(names: readonly string[], members: readonly string[], warn: (warning: Error) => void): void {
    for (const disk of DISKS) this.#rejectDataLoss(disk, names, members);
    for (const name of names) {
      const entry = this.of(name);
      entry.memory = this.#memoryOnDisk('disk', entry);
      entry.hasLost = entry.memory === 'lost';
      for (const disk of DISKS) {
        const path = pathOf(disk, name);
        if (entry.isMissing) {
          warn(new FilesMissingError(path));
        } else if (entry[disk].isDamaged) {
          entry[disk].erase();
          warn(new SetAsideError(path, 'nothing', new CorruptRecordError(path, 'with simulated bit rot')));
        }
      }
      entry.isMissing = false;
    }
  }

  #rejectDataLoss(disk: Disk, names: readonly string[], members: readonly string[]): void {
    if (this.#options.journal === 'memory') return;
    const lost = names.find(
      (name) => members.includes(name) && this.#memoryOnDisk(disk, this.of(name)) === 'lost',
    );
    if (lost === undefined) return;
    const lostJournal = new CorruptJournalError(pathOf(disk, lost), new Error('it was lost or corrupted'));
    if (this.#options.damaged === 'refuse') throw lostJournal;
    const memories = members.map((name) => {
      const entry = this.of(name);
      if (entry.incarnation === undefined) return this.#memoryOnDisk(disk, entry);
      return disk === 'disk' ? memoryOfRunning(entry) : 'kept';
    });
    if (!majorityRemembers(memories)) throw lostJournal;
  }

  #memoryOnDisk(disk: Disk, entry: NodeEntry): Memory {
    const { ran, isMissing, hasLost } = entry;
    if (!ran) return 'new';
    if (this.#options.journal === 'memory' || isMissing || entry[disk].isDamaged) return 'lost';
    return disk === 'disk' && hasLost && entry.disk.size === 0 ? 'lost' : 'kept';
  }
}

/** A node that has started without its data has that data again once it is repaired. */
function memoryOfRunning({ memory, incarnation }: NodeEntry): Memory {
  return memory === 'lost' && incarnation?.node.isRepairing === false ? 'kept' : memory;
}

/** Returns the name of a simulated disk for use in messages. No such file exists. */
function pathOf(disk: Disk, node: string): string {
  return `${node}/${disk === 'disk' ? 'journal' : 'store'}`;
}
