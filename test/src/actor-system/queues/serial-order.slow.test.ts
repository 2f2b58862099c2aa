import { expect } from 'chai';
import { type ActorSystem, createActorSystem } from 'synod';
import { pause } from '../../../../actors/core/world.ts';
import { placeActor } from '../../../../machines/actor-system/messages/placement.ts';
import { semaphoreOfQueue } from '../../../../machines/actor-system/messages/queues.ts';
import { coordinatorOf } from '../../../../machines/actor-system/shard/limiter/protocol.ts';
import { moduleBeside } from '../../../files.ts';
import { usePostgres } from '../../../postgres-server.ts';
import { PATIENT } from '../../../timeouts.ts';
import { until } from '../../../until.ts';
import { useMachines, worldOf } from '../combinations/worlds.ts';
import { temporaryPaths } from '../harness.ts';
import { Deployment } from '../postgres/deployment.ts';
import { debit } from './serial-machines.ts';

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
  useMachines({ debit });

  const REMEDIES = ['the shard returns', 'the limit is raised'];
  for (const remedy of REMEDIES)
    it(`waits with a warning while another shard is down, until ${remedy}`, async () => {
      const nodes = ['0', '1'];
      const up = coordinatorOf(semaphoreOfQueue('serial'), nodes);
      const down = nodes.find((node) => node !== up)!;
      const id = [...'abcd'].find((name) => placeActor(['debit', name], nodes) === up)!;
      const codes: string[] = [];
      await using world = worldOf({
        mode: 'durable',
        seed: 1,
        nodes,
        machines: machines.href,
        release: () => 1,
      });
      Reflect.set(world, 'noteWarning', ({ code }: { code: string }) => codes.push(code));
      const run = async (): Promise<void> => {
        await world.start();
        const system = world.owner as unknown as ActorSystem;
        await world.group.crash(Number(down));
        const job = await system.start('debit', { id, input: 'a' });
        await pause(world.host.clock, 130_000);
        expect([(await job.describe()).status, ...codes]).to.deep.equal(['active', 'SYNOD_QUEUE_DELAYED']);
        if (remedy === REMEDIES[0]) await world.restart(down);
        else await system.queue('serial').set({ concurrencyMax: 2 });
        expect(await job.output()).to.be.a('number');
      };
      await world.host.runWhile(run(), 600_000);
    });
});
