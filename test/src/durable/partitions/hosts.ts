import { type AnyStateMachine, assign, fromCallback, sendTo, setup } from 'xstate';
import { pause } from '../../../../actors/core/world.ts';
import { SimulatedHost } from '../../../../actors/hosts/simulated/simulated-host.ts';
import { Cluster } from '../../../../src/cluster/cluster.ts';
import { PROTOCOLS, type ProtocolName } from '../../../../src/cluster/protocols.ts';
import type { ReplicatedActorSystem } from '../../../../src/durable/backends/replicated/replicated-backend.ts';
import { openReplicated } from '../../../../src/durable/backends/replicated/replicated-backend.ts';
import { settingsInProcess } from '../../../../src/durable/backends/replicated/start-replicated.ts';
import { Executor, type ExecutorSettings } from '../../../../src/durable/executor/executor.ts';
import { userCodeOf } from '../../../../src/durable/executor/module/machines-module.ts';
import { actorOf } from '../../../../src/durable/logic/index.ts';
import { replicatedSystem } from '../../../../src/durable/programs/replicated.ts';

const LIMIT_MS = 60_000;

export interface HostsOptions {
  readonly protocol?: ProtocolName;
  readonly partitions?: number | undefined;
  readonly threads?: number;
  readonly idleMs?: number;
}

/** A replicated system on virtual time that records on which node the code of its counters runs. */
export class Hosts implements AsyncDisposable {
  readonly host: SimulatedHost;
  readonly cluster: Cluster;
  system!: ReplicatedActorSystem;
  /** The version of the machine that each node loads when it starts. */
  readonly versions = new Map<string, string>();
  /** The nodes on which each counter's action has run, in order. */
  readonly actions = new Map<string, string[]>();
  /** The nodes on which each counter's callback is running. */
  readonly running = new Map<string, Set<string>>();
  /** The counters whose callback has started while it was running on another node. */
  readonly overlaps: string[] = [];
  /** The node on which each sleeper has started. */
  readonly asleep: string[] = [];
  /** The node on which the timer of each sleeper has fired. */
  readonly woken: string[] = [];
  readonly warnings: Error[] = [];
  starts = 0;

  private constructor({ protocol = 'raft', threads = 1, ...options }: HostsOptions) {
    const nodes = ['0', '1', '2'];
    const applications = [replicatedSystem({ machines: '', threads, partitions: 12, ...options })];
    const settings = settingsInProcess({ protocol, nodes: 3 });
    this.host = new SimulatedHost({
      nodes,
      seed: 1,
      program: PROTOCOLS[protocol].program({ nodes, applications, settings }),
      loadWorker: async (reference, context, node) => {
        this.#forget(node);
        const code = userCodeOf({ counter: this.#counterOn(node), sleeper: this.#sleeperOn(node) });
        return new Executor(context, code, reference.options as ExecutorSettings);
      },
      onIncarnation: ({ event, node }) => event === 'crash' && this.#forget(node),
    });
    this.cluster = new Cluster(protocol, this.host, { onWarning: (warning) => this.warnings.push(warning) });
  }

  static async open(options: HostsOptions = {}): Promise<Hosts> {
    const hosts = new Hosts(options);
    await hosts.run(hosts.cluster.start());
    hosts.system = await hosts.run(
      openReplicated(hosts.cluster, {
        machines: { counter: hosts.#counterOn('client'), sleeper: hosts.#sleeperOn('client') },
        clientId: 'client',
      }),
    );
    await hosts.advance(100);
    return hosts;
  }

  run<Result>(promise: Promise<Result>): Promise<Result> {
    return this.host.runWhile(promise, LIMIT_MS);
  }

  advance(ms: number): Promise<void> {
    return this.run(pause(this.host.clock, ms));
  }

  /** Starts counters and returns their ids. */
  async start(count: number): Promise<string[]> {
    const ids = Array.from({ length: count }, (_, index) => `c${index}`);
    await this.run(Promise.all(ids.map((id) => this.system.start('counter', { id }))));
    await this.advance(100);
    return ids;
  }

  /** Adds 1 to a counter, and resolves with its count. */
  async add(id: string): Promise<number> {
    return (await this.system.get('counter', id).ask({ type: 'add' })).context.count;
  }

  nodeOf(id: string): string | undefined {
    return [...(this.running.get(id) ?? [])][0];
  }

  /** Describes each executor as `node.thread state partitions`. */
  async executors(): Promise<string[] | undefined> {
    const { executors } = await this.run(this.system.status());
    return executors?.map(
      ({ node, thread, state, partitions }) => `${node}.${thread} ${state} ${partitions}`,
    );
  }

  /** Closes a node as its own process would. Resolves with the time that it has waited. */
  async close(node: number): Promise<number> {
    const startMs = this.host.clock.now();
    await this.host.drain(String(node));
    await this.cluster.crash(node);
    return this.host.clock.now() - startMs;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.run(this.cluster[Symbol.asyncDispose]());
  }

  #forget(node: string): void {
    for (const nodes of this.running.values()) nodes.delete(node);
  }

  #sleeperOn(node: string): AnyStateMachine {
    return setup({ delays: { sleep: ({ context }) => context.sleepMs } }).createMachine({
      context: ({ input }) => ({ sleepMs: input, data: new Uint8Array(400_000) }),
      entry: () => this.asleep.push(node),
      after: { sleep: { actions: () => this.woken.push(node) } },
    });
  }

  #counterOn(node: string): AnyStateMachine {
    const presence = fromCallback(({ self }) => {
      const { id } = self._parent!;
      const nodes = this.running.get(id) ?? new Set();
      if (nodes.size > 0) this.overlaps.push(id);
      this.running.set(id, nodes.add(node));
      this.starts += 1;
      return () => void nodes.delete(node);
    });
    const add = assign({ count: ({ context }) => context.count + 1 });
    return setup({ actors: { presence } }).createMachine({
      version: this.versions.get(node) ?? '1',
      context: { count: 0, data: undefined },
      invoke: { src: 'presence' },
      initial: 'open',
      states: {
        open: { on: { addLater: 'waiting' } },
        waiting: { after: { 5000: { target: 'open', actions: add as never } } },
      },
      on: {
        add: {
          actions: [
            add as never,
            ({ self }) => this.actions.set(self.id, [...(this.actions.get(self.id) ?? []), node]),
          ],
        },
        keep: { actions: assign({ data: ({ event }) => event.data }) },
        pass: { actions: sendTo(({ self, event }) => actorOf(self, 'counter', event.to), { type: 'add' }) },
      },
    });
  }
}
