import { loadWorker } from '../../../../actors/core/load-worker.ts';
import type { LeasedWorker, WorkerPool } from '../../../../actors/core/worker.ts';
import type { SimulatedHostOptions } from '../../../../actors/hosts/simulated/index.ts';
import type { Journal, JournalWrite } from '../../../../actors/storage/journal.ts';
import type { ProgramRunOptions } from '../../../../machines/replication/primary/program-run.ts';
import { programRoleOf } from '../../../../machines/replication/primary/replicated-program.ts';
import { readValue, TABLES } from '../../../durable/data/records.ts';
import type { ActorKey } from '../../../durable/messages/addresses.ts';
import { unpackTasks } from '../../../durable/messages/executor-frames.ts';
import { placeAmong } from '../../../durable/messages/placement.ts';
import { ACTORS } from '../../../durable/programs/replicated.ts';
import type { Owner } from '../../../durable/shard/executors/balancer.ts';
import { OWNERS } from '../../../durable/shard/executors/balancer.ts';
import type { SystemOptions } from '../../../tools/simulation/system.ts';
import type { Instrument } from '../../../tools/simulation/watch/instrumented-program.ts';
import type { WatchedWorld } from '../../shared/watched-world.ts';
import type { History } from '../recorder/history.ts';
import { contextIn } from '../worlds/stored-shard.ts';
import {
  checkAssigned,
  checkOverlap,
  checkRepetition,
  checkStoredResult,
  type Delays,
  type Execution,
  type Lease,
  type ShardRun,
} from './invariants.ts';
import { PROBE, type ProbeContext, type ProbeEnvironment, type Stamp } from './probe-machine.ts';

type ObservedWorld = WatchedWorld & { readonly history: History };

/** Follows the leases, the assignments in the log and the work of the executors, and checks them as they happen. */
export class LeaseWatch implements ProbeEnvironment {
  readonly counts = { moves: 0, lostLeases: 0, handovers: 0, lateSteps: 0, checkedResults: 0 };
  /** The running invocations of each probe, oldest first. */
  readonly invocations = new Map<string, Execution[]>();
  /** The latest run of the shard. */
  shardRun: ShardRun | undefined;
  readonly partitions: number;
  readonly #leases = new Map<number, Lease>();
  readonly #actions = new Map<string, Execution>();
  readonly #pausedUntilMs = new Map<string, number>();
  readonly #delays: Delays;
  #world!: ObservedWorld;
  /** The epoch of the executor whose user code is running. */
  #epoch = 0;

  constructor(partitions: number, { faults, world: { clockRates = {} } }: SystemOptions) {
    this.partitions = partitions;
    this.#delays = { faults, clockRates, pausedUntilMs: this.#pausedUntilMs };
  }

  /** Completes the construction, because the world needs {@link instrument} and {@link loadWorker} first. */
  attach(world: ObservedWorld): void {
    const { host } = world;
    const pause = host.pause.bind(host);
    this.#world = world;
    host.pause = (node, ms) => {
      // Ending a pause early does not bring forward the events that it has postponed.
      this.#pausedUntilMs.set(node, Math.max(this.#pausedUntilMs.get(node) ?? 0, host.clock.now() + ms));
      pause(node, ms);
    };
  }

  readonly instrument: Instrument = ({ node, inputs }) => {
    const role = programRoleOf(ACTORS);
    const options: ProgramRunOptions = Reflect.get(inputs, role);
    const program: ProgramRunOptions['program'] = (context) => {
      const shardRun: ShardRun = { node, isRunning: true, committed: new Map() };
      this.shardRun = shardRun;
      this.#watchCommits(context.journal, shardRun);
      const workerPool = this.#watched(context.workerPool!, shardRun);
      const shard = options.program({ ...context, workerPool });
      const stop = (): void => {
        shardRun.isRunning = false;
        // Every lease ends with its run, even if no other leader has been elected yet.
        this.#world.history.noteDisruption();
        shard.stop?.();
      };
      return { ...shard, stop };
    };
    Reflect.set(inputs, role, { ...options, program });
  };

  readonly loadWorker: NonNullable<SimulatedHostOptions['loadWorker']> = async (reference, context) => {
    let epoch = 0;
    const executor = await loadWorker(reference, {
      ...context,
      runAs: (owner, step, run) => {
        this.#epoch = epoch;
        return context.runAs(owner, step, run);
      },
    });
    return {
      ...executor,
      receive: (frame) => {
        const sent = unpackTasks(frame);
        epoch = Math.max(epoch, sent.epoch);
        for (const task of sent.kind === 'tasks' ? sent.tasks : [])
          if (task.kind === 'load') this.#checkAssigned(task.load.key, sent.epoch);
        executor.receive(frame);
      },
    };
  };

  /** Returns the leases that the latest leader holds on a node. */
  leasesOn(node: string): Lease[] {
    return [...this.#leases.values()].filter(
      (lease) => lease.node === node && lease.shardRun === this.shardRun && lease.state === 'open',
    );
  }

  stamp(): Stamp {
    const isLate = this.#leases.get(this.#epoch)!.state !== 'open';
    this.counts.lateSteps += Number(isLate);
    return { epoch: this.#epoch, isLate };
  }

  noteVisit(probe: string, visit: string): void {
    this.#checkAssigned([PROBE, probe], this.#epoch);
    this.noteAction(visit);
  }

  noteAction(entry: string): void {
    const execution = this.#begin();
    const earlier = this.#actions.get(entry);
    if (earlier !== undefined)
      this.#world.violations.runCheck(() => checkRepetition(entry, earlier, execution.lease));
    // What an ended lease runs has no bearing on the executor that has taken over.
    if (execution.lease.state !== 'lost') this.#actions.set(entry, execution);
  }

  noteInvocation(probe: string): () => void {
    const execution = this.#begin();
    this.invocations.set(probe, [...(this.invocations.get(probe) ?? []), execution]);
    return () => this.#end(probe, execution);
  }

  /** Records the crash of one executor, or of all executors of a node. */
  noteCrash(node: string, thread?: number): void {
    const isHit = (lease: Lease): boolean => lease.node === node && (thread ?? lease.thread) === lease.thread;
    if (thread === undefined && this.shardRun?.node === node) this.shardRun.isRunning = false;
    if (thread !== undefined) for (const lease of this.#leases.values()) if (isHit(lease)) lease.crashes += 1;
    for (const [probe, executions] of this.invocations)
      for (const execution of executions) if (isHit(execution.lease)) this.#end(probe, execution);
  }

  #begin(): Execution {
    const lease = this.#leases.get(this.#epoch)!;
    return { lease, crashes: lease.crashes, startMs: this.#world.host.clock.now() };
  }

  #end(probe: string, ended: Execution): void {
    const { host, violations } = this.#world;
    const executions = this.invocations.get(probe)!;
    if (!executions.includes(ended)) return;
    const others = executions.filter((execution) => execution !== ended);
    this.invocations.set(probe, others);
    for (const other of others) {
      // The execution under a lost lease is the stale one, even if it has started later.
      const isStale = (a: Execution, b: Execution): boolean =>
        a.lease.state === b.lease.state ? a.startMs <= b.startMs : a.lease.state === 'lost';
      const [stale, current] = isStale(ended, other) ? [ended, other] : [other, ended];
      violations.runCheck(() => checkOverlap(probe, stale, current, host.clock.now(), this.#delays));
    }
  }

  #checkAssigned(key: ActorKey, epoch: number): void {
    const partition = placeAmong(key, this.partitions);
    this.#world.violations.runCheck(() => checkAssigned(key.join('/'), partition, this.#leases.get(epoch)!));
  }

  #watched(pool: WorkerPool, shardRun: ShardRun): WorkerPool {
    const join = (worker: LeasedWorker): void => {
      const { node, index: thread, epoch } = worker;
      const lease: Lease = { shardRun, node, thread, epoch, state: 'open', crashes: 0, isClosed: false };
      const release = worker.release.bind(worker);
      this.#leases.set(epoch, lease);
      worker.release = () => {
        if (lease.state === 'open') lease.state = 'handedOver';
        release();
      };
    };
    const leave = (lease: Lease): void => {
      if (lease.state === 'open') lease.state = 'lost';
      this.counts[lease.state === 'lost' ? 'lostLeases' : 'handovers'] += 1;
      if (lease.state === 'lost') this.#world.history.noteDisruption();
    };
    return {
      listen: (listener) =>
        pool.listen({
          joined(worker) {
            join(worker);
            listener.joined(worker);
          },
          leaving: (worker) => listener.leaving(worker),
          left: (worker) => {
            leave(this.#leases.get(worker.epoch)!);
            listener.left(worker);
          },
        }),
    };
  }

  #watchCommits(journal: Journal, shardRun: ShardRun): void {
    const commit = journal.commit.bind(journal);
    /** The assignments and the visits of the transactions so far, whether or not they are committed. */
    let assignments = readValue(journal.get([TABLES.partitions]), OWNERS) ?? [];
    const visits = new Map<string, number>();
    const checkResult = (id: string, record: Uint8Array): void => {
      const key: ActorKey = [PROBE, id];
      const read = (bytes: Uint8Array | undefined) => contextIn(key, bytes) as ProbeContext | undefined;
      const before = visits.get(id) ?? read(journal.get([TABLES.actor, ...key]))?.visits ?? 0;
      const { visits: after = 0, stamp } = read(record) ?? {};
      visits.set(id, after);
      if (after === before) return;
      this.counts.checkedResults += 1;
      checkStoredResult(id, stamp!, assignments[placeAmong(key, this.partitions)]?.epoch);
    };
    journal.commit = (writes: readonly JournalWrite[], durable) => {
      const before = assignments;
      let after = before;
      for (const write of writes) {
        if (!('key' in write) || write.value === undefined) continue;
        const { key, value } = write;
        if (key[0] === TABLES.partitions) after = readValue(value, OWNERS)!;
        else if (key[0] === TABLES.actor && key[1] === PROBE)
          this.#world.violations.runCheck(() => checkResult(String(key[2]), value));
      }
      assignments = after;
      commit(writes, () => {
        if (after !== before) this.#noteCommitted(shardRun, before, after);
        durable();
      });
    };
  }

  #noteCommitted({ committed }: ShardRun, before: readonly Owner[], after: readonly Owner[]): void {
    const { history } = this.#world;
    for (const [partition, assignment] of after.entries()) {
      if (!assignment) continue;
      const { node, index: thread, epoch } = assignment;
      const earlier = before[partition];
      if (epoch === earlier?.epoch) continue;
      committed.set(partition, [...(committed.get(partition) ?? []), epoch]);
      // The executors also trade partitions while they start, before there are any actors.
      if (history.calls.length + this.invocations.size === 0 || !earlier) continue;
      if (node !== earlier.node || thread !== earlier.index) this.counts.moves += 1;
      history.noteMove();
    }
  }
}
