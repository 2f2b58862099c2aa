import { expect } from 'chai';
import type { Random } from '../../../../actors/core/world.ts';
import { isLong } from '../../../long.ts';
import { PostgresServer, startPgBouncer, usePostgres } from '../../../postgres-server.ts';
import { until } from '../../../until.ts';
import { untilBalanced } from '../harness.ts';
import { SYSTEM_OPTIONS, WorkloadRounds } from '../workload-rounds.ts';
import { Deployment } from './deployment.ts';
import { TcpProxy } from './proxy.ts';

/** How long each test repeats its fault, beyond the two rounds that always run. */
const DURATION_MS = isLong ? 120_000 : 0;
const LEASE_MS = 2000;
/** With these defaults, a crash loses every recent commit that has not asked for durability. */
const NOT_DURABLE = { synchronous_commit: 'off', wal_writer_delay: '10s' };

/** Three processes that run the actors, and two systems that call them. */
async function startWorkload(server: PostgresServer, connectionString = server.url) {
  const rounds = new WorkloadRounds();
  const deployment = new Deployment(server, { connectionString, leaseMs: LEASE_MS });
  const dispose = async () => {
    await deployment[Symbol.asyncDispose]();
    rounds[Symbol.dispose]();
  };
  try {
    const spawn = () => deployment.spawn(SYSTEM_OPTIONS);
    const connect = (name: string) =>
      deployment.connect({ machines: SYSTEM_OPTIONS.machines, ...rounds.listener(name) });
    const replicas = await Promise.all([spawn(), spawn(), spawn()]);
    const [first, second] = await Promise.all([connect('first'), connect('second')]);
    const run = async (crash: (random: Random) => Promise<void>, durationMs = DURATION_MS) => {
      await untilBalanced(first, 3);
      await rounds.run({ systems: { first, second }, durationMs, hasElections: true, crash });
      await untilBalanced(first, 3);
      const warnings = [...replicas.flatMap(({ warnings }) => warnings), ...deployment.warningCodes];
      const expected: unknown[] = [
        'SYNOD_LEASE_LOST',
        'SYNOD_POSTGRES_UNAVAILABLE',
        'SYNOD_ACTOR_SUSPECTED',
        'SYNOD_PROBATION',
        // Only the clients have `onDeadLetter`.
        'SYNOD_DEAD_LETTER',
      ];
      expect(warnings.filter((code) => !expected.includes(code))).to.deep.equal([]);
    };
    const kill = async (random: Random) => {
      const victims = random.next() < 0.25 ? [0, 1, 2] : [random.integer(0, 2)];
      await Promise.all(victims.map((index) => replicas[index]!.kill()));
      for (const index of victims) replicas[index] = await spawn();
    };
    return { deployment, replicas, run, kill, [Symbol.asyncDispose]: dispose };
  } catch (error) {
    await dispose();
    throw error;
  }
}

describe("the simulator's actor workload on three processes that share PostgreSQL", () => {
  const server = usePostgres(NOT_DURABLE);

  const terminateConnections = async () => {
    await server().query(
      `SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE application_name = 'synod'`,
    );
  };

  describe('in one deployment', () => {
    let workload: Awaited<ReturnType<typeof startWorkload>>;
    before(async () => {
      workload = await startWorkload(server());
    });
    after(() => workload?.[Symbol.asyncDispose]());

    it('keeps its guarantees when a process joins and another closes', async () => {
      await workload.run(async () => {
        workload.replicas.push(await workload.deployment.spawn(SYSTEM_OPTIONS));
        expect(await workload.replicas.shift()!.close()).to.equal(0);
      });
    });

    it('keeps its guarantees when the server crashes and restarts', async () => {
      await workload.run(async () => {
        await server().stop('immediate');
        await server().start();
      });
    });

    it('keeps its guarantees when a process is stopped until its shards are taken over', async () => {
      await workload.run(async (random) => {
        const replica = workload.replicas[random.integer(0, 2)]!;
        const id = await replica.joined;
        await until(async () => (await workload.deployment.owners()).includes(id));
        replica.signal('SIGSTOP');
        await until(async () => !(await workload.deployment.owners()).includes(id));
        replica.signal('SIGCONT');
      });
    });

    it('keeps its guarantees when processes are killed with SIGKILL', async () => {
      await workload.run(workload.kill);
    });
  });

  it('keeps its guarantees when connections are terminated or cut silently', async () => {
    using proxy = await TcpProxy.start(server().port);
    await using workload = await startWorkload(server(), proxy.url);
    let round = 0;
    await workload.run(async () => {
      if (round++ % 2 === 1) proxy.cutSilently();
      else for (let count = 0; count < 10; count++) await terminateConnections();
    });
  });

  it('keeps its guarantees behind PgBouncer in transaction mode', async function () {
    await using bouncer = await startPgBouncer(this, server());
    await using workload = await startWorkload(server(), bouncer.url);
    let round = 0;
    await workload.run((random) => (round++ % 2 === 0 ? workload.kill(random) : terminateConnections()));
  });

  it('keeps its guarantees when the server crashes and its synchronous standby is promoted', async () => {
    await using primary = await PostgresServer.start(NOT_DURABLE);
    await using standby = await primary.startStandby();
    await primary.waitForStandby();
    using proxy = await TcpProxy.start(primary.port);
    await using workload = await startWorkload(primary, proxy.url);
    await workload.run(async () => {
      if (proxy.target === standby.port) return;
      await primary.stop('immediate');
      await standby.promote();
      proxy.target = standby.port;
    }, 0);
  });
});
