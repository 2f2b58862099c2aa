import { type AnyStateMachine, createMachine } from 'xstate';
import { SimulatedHost } from '../../../../../actors/hosts/simulated/index.ts';
import { importModule } from '../../../../../actors/support/import-module.ts';
import { Cluster } from '../../../../../src/cluster/cluster.ts';
import { PROTOCOLS } from '../../../../../src/cluster/protocols.ts';
import { LocalBackend } from '../../../../../src/durable/backends/local/local-backend.ts';
import {
  openReplicated,
  type ReplicatedActorSystem,
} from '../../../../../src/durable/backends/replicated/replicated-backend.ts';
import { actorSystemProgram } from '../../../../../src/durable/programs/local.ts';
import { replicatedSystem } from '../../../../../src/durable/programs/replicated.ts';
import type { ActorSettings } from '../../../../../src/durable/settings.ts';
import { ActorSystem } from '../../../../../src/durable/system/actor-system.ts';
import {
  type Instrument,
  instrumentedProgram,
} from '../../../../../src/tools/simulation/watch/instrumented-program.ts';
import type { CodedError } from '../../../../errors.ts';
import { moduleBeside } from '../../../../files.ts';
import type { Release } from './deployed-machines.ts';

const MODULE = moduleBeside('./deployed-machines', import.meta.url).href;
const LIMIT_MS = 600_000;
/** The client's view of every release. It only has to expose the context. */
const ANY_MACHINE = createMachine({ initial: 'open', states: { open: {}, active: {}, closed: {} } });
const MACHINES = { account: ANY_MACHINE, teller: ANY_MACHINE };

type Module = Record<keyof typeof MACHINES, AnyStateMachine>;

export interface DeployWorldOptions extends ActorSettings {
  readonly nodes?: number;
  readonly isReplicated?: boolean;
  readonly seed?: number;
  readonly instruments?: readonly Instrument[];
}

/** Runs a durable or replicated actor system in virtual time. Each node can run a different release. */
export class DeployWorld implements AsyncDisposable {
  readonly host: SimulatedHost;
  readonly warnings: CodedError[] = [];
  readonly deadLetters: string[] = [];
  readonly failures: unknown[] = [];
  system!: ActorSystem<Module> | ReplicatedActorSystem<Module>;
  readonly #instrumented: ReturnType<typeof instrumentedProgram> | undefined;
  readonly #nodes: readonly number[];

  private constructor({
    nodes: count = 1,
    isReplicated,
    seed = 1,
    instruments,
    ...settings
  }: DeployWorldOptions) {
    this.#nodes = Array.from({ length: count }, (_, node) => node);
    const nodes = this.#nodes.map(String);
    const options = { ...settings, machines: MODULE };
    const program = isReplicated
      ? PROTOCOLS.raft.program({ nodes, applications: [replicatedSystem(options)] })
      : actorSystemProgram({ ...options, isDurable: true });
    this.#instrumented = instruments && instrumentedProgram(program, instruments, { isComplete: true });
    this.host = new SimulatedHost({
      seed,
      nodes,
      journal: 'lmdb',
      program: this.#instrumented?.reference ?? program,
    });
  }

  static async start(release: Release, options: DeployWorldOptions = {}): Promise<DeployWorld> {
    const world = new DeployWorld(options);
    await install(release);
    await world.until(world.#open(options.isReplicated === true));
    await world.pass(100);
    return world;
  }

  get group(): ActorSystem<Module> | Cluster {
    return 'cluster' in this.system ? this.system.cluster : this.system;
  }

  until<Value>(promise: Promise<Value>): Promise<Value> {
    return this.host.runWhile(promise, LIMIT_MS);
  }

  pass(ms: number): Promise<void> {
    return this.host.run(this.host.clock.now() + ms);
  }

  /** Crashes nodes one at a time, and restarts each with the release. */
  async deploy(release: Release, nodes = this.#nodes): Promise<void> {
    await install(release);
    for (const node of nodes) {
      await this.until(this.group.crash(node));
      await this.until(this.group.restart(node));
    }
  }

  async startAccounts(count: number): Promise<string[]> {
    const ids = Array.from({ length: count }, (_, id) => String(id));
    await this.until(Promise.all(ids.map((id) => this.system.start('account', { id }))));
    await this.pass(500);
    return ids;
  }

  async contextOf(id: string, machine: keyof Module = 'account'): Promise<Record<string, unknown>> {
    return (await this.until(this.system.get(machine, id).getSnapshot())).context;
  }

  messagesOf(code: string): string[] {
    return this.warnings.filter((warning) => warning.code === code).map(({ message }) => message);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.until(this.system[Symbol.asyncDispose]());
    this.#instrumented?.[Symbol.dispose]();
  }

  async #open(isReplicated: boolean): Promise<void> {
    const onWarning = (warning: Error) => void this.warnings.push(warning as CodedError);
    const onActorFailed = (_: unknown, error: unknown) => void this.failures.push(error);
    const onDeadLetter = (_: unknown, { type }: { readonly type: string }, reason: string) =>
      void this.deadLetters.push(`${type} ${reason}`);
    const options = { machines: MACHINES, clientId: 'test', onActorFailed, onDeadLetter };
    if (isReplicated) {
      const cluster = new Cluster('raft', this.host, { onWarning });
      await cluster.start();
      this.system = await openReplicated(cluster, options);
    } else {
      this.system = await ActorSystem.open(new LocalBackend(this.host, { onWarning }), {
        ...options,
        onWarning,
      });
    }
  }
}

/** Imports the module as the executors do, because a source loader may give this file another copy. */
async function install(release: Release): Promise<void> {
  ((await importModule(MODULE)).install as (release: Release) => void)(release);
}
