import { expect } from 'chai';
import { Registry } from 'prom-client';
import { type ActorSystem, createActorSystem, restoreBackup } from 'synod';
import { openInspector } from 'synod/inspector';
import { queuesCommand } from '../../../../src/cli/commands/queues-command.ts';
import { moduleBeside } from '../../../files.ts';
import { usePostgres } from '../../../postgres-server.ts';
import { PATIENT } from '../../../timeouts.ts';
import { until } from '../../../until.ts';
import { jsonLines, runActors } from '../../cli/actors/shop.ts';
import { temporaryPaths } from '../harness.ts';
import { Deployment } from '../postgres/deployment.ts';

const machines = moduleBeside('./machines', import.meta.url);
const untilWaiting = (system: ActorSystem, queue: string, count: number) =>
  until(async () => (await system.queues(PATIENT)).find(({ name }) => name === queue)?.waiting === count);

describe('queues with real threads', () => {
  const server = usePostgres();
  const newPath = temporaryPaths();

  it('list the unstarted jobs of a closed data folder', async () => {
    const dataDir = newPath();
    const ids = Array.from({ length: 200 }, (_, number) => `r-${number}`);
    {
      await using system = await createActorSystem({
        machines,
        dataDir,
        threads: 1,
        inMemoryMax: 10,
        onWarning() {},
      });
      await (await system.start('reports', { id: 'all', input: ids, ...PATIENT })).getSnapshot(PATIENT);
    }
    const listed = jsonLines(
      (await runActors(['list', '--machine', 'report', '--json', '--data', dataDir])).stdout,
    );
    expect(listed.map(({ id }) => id)).to.have.members(ids);
    expect(listed.filter(({ value }) => !value).length).to.be.above(100);
  });

  it('accept jobs on PostgreSQL without a worker, and keep their order, steering and windows in a restore', async () => {
    await using deployment = new Deployment(server());
    const first = await deployment.open({ machines });
    const web = (await deployment.connect({ machines })) as unknown as ActorSystem;
    await web.queue('mail').pause(PATIENT);
    await first.close();

    const jobs = (
      await Promise.all([20, 1, 1].map((count) => web.enqueue('mail', Array(count).fill({}), PATIENT)))
    ).flat();
    const transaction = await server().connect();
    for (const end of ['ROLLBACK', 'COMMIT']) {
      await transaction.query('BEGIN');
      await web.enqueue('mail', [{ id: end }, { id: jobs[0]!.id }], { transaction });
      await transaction.query(end);
    }
    await transaction.end();
    const registry = new Registry();
    web.registerMetrics(registry);
    await until(async () => (await registry.metrics()).includes('synod_actor_inbox_depth 24\n'));

    const second = await deployment.open({ machines });
    const digests = [1, 2, 3, 200, 201, 202].map((length) => ({ input: 'k'.repeat(length) }));
    for (const digest of await web.enqueue('digest', digests, PATIENT))
      await digest.describe(PATIENT).then(() => digest.output(PATIENT));
    await second.close();
    const inInbox = await web.enqueue('mail', Array(10).fill({}), PATIENT);
    const [file, dataDir] = [newPath(), newPath()];
    await web.backUp(file, PATIENT);
    await restoreBackup({ file, dataDir, threads: 2 });
    await using restored = (await createActorSystem<never>({ machines, dataDir })) as unknown as ActorSystem;
    await untilWaiting(restored, 'mail', 33);
    expect((await Array.fromAsync(restored.queue('mail').list())).map(({ id }) => id)).to.deep.equal([
      ...jobs.map(({ id }) => id),
      'COMMIT',
      ...inInbox.map(({ id }) => id),
    ]);
    const again = await restored.enqueue('digest', [...digests, { input: 'new' }]);
    await again.at(-1)!.output(PATIENT);
    await restored.queue('mail').resume();
    await restored.get('mail', 'COMMIT').output(PATIENT);
    for (const queue of ['daily', 'digest.inline']) await untilWaiting(restored, queue, digests.length);
  });

  it('let the command line cancel a backlog that has not started, and free an expired id', async () => {
    await using deployment = new Deployment(server());
    const options = { machines, inMemoryMax: 12, retention: { machines: { echo: { doneMs: 0 } } } };
    const system = (await deployment.open(options)) as unknown as ActorSystem;
    await using inspector = await openInspector(system);
    const url = ['--url', inspector.url];
    await system.enqueue('report', Array(400).fill({}), PATIENT);
    for (const args of [['list'], ['jobs', 'mail']])
      expect((await runActors([...args, ...url], { command: queuesCommand })).stderr).to.include(
        'This is incomplete',
      );
    await system.enqueue('report', Array(100).fill({}), PATIENT);
    const { stdout } = await runActors(['cancel', '--machine', 'report', '--yes', ...url]);
    expect(stdout).to.equal('500 cancelled, 0 failed\n');
    await until(async () => (await system.count({ status: 'done' }, PATIENT)).total === 500);
    for (const input of [1, 2, 3]) {
      const [job] = await system.enqueue('echo', [{ id: 'a', input }], PATIENT);
      expect(await job!.output(PATIENT)).to.equal(input);
    }
  });

  it('are shown and steered by the command line through the HTTP API, also in memory', async () => {
    await using system = await createActorSystem<typeof import('./machines.ts')>({ machines, threads: 1 });
    await using inspector = await openInspector(system);
    const run = (...args: string[]) =>
      runActors([...args, '--url', inspector.url], { command: queuesCommand });
    expect((await run('pause', 'mail')).stdout).to.equal('The queue mail is paused.\n');
    const [job] = await system.enqueue('mail', [{ id: 'a' }, { id: 'b' }]);
    await run('set', 'mail', '{"perProcess":{"concurrencyMax":3}}');
    expect((await run('list')).stdout).to.match(/^mail +paused +2 +0 .* 1 in total, 3 per process \(set\)$/m);
    expect((await run('jobs', 'mail', '--phase', 'waiting', '--limit', '1')).stdout).to.match(
      /AGE\nmail +a +send .*\n$/,
    );
    for (const args of [
      ['pause', 'male'],
      ['set', 'mail', '3'],
      ['set', 'mail', '{'],
    ])
      expect((await run(...args)).status).to.equal(2);
    await run('reset', 'mail');
    await run('resume', 'mail');
    expect(await job!.output(PATIENT)).to.equal('sent');
    expect(jsonLines((await run('list', 'mail', '--json')).stdout)[0].limits).to.deep.equal({
      total: { concurrencyMax: 1 },
    });
  });
});
