import { pause } from '../../../../actors/core/world.ts';
import type { Actors } from '../../../durable/references/actors.ts';
import { pick } from '../../../tools/simulation/pick.ts';
import { assertInvariants } from '../invariants/invariant.ts';
import { NO_TIMEOUT, OptionalWorkload } from '../optional-workload.ts';
import { SimulatedTransaction } from '../postgres/simulated-transaction.ts';
import { PostgresWorld } from '../worlds/postgres-world.ts';
import { QUEUE_INVARIANTS } from './invariants.ts';
import type { Job, JobInput } from './jobs.ts';
import type { jobStarter, queuedJob } from './queue-machines.ts';

type JobMachine = 'queuedJob' | 'lendableJob' | 'serialJob';
type QueueModule = Record<JobMachine, typeof queuedJob> & { jobStarter: typeof jobStarter };
type QueueClient = Pick<Actors<QueueModule>, 'start' | 'enqueue' | 'queue'>;

const JOBS = { ordered: 12, limited: 24, batches: 12 };
const BATCH_SIZE = 4;
const TENANTS = ['a', 'a', 'b', 'c'];
const WORK_MS_MAX = 120;
/** Longer than a request takes to reach its coordinator in a healthy system. */
const ARRIVAL_MS = 150;
const SETTLE_MS = 2000;

/** Fills two queues before the faults, and serves them afterwards. Three others are served during the faults. */
export class QueueWorkload extends OptionalWorkload<QueueClient> {
  readonly #jobs = new Map<string, Job>();
  readonly #served: Job[] = [];
  /** Ends the jobs that block the `ordered` queue. Undefined once it is being served. */
  #blocked: (() => void)[] | undefined = [];

  #resumedMs = Number.POSITIVE_INFINITY;

  get counts(): Readonly<Record<string, number>> {
    return { queuedJobs: this.#jobs.size, servedInOrder: this.#served.length };
  }

  /** The code of a job's step. */
  async work(id: string): Promise<void> {
    const job = this.#jobs.get(id)!;
    const process = this.world.settings.mode === 'durable' ? '' : this.world.processes.current!.node;
    const run = { process, startMs: this.clock.now(), endMs: Number.POSITIVE_INFINITY };
    const blocked = job.queue === 'ordered' ? this.#blocked : undefined;
    job.runs.push(run);
    if (job.queue === 'paused' || (job.queue === 'ordered' && blocked === undefined)) this.#served.push(job);
    await (blocked === undefined
      ? pause(this.clock, this.random.integer(0, WORK_MS_MAX))
      : new Promise<void>((end) => blocked.push(end)));
    run.endMs = this.clock.now();
  }

  async start(): Promise<void> {
    await this.client.queue('paused').pause(NO_TIMEOUT);
    for (let count = 0; count < JOBS.ordered; count++) await this.#enqueue('paused');
    for (let count = 0; count < JOBS.ordered; count++) {
      await this.#enqueue('ordered');
      await pause(this.clock, ARRIVAL_MS);
    }
  }

  async run(): Promise<void> {
    await Promise.all([this.#runLimited(), this.#runSerial()]);
  }

  async #runLimited(): Promise<void> {
    for (let count = 0; count < JOBS.limited && !this.isStopped; count++) {
      await Promise.all([this.#enqueue('limited'), this.#enqueue('spread', count % 3 > 0)]);
      await pause(this.clock, pick(this.random, [0, 0, 0, 500]));
    }
  }

  /** @throws Violation if a limit or the order was not kept, or a job has not run. */
  async check(patienceMs: number): Promise<void> {
    if (this.#blocked !== undefined) await pause(this.clock, SETTLE_MS);
    const blocked = this.#blocked ?? [];
    this.#blocked = undefined;
    for (const end of blocked) end();
    this.#resumedMs = Math.min(this.#resumedMs, this.clock.now());
    await this.client.queue('paused').resume(NO_TIMEOUT);
    // Reading a job loads it, which would hide a waiter that a restart has lost.
    const observed = { jobs: [...this.#jobs.values()], served: this.#served, resumedMs: this.#resumedMs };
    await this.eventually(patienceMs, async () => assertInvariants(QUEUE_INVARIANTS, observed));
  }

  async #enqueue(queue: Job['queue'], isLendable = false): Promise<void> {
    const input = this.#addJob(queue, pick(this.random, TENANTS), this.random.integer(0, 1));
    await this.client.start(isLendable ? 'lendableJob' : 'queuedJob', { id: input.id, input, ...NO_TIMEOUT });
  }

  /** Starts a few jobs of a new key at a time, in each of the ways that keep their order. */
  async #runSerial(): Promise<void> {
    for (let count = 0; count < JOBS.batches && !this.isStopped; count++) {
      const id = `batch-${count}`;
      const inputs = Array.from({ length: BATCH_SIZE }, () => this.#addJob('serial', id, 0));
      const machine = pick(this.random, ['serialJob', 'queuedJob'] as const);
      const jobs = inputs.map((input) => ({ id: input.id, input }));
      const way = pick(this.random, ['actor', 'enqueue', 'start']);
      if (way === 'actor') await this.client.start('jobStarter', { id, input: inputs, ...NO_TIMEOUT });
      else if (way === 'enqueue') await this.#enqueueBatch(machine, jobs);
      else for (const job of jobs) await this.client.start(machine, { ...job, ...NO_TIMEOUT });
      await pause(this.clock, pick(this.random, [0, 500]));
    }
  }

  async #enqueueBatch(machine: JobMachine, jobs: readonly { id: string; input: JobInput }[]): Promise<void> {
    if (!(this.world instanceof PostgresWorld)) {
      await this.client.enqueue(machine, jobs, NO_TIMEOUT);
      return;
    }
    // A simulated client has no connection of its own to the inbox.
    for (; ; await pause(this.clock, ARRIVAL_MS)) {
      const transaction = new SimulatedTransaction(this.world.server);
      await this.client.enqueue(machine, jobs, { transaction });
      if (transaction.commit()) return;
    }
  }

  #addJob(queue: Job['queue'], tenant: string, priority: number): JobInput {
    const input = { run: this.runName, id: `job-${this.#jobs.size}`, queue, tenant, priority };
    this.#jobs.set(input.id, { ...input, runs: [] });
    return input;
  }
}
