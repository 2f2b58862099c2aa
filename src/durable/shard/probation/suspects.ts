import type { JournalView } from '../../../../actors/storage/journal.ts';
import type { Writes } from '../../data/records.ts';
import { type ActorKey, uniqueName } from '../../messages/addresses.ts';
import type { ManagedActor } from '../state/managed-actor.ts';
import type { Transaction } from '../storage/transaction.ts';
import {
  isConvicted,
  type Runs,
  readRuns,
  readSuspects,
  runsWrite,
  STEADY,
  type Suspect,
  suspectWrite,
  UNSUSPECTED,
  unlessClear,
} from './records.ts';

/** Keeps the records of a shard's probation in memory, and writes their changes. */
export class Suspects {
  readonly #transaction: Transaction;
  readonly #byName = new Map<string, readonly [ActorKey, Suspect]>();
  readonly #changed = new Map<string, ActorKey>();
  #runs: Runs;
  #storedRuns: Runs;

  constructor(journal: JournalView, transaction: Transaction) {
    this.#transaction = transaction;
    this.#runs = readRuns(journal) ?? STEADY;
    this.#storedRuns = this.#runs;
    for (const entry of readSuspects(journal)) this.#byName.set(uniqueName(entry[0]), entry);
  }

  get runs(): Runs {
    return this.#runs;
  }

  /** The actors that have not been convicted. */
  get all(): (readonly [ActorKey, Suspect])[] {
    return [...this.#byName.values()].filter(([, suspect]) => !isConvicted(suspect));
  }

  updateRuns(changes: Partial<Runs>): void {
    this.#runs = { ...this.#runs, ...changes };
    this.#transaction.hurry();
  }

  get(name: string): Suspect | undefined {
    return this.#byName.get(name)?.[1];
  }

  /** Like `get`, but returns an empty record for an actor that has none. */
  of({ name }: ManagedActor): Suspect {
    return this.get(name) ?? UNSUSPECTED;
  }

  update(actor: ManagedActor, changes: Partial<Suspect>): void {
    this.set(actor.key, unlessClear({ ...this.of(actor), ...changes }));
  }

  set(key: ActorKey, suspect: Suspect | undefined): void {
    const name = uniqueName(key);
    if (suspect !== undefined) this.#byName.set(name, [key, suspect]);
    else if (!this.#byName.delete(name)) return;
    this.#changed.set(name, key);
    this.#transaction.hurry();
  }

  collect(writes: Writes): void {
    if (this.#runs !== this.#storedRuns) writes?.push(runsWrite(this.#runs));
    this.#storedRuns = this.#runs;
    if (this.#changed.size === 0) return;
    for (const [name, key] of this.#changed) writes?.push(suspectWrite(key, this.get(name)));
    this.#changed.clear();
  }
}
