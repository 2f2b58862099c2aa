import { expect } from 'chai';
import { Connection } from '../../../../src/durable/backends/postgres/sql/connection.ts';
import { schemaSql } from '../../../../src/durable/backends/postgres/sql/schema.ts';
import { rejectionOf } from '../../../errors.ts';
import { inTransaction, PostgresServer, usePostgres } from '../../../postgres-server.ts';
import { PATIENT } from '../../../timeouts.ts';
import { until } from '../../../until.ts';
import { linesOf, release, temporaryPaths, untilBalanced } from '../harness.ts';
import { Deployment, idsByShard, SHARDS, type System } from './deployment.ts';
import { TcpProxy } from './proxy.ts';

const healthOf = ({ metricsAddress }: System) => fetch(`http://${metricsAddress}/health`);

/** Adds one to a counter in each shard, and returns the new counts. */
function addToAll(system: System): Promise<number[]> {
  return Promise.all(
    idsByShard('counter').map(async (id) => {
      const counter = await system.start('counter', { id, ...PATIENT });
      return (await counter.ask({ type: 'add' }, PATIENT)).context.count;
    }),
  );
}

const each = (count: number) => Array(SHARDS).fill(count);

describe('a system whose PostgreSQL fails', () => {
  // With these defaults, a crash loses every recent commit that has not asked for durability.
  const server = usePostgres({ synchronous_commit: 'off', wal_writer_delay: '10s' });
  const newPath = temporaryPaths();

  it('loses neither its new schema nor an acknowledged call in a crash, although commits are asynchronous by default', async () => {
    await using deployment = new Deployment(server());
    const system = await deployment.open();
    for (const count of [1, 2]) {
      expect(await addToAll(system)).to.deep.equal(each(count));
      await server().stop('immediate');
      await server().start();
    }
    expect(await addToAll(system)).to.deep.equal(each(3));
    expect(deployment.warningCodes).not.to.include('SYNOD_POSTGRES_REWOUND');
  });

  it('pauses during an outage that outlasts its lease, says why, and resumes by itself', async () => {
    await using deployment = new Deployment(server(), { leaseMs: 2000 });
    const [system] = await Promise.all([deployment.open({ listenMetrics: 0 }), deployment.open()]);
    await untilBalanced(system, 2);
    await addToAll(system);
    deployment.warnings.length = 0;
    await server().stop();
    let pending: Promise<number[]>;
    try {
      pending = addToAll(system);
      await until(() =>
        ['SYNOD_POSTGRES_UNAVAILABLE', 'SYNOD_LEASE_LOST'].every((code) =>
          deployment.warningCodes.includes(code),
        ),
      );
      await until(async () => (await healthOf(system)).status === 503);
      expect((await system.status()).problem).to.include(`127.0.0.1:${server().port}`);
      const { code, message } = await rejectionOf(system.get('counter', '0').getSnapshot({ timeoutMs: 10 }));
      expect(code).to.equal('SYNOD_TIMEOUT');
      expect(message).to.include('Check that the server is running');
    } finally {
      await server().start();
    }
    expect(await pending).to.deep.equal(each(2));
    await until(async () => (await healthOf(system)).status === 200);
  });

  it('is unhealthy as soon as it has lost its lease, although no request has failed twice', async () => {
    using proxy = await TcpProxy.start(server().port);
    await using deployment = new Deployment(server(), { connectionString: proxy.url, leaseMs: 2000 });
    const system = await deployment.open({ listenMetrics: 0 });
    proxy.isSilent = true;
    await until(async () => (await healthOf(system)).status === 503);
    expect(deployment.warningCodes)
      .to.include('SYNOD_LEASE_LOST')
      .and.not.include('SYNOD_POSTGRES_UNAVAILABLE');
    proxy.isSilent = false;
    await until(async () => (await healthOf(system)).status === 200);
  });

  it('leaves a schema that has been created again with other shards to the new processes', async () => {
    await using deployment = new Deployment(server(), { leaseMs: 2000 });
    const { schema } = deployment;
    const stale = await deployment.open();
    await server().query(`ALTER SCHEMA ${schema} RENAME TO ${schema}_before; ${schemaSql(schema, 5)}`);
    const next = await deployment.open({ postgres: { ...deployment.postgres, shards: 5 } });
    await until(() => deployment.warnings.some(({ message }) => message.includes('no longer has 6 shards')));
    expect(await addToAll(next)).to.deep.equal(each(1));
    await using transaction = await server().connect();
    for (const id of idsByShard('counter')) {
      await inTransaction(transaction, () => stale.get('counter', id).send({ type: 'add' }, { transaction }));
      await next.get('counter', id).waitFor(({ context }) => context.count === 2, PATIENT);
    }
  });

  it('closes during an outage', async () => {
    await using deployment = new Deployment(server(), { leaseMs: 6000 });
    const system = await deployment.open({ closeGraceMs: 100 });
    await server().stop();
    try {
      const code = rejectionOf(addToAll(system));
      await system.close();
      expect((await code).code).to.equal('SYNOD_CLOSED');
    } finally {
      await server().start();
    }
  });

  it('ends a long lease when it closes, even if the database responds after the grace period', async () => {
    await using deployment = new Deployment(server());
    const system = await deployment.open({ closeGraceMs: 0 });
    const members = `${deployment.schema}.members`;
    await using blocker = await server().connect();
    await blocker.query(`BEGIN; LOCK ${members}`);
    await Promise.all([system.close(), blocker.query('SELECT pg_sleep(2.5); COMMIT')]);
    expect((await blocker.query(`SELECT id FROM ${members}`)).rows).to.deep.equal([]);
  });

  it('replaces connections that are cut silently', async () => {
    using proxy = await TcpProxy.start(server().port);
    await using deployment = new Deployment(server(), { connectionString: proxy.url, leaseMs: 6000 });
    await deployment.open();
    const caller = await deployment.connect();
    await addToAll(caller);
    proxy.cutSilently();
    expect(await addToAll(caller)).to.deep.equal(each(2));
  });

  it('waits for a response that takes longer than its timeout while it keeps arriving', async () => {
    await using connection = new Connection({ connectionString: server().url }, { timeoutMs: 1000 });
    const rows = await connection.query(
      `SELECT repeat('x', 20000), pg_sleep(0.05) FROM generate_series(1, 50)`,
    );
    expect(rows).to.have.length(50);
  });

  it('gives a statement more time after each timeout, even if others succeed in between', async () => {
    await using connection = new Connection({ connectionString: server().url }, { timeoutMs: 100 });
    const succeeds = (text: string) =>
      connection.query(text).then(
        () => true,
        () => false,
      );
    expect(await succeeds('SELECT pg_sleep(1)')).to.equal(false);
    await until(async () => (await succeeds('SELECT 1')) && succeeds('SELECT pg_sleep(1)'));
  });

  for (const table of ['records', 'parcels'])
    it(`explains a full disk, and applies the waiting calls once there is space for ${table}`, async () => {
      await using deployment = new Deployment(server());
      const { schema } = deployment;
      const owner = await deployment.open({ listenMetrics: 0 });
      const system = table === 'records' ? owner : await deployment.connect({ listenMetrics: 0 });
      await server().query(`
      CREATE FUNCTION ${schema}.fail() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN RAISE disk_full; END $$;
      CREATE TRIGGER fail BEFORE INSERT ON ${schema}.${table} EXECUTE FUNCTION ${schema}.fail()`);
      const pending = addToAll(system);
      await until(() => deployment.warningCodes.includes('SYNOD_POSTGRES_DISK_FULL'));
      await until(async () => (await (await healthOf(system)).text()).includes('Free or add disk space'));
      await server().query(`DROP TRIGGER fail ON ${schema}.${table}`);
      expect(await pending).to.deep.equal(each(1));
    });

  it('acknowledges no commit whose wait for the synchronous standby is cancelled', async () => {
    // The server reports the cancellation only in a warning, which this default would hide.
    await using primary = await PostgresServer.start({ client_min_messages: 'error' });
    await using standby = await primary.startStandby();
    await primary.waitForStandby();
    await using deployment = new Deployment(primary);
    const counter = await (await deployment.open()).start('counter', { id: 'a', ...PATIENT });
    await counter.getSnapshot(PATIENT);
    await standby.stop();
    let isAcknowledged = false;
    const sending = counter.send({ type: 'add' }, PATIENT).then(() => {
      isAcknowledged = true;
    });
    const cancel = `SELECT pg_cancel_backend(pid) FROM pg_stat_activity WHERE wait_event = 'SyncRep' AND query LIKE '%.write(%'`;
    // Each further wait shows that the commit was repeated.
    for (let count = 0; count < 3; count++)
      await until(async () => isAcknowledged || (await primary.query(cancel)).rowCount! > 0);
    expect(isAcknowledged).to.equal(false);
    await standby.start();
    await sending;
    expect((await counter.getSnapshot(PATIENT)).context.count).to.equal(1);
  });

  describe('when the database goes back in time', () => {
    /** Copies the server as it is now. The returned function makes the proxy lead to the copy. */
    async function copyBehind(proxy: TcpProxy) {
      const copy = await server().startStandby();
      await copy.promote();
      return {
        async restore() {
          proxy.target = copy.port;
          await server().query(
            `SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE application_name = 'synod'`,
          );
        },
        [Symbol.asyncDispose]: () => copy[Symbol.asyncDispose](),
      };
    }

    it('warns, and continues from the restored states', async () => {
      using proxy = await TcpProxy.start(server().port);
      await using deployment = new Deployment(server(), { connectionString: proxy.url });
      const [system] = await Promise.all([deployment.open(), deployment.open()]);
      await untilBalanced(system, 2);
      await addToAll(system);
      await using copy = await copyBehind(proxy);
      await addToAll(system);
      // The runs of these shards are then later than those in the copy.
      const third = await deployment.open();
      await untilBalanced(system, 3);
      await third.close();
      expect(await addToAll(system)).to.deep.equal(each(3));
      await copy.restore();
      expect(await addToAll(system)).to.deep.equal(each(2));
      expect(deployment.warningCodes).to.include('SYNOD_POSTGRES_REWOUND');
      await deployment[Symbol.asyncDispose]();
    });

    it('resynchronizes a subscriber whose actor has made as many transitions as before', async () => {
      using proxy = await TcpProxy.start(server().port);
      await using deployment = new Deployment(server(), { connectionString: proxy.url });
      const system = await deployment.open();
      const ledger = await system.start('ledger', { id: 'a', ...PATIENT });
      await ledger.ask({ type: 'add', value: 'kept' }, PATIENT);
      await using copy = await copyBehind(proxy);
      await ledger.ask({ type: 'add', value: 'lost' }, PATIENT);
      const seen: string[] = [];
      ledger.subscribe({
        next: ({ context }) => seen.push(context.entries.join()),
        resync: () => seen.push('resync'),
      });
      await until(() => seen.length > 0);
      await copy.restore();
      await ledger.ask({ type: 'add', value: 'new' }, PATIENT);
      await until(() => seen.at(-1) === 'kept,new');
      expect(seen.slice(0, 2)).to.deep.equal(['kept,lost', 'resync']);
      await deployment[Symbol.asyncDispose]();
    });

    it('reuses no idempotency key for a new event, even if no process sees the restore', async () => {
      await using deployment = new Deployment(server());
      const { schema } = deployment;
      const file = newPath();
      {
        await using system = await deployment.open({ closeGraceMs: 0 });
        await (await system.start('task', { id: 'old', input: { file }, ...PATIENT })).getSnapshot(PATIENT);
      }
      const dump = await server().run('pg_dump', '--inserts', '-n', schema, server().url);
      const newKeys = async () => {
        await using system = await deployment.open({ closeGraceMs: 0 });
        const [old, other] = [system.get('task', 'old'), newPath()];
        await old.ask({ type: 'again' }, PATIENT);
        release(other);
        const started = await system.start('task', { id: 'new', input: { file: other }, ...PATIENT });
        return [linesOf(file).at(-1), await started.output(PATIENT)];
      };
      const lost = await newKeys();
      await server().query(`DROP SCHEMA ${schema} CASCADE; ${dump.replace(/^\\.*$/gm, '')}`);
      const keys = [linesOf(file)[0], ...lost, ...(await newKeys())];
      expect(keys).to.have.members([...new Set(keys)]);
    });
  });
});
