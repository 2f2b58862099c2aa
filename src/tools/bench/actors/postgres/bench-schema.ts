import { type ChildProcess, fork } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { extname } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { postgresSettings } from '../../../../durable/backends/postgres/options.ts';
import type { PostgresActorSystem } from '../../../../durable/backends/postgres/postgres-actor-system.ts';
import type { Connection } from '../../../../durable/backends/postgres/sql/connection.ts';
import { connectionFor } from '../../../../durable/backends/postgres/sql/connections.ts';
import { connectActorSystem } from '../../../../durable/connect-actor-system.ts';
import { createActorSystem } from '../../../../durable/create-actor-system.ts';
import type { ActorSettings } from '../../../../durable/settings.ts';
import { type ActorBenchOptions, MACHINES, SYSTEM_SETTINGS, type WorkloadMachines } from '../runtime.ts';

const BALANCE_POLL_MS = 20;
const MEGABYTE = 1024 ** 2;

export type BenchSystem = PostgresActorSystem<WorkloadMachines>;

export interface PostgresBenchOptions extends ActorBenchOptions {
  /** The URL of a database in which the benchmark may create and drop schemas. */
  readonly postgres: string;
}

/** Another process that runs actors. */
export class Replica {
  readonly #child: ChildProcess;
  readonly #exited: Promise<unknown>;

  constructor() {
    this.#child = fork(new URL(`./replica-process${extname(import.meta.url)}`, import.meta.url));
    this.#exited = once(this.#child, 'exit');
  }

  /** Sends a message, and resolves with the memory of the process in megabytes. The first message starts its system. */
  async ask(message: object = {}): Promise<number> {
    this.#child.send(message);
    const failed = this.#exited.then(() =>
      Promise.reject(new Error('a process of the benchmark has exited')),
    );
    const [bytes] = await Promise.race([once(this.#child, 'message'), failed]);
    return Math.round(bytes / MEGABYTE);
  }

  async kill(): Promise<void> {
    this.#child.kill('SIGKILL');
    await this.#exited;
  }

  async close(): Promise<void> {
    if (this.#child.connected) this.#child.disconnect();
    await this.#exited;
  }
}

/** A temporary schema. Disposing of it closes everything that uses it, and drops it. */
export class BenchSchema implements AsyncDisposable {
  readonly #options: PostgresBenchOptions;
  readonly #postgres: { readonly connectionString: string; readonly schema: string };
  readonly #opened: { close(): Promise<void> }[] = [];

  constructor(options: PostgresBenchOptions) {
    this.#options = options;
    this.#postgres = {
      connectionString: options.postgres,
      schema: `synod_bench_${randomBytes(4).toString('hex')}`,
    };
  }

  get name(): string {
    return this.#postgres.schema;
  }

  /** Runs actors in this process. */
  async create(settings: ActorSettings & { onWarning?(warning: Error): void } = {}): Promise<BenchSystem> {
    const options = {
      ...SYSTEM_SETTINGS,
      ...settings,
      threads: this.#options.threads,
      postgres: this.#postgres,
    };
    return this.#keep(await createActorSystem<WorkloadMachines>(options));
  }

  async connect(): Promise<BenchSystem> {
    return this.#keep(
      await connectActorSystem<WorkloadMachines>({ machines: MACHINES, postgres: this.#postgres }),
    );
  }

  async addReplica(): Promise<Replica> {
    const replica = this.#keep(new Replica());
    await replica.ask({ threads: this.#options.threads, postgres: this.#postgres });
    return replica;
  }

  connection(): Connection {
    return this.#keep(connectionFor(postgresSettings(this.#postgres)));
  }

  /** Resolves when this many processes share all shards evenly. */
  async balanced(system: BenchSystem, count: number): Promise<void> {
    for (; ; await sleep(BALANCE_POLL_MS, undefined, { signal: this.#options.signal })) {
      const { unowned, processes } = await system.status();
      const shares = processes.filter(({ state }) => state === 'running').map(({ shards }) => shards);
      if (unowned === 0 && shares.length === count && Math.max(...shares) - Math.min(...shares) <= 1) return;
    }
  }

  /** Returns the size of all tables and their indexes. */
  async megabytes(): Promise<number> {
    await using connection = this.connection();
    const [row] = await connection.query<{ bytes: number }>(
      "SELECT sum(pg_total_relation_size(oid))::float8 AS bytes FROM pg_class WHERE relnamespace = $1::regnamespace AND relkind = 'r'",
      [this.#postgres.schema],
    );
    return Math.round(row!.bytes / MEGABYTE);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const opened of this.#opened.splice(0).reverse()) await opened.close();
    await using connection = this.connection();
    await connection.query(`DROP SCHEMA IF EXISTS ${this.#postgres.schema} CASCADE`);
  }

  #keep<Opened extends { close(): Promise<void> }>(opened: Opened): Opened {
    this.#opened.push(opened);
    return opened;
  }
}
