import { expect } from 'chai';
import { placeAmong } from '../../../../src/durable/messages/placement.ts';
import { semaphoreOfQueue } from '../../../../src/durable/messages/queues.ts';
import { coordinatorOf } from '../../../../src/durable/shard/limiter/protocol.ts';
import { moduleBeside } from '../../../files.ts';
import { Fleet, LEASE_MS, NODES, WAIT } from '../closing/fleet.ts';
import type { JobInput } from './simulated-machines.ts';

export const ROLES = { owner: '0', coordinator: '1', borrower: '2' };
const QUEUES = [...'abcd'];

export interface Setup {
  /** The option `perProcess` of each node, for all queues. By default, only the borrower takes jobs. */
  limits?: (number | undefined)[];
  job?: object;
  queue?: object;
  readonly seed?: number;
}

/** Three simulated workers with one shard each. A change of the setup applies to the nodes that start afterwards. */
export class Workers {
  readonly fleet: Fleet;
  readonly setup: Setup;
  readonly warnings: string[] = [];
  /** The name of a job and of its queue, whose permits the coordinator grants. */
  readonly name: string;
  #lastId = 0;

  private constructor(fleet: Fleet, setup: Setup) {
    const { world } = fleet;
    this.fleet = fleet;
    this.setup = setup;
    this.name = QUEUES.find(
      (name) => this.#owners[Number(coordinatorOf(semaphoreOfQueue(name), NODES))] === ROLES.coordinator,
    )!;
    const noteWarning = Reflect.get(world, 'noteWarning').bind(world);
    Reflect.set(world, 'noteWarning', (warning: Error & { code: string }) => {
      this.warnings.push(warning.code);
      noteWarning(warning);
    });
  }

  static run<Result>(
    setup: Setup,
    script: (workers: Workers, fleet: Fleet) => Promise<Result>,
  ): Promise<Result> {
    const run = async (fleet: Fleet): Promise<Result> => {
      await Promise.all([fleet.join('1'), fleet.join('2')]);
      await fleet.world.recovered();
      const workers = new Workers(fleet, setup);
      await workers.queue.describe(WAIT);
      return script(workers, fleet);
    };
    return Fleet.run(run, setup.seed, {
      machines: String(moduleBeside('./simulated-machines', import.meta.url)),
      query: () => `code=${encodeURIComponent(JSON.stringify({ job: setup.job, queue: setup.queue }))}`,
      limitsOf(node) {
        const concurrencyMax = (setup.limits ?? [0, 0, 1])[Number(node)];
        return concurrencyMax === undefined
          ? {}
          : Object.fromEntries(QUEUES.map((name) => [name, { concurrencyMax }]));
      },
    });
  }

  get #owners(): (string | undefined)[] {
    const { world } = this.fleet;
    return world.server.tables.shards.map(({ owner }) => world.nodeOf(owner));
  }

  get queue() {
    return this.fleet.system.queue(this.name);
  }

  /** The node of each start. */
  get nodes(): string {
    return this.fleet.starts.map(({ node }) => node).join('');
  }

  /** Starts a job on the shard of a node. Its id ends with the name of that node. */
  start(input: JobInput, node = ROLES.owner, machine = this.name) {
    expect(this.#owners).to.include(node);
    for (;;) {
      const id = `${++this.#lastId} of ${node}`;
      if (this.#owners[placeAmong([machine, id], NODES.length)] === node)
        return this.fleet.start(id, input, machine);
    }
  }

  async replace(node: string): Promise<void> {
    await this.fleet.close(node);
    await this.fleet.join(node);
  }

  async expectNoPermits(): Promise<void> {
    await this.fleet.wait(LEASE_MS);
    const { waiting, running, workers } = await this.queue.describe(WAIT);
    expect({ waiting, running, held: workers!.filter((worker) => worker.running > 0) }).to.deep.equal({
      waiting: 0,
      running: 0,
      held: [],
    });
  }

  /** Returns a list that receives the time of each commit and of each exchange of messages. */
  watchPoints(): number[] {
    const { server } = this.fleet.world;
    const times: number[] = [];
    for (const method of ['commit', 'exchange'] as const) {
      const original = server[method];
      server[method] = (...values: unknown[]) => {
        times.push(this.fleet.nowMs);
        return Reflect.apply(original, server, values);
      };
    }
    return times;
  }
}
