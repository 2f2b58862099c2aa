import { pause } from '../../../../actors/core/world.ts';
import type { StepContext, StepOptions } from '../../../../src/durable/logic/index.ts';
import type { ActorSystem } from '../../../../src/index.ts';
import type { PostgresWorld } from '../../../../src/protocols/durable/worlds/postgres-world.ts';
import { moduleBeside } from '../../../files.ts';
import { type WorldOptions, worldOf } from '../combinations/worlds.ts';

export const LEASE_MS = 1200;
export const WAIT = { timeoutMs: 120_000 };
export const NODES = ['0', '1', '2'];

/** Describes a step that ignores its signal. It emits and sends its ticks at even intervals. */
export interface Work {
  readonly ms: number;
  readonly ticks?: number;
  readonly options?: StepOptions;
}

export interface Tick {
  readonly type: 'tick';
  readonly start: number;
  readonly tick: number;
}

/** One run of a step's code, which returns its position among all starts. */
export interface Start {
  readonly name: string;
  readonly node: string;
  readonly startMs: number;
  key?: string;
  abortMs?: number;
  endMs?: number;
}

/** Simulated processes on PostgreSQL, of which only the first runs in the beginning, and a record of their steps. */
export class Fleet {
  /** The simulated nodes import the machines into this thread. */
  static current: Fleet;
  readonly world: PostgresWorld;
  readonly starts: Start[] = [];
  release = 1;

  private constructor(seed: number, options: Partial<WorldOptions>) {
    this.world = worldOf({
      ...{ mode: 'postgres', seed, nodes: NODES, shards: 3, leaseMs: LEASE_MS, streams: true, lagMs: 0 },
      ...{ restartsMax: 0, retention: false, inMemoryMax: 1000, liveRestores: true, notifications: true },
      machines: String(moduleBeside('./move-machines', import.meta.url)),
      release: () => this.release,
      ...options,
    }) as PostgresWorld;
  }

  static async run<Result>(
    script: (fleet: Fleet) => Promise<Result>,
    seed = 1,
    options: Partial<WorldOptions> = {},
  ): Promise<Result> {
    const fleet = new Fleet(seed, options);
    Fleet.current = fleet;
    await using world = fleet.world;
    const run = async (): Promise<Result> => {
      await world.start();
      await Promise.all([fleet.close('1'), fleet.close('2')]);
      await fleet.system.start('inbox', { id: 'inbox' });
      return script(fleet);
    };
    return await world.host.runWhile(run(), 600_000).finally(() => world.violations.throwFirst());
  }

  get system(): ActorSystem {
    return this.world.owner as unknown as ActorSystem;
  }

  get nowMs(): number {
    return this.world.host.clock.now();
  }

  wait(ms: number): Promise<void> {
    return pause(this.world.host.clock, ms);
  }

  async start(id: string, input: Work, machine = 'worker') {
    const actor = await this.system.start(machine, { id, input, ...WAIT });
    await this.wait(20);
    return actor;
  }

  async join(node: string): Promise<void> {
    await this.world.restart(node);
    await this.wait(100);
  }

  /** Resolves with the time of the exit. */
  async close(node: string, drainMs = 60_000): Promise<number> {
    await this.world.host.drain(node, drainMs);
    await this.world.group.crash(Number(node));
    return this.nowMs;
  }

  /** Moves all shards from the first process, which drains, to the second. */
  async replace(): Promise<{ readonly closed: Promise<number> }> {
    await this.join('1');
    const closed = this.close('0');
    await this.wait(100);
    return { closed };
  }

  startsOf(name: string): Start[] {
    return this.starts.filter((start) => start.name === name);
  }

  /** The name and the node of each start. */
  get places(): string[] {
    return this.starts.map(({ name, node }) => `${name} on ${node}`);
  }

  async attempt(
    name: string,
    node: string,
    work: Work,
    context: StepContext,
    send: (tick: Tick) => void,
  ): Promise<number> {
    const { ms, ticks = 0 } = work;
    const record: Start = { name, node, startMs: this.nowMs };
    const start = this.starts.push(record) - 1;
    context.signal.addEventListener('abort', () => Object.assign(record, { abortMs: this.nowMs }));
    if (ticks === 0) await this.wait(ms);
    for (let tick = 0; tick < ticks; tick++) {
      await this.wait(ms / ticks);
      for (const post of [context.emit, send]) post({ type: 'tick', start, tick } as Tick);
    }
    // The key is read only now, when the actor may have moved.
    Object.assign(record, { endMs: this.nowMs, key: context.idempotencyKey });
    return start;
  }
}

export const FAULTS: Record<string, (fleet: Fleet, node: string) => unknown> = {
  kill: ({ world }, node) => world.group.crash(Number(node)),
  stall: ({ world }, node) => world.host.pause(node, 2 * LEASE_MS),
  'cut off': ({ world, nowMs }, node) => world.network.cutUntilMs.set(node, nowMs + 2 * LEASE_MS),
  'crash an executor of': ({ world }, node) => {
    for (let index = 0; index < world.executors; index++) world.crashExecutor(node, index);
  },
};
