import { MachineMissingError } from '../../api/errors.ts';
import { TABLES } from '../../data/records.ts';
import type { MachineSummary } from '../../messages/executor-messages.ts';
import type { ActorKey } from '../../messages/operations.ts';
import type { ShardClock } from '../clock.ts';
import type { ExecutorLink } from '../executors/executors.ts';
import type { Directory } from '../state/directory.ts';
import type { ManagedActor } from '../state/managed-actor.ts';
import type { ActorRecords } from '../storage/actor-records.ts';
import type { MachineRecords } from '../storage/machine-records.ts';
import type { Reads } from '../storage/reads.ts';
import type { Transaction } from '../storage/transaction.ts';
import type { Loads } from './loads.ts';
import type { Runner } from './runner.ts';
import type { StrandedActors } from './stranded-actors.ts';

/** This limit is lower than the one for wake-ups, so that due timers go first. */
const LOADING_BYTES_MAX = 1024 * 1024;
/** The number of actors between two records of the progress. */
const RELOADS_PER_PAGE = 256;
const COUNTS_PER_TURN = 2000;

/** Background work that yields to wait for the shard's next turn. */
type Work<Result = void> = Generator<void, Result, void>;

export interface DeploysOptions {
  readonly directory: Directory;
  readonly loads: Loads;
  readonly runner: Runner;
  readonly records: ActorRecords;
  readonly machines: MachineRecords;
  readonly stranded: StrandedActors;
  readonly reads: Reads;
  readonly transaction: Transaction;
  readonly clock: ShardClock;
  /** Names the shard in warnings. Undefined if the system has only one. */
  readonly place: string | undefined;
}

/**
 * Compares the executors' machines with those that ran before, and acts on the difference in the background.
 * It warns about actors whose machine is missing, tries stranded actors again, and loads each actor of a
 * changed machine once, so that the change takes effect without an event.
 */
export class Deploys {
  readonly #options: DeploysOptions;
  #hasBegun = false;
  #work: Work | undefined;

  constructor(options: DeploysOptions) {
    this.#options = options;
  }

  /**
   * Asks a new executor for its machines. This must be its first task, so that a version is recorded no later
   * than the first snapshot of that version.
   */
  introduce(link: ExecutorLink): void {
    link.tasks.push({ kind: 'describe', histories: this.#options.machines.histories });
  }

  noteMachines(summaries: readonly MachineSummary[]): void {
    const changed = summaries.filter((summary) => this.#options.machines.noteDeployed(summary));
    if (this.#hasBegun && changed.length === 0) return;
    this.#hasBegun = true;
    this.#work = this.#applyDeploy(new Set(summaries.map(({ machine }) => machine)));
  }

  /** Continues the background work. Called on every turn. */
  advance(): void {
    if (this.#work?.next().done) this.#work = undefined;
  }

  *#applyDeploy(exported: ReadonlySet<string>): Work {
    for (const machine of yield* this.#read(() => this.#options.records.machines(), 1))
      if (!exported.has(machine)) yield* this.#warnOfMissing(machine);
    for (const machine of exported) yield* this.#retryStranded(machine);
    for (const machine of exported) yield* this.#reload(machine);
  }

  *#warnOfMissing(machine: string): Work {
    const { transaction, place } = this.#options;
    let count = 0;
    for (let after: string | undefined; ; yield* this.#nextTurn()) {
      const ids = yield* this.#ids(TABLES.actor, machine, after, COUNTS_PER_TURN);
      count += ids.length;
      after = ids.at(-1);
      if (ids.length < COUNTS_PER_TURN) break;
    }
    if (count > 0) transaction.warn(new MachineMissingError(machine, count, place));
  }

  /** Runs at every start, because a fingerprint does not reveal a corrected migration or codec. */
  *#retryStranded(machine: string): Work {
    const { stranded } = this.#options;
    for (let after: string | undefined; ; ) {
      const ids = yield* this.#ids(TABLES.stranded, machine, after, RELOADS_PER_PAGE);
      if (ids.length === 0) return;
      yield* this.#load(machine, ids, (key, actor) => {
        if (actor?.state !== 'unreadable') stranded.remove(key);
      });
      after = ids.at(-1);
    }
  }

  *#reload(machine: string): Work {
    const { machines } = this.#options;
    for (let reload = machines.reloadOf(machine); reload !== undefined; ) {
      const ids = yield* this.#ids(TABLES.actor, machine, reload.afterId, RELOADS_PER_PAGE);
      if (ids.length > 0) yield* this.#load(machine, ids);
      reload = ids.length < RELOADS_PER_PAGE ? undefined : { afterId: ids.at(-1)! };
      machines.noteReloaded(machine, reload);
      if (reload !== undefined) yield* this.#untilDurable();
    }
  }

  /** Loads actors a few at a time, and calls `loaded` for each as soon as its load has ended. */
  *#load(
    machine: string,
    ids: readonly string[],
    loaded?: (key: ActorKey, actor: ManagedActor | undefined) => void,
  ): Work {
    const { directory, runner, loads } = this.#options;
    const loading = new Set<ManagedActor>();
    const settle = (actor: ManagedActor): void => {
      // An actor is also in this state if its executor crashed while loading it.
      if (actor.state === 'evicted') runner.advance(actor);
      if (actor.state === 'loading' || actor.isUnparking) return;
      loading.delete(actor);
      loaded?.(actor.key, actor);
    };
    for (const [position, id] of ids.entries()) {
      while (
        (loading.size > 0 && loads.bytes >= LOADING_BYTES_MAX) ||
        !this.#canFind(machine, ids, position)
      ) {
        yield;
        loading.forEach(settle);
      }
      const actor = directory.find([machine, id]);
      if (actor === undefined) {
        loaded?.([machine, id], undefined);
        continue;
      }
      loading.add(actor);
      settle(actor);
    }
    if (loading.size === 0) yield* this.#nextTurn();
    while (loading.size > 0) {
      yield;
      loading.forEach(settle);
    }
  }

  /** If the records of an actor must be loaded, those of the following actors share that load. */
  #canFind(machine: string, ids: readonly string[], position: number): boolean {
    const { directory, reads } = this.#options;
    if (directory.canFind([machine, ids[position]!])) return true;
    if (!reads.isLoading) for (const id of ids.slice(position + 1)) directory.canFind([machine, id]);
    return false;
  }

  #ids(table: string, machine: string, after: string | undefined, countMax: number): Work<string[]> {
    return this.#read(() => this.#options.records.ids(table, machine, after, countMax), countMax + 1);
  }

  *#read<Value>(read: () => Value, countMax: number): Work<Value> {
    while (!this.#options.reads.isReady(read, countMax)) yield;
    return read();
  }

  /** Keeps the reload from outrunning the disk, which the writes of all other actors would then wait for. */
  *#untilDurable(): Work {
    let isDurable = false;
    this.#options.transaction.afterDurable(() => {
      isDurable = true;
    });
    while (!isDurable) yield;
  }

  *#nextTurn(): Work {
    this.#options.clock.requestTurn();
    yield;
  }
}
