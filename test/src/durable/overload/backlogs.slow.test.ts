import { expect } from 'chai';
import { Registry } from 'prom-client';
import { pause } from '../../../../actors/core/world.ts';
import { RANK } from '../../../../src/durable/messages/executor-messages.ts';
import { Loads } from '../../../../src/durable/shard/activations/loads.ts';
import { Executors } from '../../../../src/durable/shard/executors/executors.ts';
import { WakeUps } from '../../../../src/durable/shard/timers/wake-ups.ts';
import type { ActorSystem } from '../../../../src/index.ts';
import type { CodedError } from '../../../errors.ts';
import { moduleBeside } from '../../../files.ts';
import { patch } from '../../tools/simulation/support/actor-bugs.ts';
import { type Mode, useMachines, worldOf } from '../combinations/worlds.ts';
import { DUE_MS, lateCaller, queued, reminder, starter, tally, threeSteps } from './backlog-machines.ts';

const PATIENT = { timeoutMs: 120_000 };
const COUNT = 200;

/** Counts the loads of actors, and the most that one shard has had in flight. */
function watchLoads() {
  const { add } = Loads.prototype;
  const counts = { total: 0, peak: 0 };
  const patched = patch(Loads.prototype, {
    add(this: Loads, ...given) {
      add.apply(this, given);
      counts.total += 1;
      counts.peak = Math.max(counts.peak, this.count);
    },
  });
  return Object.assign(counts, patched);
}

function open(mode: Mode) {
  let release = 1;
  const world = worldOf({
    ...{ mode, seed: 1, nodes: ['0'], shards: 4, leaseMs: 1200, lagMs: 0, notifications: true },
    ...{ retention: false, inMemoryMax: 400, idleMs: 600_000 },
    machines: String(moduleBeside('./backlog-machines', import.meta.url)),
    release: () => release,
  });
  const warnings: unknown[] = [];
  Object.assign(world, { noteWarning: ({ code }: CodedError) => warnings.push(code) });
  const system = () => world.owner as unknown as ActorSystem;
  const wait = (ms: number) => pause(world.host.clock, ms);
  return {
    world,
    warnings,
    system,
    wait,
    deploy: () => ++release,
    startMany: (machine: string, length = COUNT) =>
      Promise.all(
        Array.from({ length }, (_, id) =>
          system().start(machine, { id: `${id}`, input: id + 1, ...PATIENT }),
        ),
      ),
    async gauge(name: string): Promise<number> {
      const registry = new Registry();
      system().registerMetrics(registry);
      return (await registry.getSingleMetric(name)!.get()).values[0]!.value;
    },
    async kill(downMs: number): Promise<void> {
      await world.group.crash(0);
      await wait(downMs);
      await world.restart('0');
    },
  };
}

for (const mode of ['durable', 'postgres'] as const)
  describe(`a backlog in a simulated ${mode} system`, () => {
    useMachines({ lateCaller, queued, reminder, starter, tally, threeSteps });

    const simulate = (script: (tools: ReturnType<typeof open>) => Promise<void>) => async () => {
      const tools = open(mode);
      await using world = tools.world;
      await world.host.runWhile(
        world.start().then(() => script(tools)),
        600_000,
      );
      world.violations.throwFirst();
    };

    it(
      'keeps only called actors and the front of a queue in memory, and loses no job',
      simulate(async ({ system, wait, startMany, gauge }) => {
        await startMany('tally', 50);
        const blocker = await system().start('queued', { id: 'blocker', input: 0 });
        await wait(500);
        const jobs = await startMany('queued');
        await wait(2000);
        expect(await gauge('synod_actors_in_memory')).to.equal(50 + 20);
        await blocker.delete();
        const outputs = await Promise.all(jobs.map((job) => job.output(PATIENT)));
        expect(outputs).to.deep.equal(jobs.map((_, id) => id + 1));
        await wait(2000);
        expect(await gauge('synod_actors_in_memory')).to.equal(50);
      }),
    );

    it(
      'loads only a few of the waiters of a declared queue after a restart',
      simulate(async ({ system, wait, startMany, kill }) => {
        await system().start('queued', { id: 'blocker', input: 0 });
        await wait(500);
        await startMany('queued', 4 * COUNT);
        await wait(2000);
        using loads = watchLoads();
        await kill(2000);
        await wait(5000);
        // One for each shard, and the holder of the permit.
        expect(loads.total).to.be.within(1, 5);
      }),
    );

    it(
      'keeps the pace of wake-ups while a deploy loads all actors',
      simulate(async ({ wait, startMany, kill, deploy }) => {
        await startMany('tally', 2 * COUNT);
        await wait(1000);
        using loads = watchLoads();
        deploy();
        await kill(2000);
        await wait(5000);
        expect(loads.total).to.equal(2 * COUNT);
        expect(loads.peak).to.equal(mode === 'postgres' ? 64 / 4 : 64);
      }),
    );

    it(
      'ranks an awaited function and its callee above the events of an actor that was just resumed',
      simulate(async ({ system, wait }) => {
        const output = (await system().start('lateCaller', { id: 'caller' })).output();
        await wait(1500);
        const resumed = await system().start('tally', { id: 'resumed' });
        await resumed.pause();
        await resumed.send({ type: 'add' });
        const { assign } = Executors.prototype;
        const ranks = new Set<string>();
        using _ = patch(Executors.prototype, {
          assign(this: Executors, key, task) {
            if ('rank' in task) ranks.add(`${key[1]} ${task.rank}`);
            assign.call(this, key, task);
          },
        });
        await resumed.resume();
        expect(await output).to.equal(3);
        expect([...ranks]).to.have.members([
          `resumed ${RANK.stored}`,
          `caller ${RANK.awaited}`,
          `callee ${RANK.awaited}`,
        ]);
      }),
    );

    it(
      'describes an idle actor, and one whose start is stored, without waiting for the other stored events',
      simulate(async ({ world, system, wait }) => {
        await system().start('tally', { id: 'idle' });
        using _ = patch(WakeUps.prototype, { wake() {} });
        await system().start('starter', { id: 'starter', input: 5 * COUNT });
        await wait(2000);
        const listed = await Array.fromAsync(system().list({ machine: 'tally' }));
        expect(listed).to.have.length(5 * COUNT + 1);
        expect(listed.filter(({ value }) => value !== undefined).length).to.be.below(5 * COUNT);
        const startMs = world.host.clock.now();
        for (const id of ['idle', `${5 * COUNT - 1}`])
          expect((await system().get('tally', id).describe()).context).to.deep.equal({ count: 0 });
        expect(world.host.clock.now() - startMs).to.be.below(100);
      }),
    );

    it('takes at most twice as long after two kills as after one, and announces the probation', async () => {
      const times: number[] = [];
      for (const kills of [1, 2])
        await simulate(async ({ world, warnings, system, wait, startMany, gauge, kill }) => {
          await startMany('reminder');
          await wait(1000);
          if (kills === 2) await kill(2000).then(() => wait(4000));
          await kill(DUE_MS);
          const startMs = world.host.clock.now();
          while ((await system().count({ machine: 'reminder', matches: 'sent' }, PATIENT)).total < COUNT)
            await wait(20);
          times.push(world.host.clock.now() - startMs);
          expect((await gauge('synod_actor_shards_on_probation')) > 0).to.equal(kills === 2);
          expect(warnings.filter((code) => code === 'SYNOD_PROBATION')).to.have.length(kills - 1);
          await wait(3000);
          expect(await gauge('synod_actor_shards_on_probation')).to.equal(0);
          expect(await gauge('synod_actors_in_memory')).to.be.at.most(4);
        })();
      expect(times[1]).to.be.at.most(2 * times[0]!);
    });
  });
