import { existsSync, readFileSync } from 'node:fs';
import { expect } from 'chai';
import { semaphoreOfQueue } from '../../../../machines/actor-system/messages/queues.ts';
import { coordinatorOf } from '../../../../machines/actor-system/shard/limiter/protocol.ts';
import { rejectionOf } from '../../../errors.ts';
import { usePostgres } from '../../../postgres-server.ts';
import { until } from '../../../until.ts';
import { temporaryPaths } from '../harness.ts';
import { idsByShard, SHARDS } from '../postgres/deployment.ts';
import { CURRENT, LATEST, type Release, useProcesses, useRelease } from './releases.ts';

const PENDING = 'SYNOD_UPGRADE_PENDING';

describe(`this release beside ${LATEST}`, () => {
  const [latest, server, spawn, newPath] = [
    useRelease(LATEST, { isMerged: false }),
    usePostgres(),
    useProcesses(),
    temporaryPaths(),
  ];
  const newSchema = () => ({
    postgres: { connectionString: server().url, schema: server().newSchema(), shards: 1, leaseMs: 60_000 },
  });

  async function open(release: Release, options: object, env?: Record<string, string>) {
    const started = spawn(release, env);
    await started.call('open', { threads: 1, ...options });
    return started;
  }

  it('warns in a bulk action, and does not disturb the shard of that release', async () => {
    const [options, KEYS] = [newSchema(), newPath()];
    const old = await open(latest(), options, { KEYS, BROKEN: '1' });
    const client = spawn(CURRENT);
    await client.call('connect', options);
    await client.call('start', 'lengthy', '1');
    await client.call('start', 'approval', 'a');
    await until(() => existsSync(KEYS));
    for (const [method, counted] of [
      ['count', 'total'],
      ['pause', 'paused'],
      ['resume', 'resumed'],
      ['cancel', 'cancelled'],
    ] as const)
      expect(await client.call('inBulk', method, { machine: 'approval' })).to.include({ [counted]: 1 });
    expect([old.warnings, client.warnings]).to.deep.equal([[], [PENDING]]);
    expect(readFileSync(KEYS, 'utf8').match(/start/g)).to.have.length(1);
  });

  it('can be rolled back with stored starts, and upgraded again', async () => {
    const [options, KEYS] = [{ dataDir: newPath() }, newPath()];
    for (const [earlier, release] of [CURRENT, latest()].entries()) {
      const worker = await open(release, options, { KEYS, BROKEN: '1' });
      await worker.call('start', 'lengthy', '1');
      await until(
        () => existsSync(KEYS) && readFileSync(KEYS, 'utf8').match(/start/g)?.length === earlier + 1,
      );
      await worker.close();
    }
    const last = await open(CURRENT, options, { KEYS });
    await last.call('output', 'lengthy', '1');
    expect((await last.call('describe', 'lengthy', '1')).steps![0]!.interruptions).to.be.at.least(1);
  });

  it('stores a job as its function, which that release describes and runs after a rollback', async () => {
    const options = newSchema();
    const current = await open(CURRENT, options);
    await current.call('queue', 'pause');
    await current.call('start', 'plainJob', 'alone');
    const oldClient = spawn(latest());
    await oldClient.call('connect', options);
    await oldClient.call('enqueue', 'plainJob', 'beside');
    const { steps } = await oldClient.call('describe', 'plainJob', 'beside');
    expect(steps![0]).to.include({ name: 'work', phase: 'waiting' });
    await current.close();
    const old = await open(latest(), options);
    await old.call('queue', 'resume');
    for (const id of ['alone', 'beside']) expect(await old.call('output', 'plainJob', id)).to.equal('served');
    expect([current.warnings, old.warnings]).to.deep.equal([[], []]);
  });

  it("keeps a worker's own limit under a coordinator of that release, and lends only once that has exited", async () => {
    const options = { postgres: { ...newSchema().postgres, shards: SHARDS } };
    const idle = await open(CURRENT, { ...options, perProcess: { work: { concurrencyMax: 0 } } });
    const old = await open(latest(), options);
    const query = `SELECT shards FROM ${options.postgres.schema}.processes WHERE pid = ${idle.pid}`;
    const shardsOfIdle = async (): Promise<number[]> => (await server().query(query)).rows[0].shards;
    await until(async () => (await shardsOfIdle()).length === SHARDS / 2);
    const shards = await shardsOfIdle();
    expect(shards).to.not.include(
      Number(coordinatorOf(semaphoreOfQueue('work'), [...Array(SHARDS).keys()].map(String))),
    );
    const id = idsByShard('plainJob')[shards[0]!]!;
    await idle.call('start', 'plainJob', id);
    for (const shard of shards) await idle.call('start', 'endless', idsByShard('endless')[shard]!);
    // The coordinator has served the earlier requests by the time that this job has its result.
    const later = idsByShard('plainJob').find((_, shard) => !shards.includes(shard))!;
    await idle.call('start', 'plainJob', later);
    await idle.call('output', 'plainJob', later);
    await until(async () => (await idle.call('queue', 'describe'))!.running > 0);
    expect(await idle.call('queue', 'describe')).to.nested.include({
      running: 1,
      waiting: 3,
      'blocked.code': PENDING,
    });
    expect([old.warnings, idle.warnings]).to.deep.equal([[], [PENDING, 'SYNOD_ZERO_LIMIT_IGNORED']]);
    await Promise.all([open(CURRENT, options), old.close()]);
    expect(await idle.call('output', 'plainJob', id)).to.equal('served');
  });

  it('sets no schedule beside that release, and continues one that a rollback has stranded', async () => {
    const options = newSchema();
    const first = await open(CURRENT, options);
    await first.call('setSchedule', 's');
    await first.close();
    const old = await open(latest(), options);
    await until(() => old.warnings.includes('SYNOD_ACTOR_UNREADABLE'));
    const current = await open(CURRENT, options);
    await current.call('setSchedule', 's');
    expect((await rejectionOf(current.call('setSchedule', 'new'))).code).to.equal('SYNOD_UNSUPPORTED');
    expect((await current.call('describeSchedule')).blocked!.message).to.include('earlier release');
    await old.close();
    const { total } = await current.call('inBulk', 'count', {});
    await until(async () => (await current.call('inBulk', 'count', {})).total > total + 1);
    expect(await current.call('describeSchedule')).to.not.have.property('blocked');
  });

  it('holds an attempt with interruptionsMax back until that release has exited, and then keeps it out', async () => {
    const options = newSchema();
    await (await open(CURRENT, options)).close();
    const oldClient = spawn(latest());
    await oldClient.call('connect', options);
    const current = await open(CURRENT, options);
    await current.call('start', 'bounded', 'a');
    await until(() => current.warnings.includes(PENDING));
    expect(await current.call('state', 'bounded', 'a')).to.equal('work');
    await oldClient.close();
    expect(await current.call('output', 'bounded', 'a')).to.equal('served');
    expect((await rejectionOf(open(latest(), options))).message).to.include('has version 15');
  });
});
