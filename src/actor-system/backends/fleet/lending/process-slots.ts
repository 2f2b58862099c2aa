import type { ProcessLimits } from '../../../../../machines/actor-system/settings.ts';
import type { Slot } from '../../../../../machines/actor-system/shard/backend.ts';

interface ProcessSlotsOptions {
  readonly perProcess: ProcessLimits;
  /** Returns how many attempts of a queue the process runs for other shards than its own. */
  readonly countRemote: (queue: string) => number;
}

interface Entry {
  readonly run: object;
  readonly available: () => void;
}

interface QueueSlots {
  readonly taken: Set<Entry>;
  /** In the order in which their permits have arrived. */
  readonly waiting: Set<Entry>;
}

/**
 * Enforces the limits that a process has chosen, for all its shards together. Normally, the coordinator of a queue grants no
 * more permits than these allow. One that runs release 0.3.0 does, and the surplus then waits here.
 */
export class ProcessSlots {
  readonly #options: ProcessSlotsOptions;
  readonly #queues = new Map<string, QueueSlots>();
  readonly #ended = new WeakSet<object>();

  constructor(options: ProcessSlotsOptions) {
    this.#options = options;
  }

  /** See `Lending.takeSlot`. */
  take(run: object, queue: string, available: () => void): Slot {
    // A run can end within its turn, and then completes that turn.
    if (this.#ended.has(run)) return { isAvailable: false, release() {} };
    const slots = this.#queues.get(queue) ?? { taken: new Set(), waiting: new Set() };
    this.#queues.set(queue, slots);
    const entry = { run, available };
    const isAvailable = slots.waiting.size === 0 && this.#hasRoom(queue, slots);
    (isAvailable ? slots.taken : slots.waiting).add(entry);
    const release = (): void => {
      slots.taken.delete(entry);
      slots.waiting.delete(entry);
    };
    return { isAvailable, release };
  }

  /** Releases the slots of a shard's run that has ended. */
  releaseAll(run: object): void {
    this.#ended.add(run);
    for (const entries of [...this.#queues.values()].flatMap(({ taken, waiting }) => [taken, waiting]))
      for (const entry of entries) if (entry.run === run) entries.delete(entry);
  }

  /** Passes the free slots on. Called on every turn. */
  advance(): void {
    for (const [queue, slots] of this.#queues)
      for (const entry of slots.waiting) {
        if (!this.#hasRoom(queue, slots)) break;
        slots.waiting.delete(entry);
        slots.taken.add(entry);
        entry.available();
      }
  }

  #hasRoom(queue: string, { taken }: QueueSlots): boolean {
    const { perProcess, countRemote } = this.#options;
    // Under a limit of 0, only the attempts that must stay with their actor ask for a slot.
    return taken.size + countRemote(queue) < Math.max(1, perProcess[queue]!.concurrencyMax);
  }
}
