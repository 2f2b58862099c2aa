import type { JournalKey, JournalWrite } from '../../../actors/storage/journal.ts';
import { MemoryJournal } from '../../../actors/storage/memory-journal.ts';
import { BadOptionError } from '../../../actors/support/errors.ts';
import { actorKeyIn, readDueKey } from '../data/actor-record.ts';
import type { StoredRecord } from '../data/backup-pages.ts';
import { KEPT_TABLES, type Treatment } from '../data/backup-tables.ts';
import { RESTORE_MARK, readEmittedMax, readOffsetFloor } from '../data/event-log.ts';
import { KEY_RECORD, keyWrites, placementOf } from '../data/key-record.ts';
import { neededLevelWrite, readNeededLevel } from '../data/needed-level.ts';
import { fitsJournal, put, readTable, readValue, TABLES } from '../data/records.ts';
import { entryWrite, readEntry } from '../data/stored-entry.ts';
import { restoreLimits } from '../data/stored-limits.ts';
import { STORED_START } from '../data/stored-starts.ts';
import { type ActorKey, keyOf } from '../messages/addresses.ts';
import { excused } from '../messages/attempts/attempt-starts.ts';
import { actorOfNotice, isDeadLetter, NOTICE, type Notice } from '../messages/dead-letters.ts';
import { OPEN_LEVEL } from '../messages/features.ts';
import { OPERATION } from '../messages/operations.ts';
import { placeActor, placeAmong } from '../messages/placement.ts';
import { SUMMARY } from '../messages/summary.ts';
import { exchangesOf } from '../shard/delivery/sessions.ts';
import { RESTORED } from '../shard/delivery/stored-operations.ts';
import { type RestoredRate, restoredRate } from '../shard/limiter/rate-records.ts';
import { upgradeJournal } from '../shard/recovery.ts';
import { readProgress } from '../shard/state/index-records.ts';
import { machineWrite, readMachineRecords } from '../shard/storage/machine-records.ts';
import { IndexBuilder } from './index-builder.ts';
import { mergeMachines } from './merge-machines.ts';

const NAMED_IDS_MAX = 10;

export interface Layout {
  readonly shards: number;
  /** The last run of a replicated shard, or 0 for the shards of a durable system. */
  readonly run: number;
}

/** The writes for each of the new shards. */
export type ShardWrites = readonly (readonly JournalWrite[])[];

interface Target {
  readonly index: IndexBuilder;
  writes: JournalWrite[];
  /** The last numbers used in the `mailbox`, `forward` and `notice` tables. */
  readonly last: { entry: number; operation: number; notice: number };
}

/**
 * Converts the journals of a consistent cut into the journals of any number of new shards. It holds only the
 * records that a running shard also keeps in memory.
 */
export class Reshard {
  readonly #run: number;
  readonly #sources: readonly MemoryJournal[];
  readonly #targets: readonly Target[];
  readonly #tooLong = new Set<string>();
  #hasWaiters = false;

  constructor(sources: number, { shards, run }: Layout) {
    this.#run = run;
    this.#sources = Array.from({ length: sources }, () => new MemoryJournal());
    this.#targets = Array.from({ length: shards }, () => ({
      index: new IndexBuilder(),
      writes: [],
      last: { entry: 0, operation: 0, notice: 0 },
    }));
  }

  /** Converts some records of a source. The records of each table must arrive in key order. */
  add(source: number, records: Iterable<StoredRecord>): ShardWrites {
    for (const [key, view] of records) {
      const treatment = KEPT_TABLES.get(String(key[0]));
      if (treatment === undefined) continue;
      // A view would keep the whole page in memory.
      const value = new Uint8Array(view);
      switch (treatment) {
        case 'shard':
          this.#sources[source]!.disk.write({ key, value });
          break;
        case 'mailbox':
          this.#addEntry(value);
          break;
        case 'rate':
          this.#addRate(source, restoredRate(key, value));
          break;
        case 'key':
          this.#addCallKey(key, value);
          break;
        default:
          this.#addActorRecord(treatment, key, value);
      }
    }
    return this.#takeWrites();
  }

  /**
   * Returns the remaining writes, after all records have been added.
   * @param sourceRun See {@link Layout.run}.
   * @throws BadOptionError if an id is too long for the new shards.
   */
  finish(sourceRun: number): ShardWrites {
    const sources = this.#sources;
    const nodes = sources.map((_, index) => String(index));
    for (const source of sources) {
      for (const write of upgradeJournal(source, nodes)) source.disk.write(write);
      for (const [, entry] of source.range([TABLES.mailbox])) this.#addEntry(entry);
    }
    this.#addOperationsInTransit(nodes);
    this.#addNotices();
    const machines = mergeMachines(sources.map(readMachineRecords));
    const indexes = sources.map(readProgress);
    const offsetFloor = Math.max(...sources.map(readOffsetFloor));
    const emittedMaxes = sources.flatMap((source) => readEmittedMax(source) ?? []);
    const level = Math.max(...sources.map(readNeededLevel));
    for (const { writes, index } of this.#targets) {
      if (level > OPEN_LEVEL) writes.push(neededLevelWrite(level));
      // A coordinator that has had an earlier run grants no permit until it knows the waiters of all shards.
      if (this.#hasWaiters) writes.push(put([TABLES.quotaEpoch], 0));
      if (offsetFloor > 0) writes.push(put([TABLES.offsetFloor], offsetFloor));
      writes.push(RESTORE_MARK, ...restoreLimits(sources));
      if (emittedMaxes.length > 0) writes.push(put([TABLES.emittedMax], Math.max(...emittedMaxes)));
      for (const [machine, record] of machines) writes.push(machineWrite(machine, record));
      for (const write of index.finish(indexes, sourceRun, this.#run)) writes.push(write);
    }
    if (this.#tooLong.size > 0) throw tooLongError([...this.#tooLong]);
    return this.#takeWrites();
  }

  #addCallKey(key: JournalKey, value: Uint8Array): void {
    const record = readValue(value, KEY_RECORD)!;
    const { writes } = this.#targets[placementOf(record) % this.#targets.length]!;
    writes.push(...keyWrites(String(key[1]), record));
  }

  /** Moves a record to the new shard of its actor. */
  #addActorRecord(treatment: Treatment, key: JournalKey, value: Uint8Array): void {
    const actor = treatment === 'due' ? readDueKey(key).key : actorKeyIn(key);
    if (!this.#fits(actor)) return;
    if (treatment === 'due' && value.byteLength > 0) this.#hasWaiters = true;
    const { writes, index } = this.#targetOf(actor);
    if (treatment === 'summary') writes.push(...index.add(actor, readValue(value, SUMMARY)!));
    else if (treatment === 'start')
      writes.push(put(key, excused(readValue(value, STORED_START)!), STORED_START));
    else writes.push({ key, value });
  }

  #addRate(source: number, { root, writes }: RestoredRate): void {
    const sources = this.#sources.length;
    const targets = this.#targets;
    if (root !== undefined) {
      // Older data that was once restored may have an outdated record on another shard.
      if (placeAmong(['', root], sources) === source) this.#targetOf(['', root]).writes.push(...writes);
      return;
    }
    // Every shard that can have the same hash as the source gets a copy. The needless ones expire.
    const candidates = targets.map((_, turn) => targets[(source + turn * sources) % targets.length]!);
    for (const target of new Set(candidates)) target.writes.push(...writes);
  }

  /** Appends a mailbox entry without its caller, whose session is not restored. */
  #addEntry(value: Uint8Array): void {
    const entry = readEntry(value);
    const { operation } = entry;
    if (!this.#fits(keyOf(operation))) return;
    const { writes, last } = this.#targetOf(keyOf(operation));
    writes.push(entryWrite(++last.entry, { ...entry, caller: undefined }));
  }

  #addOperationsInTransit(nodes: readonly string[]): void {
    const exchanges = this.#sources.map((source) => exchangesOf(source, nodes));
    for (const [sender, source] of this.#sources.entries()) {
      for (const [[, receiver, number, ...time], value] of source.range([TABLES.forward])) {
        const applied = receiver === RESTORED ? 0 : exchanges[Number(receiver)]![sender]!.applied;
        if (Number(number) <= applied) continue;
        const operation = readValue(value, OPERATION)!;
        if (operation.kind === 'start' && !this.#fits(keyOf(operation))) continue;
        const { writes, last } = this.#targetOf(keyOf(operation));
        writes.push({ key: [TABLES.forward, RESTORED, ++last.operation, ...time], value });
      }
    }
  }

  /** Keeps all dead letters, and the failures that no client has reported yet. */
  #addNotices(): void {
    const reported: Notice[] = [];
    const unreported: Notice[] = [];
    for (const source of this.#sources) {
      const lastReported = readValue<number>(source.get([TABLES.reported])) ?? 0;
      for (const [number, notice] of readTable(source, [TABLES.notice], NOTICE))
        if (Number(number) > lastReported) unreported.push(notice);
        else if (isDeadLetter(notice)) reported.push(notice);
    }
    const append = (notice: Notice): void => {
      const { writes, last } = this.#targetOf(actorOfNotice(notice));
      writes.push(put([TABLES.notice, ++last.notice], notice, NOTICE));
    };
    // A shard that has too many notices drops the first ones, which should be the oldest.
    const timeOf = (notice: Notice): number => (notice.kind === 'deadLetter' && notice.atMs) || 0;
    for (const notice of reported.sort((a, b) => timeOf(a) - timeOf(b))) append(notice);
    for (const { writes, last } of this.#targets) writes.push(put([TABLES.reported], last.notice));
    for (const notice of unreported) append(notice);
  }

  /** Returns whether the new shards can store an actor, and records its name otherwise. */
  #fits(actor: ActorKey): boolean {
    if (fitsJournal(actor, this.#run > 0)) return true;
    if (this.#tooLong.size <= NAMED_IDS_MAX) this.#tooLong.add(JSON.stringify(actor.join('/')));
    return false;
  }

  #targetOf(actor: ActorKey): Target {
    return placeActor(actor, this.#targets);
  }

  #takeWrites(): ShardWrites {
    return this.#targets.map((target) => {
      const { writes } = target;
      target.writes = [];
      return writes;
    });
  }
}

function tooLongError(names: readonly string[]): BadOptionError {
  const list = `${names.slice(0, NAMED_IDS_MAX).join(', ')}${names.length > NAMED_IDS_MAX ? ' and more' : ''}`;
  return new BadOptionError(
    'file',
    undefined,
    '',
    `file: the backup has actors whose ids are too long for a replicated system: ${list}. Nothing was restored. ` +
      'Stop these actors and make a new backup, or restore with `threads`',
  );
}
