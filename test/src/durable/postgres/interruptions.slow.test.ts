import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { expect } from 'chai';
import type { ActorSystem } from 'synod';
import { moduleBeside } from '../../../files.ts';
import { usePostgres } from '../../../postgres-server.ts';
import { PATIENT } from '../../../timeouts.ts';
import { until } from '../../../until.ts';
import { temporaryPaths } from '../harness.ts';
import { Deployment } from './deployment.ts';

const machines = moduleBeside('./interrupted-machines', import.meta.url);
const EXCEEDED = 'SYNOD_TOO_MANY_INTERRUPTIONS';

describe('the interruptions of real processes', () => {
  const [server, newPath] = [usePostgres(), temporaryPaths()];

  async function open(leaseMs: number) {
    const deployment = new Deployment(server(), { leaseMs, shards: 2 });
    const spawn = () => deployment.spawn({ machines, threads: 1 });
    const worker = await spawn();
    const web = (await deployment.connect({ machines, listenMetrics: 0 })) as unknown as ActorSystem;
    const ledger = newPath();
    const { schema } = deployment;
    const countStored = async () =>
      (
        await server().query(
          `SELECT FROM ${schema}.records WHERE position('try'::bytea IN key) BETWEEN 1 AND 3`,
        )
      ).rows.length;
    return {
      worker,
      web,
      spawn,
      add: (id: string, options: object) =>
        web.enqueue('job', [{ id, input: { ledger, ...options } }], PATIENT),
      startsOf: (id: string) =>
        (existsSync(ledger) ? readFileSync(ledger, 'utf8') : '')
          .split('\n')
          .filter((line) => line.startsWith(`${id} `)),
      finish: () => writeFileSync(`${ledger}.end`, ''),
      untilStored: (count: number) => until(async () => (await countStored()) === count),
      /** Saves the wait for the leases of the workers. */
      expire: () =>
        server().query(
          `UPDATE ${schema}.members SET expires_at = now() WHERE id IN (SELECT id FROM ${schema}.processes WHERE pid <> ${process.pid})`,
        ),
      async ended(id: string) {
        const describeJob = () => web.get('job', id).describe(PATIENT);
        await until(async () => (await describeJob()).status !== 'active');
        const { error, steps } = await describeJob();
        return [Object(error).code, steps![0]!.interruptions];
      },
      [Symbol.asyncDispose]: () => deployment[Symbol.asyncDispose](),
    };
  }

  for (const fault of ['SIGKILL', 'SIGSTOP', 'an outage beyond the lease'])
    it(`are all counted after ${fault}, and repeat no attempt with a bound of 0`, async () => {
      await using world = await open(fault.startsWith('SIG') ? 30_000 : 5000);
      const { worker, web, startsOf } = world;
      const jobs = {
        once: { queue: 'work', interruptionsMax: 0 },
        plain: {},
        queued: { queue: 'work' },
        ...(fault.startsWith('SIG') && { blocking: { does: 'block' } }),
      };
      for (const [id, options] of Object.entries(jobs)) {
        await world.add(id, options);
        await until(() => startsOf(id).length === 1);
      }
      const ids = Object.keys(jobs);
      await world.untilStored(ids.length);
      if (fault.startsWith('SIG')) {
        await (fault === 'SIGKILL' ? worker.kill() : worker.signal('SIGSTOP'));
        world.finish();
        await world.expire();
        await world.spawn();
      } else {
        await server().stop();
        await until(() => worker.warnings.includes('SYNOD_LEASE_LOST')).finally(() => server().start());
        world.finish();
      }
      for (const id of ids)
        expect([...(await world.ended(id)), startsOf(id).length], id).to.deep.equal(
          id === 'once' ? [EXCEEDED, 1, 1] : [undefined, 1, 2],
        );
      const metrics = async () => (await fetch(`http://${web.metricsAddress}/metrics`)).text();
      await until(async () => (await metrics()).includes(`kind="interruption"} ${ids.length}\n`));
      await world.untilStored(1);
    });

  it('fail a job that kills its process at its bound, after which a retry has the same key', async () => {
    await using world = await open(30_000);
    await world.add('killer', { does: 'kill', interruptionsMax: 1 });
    await until(() => world.worker.hasExited);
    await world.expire();
    // This worker may die before it has announced itself.
    const second = await world.spawn().catch(() => ({ hasExited: true }));
    await until(() => second.hasExited);
    await world.expire();
    await world.spawn();
    expect([await world.ended('killer'), world.startsOf('killer').length]).to.deep.equal([[EXCEEDED, 2], 2]);
    world.finish();
    await world.web.get('job', 'killer').retry(PATIENT);
    expect([await world.ended('killer'), new Set(world.startsOf('killer')).size]).to.deep.equal([
      [undefined, 2],
      1,
    ]);
  });
});
