import type { JournalKey, JournalView } from '../../../../actors/storage/journal.ts';
import type { SynodError } from '../../../../actors/support/errors.ts';
import { remove, TABLES, type Writes } from '../../data/records.ts';
import { type ActorPredicate, uniqueName } from '../../messages/addresses.ts';
import type { ShardClock } from '../clock.ts';
import type { ActorRows } from '../state/actor-rows.ts';
import type { Background, Work } from '../state/background.ts';
import type { ManagedActor } from '../state/managed-actor.ts';
import type { Transaction } from '../storage/transaction.ts';

/** The actors of a pass share one read of all idempotency keys of the shard. */
const ACTORS_PER_PASS = 256;
const REMOVALS_PER_COMMIT = 256;
/** How often the deletion of a row that remains in the table of actors is repeated. */
const ROW_RETRY_MS = 2000;

/** A deletion removes a long log over several commits, and misses the orphaned records of older data. */
const SWEPT_TABLES = [TABLES.emitted, TABLES.discarded, TABLES.history, TABLES.snapshot];

interface ErasuresOptions {
  readonly journal: JournalView;
  readonly background: Background;
  readonly rows: ActorRows;
  readonly transaction: Transaction;
  readonly clock: ShardClock;
  /** Returns a function that checks whether the shard has received all that it has sent to itself so far. */
  readonly markSent: () => () => boolean;
  readonly eraseKeys: (isErased: ActorPredicate) => Work;
  /** Erases the stored replies, the dead letters and the failures. */
  readonly eraseResponses: (isErased: ActorPredicate) => void;
  readonly advance: (actor: ManagedActor) => void;
}

/** Removes what outlives the deletion of an actor. Meanwhile, the actor's `stop` entry keeps its id from being started. */
export class Erasures {
  readonly #options: ErasuresOptions;
  /** Includes the actors of the current pass. */
  readonly #requested = new Set<ManagedActor>();
  readonly #done = new Set<ManagedActor>();
  /** The actors whose row remains, and whether they are waiting for their next attempt. */
  readonly #blocked = new Map<ManagedActor, boolean>();
  #removed: JournalKey[] = [];
  #work: Work | undefined;

  constructor(options: ErasuresOptions) {
    this.#options = options;
  }

  /** Returns true, once, if a deleted actor has been erased. Otherwise requests that, and advances the actor afterwards. */
  isDone(actor: ManagedActor): boolean {
    if (this.#done.delete(actor)) return true;
    if (this.#blocked.get(actor) !== true) this.#requested.add(actor);
    return false;
  }

  /** Continues the background work. Called on every turn. */
  advance(): void {
    if (this.#requested.size === 0) return;
    this.#work ??= this.#run();
    if (this.#work.next().done) this.#work = undefined;
  }

  collect(writes: Writes): void {
    if (this.#removed.length > 0) for (const key of this.#removed.splice(0)) writes?.push(remove(key));
  }

  *#run(): Work {
    while (this.#requested.size > 0) {
      const actors = [...this.#requested].slice(0, ACTORS_PER_PASS);
      // A row that remains must not keep the other data from being erased.
      const unerased = actors.filter((actor) => !this.#blocked.has(actor));
      if (unerased.length > 0) yield* this.#erase(unerased);
      const causes = yield* this.#eraseRows(actors);
      const warning = causes.find(
        (cause, index) => cause !== undefined && !this.#blocked.has(actors[index]!),
      );
      if (warning !== undefined) this.#options.transaction.warn(warning);
      for (const [index, actor] of actors.entries()) {
        this.#requested.delete(actor);
        if (causes[index] === undefined) this.#finish(actor);
        else this.#retryLater(actor);
      }
    }
  }

  #finish(actor: ManagedActor): void {
    this.#blocked.delete(actor);
    this.#done.add(actor);
    this.#options.advance(actor);
  }

  #retryLater(actor: ManagedActor): void {
    const { clock, advance } = this.#options;
    this.#blocked.set(actor, true);
    clock.after(ROW_RETRY_MS, () => {
      this.#blocked.set(actor, false);
      advance(actor);
    });
  }

  /** Deletes the rows again, because the database may have ignored an earlier deletion, and checks the result. */
  *#eraseRows(actors: readonly ManagedActor[]): Work<readonly (SynodError | undefined)[]> {
    const { background, rows, transaction, clock } = this.#options;
    if (rows.table === undefined) return [];
    const keys = actors.map(({ key }) => key);
    for (const key of keys) rows.note(key, undefined);
    transaction.require();
    yield* background.untilDurable();
    let causes: readonly (SynodError | undefined)[] | undefined;
    rows.table.findRows(keys, (found) => {
      causes = found;
      clock.requestTurn();
    });
    while (causes === undefined) yield;
    return causes;
  }

  *#erase(actors: readonly ManagedActor[]): Work {
    const { background, markSent, eraseKeys, eraseResponses } = this.#options;
    const names = new Set(actors.map(({ name }) => name));
    const isErased: ActorPredicate = (key) => names.has(uniqueName(key));
    // The last responses of the actors, and the events that they have sent to themselves, must have arrived first.
    yield* background.untilDurable();
    for (const hasArrived = markSent(); !hasArrived();) yield;
    do {
      yield* background.untilDurable();
      this.#removed = yield* background.read(() => this.#leftovers(actors), REMOVALS_PER_COMMIT);
    } while (this.#removed.length > 0);
    yield* eraseKeys(isErased);
    eraseResponses(isErased);
  }

  #leftovers(actors: readonly ManagedActor[]): JournalKey[] {
    const keys: JournalKey[] = [];
    for (const { key: actor } of actors)
      for (const table of SWEPT_TABLES)
        for (const [key] of this.#options.journal.range([table, ...actor]))
          if (keys.push(key) === REMOVALS_PER_COMMIT) return keys;
    return keys;
  }
}
