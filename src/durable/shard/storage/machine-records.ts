import type { JournalView, JournalWrite } from '../../../../actors/storage/journal.ts';
import { NEEDED_LEVEL, readNeededLevel } from '../../data/needed-level.ts';
import { fitsJournal, put, readValue, TABLES, type Writes } from '../../data/records.ts';
import type { MachineHistory, MachineSummary } from '../../messages/executor-messages.ts';
import { mapOf, PLAIN, tupleOf } from '../../messages/format.ts';
import type { SearchState } from '../../messages/inquiries.ts';
import { withNames } from '../../messages/terms.ts';
import { VERSION_HISTORY, type VersionHistory, withDeployed, withEarlier } from '../../messages/versions.ts';
import type { Transaction } from './transaction.ts';

/** What a shard remembers about a machine. */
export interface MachineRecord {
  readonly history: VersionHistory;
  /** The fingerprint of the code that ran last. */
  readonly fingerprint: string;
  /** The names of the queues that this code has declared, if any. */
  readonly queues?: readonly string[] | undefined;
  /** Set while that code has not loaded all actors of the machine. */
  readonly reload: Reload | undefined;
  /** Undefined if the index has no attributes of the machine's actors, and needs none. */
  readonly attributes?: IndexedAttributes | undefined;
}

export interface IndexedAttributes {
  /** Identifies the `attributes` function that ran last. Undefined if it was removed. */
  readonly signature: string | undefined;
  /** Set while the index may have results of another function. */
  readonly pass: Reload | undefined;
  /** The names that the function has returned. They reveal a search by an attribute that it lacks. */
  readonly names: readonly string[];
}

export function searchStateOf(attributes: IndexedAttributes | undefined): SearchState {
  if (attributes?.signature === undefined) return { kind: 'noFunction' };
  return attributes.pass === undefined
    ? { kind: 'ready', signature: attributes.signature, names: attributes.names }
    : { kind: 'indexing' };
}

interface Reload {
  /** The last id that was processed. */
  readonly afterId?: string;
}

type StoredMachine = Omit<MachineRecord, 'reload'> & { readonly reloadAfter: MachineRecord['reload'] };

/**
 * Precedes the stored fingerprint of a machine with attributes. A record without it was written without
 * maintaining them, so the shard reindexes the machine.
 */
const HAS_ATTRIBUTES = '+';

const PROGRESS = tupleOf<Reload>({ afterId: PLAIN });
const STORED_MACHINE = mapOf<StoredMachine>({
  history: VERSION_HISTORY,
  reloadAfter: PROGRESS,
  attributes: tupleOf<IndexedAttributes>({ signature: PLAIN, pass: PROGRESS, names: PLAIN }),
});

export function machineWrite(machine: string, record: MachineRecord): JournalWrite {
  const { history, fingerprint, reload, attributes, queues } = record;
  const added = attributes && { fingerprint: HAS_ATTRIBUTES + fingerprint, attributes };
  return put(
    [TABLES.machine, machine],
    { history, fingerprint, reloadAfter: reload, ...added, ...(queues?.length && { queues }) },
    STORED_MACHINE,
  );
}

/** @throws SynodError if the shard's data needs a later release. */
export function readMachineRecords(journal: JournalView): Map<string, MachineRecord> {
  const records = new Map<string, MachineRecord>();
  readNeededLevel(journal);
  for (const [[, machine], bytes] of journal.range([TABLES.machine])) {
    if (machine === NEEDED_LEVEL[1]) continue;
    const { reloadAfter, ...rest } = readValue(bytes, STORED_MACHINE)!;
    records.set(String(machine), {
      ...rest,
      fingerprint: rest.fingerprint.replace(HAS_ATTRIBUTES, ''),
      reload: reloadAfter,
    });
  }
  return records;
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

  get histories(): MachineHistory[] {
    return Array.from(this.#records, ([machine, { history }]) => ({ machine, history }));
  }

  historyOf(machine: string): VersionHistory {
    return this.#records.get(machine)?.history ?? [];
  }

  reloadOf(machine: string): MachineRecord['reload'] {
    return this.#records.get(machine)?.reload;
  }

  /** Records the code that an executor runs. Returns whether it differs from the code that ran before. */
  noteDeployed({ machine, version: deployed, fingerprint }: MachineSummary): boolean {
    const known = this.#records.get(machine);
    if (known?.fingerprint === fingerprint || !fitsJournal([machine, ''], true)) return false;
    this.#set(machine, {
      history: withDeployed(known?.history ?? [], deployed),
      fingerprint,
      reload: {},
      attributes: known?.attributes,
    });
    return true;
  }

  /**
   * Like {@link noteDeployed}, which must precede it, for the declared queues. Only a removal counts as a difference,
   * because no queue knows the paused actors that wait in it.
   */
  noteQueues(machine: string, queues: readonly string[]): boolean {
    const known = this.#records.get(machine);
    if (known === undefined) return false;
    const { queues: earlier = [] } = known;
    const declared = new Set(queues);
    const hasLostQueue = earlier.some((name) => !declared.has(name));
    if (hasLostQueue) this.#set(machine, { ...known, queues, reload: {} });
    else if (queues.length > earlier.length) this.#set(machine, { ...known, queues });
    return hasLostQueue;
  }

  attributesOf(machine: string): IndexedAttributes | undefined {
    return this.#records.get(machine)?.attributes;
  }

  /** Like {@link noteDeployed}, which must precede it, for the machine's `attributes` function. */
  noteAttributes({ machine, attributes: signature }: MachineSummary): boolean {
    const known = this.#records.get(machine);
    if (known === undefined || known.attributes?.signature === signature) return false;
    this.#set(machine, { ...known, attributes: { signature, pass: {}, names: [] } });
    return true;
  }

  noteNames(machine: string, added: readonly string[]): void {
    const known = this.#records.get(machine);
    if (known?.attributes === undefined) return;
    const names = withNames(known.attributes.names, added);
    if (names !== known.attributes.names)
      this.#set(machine, { ...known, attributes: { ...known.attributes, names } });
  }

  noteReindexed(machine: string, pass: IndexedAttributes['pass']): void {
    const known = this.#records.get(machine)!;
    const { signature, names } = known.attributes!;
    this.#set(machine, {
      ...known,
      attributes: (signature ?? pass) === undefined ? undefined : { signature, pass, names },
    });
  }

  noteEarlier(machine: string, version: string | undefined): void {
    const known = this.#records.get(machine);
    if (known !== undefined) this.#set(machine, { ...known, history: withEarlier(known.history, version) });
  }

  noteReloaded(machine: string, reload: MachineRecord['reload']): void {
    this.#set(machine, { ...this.#records.get(machine)!, reload });
  }

  collect(writes: Writes): void {
    if (this.#changed.size === 0) return;
    for (const machine of this.#changed) writes?.push(machineWrite(machine, this.#records.get(machine)!));
    this.#changed.clear();
  }

  #set(machine: string, record: MachineRecord): void {
    this.#records.set(machine, record);
    this.#changed.add(machine);
    this.#transaction.require();
  }
}
