import type { Clock, Random } from '../../../../actors/core/world.ts';
import { pause } from '../../../../actors/core/world.ts';
import type { SimulatedHost } from '../../../../actors/hosts/simulated/index.ts';
import type { Application } from '../../../../machines/replication/application/application.ts';
import { kv } from '../../../../src/applications/key-value-store/application.ts';
import { lockService } from '../../../../src/applications/locks/application.ts';
import { Client } from '../../../../src/client/client.ts';
import { Gateway } from '../../../../src/client/gateway.ts';
import type { Cluster } from '../../../../src/cluster/cluster.ts';
import type { ProtocolName } from '../../../../src/cluster/protocols.ts';
import { TimeoutError } from '../../../../src/errors.ts';
import {
  createSimulatedCluster,
  type SimulatedClusterOptions,
} from '../../../../src/tools/simulation/simulated-cluster.ts';
import { type Drive, driverOf } from '../../../drive.ts';

export type Writes = readonly (readonly [key: string, value: unknown])[];

/** Writes several keys in one operation, and returns its position. A value of undefined deletes its key. */
export const batches: Application<Writes, number, null, null> = {
  name: 'batches',
  module: import.meta.url,
  apply(writes, state) {
    for (const [key, value] of writes) state.put(key, value);
    return state.position;
  },
  query: () => null,
};

/** A client as in a process of its own: it has its own clock, and can be paused or cut off. */
export class Instance {
  readonly client: Client;
  isCutOff = false;
  /** How far the wall clock has moved without the monotonic clock, as during a suspension. Undefined without a wall clock. */
  dateOffsetMs: number | undefined;
  readonly #world: SimulatedHost;
  #pausedUntilMs = 0;

  constructor(name: string, world: SimulatedHost, cluster: Cluster, clockRate: number) {
    this.#world = world;
    const dateMs = (): number => world.clock.now() * clockRate + this.dateOffsetMs!;
    const hasDate = (): boolean => this.dateOffsetMs !== undefined;
    const clock: Clock = {
      get dateMs() {
        return hasDate() ? dateMs : undefined;
      },
      now: () => world.clock.now() * clockRate,
      soon: (run) => world.clock.soon(() => this.#whenAwake(run)),
      after: (ms, run) => {
        let isCancelled = false;
        const cancel = world.clock.after(ms / clockRate, () => this.#whenAwake(() => isCancelled || run()));
        return () => {
          isCancelled = true;
          cancel();
        };
      },
    };
    const send: SimulatedHost['send'] = (node, envelopes) =>
      void (this.isCutOff || world.send(node, envelopes));
    const gateway = new Gateway({ nodes: world.nodes, random: world.random, clock, send }, 'replica');
    const shared: Gateway = Reflect.get(cluster, 'gateway');
    shared.join(name, {
      receive: (message, node) => {
        const envelope = { to: `clients/${name}`, from: `${node}/replica`, message } as const;
        if (!this.isCutOff) this.#whenAwake(() => gateway.receive([envelope], node));
      },
      nodeStarted: (node) => gateway.nodeStarted(node),
      nodeEnded: (node) => shared.isUp(node) || gateway.nodeEnded(node),
    });
    for (const node of world.nodes) if (shared.isUp(node)) gateway.nodeStarted(node);
    const unanswered = (what: string, ms: number) => new TimeoutError(what, ms);
    this.client = new Client(name, gateway, { unanswered, closed: () => {} });
  }

  pause(ms: number): void {
    if (this.#world.clock.now() >= this.#pausedUntilMs) this.#pausedUntilMs = this.#world.clock.now() + ms;
  }

  #whenAwake(run: () => unknown): void {
    const waitMs = this.#pausedUntilMs - this.#world.clock.now();
    if (waitMs > 0) this.#world.clock.after(waitMs, run);
    else run();
  }
}

/** A simulated cluster with the store, the locks and `batches`, and its instances. */
export class Service implements AsyncDisposable {
  readonly cluster: Cluster;
  readonly world: SimulatedHost;
  readonly drive: Drive;
  readonly instances: Instance[] = [];

  static async start(
    protocol: ProtocolName,
    options: Partial<SimulatedClusterOptions> = {},
  ): Promise<Service> {
    const service = new Service(protocol, options);
    await service.drive(service.cluster.start());
    return service;
  }

  private constructor(protocol: ProtocolName, options: Partial<SimulatedClusterOptions>) {
    const application = [kv, lockService, batches];
    const { cluster, world } = createSimulatedCluster({
      protocol,
      nodes: 3,
      application,
      seed: 1,
      ...options,
    });
    this.cluster = cluster;
    this.world = world;
    this.drive = driverOf(world, 120_000);
  }

  add(clockRate = 1): Instance {
    this.instances.push(
      new Instance(`instance-${this.instances.length}`, this.world, this.cluster, clockRate),
    );
    return this.instances.at(-1)!;
  }

  get nowMs(): number {
    return this.world.clock.now();
  }

  wait(ms: number): Promise<void> {
    return this.drive(pause(this.world.clock, ms));
  }

  async leader(): Promise<number> {
    return (await this.drive(this.cluster.status())).leader!;
  }

  /** Injects one fault of the nodes or of an instance for up to `ms`, and then repairs it. */
  async disturb(random: Random, ms: number, pauseMsMax: number): Promise<void> {
    const { cluster, world, drive } = this;
    const node = random.integer(0, cluster.nodes.length - 1);
    const others = cluster.nodes.filter((other) => other !== node);
    const instance = this.instances[random.integer(0, this.instances.length - 1)]!;
    const during = async (begin: () => Promise<unknown>, end: () => Promise<unknown>): Promise<void> => {
      await drive(begin());
      await this.wait(random.integer(0, ms));
      await drive(end());
    };
    const faults = [
      () =>
        during(
          () => cluster.crash(node),
          () => cluster.restart(node),
        ),
      () =>
        during(
          () => Promise.all(others.map((other) => cluster.crash(other))),
          () => Promise.all(others.map((other) => cluster.restart(other))),
        ),
      () =>
        during(
          () => Promise.all(others.map((other) => cluster.disconnect(node, other))),
          () => Promise.all(others.map((other) => cluster.connect(node, other))),
        ),
      () =>
        during(
          () => cluster.disconnect(node, 'clients'),
          () => cluster.connect(node, 'clients'),
        ),
      () =>
        during(
          async () => Object.assign(instance, { isCutOff: true }),
          async () => Object.assign(instance, { isCutOff: false }),
        ),
      async () => world.pause(String(node), random.integer(1, ms)),
      async () => instance.pause(random.integer(1, pauseMsMax)),
    ];
    await faults[random.integer(0, faults.length - 1)]!();
    await this.wait(random.integer(0, ms / 4));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.drive(Promise.all(this.instances.map(({ client }) => client.close())));
    await this.drive(this.cluster.close());
  }
}

export const FAULTY_NETWORK = {
  lossProbability: 0.02,
  clientLossProbability: 0.03,
  duplicateProbability: 0.03,
  reorderProbability: 0.05,
  echoProbability: 0.01,
};
