import { TABLES } from '../../data/records.ts';
import { MachineMissingError } from '../../logic/errors.ts';
import { ScheduleBlockedError } from '../../logic/schedules/errors.ts';
import { type ActorKey, idOf } from '../../messages/addresses.ts';
import type { MachineSummary } from '../../messages/executor-messages.ts';
import type { QueueList } from '../../messages/queues.ts';
import { SCHEDULE_MACHINE } from '../../messages/schedules.ts';
import type { Loads } from '../activations/loads.ts';
import type { Durability } from '../durability.ts';
import type { ExecutorLink, Executors } from '../executors/executors.ts';
import type { Runner } from '../lifecycle/runner.ts';
import type { Background, Work } from '../state/background.ts';
import type { Directory } from '../state/directory.ts';
import type { ManagedActor } from '../state/managed-actor.ts';
import type { ActorRecords } from '../storage/actor-records.ts';
import type { MachineRecords } from '../storage/machine-records.ts';
import type { Transaction } from '../storage/transaction.ts';
import type { ScheduleWatch } from '../supervision/schedule-watch.ts';
import type { StrandedActors } from '../supervision/stranded-actors.ts';
import type { Reindex } from './reindex.ts';

/** The number of actors between two records of the progress. */
const RELOADS_PER_PAGE = 256;
const COUNTS_PER_TURN = 2000;

interface DeploysOptions {
  readonly directory: Directory;
  readonly executors: Executors;
  readonly loads: Loads;
  readonly runner: Runner;
  readonly records: ActorRecords;
  readonly machines: MachineRecords;
  readonly stranded: StrandedActors;
  readonly reindex: Reindex;
  readonly schedules: ScheduleWatch;
  readonly background: Background;
  readonly transaction: Transaction;
  readonly durability: Durability;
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
  readonly #background: Background;
  /** The machines of the deployed code, by name. Undefined until an executor has described them. */
  #deployed: ReadonlyMap<string, MachineSummary> | undefined;
  #work: Work | undefined;
  #isSettled = true;
  /** An in-memory shard has no earlier code to compare with, so it asks for the machines only on demand. */
  #isWanted: boolean;

  constructor(options: DeploysOptions) {
    this.#options = options;
    this.#background = options.background;
    this.#isWanted = options.durability.stores;
  }

  get deployed(): ReadonlyMap<string, MachineSummary> | undefined {
    return this.#deployed;
  }

  /** The machines that have run on this shard, and that the deployed code lacks. */
  get removed(): string[] {
    const names = this.#options.machines.histories.map(({ machine }) => machine);
    return names.filter((machine) => this.#deployed?.has(machine) === false);
  }

  /** Returns whether the journal has the marks of all actors that the deployed code has stranded. If not, ask again. */
  hasFoundStranded(): boolean {
    if (this.#work === undefined && !this.#isSettled)
      this.#options.transaction.afterDurable(() => {
        this.#isSettled = this.#work === undefined;
      });
    return this.#isSettled;
  }

  /**
   * Asks a new executor for its machines. This must be its first task, so that a version is recorded no later
   * than the first snapshot of that version.
   */
  introduce(link: ExecutorLink): void {
    if (this.#isWanted) link.tasks.push({ kind: 'describe', histories: this.#options.machines.histories });
  }

  /** Ensures that {@link deployed} becomes known. */
  request(): void {
    if (this.#isWanted) return;
    this.#isWanted = true;
    for (const link of this.#options.executors.links) this.introduce(link);
  }

  noteMachines(summaries: readonly MachineSummary[], queues: QueueList): void {
    const { machines, reindex, durability } = this.#options;
    const isFirst = this.#deployed === undefined;
    this.#deployed = new Map(summaries.map((summary) => [summary.machine, summary]));
    if (!durability.stores) return;
    const changed = summaries.filter((summary) => machines.noteDeployed(summary));
    const names = queues.map(([name]) => name);
    changed.push(...summaries.filter(({ machine }) => machines.noteQueues(machine, names)));
    const hasLostJobs = reindex.noteMachines(summaries);
    if (isFirst || changed.length > 0 || hasLostJobs) this.#repeat();
  }

  /** Starts the background work from its beginning, which includes trying the stranded actors again. */
  #repeat(): void {
    if (this.#deployed === undefined) return;
    this.#isSettled = false;
    this.#work = this.#applyDeploy(new Set(this.#deployed.keys()));
  }

  /** Continues the background work. Called on every turn. */
  advance(): void {
    if (this.#work?.next().done) this.#work = undefined;
    this.#options.reindex.advance();
  }

  *#applyDeploy(exported: ReadonlySet<string>): Work {
    for (const machine of yield* this.#background.read(() => this.#options.records.machines(), 1))
      if (machine === SCHEDULE_MACHINE) yield* this.#checkSchedules();
      else if (!exported.has(machine)) yield* this.#warnOfMissing(machine);
    for (const machine of exported) yield* this.#retryStranded(machine);
    for (const machine of exported) yield* this.#reload(machine);
  }

  /** Warns of one schedule for each removed machine, because its next occurrence may be weeks away. */
  *#checkSchedules(): Work {
    const { schedules, transaction } = this.#options;
    // Older data may have stranded schedules.
    yield* this.#retryStranded(SCHEDULE_MACHINE);
    const removed = new Set(this.removed);
    yield* schedules.readStored((id, { definition: { machine } }) => {
      if (removed.delete(machine)) transaction.warn(ScheduleBlockedError.ofMachine(id, machine));
    });
  }

  *#warnOfMissing(machine: string): Work {
    const { transaction, place } = this.#options;
    let count = 0;
    for (let after: string | undefined; ; yield* this.#background.nextTurn()) {
      const ids = yield* this.#background.ids(TABLES.actor, machine, after, COUNTS_PER_TURN);
      count += ids.length;
      after = ids.at(-1);
      if (ids.length < COUNTS_PER_TURN) break;
    }
    if (count > 0) transaction.warn(new MachineMissingError(machine, count, place));
  }

  /** Runs at every start, because a fingerprint does not reveal a corrected migration or codec. */
  *#retryStranded(machine: string): Work {
    const { stranded } = this.#options;
    for (let after: string | undefined; ;) {
      const ids = yield* this.#background.ids(TABLES.stranded, machine, after, RELOADS_PER_PAGE);
      if (ids.length === 0) return;
      yield* this.#load(machine, ids, (key, isStranded) => {
        if (!isStranded) stranded.remove(key);
      });
      after = ids.at(-1);
    }
  }

  *#reload(machine: string): Work {
    const { machines } = this.#options;
    for (let reload = machines.reloadOf(machine); reload !== undefined;) {
      const ids = yield* this.#background.ids(TABLES.actor, machine, reload.afterId, RELOADS_PER_PAGE);
      if (ids.length > 0) yield* this.#load(machine, ids);
      reload = ids.length < RELOADS_PER_PAGE ? undefined : { afterId: ids.at(-1)! };
      machines.noteReloaded(machine, reload);
      if (reload !== undefined) yield* this.#background.untilDurable();
    }
  }

  /** Loads actors a few at a time, and calls `loaded` for each as soon as its load has ended. Failed and paused actors are only checked. */
  *#load(
    machine: string,
    ids: readonly string[],
    loaded?: (key: ActorKey, isStranded: boolean) => void,
  ): Work {
    const { directory, runner, loads, reindex, stranded } = this.#options;
    const halted: string[] = [];
    const loading = new Set<ManagedActor>();
    const settle = (actor: ManagedActor): void => {
      // An actor is also in this state if its executor crashed while loading it.
      if (actor.state === 'evicted') runner.advance(actor);
      if (actor.state === 'loading' || actor.mailbox.isUnparking) return;
      loading.delete(actor);
      if (actor.state === 'failed' || actor.state === 'paused') halted.push(idOf(actor.key));
      else loaded?.(actor.key, actor.state === 'unreadable');
    };
    for (const [position, id] of ids.entries()) {
      while ((loading.size > 0 && loads.isHalfFull) || !this.#background.canFind(machine, ids, position)) {
        yield;
        loading.forEach(settle);
      }
      const actor = directory.find([machine, id]);
      if (actor === undefined) {
        loaded?.([machine, id], false);
        continue;
      }
      loading.add(actor);
      settle(actor);
    }
    if (loading.size === 0) yield* this.#background.nextTurn();
    while (loading.size > 0) {
      yield;
      loading.forEach(settle);
    }
    yield* reindex.checkHalted(machine, halted, (key, fits) => {
      if (!fits) stranded.mark(key);
      loaded?.(key, !fits);
    });
  }
}
