import { type ActorRow, addRow, tableWrite } from '../../data/actor-row.ts';
import type { Writes } from '../../data/records.ts';
import { type ActorKey, machineOf, namesOf } from '../../messages/addresses.ts';
import { SCHEDULE_MACHINE } from '../../messages/schedules.ts';
import { actorStatusOf, type Summary } from '../../messages/summary.ts';
import { NO_ATTRIBUTES } from '../../messages/terms.ts';
import type { ActorTable } from '../backend.ts';
import type { Transaction } from '../storage/transaction.ts';

/** What the shard knows about its actors without a read. */
export interface KnownActors {
  inMemory(key: ActorKey): object | undefined;
  hasAttributesFunction(machine: string): boolean;
}

/** Mirrors the index of a shard in the backend's table of actors, in the same commits, while that table is on. */
export class ActorRows {
  readonly table: ActorTable | undefined;
  readonly #transaction: Transaction;
  readonly #known: KnownActors;
  /** The attributes of the actors in memory. Each change repeats them, because the table may have rejected the last one. */
  readonly #attributes = new WeakMap<object, { readonly epoch: number; readonly json: string }>();
  readonly #rows = new Map<string, ActorRow>();
  /** The last epoch in which this run has written the rows of all actors, and whether a commit has said so. */
  #filled: { readonly epoch: number; isCollected: boolean } | undefined;

  constructor(table: ActorTable | undefined, transaction: Transaction, known: KnownActors) {
    this.#known = known;
    this.table = table;
    this.#transaction = transaction;
  }

  /** The table's epoch, if some actors may lack their rows in it. */
  get unfilledEpoch(): number | undefined {
    const { epoch, isFilled } = this.table ?? {};
    return isFilled || epoch === this.#filled?.epoch ? undefined : epoch;
  }

  /**
   * @param summary Undefined for an actor that was deleted.
   * @param attributes As JSON. Undefined if they have not changed.
   */
  note(key: ActorKey, summary: Summary | undefined, attributes?: string): void {
    const epoch = this.table?.epoch;
    if (epoch === undefined || machineOf(key) === SCHEDULE_MACHINE) return;
    const { status, state, enteredAt } = summary ?? {};
    addRow(this.#rows, {
      ...namesOf(key),
      status: status && actorStatusOf(status),
      state,
      enteredAt,
      attributes: this.#currentAttributes(key, epoch, attributes),
    });
  }

  #currentAttributes(key: ActorKey, epoch: number, json: string | undefined): string | undefined {
    const actor = this.#known.inMemory(key);
    if (actor !== undefined && json !== undefined) this.#attributes.set(actor, { epoch, json });
    const last = actor && this.#attributes.get(actor);
    if (last?.epoch === epoch) return last.json;
    return json ?? (this.#known.hasAttributesFunction(machineOf(key)) ? undefined : NO_ATTRIBUTES.json);
  }

  noteFilled(epoch: number): void {
    this.#filled = { epoch, isCollected: false };
    this.#transaction.require();
  }

  collect(writes: Writes): void {
    const filled = this.#filled?.isCollected === false ? this.#filled : undefined;
    if (this.#rows.size === 0 && filled === undefined) return;
    const { epoch } = this.table!;
    if (epoch !== undefined)
      writes?.push(tableWrite({ epoch, isFilled: filled?.epoch === epoch, rows: [...this.#rows.values()] }));
    if (filled !== undefined) filled.isCollected = true;
    this.#rows.clear();
  }
}
