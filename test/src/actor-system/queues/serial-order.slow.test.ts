import { expect } from 'chai';
import { type ActorSystem, createActorSystem } from 'synod';
import { moduleBeside } from '../../../files.ts';
import { usePostgres } from '../../../postgres-server.ts';
import { PATIENT } from '../../../timeouts.ts';
import { until } from '../../../until.ts';
import { temporaryPaths } from '../harness.ts';
import { Deployment } from '../postgres/deployment.ts';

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
