import type { LeasedWorker, WorkerPool } from '../../../../actors/core/worker.ts';
import type { Cancel } from '../../../../actors/core/world.ts';
import type { JournalView } from '../../../../actors/storage/journal.ts';
import { put, readValue, TABLES, type Writes } from '../../data/records.ts';
import { MachinesDifferError } from '../../logic/errors.ts';
import type { ExecutorStatus } from '../../messages/client-messages.ts';
import type { MachineSummary } from '../../messages/executor-messages.ts';
import type { Encoded, Format } from '../../messages/format.ts';
import { formatOf, PLAIN, tupleOf } from '../../messages/format.ts';
import type { QueueList } from '../../messages/queues.ts';
import type { ShardClock } from '../clock.ts';
import type { Transaction } from '../storage/transaction.ts';
import { Drain } from './drain.ts';
import type { ExecutorLink, Executors, Partition } from './executors.ts';
import { planMoves } from './partition-plan.ts';

/**
 * After a failover, a partition waits this long for its previous executor. Otherwise the first executor to
 * arrive would start all actors, only to lose most of them to the others.
 */
const GATHER_MS = 250;
/** A crashed executor keeps its partitions if its replacement loads within this time. */
const RESTART_MS_MAX = 5000;

/** The executor that a partition was last assigned to. */
export type Owner = Pick<LeasedWorker, 'node' | 'index' | 'epoch'> | undefined;

/** The version and fingerprint of each machine, and the limits of the queues, by export name. */
type Code = ReadonlyMap<string, string>;

/** An executor on any member. */
interface Member {
  readonly worker: LeasedWorker;
  readonly link: ExecutorLink;
  /** Undefined until the executor has loaded, and while it takes too long to restart. */
  code: Code | undefined;
  hasWarned: boolean;
  isLeaving: boolean;
  /** Set while a follower's executor is leaving. The shard itself drains those of the leader. */
  drain?: Drain;
  isDrained: boolean;
  cancelRestartLimit: Cancel | undefined;
}

interface Assignment {
  readonly member: Member;
  /** Whether the member has been asked to stop the actors of the partition. */
  isReleasing: boolean;
}

interface BalancerOptions {
  readonly executors: Executors;
  readonly transaction: Transaction;
  readonly clock: ShardClock;
  readonly pool: WorkerPool;
  readonly journal: JournalView;
  /** Runs a callback in a turn of the shard. */
  defer(run: () => void): void;
  /** Asks an executor for its machines. */
  introduce(link: ExecutorLink): void;
  /** Reloads the actors of partitions whose executor has stopped them or is gone. */
  interrupt(partitions: ReadonlySet<Partition>): void;
  /** Called before `interrupt` if the lease has ended without a drain, as when the executor's process has died. */
  died(partitions: ReadonlySet<Partition>): void;
  /** Called when an executor is gone. */
  left(link: ExecutorLink): void;
  /** Returns false once the shard stops the actors of all executors, after which no partition moves. */
  isServing(): boolean;
}

/**
 * Spreads the partitions of a replicated shard over the executors of all members.
 *
 * A partition has at most one executor. It moves only after that executor has released it or its lease has ended,
 * and it runs again once the log has the new assignment. Until then, its tasks are held.
 *
 * Only executors with the same machines as the leader get partitions. During a rolling deploy, a snapshot would
 * otherwise move from a newer version to an older one, which may be unable to read it.
 */
export class Balancer {
  readonly #options: BalancerOptions;
  readonly #members = new Map<ExecutorLink, Member>();
  readonly #assignments: (Assignment | undefined)[];
  readonly #stored: Owner[];
  #leaderCode: Code | undefined;
  #isGathering: boolean;
  #isPlanDue = false;
  #isStoreDue = false;

  constructor(options: BalancerOptions) {
    const { pool, journal, executors, clock, defer } = options;
    this.#options = options;
    const stored = readValue(journal.get([TABLES.partitions]), OWNERS) ?? [];
    this.#stored = executors.partitions.map(({ number }) => stored[number]);
    this.#assignments = executors.partitions.map(() => undefined);
    this.#isGathering = stored.length > 0;
    clock.after(GATHER_MS, () => {
      this.#isGathering = false;
      this.#isPlanDue = true;
    });
    pool.listen({
      joined: (worker) => defer(() => this.#add(worker)),
      leaving: (worker, drainMs = 0) => defer(() => this.#noteLeaving(this.#memberOf(worker), drainMs)),
      left: (worker) => defer(() => this.#remove(this.#memberOf(worker))),
    });
  }

  get status(): ExecutorStatus[] {
    return this.#sorted().map((member) => ({
      node: Number(member.worker.node),
      thread: member.worker.index,
      state: this.#stateOf(member),
      partitions: this.#options.executors.partitions.filter(({ link }) => link === member.link).length,
    }));
  }

  /** Handles the description of an executor's machines. Returns whether that executor runs on the leader. */
  noteMachines(link: ExecutorLink, machines: readonly MachineSummary[], queues: QueueList): boolean {
    const member = this.#members.get(link)!;
    member.cancelRestartLimit?.();
    const codes = new Map(machines.map(({ machine, ...code }) => [machine, JSON.stringify(code)]));
    member.code = queues.length === 0 ? codes : codes.set('queues', JSON.stringify(queues));
    if (member.worker.isLocal) this.#leaderCode = member.code;
    if (this.#differences(member)?.length !== 0) this.#takeBack(member);
    link.isPaused = false;
    this.#isPlanDue = true;
    return member.worker.isLocal;
  }

  noteReleased(numbers: readonly number[]): void {
    this.#free(numbers);
  }

  /** Handles the crash of an executor. Its tasks wait until the machines of its replacement are known. */
  noteEnded(link: ExecutorLink): void {
    const member = this.#members.get(link)!;
    if (member.drain?.isSettling === false) {
      this.noteDrained(link);
      return;
    }
    this.#describe(link);
    this.#free(this.#numbersOf(member).filter((number) => this.#assignments[number]!.isReleasing));
    member.cancelRestartLimit?.();
    member.cancelRestartLimit = this.#options.clock.after(RESTART_MS_MAX, () => {
      member.code = undefined;
      this.#isPlanDue = true;
    });
  }

  noteSettled(link: ExecutorLink): void {
    this.#members.get(link)?.drain?.noteSettled(link);
  }

  /** Ends the lease of a leaving executor, which frees its partitions. */
  noteDrained(link: ExecutorLink): void {
    const member = this.#members.get(link);
    if (member === undefined) return;
    member.isDrained = true;
    if (member.isLeaving) member.worker.release();
  }

  /** Starts the moves that are due. Called on every turn. */
  advance(): void {
    if (!this.#isPlanDue) return;
    const members = this.#sorted();
    const eligible = members.filter((member) => this.#isEligible(member));
    for (const member of members)
      if (member.link.isPaused && !eligible.includes(member)) this.#takeBack(member);
    for (const member of members) this.#warnOfDifferences(member);
    this.#isPlanDue = false;
    const previousOwner = (number: number): Member | undefined => {
      const { node, index } = this.#stored[number] ?? {};
      return eligible.find(({ worker }) => worker.node === node && worker.index === index);
    };
    if (this.#isGathering) {
      for (const [number, assignment] of this.#assignments.entries()) {
        const member = assignment === undefined ? previousOwner(number) : undefined;
        if (member !== undefined) this.#assign(number, member);
      }
      return;
    }
    const owners = this.#assignments.map((assignment) => {
      if (assignment === undefined) return 'free';
      // A leaving executor keeps its partitions until it has drained.
      return assignment.isReleasing || assignment.member.isLeaving ? 'releasing' : assignment.member;
    });
    const { assignments, releases } = planMoves(owners, eligible, previousOwner);
    for (const { partition, executor } of assignments) this.#assign(partition, executor);
    for (const member of members) {
      const numbers = releases
        .filter(({ executor }) => executor === member)
        .map(({ partition }) => partition);
      if (numbers.length > 0) this.#release(member, numbers);
    }
  }

  collect(writes: Writes): void {
    if (this.#isStoreDue) writes?.push(put([TABLES.partitions], this.#stored, OWNERS));
    this.#isStoreDue = false;
  }

  #add(worker: LeasedWorker): void {
    const link = this.#options.executors.connect(worker, worker.epoch, worker.node);
    const isDrained = !this.#options.isServing();
    this.#members.set(link, {
      worker,
      link,
      code: undefined,
      hasWarned: false,
      isLeaving: false,
      isDrained,
      cancelRestartLimit: undefined,
    });
    if (!isDrained) this.#describe(link);
  }

  #noteLeaving(member: Member, drainMs: number): void {
    const { executors, clock } = this.#options;
    const { worker, link } = member;
    member.isLeaving = true;
    if (member.isDrained) worker.release();
    else if (member.drain !== undefined) member.drain.updateLimit(clock.now() + worker.graceMs / 2);
    else if (!worker.isLocal)
      member.drain = new Drain([link], {
        executors,
        clock,
        graceMs: worker.graceMs,
        drainMs,
        hasCallers: true,
      });
    this.#isPlanDue = true;
  }

  #remove(member: Member): void {
    member.cancelRestartLimit?.();
    member.drain?.noteDrained(member.link);
    this.#members.delete(member.link);
    const { executors, died } = this.#options;
    const lost = executors.partitions.filter(({ link }) => link === member.link);
    if (lost.length > 0 && !member.isDrained) died(new Set(lost));
    executors.disconnect(member.link);
    this.#takeBack(member);
    this.#options.left(member.link);
  }

  #describe(link: ExecutorLink): void {
    this.#options.introduce(link);
    this.#options.executors.sendTo(link);
    link.isPaused = true;
  }

  #assign(number: number, member: Member): void {
    const { executors, transaction } = this.#options;
    const { node, index, epoch } = member.worker;
    const assignment: Assignment = { member, isReleasing: false };
    this.#assignments[number] = assignment;
    this.#stored[number] = { node, index, epoch };
    this.#isStoreDue = true;
    transaction.afterDurable(() => {
      if (this.#assignments[number] === assignment && !assignment.isReleasing && this.#options.isServing())
        executors.route(number, member.link);
    });
  }

  #release({ link }: Member, numbers: readonly number[]): void {
    const { executors } = this.#options;
    for (const number of numbers) {
      this.#assignments[number]!.isReleasing = true;
      executors.route(number, undefined);
    }
    link.tasks.push({ kind: 'release', count: executors.partitions.length, partitions: numbers });
  }

  /** Frees the partitions of an executor that is known to run none of their actors. */
  #takeBack(member: Member): void {
    member.link.tasks = [];
    this.#free(this.#numbersOf(member));
  }

  #free(numbers: readonly number[]): void {
    const { executors, interrupt } = this.#options;
    this.#isPlanDue = true;
    if (numbers.length === 0 || !this.#options.isServing()) return;
    for (const number of numbers) {
      this.#assignments[number] = undefined;
      executors.reset(number);
    }
    interrupt(new Set(numbers.map((number) => executors.partitions[number]!)));
  }

  #isEligible(member: Member): boolean {
    return this.#differences(member)?.length === 0 && !member.isLeaving;
  }

  /** Returns the machines in which an executor differs from the leader, or undefined if that is not known yet. */
  #differences({ code }: Member): string[] | undefined {
    const leaderCode = this.#leaderCode;
    if (code === undefined || leaderCode === undefined) return undefined;
    const names = new Set([...code.keys(), ...leaderCode.keys()]);
    return [...names].filter((name) => code.get(name) !== leaderCode.get(name));
  }

  #warnOfDifferences(member: Member): void {
    const machines = this.#differences(member) ?? [];
    // The threads of a node share their code, so one warning is enough.
    if (machines.length === 0 || member.hasWarned || member.worker.index > 0) return;
    member.hasWarned = true;
    this.#options.transaction.warn(new MachinesDifferError(member.worker.node, machines));
  }

  #stateOf(member: Member): ExecutorStatus['state'] {
    const differences = this.#differences(member);
    if (member.isLeaving) return 'leaving';
    if (member.link.isPaused || differences === undefined) return 'starting';
    return differences.length === 0 ? 'running' : 'mismatched';
  }

  #numbersOf(member: Member): number[] {
    return this.#assignments.flatMap((assignment, number) => (assignment?.member === member ? [number] : []));
  }

  #memberOf(worker: LeasedWorker): Member {
    return [...this.#members.values()].find((member) => member.worker === worker)!;
  }

  #sorted(): Member[] {
    return [...this.#members.values()].sort(
      ({ worker: a }, { worker: b }) => Number(a.node) - Number(b.node) || a.index - b.index,
    );
  }
}

const OWNER = tupleOf<NonNullable<Owner>>({ node: PLAIN, index: PLAIN, epoch: PLAIN });

/** The record of the `partitions` table. */
export const OWNERS: Format<readonly Owner[]> = formatOf<
  readonly Owner[],
  readonly (Encoded<NonNullable<Owner>> | undefined)[]
>(
  (owners) => owners.map((owner) => owner && OWNER.encode(owner)),
  (data) => data.map((owner) => owner && OWNER.decode(owner)),
);
