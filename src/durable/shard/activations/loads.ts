import { machineOf } from '../../messages/addresses.ts';
import type { Executors, Partition } from '../executors/executors.ts';
import type { Pace } from '../pace.ts';
import type { ManagedActor } from '../state/managed-actor.ts';

/** The estimated overhead of loading an actor, in addition to the size of its snapshot. */
const LOAD_BYTES = 16 * 1024;
/** The same for each entry of its mailbox, all of which are read and passed on in one turn. */
const ENTRY_BYTES = 512;
/** Once more than this many bytes are loading in all shards of a process together, starts are slowed down. */
const STARTING_BYTES_MAX = 32 * 1024 * 1024;
/** Limits the memory for large actors, each of which counts only up to the share of its partition. */
const TOTAL_BYTES_MAX = 64 * 1024 * 1024;

interface Load {
  /** Set if the load counts against the limit for wake-ups. Those of callers do not, or they could starve the others. */
  readonly partition: number | undefined;
  readonly bytes: number;
}

/**
 * Tracks the approximate size of the actors that executors are loading. A partition counts against the limit for
 * wake-ups only up to twice its even share, so that the partitions of a failed host do not hold up the others.
 */
export class Loads {
  readonly pace: Pace;
  readonly #executors: Executors;
  readonly #countShardsHere: () => number;
  readonly #loads = new Map<ManagedActor, Load>();
  readonly #bytesByPartition: number[];
  /** The actors whose `start` an executor has yet to process, by machine. */
  readonly #starts = new Map<string, Set<ManagedActor>>();
  #bytes = 0;
  #isOverfull = false;

  constructor(executors: Executors, countShardsHere: () => number, pace: Pace) {
    this.#countShardsHere = countShardsHere;
    this.#executors = executors;
    this.pace = pace;
    this.#bytesByPartition = executors.partitions.map(() => 0);
  }

  get count(): number {
    return this.#loads.size;
  }

  /** The machines of the actors whose `start` an executor has yet to process. */
  get startingMachines(): Iterable<string> {
    return this.#starts.keys();
  }

  /** Whether a deploy must wait before it loads another actor, so that due timers and permits go first. */
  get isHalfFull(): boolean {
    return this.#bytes >= (this.pace() * LOAD_BYTES) / 2;
  }

  /** Whether no more actors may be woken. */
  get isFull(): boolean {
    const bytesMax = this.pace() * LOAD_BYTES;
    if (this.#bytes < bytesMax) return false;
    const shareBytes = this.#shareBytes;
    const counted = this.#bytesByPartition.reduce((sum, bytes) => sum + Math.min(bytes, shareBytes), 0);
    return counted >= bytesMax || this.#bytes >= TOTAL_BYTES_MAX;
  }

  /**
   * Whether the callers of starts must wait for them, so that the executors do not fall far behind. That lasts until all
   * loads are done, or a stream of starts would keep the executors as far behind as a short burst may.
   */
  get isOverfull(): boolean {
    return this.#isOverfull;
  }

  hasRoomIn({ number }: Partition): boolean {
    return this.#bytesByPartition[number]! < this.#shareBytes;
  }

  add(actor: ManagedActor, isWoken: boolean): void {
    const partition = isWoken ? this.#executors.partitionOf(actor.key).number : undefined;
    const bytes = LOAD_BYTES + ENTRY_BYTES * actor.mailbox.length + (actor.record!.snapshot?.byteLength ?? 0);
    this.#loads.set(actor, { partition, bytes });
    const machine = machineOf(actor.key);
    if (!actor.hasSnapshot) this.#starts.set(machine, (this.#starts.get(machine) ?? new Set()).add(actor));
    this.#count(partition, bytes);
  }

  delete(actor: ManagedActor): void {
    const load = this.#loads.get(actor);
    if (load === undefined) return;
    this.#loads.delete(actor);
    const machine = machineOf(actor.key);
    const starts = this.#starts.get(machine);
    if (starts?.delete(actor) && starts.size === 0) this.#starts.delete(machine);
    this.#count(load.partition, -load.bytes);
  }

  get #shareBytes(): number {
    return Math.ceil((2 * this.pace() * LOAD_BYTES) / this.#bytesByPartition.length);
  }

  #count(partition: number | undefined, change: number): void {
    this.#bytes += change;
    this.#isOverfull = this.#bytes > (this.#isOverfull ? 0 : STARTING_BYTES_MAX / this.#countShardsHere());
    if (partition !== undefined) this.#bytesByPartition[partition]! += change;
  }
}
