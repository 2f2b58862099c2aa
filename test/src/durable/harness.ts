import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import {
  type ActorSystem,
  type CreateActorSystemOptions,
  createActorSystem,
  type PostgresActorSystem,
  type ReplicatedActorSystem,
} from 'synod';
import type { EventObject } from 'xstate';
import type { CodedError } from '../../errors.ts';
import { moduleBeside } from '../../files.ts';
import { type PostgresServer, usePostgres } from '../../postgres-server.ts';
import { until } from '../../until.ts';

export type Machines = typeof import('./acceptance-machines.ts');
export const MACHINES = moduleBeside('./acceptance-machines', import.meta.url);

export const MODES = ['in-memory', 'durable', 'replicated'] as const;
export type Mode = (typeof MODES)[number] | 'partitioned' | 'postgres';

/**
 * Timeouts that prevent failovers. A busy host can stall the leader, and a failover repeats actions, which
 * would break tests that count them.
 */
const STEADY_LEADER = { heartbeatMs: 50, electionTimeoutMs: 30_000, quorumTimeoutMs: 60_000 };

/** A lease that a busy host does not lose, for the same reason. */
export const STEADY_LEASE = { leaseMs: 60_000 };

/** Waits until a number of processes share all shards of a system evenly. */
export function untilBalanced(
  system: Pick<PostgresActorSystem<unknown>, 'status'>,
  count: number,
): Promise<void> {
  return until(async () => {
    const { shards, unowned, processes } = await system.status();
    const owners = processes.filter(({ state }) => state !== 'connected');
    const hasShare = (owner: (typeof owners)[number]) =>
      Math.abs(owner.shards - shards / count) < 1 && owner.inMemory !== undefined;
    return unowned === 0 && owners.length === count && owners.every(hasShare);
  });
}

/**
 * Returns a function that generates unique paths in a temporary folder. The folder is removed after the
 * enclosing suite.
 */
export function temporaryPaths(): () => string {
  let folder = '';
  let count = 0;
  before(() => {
    folder = mkdtempSync(join(tmpdir(), 'synod-test-'));
  });
  after(() => rmSync(folder, { recursive: true, force: true }));
  return () => join(folder, String(count++));
}

/**
 * Returns the lines that machines have appended to a file. Unlike a context, the file also shows work that
 * was repeated or rolled back.
 */
export function linesOf(file: string): string[] {
  return existsSync(file) ? readFileSync(file, 'utf8').split('\n').slice(0, -1) : [];
}

/** Unblocks the actions and promises that write to this file. */
export function release(file: string): void {
  writeFileSync(`${file}.released`, '');
}

export interface HarnessOptions extends Partial<CreateActorSystemOptions> {
  /**
   * Whether to keep the default election timeouts. Needed if a replicated system will fail over or be
   * reopened.
   */
  readonly hasElections?: boolean;
  readonly nodes?: number;
  /** Required in the mode `postgres`, where the name of the data folder selects the schema. */
  readonly server?: PostgresServer | undefined;
}

/**
 * Runs an actor system in one of the modes, and records the failures, dead letters and warnings that it
 * reports.
 */
export class Harness implements AsyncDisposable {
  readonly warnings: CodedError[] = [];
  readonly endedNodes: number[] = [];
  readonly #failures: { id: string; error: CodedError; restarts: boolean }[] = [];
  readonly #deadLetters: { id: string; event: EventObject; reason: string }[] = [];
  #system: ActorSystem<Machines> | ReplicatedActorSystem<Machines> | undefined;
  /** On PostgreSQL, a second system runs half of the shards, as another process would. */
  #peer: PostgresActorSystem<Machines> | undefined;

  static async open(mode: Mode, dataDir: string, options: HarnessOptions = {}): Promise<Harness> {
    const { hasElections = false, nodes = 3, server, ...overrides } = options;
    const harness = new Harness();
    const common: CreateActorSystemOptions = {
      machines: MACHINES,
      threads: 1,
      ...(mode !== 'in-memory' && mode !== 'postgres' && { dataDir }),
      onActorFailed: ({ id }, error, restarts) =>
        harness.#failures.push({ id, error: error as CodedError, restarts }),
      onDeadLetter: ({ id }, event, reason) => harness.#deadLetters.push({ id, event, reason }),
      onWarning: (warning) => harness.warnings.push(warning),
      onNodeEnded: (node) => harness.endedNodes.push(node),
      ...overrides,
    };
    if (mode === 'postgres') {
      const schema = `folder_${basename(dataDir)}`;
      const postgres = { connectionString: server!.url, schema, shards: 4, ...STEADY_LEASE };
      const system = await createActorSystem<Machines>({ ...common, postgres });
      harness.#system = system;
      // Every process receives all reports.
      const silent = { onActorFailed() {}, onDeadLetter() {} };
      harness.#peer = await createActorSystem<Machines>({ ...common, ...silent, postgres });
      await untilBalanced(system, 2);
      return harness;
    }
    const replicate = {
      protocol: 'raft',
      nodes,
      ...(mode === 'partitioned' && { partitions: 12 }),
      ...(!hasElections && { settings: STEADY_LEADER }),
    } as const;
    harness.#system = await (mode === 'replicated' || mode === 'partitioned'
      ? createActorSystem<Machines>({ ...common, replicate })
      : createActorSystem<Machines>(common));
    return harness;
  }

  get system(): Pick<ActorSystem<Machines>, 'start' | 'get' | 'list'> {
    return this.#system!;
  }

  /** The methods for injecting faults into nodes. */
  get nodes(): Pick<ActorSystem, 'crash' | 'restart' | 'disconnect' | 'nodes'> {
    const system = this.#system!;
    return 'cluster' in system ? system.cluster : system;
  }

  failuresOf(id: string): { error: CodedError; restarts: boolean }[] {
    return this.#failures.filter((failure) => failure.id === id);
  }

  /** Returns the dead letters of an actor, formatted as `TYPE: REASON`. */
  deadLettersOf(id: string): string[] {
    return this.#deadLetters
      .filter((letter) => letter.id === id)
      .map(({ event, reason }) => `${event.type}: ${reason}`);
  }

  warningsWith(code: string, text = ''): CodedError[] {
    return this.warnings.filter((warning) => warning.code === code && warning.message.includes(text));
  }

  /** Returns the leader of a replicated system, or the first thread of any other. */
  async leader(): Promise<number> {
    let leader: number | undefined;
    await until(async () => {
      const status = await this.#system!.status();
      leader = 'threads' in status ? 0 : status.leader;
      return leader !== undefined;
    });
    return leader!;
  }

  /** Crashes and restarts the node that runs the actors. */
  async crashAndRestart(): Promise<void> {
    const node = await this.leader();
    await this.nodes.crash(node);
    await this.nodes.restart(node);
  }

  async allEvicted(): Promise<void> {
    await until(async () => {
      const statuses = await Promise.all(
        [this.#system, this.#peer].flatMap((system) => system?.status() ?? []),
      );
      return statuses
        .flatMap((status): readonly { inMemory: number | undefined }[] =>
          'threads' in status ? status.threads : [status],
        )
        .every(({ inMemory }) => inMemory === 0);
    });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([this.#system?.close(), this.#peer?.close()]);
  }
}

export interface ModeSuite {
  readonly mode: Mode;
  harness(): Harness;
  newPath(): string;
}

/**
 * Defines a suite for each mode. The tests of a suite share one system, so each test needs its own actor ids.
 */
export function describeModes(
  title: string,
  modes: readonly Mode[],
  options: HarnessOptions,
  define: (suite: ModeSuite) => void,
): void {
  describe(title, () => {
    const newPath = temporaryPaths();
    for (const mode of modes)
      describe(mode, () => {
        let harness: Harness | undefined;
        // Hooks run in the order of their definition, and the system must close before its server.
        after(() => harness?.[Symbol.asyncDispose]());
        const server = mode === 'postgres' ? usePostgres() : undefined;
        before(async () => {
          harness = await Harness.open(mode, newPath(), { ...options, server: server?.() });
        });
        define({ mode, harness: () => harness!, newPath });
      });
  });
}
