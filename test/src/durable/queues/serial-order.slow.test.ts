import { expect } from 'chai';
import { type ActorSystem, createActorSystem } from 'synod';
import { pause } from '../../../../actors/core/world.ts';
import { placeActor } from '../../../../src/durable/messages/placement.ts';
import { semaphoreOfQueue } from '../../../../src/durable/messages/queues.ts';
import { coordinatorOf } from '../../../../src/durable/shard/limiter/protocol.ts';
import { SimulatedTransaction } from '../../../../src/protocols/durable/postgres/simulated-transaction.ts';
import type { PostgresWorld } from '../../../../src/protocols/durable/worlds/postgres-world.ts';
import { moduleBeside } from '../../../files.ts';
import { usePostgres } from '../../../postgres-server.ts';
import { PATIENT } from '../../../timeouts.ts';
import { until } from '../../../until.ts';
import { useMachines, worldOf } from '../combinations/worlds.ts';
import { temporaryPaths } from '../harness.ts';
import { Deployment } from '../postgres/deployment.ts';
import { debit, filler, starter, startTime } from './serial-machines.ts';

const machines = moduleBeside('./serial-machines', import.meta.url);
const BATCHES = 5;
const BATCH_SIZE = 6;

type Jobs = readonly { readonly id: string; readonly input: string }[];
type Way = (system: ActorSystem, jobs: Jobs) => ReturnType<ActorSystem['enqueue']>;

const WAYS: Record<string, Way> = {
  'one enqueue of jobs': (system, jobs) => system.enqueue('debit', jobs, PATIENT),
  'one enqueue of functions': (system, jobs) => system.enqueue('audit', jobs, PATIENT),
  async 'consecutive calls for two jobs'(system, jobs) {
    const actors = [];
    for (const [index, job] of jobs.entries())
      if (index % 3 === 0) actors.push(...(await system.enqueue('debit', [job], PATIENT)));
      else actors.push(await system.start('credit', { ...job, ...PATIENT }));
    return actors;
  },
  async 'the starts of an actor'(system, jobs) {
    const idPrefix = jobs[0]!.input;
    await system.start('starter', { id: idPrefix, input: jobs, ...PATIENT });
    await until(
      async () => (await system.count({ machine: 'debit', idPrefix }, PATIENT)).total === jobs.length,
    );
    return jobs.map(({ id }) => system.get('debit', id));
  },
};

async function expectOrder(system: ActorSystem): Promise<void> {
  for (const [name, way] of Object.entries(WAYS))
    for (let batch = 0; batch < BATCHES; batch++) {
      const input = `${name} ${batch}`;
      const jobs = Array.from({ length: BATCH_SIZE }, (_, index) => ({ id: `${input} ${index}`, input }));
      const times = await Promise.all((await way(system, jobs)).map((job) => job.output(PATIENT)));
      expect(times, name).to.deep.equal(times.toSorted((one, other) => one - other));
    }
}

describe('an idle queue with a limit of 1 on real threads', () => {
  const server = usePostgres();
  const newPath = temporaryPaths();

  it('keeps the order of its jobs in memory', async () => {
    await using system = await createActorSystem({ machines, threads: 3 });
    await expectOrder(system);
  });

  it('keeps the order of its jobs in a data folder', async () => {
    await using system = await createActorSystem({ machines, threads: 3, dataDir: newPath() });
    await expectOrder(system);
  });

  it('keeps the order of its jobs on two workers', async () => {
    await using deployment = new Deployment(server());
    await Promise.all([deployment.open({ machines }), deployment.open({ machines })]);
    await expectOrder((await deployment.connect({ machines })) as unknown as ActorSystem);
  });
});

describe('a new job of a queue with a limit of 1', () => {
  useMachines({ debit, filler, starter });
  const options = { seed: 1, nodes: ['0'], machines: machines.href, release: () => 1, retention: false };
  const ids = Array.from({ length: 3000 }, (_, number) => String(number));

  it('does not wait until the later jobs of its batch are read', async () => {
    await using postgres = worldOf({
      ...options,
      mode: 'postgres',
      shards: 1,
      leaseMs: 30_000,
    }) as PostgresWorld;
    const run = async (): Promise<void> => {
      await postgres.start();
      const { server, host, network } = postgres;
      server.useRealLimits();
      // Reading the batch must take longer than a shard waits before it reports its progress.
      network.latencyMsMax = 200;
      const system = postgres.owner as unknown as ActorSystem;
      const transaction = new SimulatedTransaction(server);
      await system.enqueue(
        'debit',
        ids.map((id) => ({ id, input: 'a' })),
        { transaction },
      );
      transaction.commit();
      while (server.tables.inbox.length > 0) await pause(host.clock, 1);
      const readAt = startTime();
      expect(await system.get('debit', '0').output()).to.be.below(readAt);
    };
    await postgres.host.runWhile(run(), 600_000);
  });

  it("does not wait for another machine's backlog that precedes an earlier job", async () => {
    await using folder = worldOf({ ...options, mode: 'durable', inMemoryMax: 100 });
    const run = async (): Promise<void> => {
      await folder.start();
      const system = folder.owner as unknown as ActorSystem;
      const input = [...ids.map((id) => ({ machine: 'filler', id })), { id: 'earlier', input: 'a' }];
      await (await system.start('starter', { id: 's', input })).getSnapshot();
      const startedAt = await (await system.start('debit', { id: 'later', input: 'a' })).output();
      expect(await system.get('debit', 'earlier').output()).to.be.below(startedAt);
      expect(await system.get('filler', '2500').output()).to.be.above(startedAt);
    };
    await folder.host.runWhile(run(), 600_000);
  });

  for (const [role, remedy] of [
    ['another shard', 'the shard returns'],
    ['another shard', 'the limit is raised'],
    ['its coordinator', 'the shard returns'],
  ] as const)
    it(`waits with a warning while ${role} is down, until ${remedy}`, async () => {
      const nodes = ['0', '1'];
      const coordinator = coordinatorOf(semaphoreOfQueue('serial'), nodes);
      const other = nodes.find((node) => node !== coordinator)!;
      const [up, down] = role === 'its coordinator' ? [other, coordinator] : [coordinator, other];
      const ids = [...'abcdefgh'].filter((name) => placeActor(['debit', name], nodes) === up);
      const warnings: { code: string; message: string }[] = [];
      await using world = worldOf({
        mode: 'durable',
        seed: 1,
        nodes,
        machines: machines.href,
        release: () => 1,
      });
      Reflect.set(world, 'noteWarning', (warning: (typeof warnings)[number]) => warnings.push(warning));
      const run = async (): Promise<void> => {
        await world.start();
        const system = world.owner as unknown as ActorSystem;
        await world.group.crash(Number(down));
        const job = await system.start('debit', { id: ids[0]!, input: 'a' });
        await pause(world.host.clock, 130_000);
        expect((await job.describe()).status).to.equal('active');
        expect(warnings.map(({ code }) => code)).to.deep.equal(['SYNOD_QUEUE_DELAYED']);
        expect(warnings[0]!.message).to.include(`no response from shard ${down}.`);
        if (remedy === 'the shard returns') await world.restart(down);
        else await system.queue('serial').set({ concurrencyMax: 2 });
        expect(await job.output()).to.be.a('number');
        if (role !== 'its coordinator') return;
        await world.group.crash(Number(down));
        await system.start('debit', { id: ids[1]!, input: 'a' });
        await pause(world.host.clock, 130_000);
        expect(warnings, 'after a second outage').to.have.length(2);
      };
      await world.host.runWhile(run(), 600_000);
    });
});
