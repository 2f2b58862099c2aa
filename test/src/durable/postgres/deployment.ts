import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import {
  type ConnectPostgresActorSystemOptions,
  type CreatePostgresActorSystemOptions,
  connectActorSystem,
  createActorSystem,
  type PostgresActorSystem,
  type PostgresOptions,
} from 'synod';
import { placeAmong } from '../../../../src/durable/messages/placement.ts';
import type { CodedError } from '../../../errors.ts';
import { moduleBeside, nodeArguments } from '../../../files.ts';
import type { PostgresServer } from '../../../postgres-server.ts';
import { STEADY_LEASE } from '../harness.ts';

export type Machines = typeof import('./machines.ts');
export type System = PostgresActorSystem<Machines>;
export const MACHINES = moduleBeside('./machines', import.meta.url);
export const SHARDS = 6;

const REPLICA = nodeArguments(moduleBeside('./replica', import.meta.url));

/** Returns the id of an actor of a machine in each shard. */
export function idsByShard(machine: string, prefix = ''): string[] {
  return Array.from({ length: SHARDS }, (_, shard) => {
    for (let number = 0; ; number++)
      if (placeAmong([machine, `${prefix}${number}`], SHARDS) === shard) return `${prefix}${number}`;
  });
}

/** A child process that runs its share of the actors. */
export class Replica {
  /** The codes of its warnings. */
  readonly warnings: string[] = [];
  /** Resolves with its id in `status().processes`. */
  readonly joined: Promise<string>;
  readonly #process: ChildProcess;
  readonly #exited: Promise<unknown[]>;

  constructor(options: object, nodeOptions: readonly string[]) {
    const child = spawn(
      process.execPath,
      [...REPLICA.slice(0, -1), ...nodeOptions, REPLICA.at(-1)!, JSON.stringify(options)],
      {
        stdio: ['pipe', 'pipe', 'inherit'],
      },
    );
    this.#process = child;
    this.#exited = once(child, 'exit');
    this.joined = new Promise((resolve, reject) => {
      createInterface({ input: child.stdout }).on('line', (line) =>
        line.startsWith('joined ') ? resolve(line.slice('joined '.length)) : this.warnings.push(line),
      );
      child.once('close', () => reject(new Error('the replica has exited before it joined')));
    });
  }

  get pid(): number {
    return this.#process.pid!;
  }

  get hasExited(): boolean {
    return (this.#process.exitCode ?? this.#process.signalCode) !== null;
  }

  signal(signal: 'SIGSTOP' | 'SIGCONT'): void {
    this.#process.kill(signal);
  }

  /** Closes the system, and resolves with the exit code once nothing keeps the process alive. */
  async close(): Promise<unknown> {
    this.#process.stdin!.end();
    return (await this.#exited)[0];
  }

  async kill(): Promise<void> {
    this.#process.kill('SIGKILL');
    await this.#exited;
  }
}

/** The systems and processes that share one new schema. Disposing of it ends all of them. */
export class Deployment implements AsyncDisposable {
  readonly schema: string;
  readonly postgres: PostgresOptions;
  /** The warnings of the systems in this process. */
  readonly warnings: CodedError[] = [];
  readonly #server: PostgresServer;
  readonly #systems: System[] = [];
  readonly #replicas: Replica[] = [];

  constructor(server: PostgresServer, options: PostgresOptions = {}) {
    this.#server = server;
    this.schema = options.schema ?? server.newSchema();
    const { schema } = this;
    this.postgres = { connectionString: server.url, schema, shards: SHARDS, ...STEADY_LEASE, ...options };
  }

  get warningCodes(): (string | undefined)[] {
    return this.warnings.map(({ code }) => code);
  }

  /** Opens a system in this process. It has its own threads and connections, as another process would. */
  async open(options: Partial<CreatePostgresActorSystemOptions> = {}): Promise<System> {
    return this.#add(await createActorSystem<Machines>({ ...this.#defaults, ...options }));
  }

  /** Opens a system that runs no actors. */
  async connect(options: Partial<ConnectPostgresActorSystemOptions> = {}): Promise<System> {
    return this.#add(await connectActorSystem<Machines>({ ...this.#defaults, ...options }));
  }

  async spawn(
    options: Partial<CreatePostgresActorSystemOptions> = {},
    nodeOptions: readonly string[] = [],
  ): Promise<Replica> {
    const replica = new Replica({ ...this.#defaults, ...options }, nodeOptions);
    this.#replicas.push(replica);
    await replica.joined;
    return replica;
  }

  /** Returns the id of the process that owns each shard. */
  async owners(): Promise<(string | null)[]> {
    const { rows } = await this.#server.query(`SELECT owner FROM ${this.schema}.shards ORDER BY shard`);
    return rows.map(({ owner }) => owner);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#replicas.map((replica) => replica.kill()));
    await Promise.all(this.#systems.map((system) => system.close()));
  }

  get #defaults() {
    const onWarning = (warning: Error) => void this.warnings.push(warning);
    return { machines: MACHINES, postgres: this.postgres, onWarning, onActorFailed() {} };
  }

  #add(system: System): System {
    this.#systems.push(system);
    return system;
  }
}
