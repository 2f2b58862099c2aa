import type { WorkerEnd } from '../../../../actors/core/worker.ts';
import { TABLES } from '../../data/records.ts';
import { type ActorKey, machineOf, uniqueName } from '../../messages/addresses.ts';
import { type IndexedReport, type MachineSummary, NO_ENTRY } from '../../messages/executor-messages.ts';
import type { SearchState } from '../../messages/inquiries.ts';
import { type IndexedValues, NO_ATTRIBUTES, type Term, unindexedTermOf } from '../../messages/terms.ts';
import type { Executors } from '../executors/executors.ts';
import type { Probation } from '../probation/probation.ts';
import type { ActorRows } from '../state/actor-rows.ts';
import type { Background, Work } from '../state/background.ts';
import type { Directory } from '../state/directory.ts';
import { holdersOf } from '../state/index-search.ts';
import type { ManagedActor } from '../state/managed-actor.ts';
import type { ActorRecords } from '../storage/actor-records.ts';
import { type MachineRecords, searchStateOf } from '../storage/machine-records.ts';
import type { Reads } from '../storage/reads.ts';

/** The number of actors between two records of the progress. */
const ACTORS_PER_PAGE = 256;
/** Limits the snapshots that are on their way to executors. */
const BATCH_BYTES_MAX = 1024 * 1024;
/** A transaction ends after about this many terms, because a large one delays all other actors. */
const TERMS_PER_COMMIT = 4096;
/** After this many actors of a machine have ended their thread, the others count as unreadable without a try. */
const CULPRITS_MAX = 3;

/** The computation of one actor's attributes from its stored snapshot. */
interface Job {
  readonly key: ActorKey;
  readonly incarnation: string;
  readonly snapshot: Uint8Array | undefined;
  readonly checksQueues?: boolean;
  /** Undefined unless an executor has computed them. */
  values: IndexedValues | undefined;
}

interface ReindexOptions {
  readonly background: Background;
  readonly directory: Directory;
  readonly executors: Executors;
  readonly probation: Probation | undefined;
  readonly machines: MachineRecords;
  readonly records: ActorRecords;
  readonly rows: ActorRows;
  readonly reads: Reads;
}

/**
 * Keeps the attributes in the index current. A loaded actor reports its own. When the function of a machine changes,
 * a pass in the background has executors compute those of all other actors, without loading them. A similar pass
 * fills the table of actors, because the index has only the hashes of attributes.
 */
export class Reindex {
  readonly #options: ReindexOptions;
  /** By the name of the actor. A report of the actor itself is more recent, and removes its job. */
  readonly #jobs = new Map<string, Job>();
  /** The jobs that executors are working on, by the activation number of their task. */
  readonly #sent = new Map<number, Job>();
  readonly #culprits = new Map<string, number>();
  #work: Work | undefined;
  #hasBegun = false;

  constructor(options: ReindexOptions) {
    this.#options = options;
  }

  /** Returns whether the index has the attributes of all actors of a machine. */
  stateOf(machine: string): SearchState {
    return searchStateOf(this.#options.machines.attributesOf(machine));
  }

  /** Compares the functions of an executor with those that have filled the index. Returns true if it has discarded all jobs. */
  noteMachines(summaries: readonly MachineSummary[]): boolean {
    const { machines } = this.#options;
    const changed = summaries.filter((summary) => machines.noteAttributes(summary));
    if (this.#hasBegun && changed.length === 0) return false;
    this.#hasBegun = true;
    this.#jobs.clear();
    this.#sent.clear();
    this.#work = this.#run(
      summaries.map(({ machine }) => machine).filter((name) => machines.attributesOf(name)),
    );
    return true;
  }

  /**
   * Finds out whether the snapshots of failed or paused actors fit the code. Such an actor must not be loaded, but an
   * executor returns no terms for a snapshot that it cannot read.
   */
  *checkHalted(
    machine: string,
    ids: readonly string[],
    checked: (key: ActorKey, fits: boolean) => void,
  ): Work {
    const { background, directory } = this.#options;
    for (let next = 0; next < ids.length;) {
      const first = next;
      const jobs: Job[] = [];
      for (let bytes = 0; next < ids.length && bytes < BATCH_BYTES_MAX; next++) {
        while (!background.canFind(machine, ids, next)) yield;
        const key: ActorKey = [machine, ids[next]!];
        const { incarnation = '', snapshot } = directory.recordOf(key) ?? {};
        jobs.push({
          key,
          incarnation,
          snapshot: snapshot?.bytes,
          checksQueues: true,
          values: snapshot ? undefined : NO_ATTRIBUTES,
        });
        this.#send(jobs.at(-1)!);
        bytes += jobs.at(-1)!.snapshot?.byteLength ?? 0;
      }
      while ([...this.#sent.values()].some((job) => jobs.includes(job))) yield;
      for (const [offset, { key, incarnation, values }] of jobs.entries()) {
        while (!background.canFind(machine, ids, first + offset)) yield;
        const record = directory.recordOf(key);
        if (record?.incarnation === incarnation && (record.error !== undefined || record.isPaused))
          checked(key, values !== undefined);
      }
    }
  }

  /** Applies the terms that an actor has reported with its state. */
  noteTerms({ key, name, summary }: ManagedActor, terms: readonly Term[], json: string | undefined): void {
    this.#jobs.delete(name);
    this.#options.rows.note(key, summary, json);
    this.#options.directory.setTerms(key, terms);
  }

  noteIndexed({ activation, terms, json }: IndexedReport): void {
    const job = this.#sent.get(activation);
    if (job !== undefined) job.values = terms && { terms, json: json! };
    this.#sent.delete(activation);
  }

  /** Repeats the unfinished jobs, because an executor has lost its tasks. The job that has ended a thread is given up. */
  interrupt(end?: WorkerEnd): void {
    const culprit = end && this.#sent.get(end.owner);
    if (culprit !== undefined) {
      const machine = machineOf(culprit.key);
      this.#culprits.set(machine, (this.#culprits.get(machine) ?? 0) + 1);
    }
    const jobs = [...this.#sent.values()];
    this.#sent.clear();
    for (const job of jobs) if (job !== culprit) this.#send(job);
  }

  /** Continues the background work. Called on every turn. */
  advance(): void {
    if (this.#work?.next().done) this.#work = undefined;
    const epoch = this.#options.rows.unfilledEpoch;
    if (epoch === undefined || this.#work !== undefined || !this.#hasBegun) return;
    this.#work = this.#fill(epoch);
    this.#work.next();
  }

  *#run(names: readonly string[]): Work {
    const { machines } = this.#options;
    const complete = names.filter((machine) => machines.attributesOf(machine)!.pass === undefined);
    for (const machine of names) yield* this.#pass(machine);
    for (const machine of complete) yield* this.#retryUnindexed(machine);
  }

  *#pass(machine: string): Work {
    const { background, machines, records } = this.#options;
    let { pass } = machines.attributesOf(machine)!;
    if (pass === undefined) return;
    // The pass finds only the actors that are on disk.
    yield* background.untilDurable();
    records.settle();
    while (pass !== undefined) {
      const ids: string[] = yield* background.ids(TABLES.actor, machine, pass.afterId, ACTORS_PER_PAGE);
      yield* this.#index(machine, ids);
      pass = ids.length < ACTORS_PER_PAGE ? undefined : { afterId: ids.at(-1)! };
      machines.noteReindexed(machine, pass);
    }
  }

  /** Writes the rows of the actors that exist now. All later changes write their own. */
  *#fill(epoch: number): Work {
    const { background, records, rows } = this.#options;
    yield* background.untilDurable();
    records.settle();
    for (const machine of yield* background.read(() => records.machines(), 1))
      for (let after: string | undefined; rows.unfilledEpoch === epoch;) {
        const ids: string[] = yield* background.ids(TABLES.actor, machine, after, ACTORS_PER_PAGE);
        yield* this.#index(machine, ids, true);
        if (ids.length < ACTORS_PER_PAGE) break;
        after = ids.at(-1);
      }
    if (rows.unfilledEpoch === epoch) rows.noteFilled(epoch);
  }

  /** Runs at every start, because a signature does not reveal a corrected migration, codec or imported function. */
  *#retryUnindexed(machine: string): Work {
    const { background, reads } = this.#options;
    for (let from: string | undefined = ''; from !== undefined;) {
      const start: string = from;
      const read = () =>
        holdersOf(reads.journal, machine, unindexedTermOf(machine), start, ACTORS_PER_PAGE + 1);
      const holders = yield* background.read(read, ACTORS_PER_PAGE + 1);
      yield* this.#index(
        machine,
        holders.slice(0, ACTORS_PER_PAGE).map(({ id }) => id),
      );
      from = holders[ACTORS_PER_PAGE]?.position;
    }
  }

  /** Returns when the terms of the actors are durable, so that a query finds them in the journal. */
  *#index(machine: string, ids: readonly string[], isForRows = false): Work {
    const { background } = this.#options;
    for (let next = 0; next < ids.length;) {
      const first = next;
      for (let bytes = 0; next < ids.length && bytes < BATCH_BYTES_MAX; next++) {
        while (!background.canFind(machine, ids, next)) yield;
        bytes += this.#begin([machine, ids[next]!], isForRows);
      }
      while (this.#sent.size > 0) yield;
      for (let position = first; position < next; yield* background.untilDurable())
        for (let terms = 0; position < next && terms < TERMS_PER_COMMIT; position++) {
          while (!background.canFind(machine, ids, position)) yield;
          terms += this.#finish([machine, ids[position]!], isForRows);
        }
    }
  }

  /** Creates the job of an actor that needs one, and returns the size of its snapshot. */
  #begin(key: ActorKey, isForRows: boolean): number {
    const { directory, machines } = this.#options;
    const hasFunction = machines.attributesOf(machineOf(key))?.signature !== undefined;
    const hasReported = hasFunction && directory.inMemory(key)?.state === 'running';
    if (hasReported && !isForRows) return 0;
    const record = directory.recordOf(key);
    if (record === undefined) return 0;
    const snapshot = hasFunction ? record.snapshot?.bytes : undefined;
    const job: Job = {
      key,
      incarnation: record.incarnation,
      snapshot,
      values: snapshot ? undefined : NO_ATTRIBUTES,
    };
    this.#jobs.set(uniqueName(key), job);
    this.#send(job);
    return snapshot?.byteLength ?? 0;
  }

  #send(job: Job): void {
    const { executors, probation } = this.#options;
    const { key, snapshot, checksQueues } = job;
    if (snapshot === undefined || (this.#culprits.get(machineOf(key)) ?? 0) >= CULPRITS_MAX) return;
    const activation = executors.nextActivation();
    this.#sent.set(activation, job);
    const start = (): void =>
      executors.assign(key, { kind: 'index', activation, sequence: NO_ENTRY, key, snapshot, checksQueues });
    const isPending = (): boolean => this.#sent.has(activation);
    if (probation === undefined) start();
    else probation.admitRead(key, { start, isPending, giveUp: () => this.#sent.delete(activation) });
  }

  /** Stores the result of an actor's job, and returns the number of terms that this may have changed. */
  #finish(key: ActorKey, isForRows: boolean): number {
    const { directory, rows } = this.#options;
    const job = this.#jobs.get(uniqueName(key));
    this.#jobs.delete(uniqueName(key));
    if (job === undefined || directory.recordOf(key)?.incarnation !== job.incarnation) return 0;
    const summary = directory.summaryOf(key);
    if (summary !== undefined) rows.note(key, summary, job.values?.json);
    const earlier = summary?.terms ?? [];
    if (isForRows) return earlier.length;
    const terms = job.values?.terms ?? [...new Set(earlier).add(unindexedTermOf(machineOf(key)))].sort();
    directory.setTerms(key, terms);
    return earlier.length + terms.length;
  }
}
