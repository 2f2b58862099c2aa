import { actorKeyIn } from '../../data/actor-record.ts';
import { readValue, TABLES, type Writes } from '../../data/records.ts';
import { STORED_START, type StoredStart, startWrite } from '../../data/stored-starts.ts';
import { type ActorKey, machineOf, uniqueName } from '../../messages/addresses.ts';
import { excused, type StartRecord } from '../../messages/attempts/attempt-starts.ts';
import {
  type AttemptReport,
  attemptIdOf,
  childOfAttempt,
  NO_ENTRY,
} from '../../messages/executor-messages.ts';
import type { ShardClock } from '../clock.ts';
import type { ExecutorLink, Executors } from '../executors/executors.ts';
import type { Directory } from '../state/directory.ts';
import type { ManagedActor } from '../state/managed-actor.ts';
import type { InterruptionTotals } from '../storage/interruption-totals.ts';
import type { Reads } from '../storage/reads.ts';
import type { Transaction } from '../storage/transaction.ts';

/** An attempt is stored as started once it has run for this long. */
const STORE_MS = 1000;
/** The attempts that reach that age within this time share a commit. */
const BATCH_MS = 50;
/** By then, most actors with recovered records have been loaded, and need no further read. */
const ORPHANS_MS = 60_000;

interface Entry {
  readonly key: ActorKey;
  record: StoredStart;
  /** Whether the journal has a record of this child, or the next commit writes one. */
  isStored: boolean;
  /** Set while this activation is running the attempt. */
  activation?: number | undefined;
}

interface StartRecordsOptions {
  readonly directory: Directory;
  readonly executors: Executors;
  readonly totals: InterruptionTotals;
  readonly reads: Reads;
  readonly transaction: Transaction;
  readonly clock: ShardClock;
}

/**
 * Keeps the `StartRecord`s that executors report, and passes them to the next activation, which counts the interruptions.
 * A record that outlives its attempt does no harm, because only a repetition of that attempt reads its state.
 */
export class StartRecords {
  readonly #options: StartRecordsOptions;
  /** By the unique name of the actor, and the number of the child. */
  readonly #entries = new Map<string, Map<number, Entry>>();
  /** When each running attempt has to be stored, earliest first. */
  readonly #dueMs = new Map<Entry, number>();
  readonly #changed = new Set<Entry>();
  #isScheduled = false;

  constructor(options: StartRecordsOptions) {
    this.#options = options;
    const recovered: ActorKey[] = [];
    for (const [stored, bytes] of options.reads.journal.range([TABLES.attemptStart])) {
      const key = actorKeyIn(stored);
      const name = uniqueName(key);
      if (!this.#entries.has(name)) recovered.push(key);
      this.#set({ key, name }, readValue(bytes, STORED_START)!).isStored = true;
    }
    if (recovered.length > 0) options.clock.after(ORPHANS_MS, () => this.#deleteOrphans(recovered));
  }

  recordsOf(name: string, incarnation: string): StartRecord[] | undefined {
    const entries = this.#entries.get(name);
    if (entries === undefined) return undefined;
    return Array.from(entries.values(), ({ record }) => record).filter(
      (record) => record.incarnation === incarnation,
    );
  }

  apply(actor: ManagedActor, { activation, change, record }: AttemptReport): void {
    const { executors, totals, transaction, clock } = this.#options;
    const entry = this.#set(actor, { ...record, incarnation: actor.record!.incarnation });
    entry.activation = record.state === 'started' ? activation : undefined;
    if (change === 'running') {
      this.#dueMs.set(entry, clock.now() + STORE_MS);
      this.#schedule(STORE_MS);
      return;
    }
    this.#store(entry);
    if (change === 'interrupted') totals.increment(machineOf(actor.key));
    if (change !== 'starting') return;
    transaction.afterDurable(() =>
      executors.assign(actor.key, { kind: 'start', activation, sequence: NO_ENTRY, child: record.child }),
    );
    transaction.hurry();
  }

  /** Prepares the record of a loan, which {@link noteRemote} stores once the borrower has accepted. */
  noteOffered(actor: ManagedActor, child: number, attempt: number): void {
    const { incarnation } = actor.record!;
    const earlier = this.recordsOf(actor.name, incarnation)?.find((record) => record.child === child);
    this.#set(actor, {
      interruptions: 0,
      charged: 0,
      ...earlier,
      incarnation,
      child,
      attempt,
      state: 'unstarted',
      isLent: true,
    });
  }

  /** Stores the state of a remote attempt, for which no activation reports. */
  noteRemote({ name }: ManagedActor, child: number, state: StartRecord['state']): void {
    const entry = this.#entries.get(name)?.get(child);
    if (entry !== undefined) this.#storeAs(entry, state);
  }

  /** Stores a state for the attempts that an executor is running, and returns their number. */
  giveUp(link: ExecutorLink, state: 'started' | 'stopped'): number {
    const { directory, executors } = this.#options;
    const running = [...this.#entries.values()]
      .flatMap((entries) => [...entries.values()])
      .filter(
        ({ key, activation }) =>
          activation !== undefined && activation === directory.inMemory(key)?.execution.activation,
      )
      .filter(({ key }) => executors.partitionOf(key).link === link);
    for (const entry of running) this.#storeAs(entry, state);
    return running.length;
  }

  /** Saves the write for a short attempt whose result has to wait in the mailbox. */
  noteResult({ name }: ManagedActor, child: number): void {
    const entry = this.#entries.get(name)?.get(child);
    if (entry === undefined) return;
    entry.activation = undefined;
    if (entry.isStored) this.#dueMs.delete(entry);
    else this.#delete(name, entry);
  }

  noteEnded({ name }: ManagedActor, attemptIds: readonly string[]): void {
    for (const attemptId of attemptIds) {
      const entry = this.#entries.get(name)?.get(childOfAttempt(attemptId));
      // The start of the next attempt may have overtaken this report.
      if (entry !== undefined && attemptId === attemptIdOf(entry.record.child, entry.record.attempt))
        this.#delete(name, entry);
    }
  }

  /** Gives all children of a failed actor their whole bound again. */
  noteRetry({ name }: ManagedActor): void {
    for (const entry of this.#entries.get(name)?.values() ?? []) {
      entry.record = { ...excused(entry.record), charged: 0, lostLoans: 0 };
      this.#store(entry);
    }
  }

  noteState({ name, state }: ManagedActor): void {
    if (state !== 'done' && state !== 'absent') return;
    for (const entry of this.#entries.get(name)?.values() ?? []) this.#delete(name, entry);
  }

  collect(writes: Writes): void {
    if (this.#changed.size === 0) return;
    for (const { key, record, isStored } of this.#changed)
      writes?.push(startWrite(key, record.child, isStored ? record : undefined));
    this.#changed.clear();
  }

  #set({ key, name }: Pick<ManagedActor, 'key' | 'name'>, record: StoredStart): Entry {
    const entries = this.#entries.get(name) ?? new Map<number, Entry>();
    const entry = entries.get(record.child) ?? { key, record, isStored: false };
    entry.record = record;
    this.#entries.set(name, entries.set(record.child, entry));
    this.#dueMs.delete(entry);
    return entry;
  }

  #storeAs(entry: Entry, state: StartRecord['state']): void {
    entry.record = { ...entry.record, state };
    entry.activation = undefined;
    this.#store(entry);
  }

  #store(entry: Entry): void {
    entry.isStored = true;
    this.#dueMs.delete(entry);
    this.#changed.add(entry);
    this.#options.transaction.require();
  }

  #delete(name: string, entry: Entry): void {
    const entries = this.#entries.get(name)!;
    entries.delete(entry.record.child);
    if (entries.size === 0) this.#entries.delete(name);
    this.#dueMs.delete(entry);
    if (!entry.isStored) return;
    entry.isStored = false;
    this.#changed.add(entry);
    this.#options.transaction.require();
  }

  #schedule(delayMs: number): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#options.clock.after(delayMs, () => this.#storeDue());
  }

  #storeDue(): void {
    const nowMs = this.#options.clock.now();
    this.#isScheduled = false;
    for (const [entry, dueMs] of this.#dueMs) {
      if (dueMs > nowMs) {
        this.#schedule(Math.max(dueMs - nowMs, BATCH_MS));
        return;
      }
      this.#store(entry);
    }
  }

  /** Deletes the records that older data still has for finished or deleted actors, one actor in each turn. */
  #deleteOrphans(keys: ActorKey[]): void {
    const { directory, reads, clock } = this.#options;
    let key = keys.pop();
    while (key !== undefined && !this.#entries.has(uniqueName(key))) key = keys.pop();
    if (key === undefined) return;
    const name = uniqueName(key);
    const check = (): void => {
      const isDone = directory.summaryOf(key)?.status === 'done';
      const incarnation = directory.recordOf(key)?.incarnation;
      for (const entry of this.#entries.get(name)?.values() ?? [])
        if (isDone || entry.record.incarnation !== incarnation) this.#delete(name, entry);
      clock.after(0, () => this.#deleteOrphans(keys));
    };
    reads.when(this, () => directory.probe(key), check);
  }
}
