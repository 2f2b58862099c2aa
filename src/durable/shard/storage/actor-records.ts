import type { JournalView } from '../../../../actors/storage/journal.ts';
import {
  type DuePosition,
  dueKey,
  type FoundRecord,
  readActor,
  readDueKey,
} from '../../data/actor-record.ts';
import { fromFormat4 } from '../../data/migrations/format-4-actors.ts';
import { readValue, TABLES } from '../../data/records.ts';
import type { ActorKey } from '../../messages/addresses.ts';
import { idOf, machineOf } from '../../messages/addresses.ts';
import type { Summary } from '../../messages/summary.ts';
import { SUMMARY } from '../../messages/summary.ts';
import type { ShardJournal } from './reads.ts';

export type DueActor = Required<DuePosition> & { readonly claimsNote?: string };

/** Reads actors from the journal of a shard. */
export class ActorRecords {
  readonly #journal: JournalView;
  readonly #settled: JournalView;

  constructor(journal: ShardJournal) {
    this.#journal = journal;
    this.#settled = journal.settled ?? journal;
  }

  /** Ensures that {@link actor} and {@link due} reflect all writes that are durable now. May block. */
  settle(): void {
    if (this.#settled !== this.#journal) this.#journal.get([TABLES.reported]);
  }

  /** Reads an actor as of the last {@link settle}, or later. */
  actor(key: ActorKey): FoundRecord | undefined {
    const bytes = this.#settled.get([TABLES.actor, ...key]);
    if (bytes === undefined) return undefined;
    return (
      readActor(this.#settled, key, bytes) ?? {
        record: fromFormat4(new Uint8Array(bytes)),
        storedWatchers: 0,
      }
    );
  }

  has(key: ActorKey): boolean {
    return this.#settled.get([TABLES.actor, ...key]) !== undefined;
  }

  /** Makes the reads with which an actor enters memory. See `Reads`. */
  probe(key: ActorKey): void {
    this.actor(key);
    this.summary(key);
  }

  isEmpty(): boolean {
    const [first] = this.#settled.range([TABLES.actor]);
    return first === undefined;
  }

  /** Reads the summary of an actor as of the last {@link settle}, or later. */
  summary(key: ActorKey): Summary | undefined {
    return readValue(this.#settled.get([TABLES.summary, ...key]), SUMMARY);
  }

  /**
   * Yields the actors that have a due time, earliest first. Reflects at least the state at the last
   * {@link settle}.
   */
  *due(from: DuePosition): IterableIterator<DueActor> {
    for (const [key, claimsNote] of this.#settled.range([TABLES.due], dueKey(from)))
      yield claimsNote.byteLength === 0
        ? readDueKey(key)
        : { ...readDueKey(key), claimsNote: readValue<string>(claimsNote)! };
  }

  /** Returns the run of the shard that last failed to load an actor, as of the last {@link settle}. */
  strandedIn(key: ActorKey): string | undefined {
    return readValue<string>(this.#settled.get([TABLES.stranded, ...key]));
  }

  /** Returns the names of the machines that have actors, without reading all those actors. */
  machines(): string[] {
    const names: string[] = [];
    for (;;) {
      const from = names.length === 0 ? undefined : [TABLES.actor, `${names.at(-1)}\0`];
      const [first] = this.#settled.range([TABLES.actor], from);
      if (first === undefined) return names;
      names.push(String(first[0][1]));
    }
  }

  /** Returns a page of the ids that a table has for a machine, in sorted order, starting after `after`. */
  ids(table: string, machine: string, after: string | undefined, countMax: number): string[] {
    const ids: string[] = [];
    const from = after === undefined ? undefined : [table, machine, after];
    for (const [[, , id]] of this.#settled.range([table, machine], from))
      if (id !== after && ids.push(String(id)) === countMax) break;
    return ids;
  }

  /** Yields the actor keys of a table in sorted order, starting after `after`. */
  *keys(table: string = TABLES.actor, after?: ActorKey): IterableIterator<ActorKey> {
    for (const [[, machine, id]] of this.#journal.range([table], after && [table, ...after]))
      if (after === undefined || machine !== machineOf(after) || id !== idOf(after))
        yield [String(machine), String(id)];
  }
}
