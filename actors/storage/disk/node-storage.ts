import type { NodeDisks } from '../../hosts/threads/nodes/node-messages.ts';
import { freshId } from '../../platform/real-time.ts';
import type { Memory } from '../memory.ts';
import type { FlushTimes } from './flush-times.ts';

/** The storage prepared for one incarnation of a node. */
export interface PreparedNode {
  readonly memory: Memory;
  /** Undefined if the node keeps its data in memory. */
  readonly disks: NodeDisks | undefined;
  /** With the repair mode `report`, the corruption that left the node without disks. */
  readonly damage?: Error;
  /** Resolves after the incarnation has stopped and its files are closed. */
  readonly released: Promise<void>;
}

/**
 * How to handle the files of a node whose peers run in other processes, where only the peers know whether it
 * can be repaired.
 * - `report`: if the files are corrupt, leave them untouched and prepare the node without disks.
 * - `damaged`: set the corrupt files aside.
 * - `all`: set all files aside.
 */
export type Repair = 'report' | 'damaged' | 'all';

/** Stores the membership of a host's nodes and each node's data. */
export interface NodeStorage extends AsyncDisposable {
  /** Uniquely identifies the data folder. */
  readonly id: string;
  readonly members: readonly string[];
  /** The names of removed members. */
  readonly removedNodes: readonly string[];
  /** Journal flush times. Undefined if the journals are in memory. */
  readonly flushTimes?: FlushTimes;
  /** Adds a member with empty storage. */
  add(name: string): Promise<void>;
  /** Removes a stopped member and deletes its data. */
  remove(name: string): Promise<void>;
  /**
   * Prepares storage for a new incarnation of each of the given stopped nodes. Succeeds for all nodes or for
   * none.
   * @param running returns the memory that a running node started with, or undefined for a stopped node.
   */
  prepare(
    names: readonly string[],
    running: (name: string) => Memory | undefined,
    repair?: Repair,
  ): Promise<PreparedNode[]>;
  /** Records that the given nodes have run. Must be called before any of them starts. */
  begin(names: readonly string[]): void;
  /** Durably raises the format of the data folder, if there is one. */
  raiseFormat?(format: number): void;
}

/** Closes the ports of a prepared incarnation that will not be started. */
export function discard({ disks }: PreparedNode): void {
  disks?.journalDisk.close();
  disks?.storeDisk.close();
}

/** Storage for nodes that keep all data in memory. Nothing is written to disk. */
export class MemoryStorage implements NodeStorage {
  readonly id: string = freshId();
  readonly #members: Set<string>;
  readonly #removed = new Set<string>();
  readonly #ran = new Set<string>();

  constructor(nodes: readonly string[]) {
    this.#members = new Set(nodes);
  }

  get members(): readonly string[] {
    return [...this.#members];
  }

  get removedNodes(): readonly string[] {
    return [...this.#removed];
  }

  async add(name: string): Promise<void> {
    this.#removed.delete(name);
    this.#members.add(name);
  }

  async remove(name: string): Promise<void> {
    this.#members.delete(name);
    this.#removed.add(name);
    this.#ran.delete(name);
  }

  async prepare(names: readonly string[]): Promise<PreparedNode[]> {
    return names.map((name) => ({
      memory: this.#ran.has(name) ? 'lost' : 'new',
      disks: undefined,
      released: Promise.resolve(),
    }));
  }

  begin(names: readonly string[]): void {
    for (const name of names) this.#ran.add(name);
  }

  async [Symbol.asyncDispose](): Promise<void> {}
}
