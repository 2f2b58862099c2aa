import type { JournalView } from '../../../../actors/storage/journal.ts';
import { fitsJournal, put, readTable, TABLES, type Writes } from '../../data/records.ts';
import type { MachineSummary } from '../../messages/executor-messages.ts';
import { type VersionHistory, withDeployed, withEarlier } from '../../messages/versions.ts';
import type { Transaction } from './transaction.ts';

/** What a shard remembers about a machine. */
export interface MachineRecord {
  readonly history: VersionHistory;
  /** The fingerprint of the code that ran last. */
  readonly fingerprint: string;
  /**
   * Set while that code has not loaded all actors of the machine: the last id that it has loaded, or no id
   * before the first.
   */
  readonly reloadAfter: readonly [id?: string] | undefined;
}

export function readMachineRecords(journal: JournalView): Map<string, MachineRecord> {
  return new Map(readTable<MachineRecord>(journal, TABLES.machine) as Iterable<[string, MachineRecord]>);
}

/** Stores which versions of each machine have run, and how far the actors have been reloaded since a change. */
export class MachineRecords {
  readonly #transaction: Transaction;
  readonly #records: Map<string, MachineRecord>;
  readonly #changed = new Set<string>();

  constructor(journal: JournalView, transaction: Transaction) {
    this.#transaction = transaction;
    this.#records = readMachineRecords(journal);
  }

  get histories(): (readonly [machine: string, history: VersionHistory])[] {
    return Array.from(this.#records, ([machine, { history }]) => [machine, history]);
  }

  reloadAfter(machine: string): MachineRecord['reloadAfter'] {
    return this.#records.get(machine)?.reloadAfter;
  }

  /** Records the code that an executor runs. Returns whether it differs from the code that ran before. */
  noteDeployed([machine, deployed, fingerprint]: MachineSummary): boolean {
    const known = this.#records.get(machine);
    if (known?.fingerprint === fingerprint || !fitsJournal([machine, ''], true)) return false;
    this.#set(machine, {
      history: withDeployed(known?.history ?? [], deployed),
      fingerprint,
      reloadAfter: [],
    });
    return true;
  }

  noteEarlier(machine: string, version: string | undefined): void {
    const known = this.#records.get(machine);
    if (known !== undefined) this.#set(machine, { ...known, history: withEarlier(known.history, version) });
  }

  noteReloaded(machine: string, reloadAfter: MachineRecord['reloadAfter']): void {
    this.#set(machine, { ...this.#records.get(machine)!, reloadAfter });
  }

  collect(writes: Writes): void {
    if (this.#changed.size === 0) return;
    for (const machine of this.#changed)
      writes?.push(put([TABLES.machine, machine], this.#records.get(machine)));
    this.#changed.clear();
  }

  #set(machine: string, record: MachineRecord): void {
    this.#records.set(machine, record);
    this.#changed.add(machine);
    this.#transaction.require();
  }
}
