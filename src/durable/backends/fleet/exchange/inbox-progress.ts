import { type ActorKey, idOf, machineOf } from '../../../messages/addresses.ts';
import type { InboxScope } from '../../../shard/backend.ts';
import type { UnreadRows } from '../database.ts';

/** The reads of an inbox are numbered in the order in which they begin. */
export interface Read {
  readonly number: number;
  /** When it began, by the shard's time and by the monotonic clock. */
  readonly beganMs: number;
  readonly clockMs: number;
}

/** What is left in the inbox after the shard has accepted the rows of a read. */
export interface Remainder {
  readonly unread: readonly UnreadRows[];
  /** Actors for which more is known than for their machines, each with the lowest id that it may have left. */
  readonly actors: readonly { readonly key: ActorKey; readonly id: number }[];
  readonly lastId: number | undefined;
}

/**
 * Knows for each actor and machine the latest read that is *complete* for it: the shard has accepted all its rows that were
 * committed before that read. Ids commit in any order, so they can only show that no row up to the highest id of a read is left.
 */
export class InboxProgress {
  /** The latest read whose rows the shard has accepted. */
  last: Read;
  /** Before the first read, any row may be waiting. */
  unread: readonly UnreadRows[] = [{ machine: null, id: Number.NEGATIVE_INFINITY, placeMs: 0 }];
  /** The latest read that is complete for all machines. */
  #complete: Read;
  /** The later reads, with increasing ids. A steady stream of rows may never let the inbox become empty. */
  #partial: (Read & { readonly lastId: number })[] = [];
  /** The complete reads of the machines that have unread rows. */
  readonly #machines = new Map<string | null, Read>();
  /** By machine and id, those of the actors that are ahead of their machine. */
  readonly #actors = new Map<string, Map<string, Read>>();

  constructor(clockMs: number) {
    this.last = { number: 0, beganMs: 0, clockMs };
    this.#complete = this.last;
  }

  completeFor(scope: InboxScope): Read {
    if (this.unread.length === 0) return this.last;
    if (typeof scope !== 'function') {
      const ofMachine = this.completeFor((machine) => machine === machineOf(scope));
      const own = this.#actors.get(machineOf(scope))?.get(idOf(scope)) ?? ofMachine;
      return own.number > ofMachine.number ? own : ofMachine;
    }
    let earliest = this.last;
    for (const [machine, read] of this.#machines)
      if (read.number < earliest.number && (machine === null || scope(machine))) earliest = read;
    return earliest;
  }

  /** Returns the machines that have had rows left in every read since a time of the monotonic clock. */
  behindSince(clockMs: number): (string | null)[] {
    return [...this.#machines].flatMap(([machine, read]) => (read.clockMs <= clockMs ? [machine] : []));
  }

  note(read: Read, { unread, actors, lastId }: Remainder): void {
    this.last = read;
    this.unread = unread;
    if (lastId !== undefined) {
      // A later read with no higher id is complete as soon as the earlier one is.
      while (this.#partial.length > 0 && this.#partial.at(-1)!.lastId >= lastId) this.#partial.pop();
      this.#partial.push({ ...read, lastId });
    }
    this.#machines.clear();
    // A machine can have several entries, of which the lowest counts.
    for (const { machine, id } of unread.toSorted((one, other) => other.id - one.id))
      this.#machines.set(machine, this.#completeBefore(id));
    for (const { key, id } of actors) {
      const ofMachine = this.#actors.get(machineOf(key)) ?? new Map<string, Read>();
      this.#actors.set(machineOf(key), ofMachine);
      ofMachine.delete(idOf(key));
      ofMachine.set(idOf(key), this.#completeBefore(id));
    }
    this.#forget();
  }

  #completeBefore(id: number): Read {
    if (id === Number.POSITIVE_INFINITY) return this.last;
    return this.#partial.findLast(({ lastId }) => lastId < id) ?? this.#complete;
  }

  /** Drops what the reads of whole machines have caught up with. */
  #forget(): void {
    this.#complete = this.completeFor(() => true);
    this.#partial = this.#partial.filter(({ number }) => number > this.#complete.number);
    for (const [machine, actors] of this.#actors) {
      const { number } = this.completeFor((other) => other === machine);
      for (const [id, read] of actors) {
        if (read.number > number) break;
        actors.delete(id);
      }
      if (actors.size === 0) this.#actors.delete(machine);
    }
  }
}
