import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'chai';
import { postgresSettings } from '../../../../src/durable/backends/postgres/options.ts';
import type { Connection } from '../../../../src/durable/backends/postgres/sql/connection.ts';
import { connectionFor } from '../../../../src/durable/backends/postgres/sql/connections.ts';
import { InboxConnection } from '../../../../src/durable/backends/postgres/sql/inbox-connection.ts';
import { schemaSql } from '../../../../src/durable/backends/postgres/sql/schema.ts';
import { codeOf, rejectionOf } from '../../../errors.ts';
import { PostgresServer, startPgBouncer, usePostgres } from '../../../postgres-server.ts';
import { PATIENT } from '../../../timeouts.ts';
import { until } from '../../../until.ts';
import { TcpProxy } from './proxy.ts';

describe('the connection of enqueue', () => {
  const server = usePostgres();

  async function open() {
    const schema = server().newSchema();
    await server().query(schemaSql(schema, 1));
    const proxy = await TcpProxy.start(server().port);
    const inbox = new InboxConnection(postgresSettings({ connectionString: proxy.url, schema }));
    const write = (id: string, limits = PATIENT) =>
      inbox.write([{ kind: 'start', machine: 'job', id, data: undefined }], undefined, limits);
    await write('job-0');
    return {
      schema,
      proxy,
      inbox,
      write,
      stored: async () =>
        (await server().query(`SELECT operation FROM ${schema}.inbox ORDER BY id`)).rows
          .map(({ operation }) => /job-(\d)/.exec(String(operation))![1])
          .join(''),
      [Symbol.asyncDispose]: () => inbox.close().finally(() => proxy[Symbol.dispose]()),
    };
  }

  /** Runs a function of the server on the session of a write that waits for a lock. */
  async function hitWrite({ schema, write }: Awaited<ReturnType<typeof open>>, how: string) {
    const holder = await server().connect();
    await holder.query(`BEGIN; LOCK ${schema}.inbox`);
    const outcome = write('job-1').catch((error: Error) => error.message);
    await until(
      async () =>
        (await server().query(`SELECT ${how}(pid) FROM pg_locks WHERE NOT granted`)).rows.length > 0,
    );
    await holder.end();
    return outcome;
  }

  it('outlasts an outage in order, and never stores the jobs of a call that has said so', async () => {
    await using world = await open();
    await server().stop();
    await rejectionOf(world.inbox.count());
    const first = world.write('job-1');
    const { code, message } = await rejectionOf(world.write('job-2', { timeoutMs: 2000 }));
    await Promise.all([first, world.write('job-3'), server().start()]);
    expect([code, await world.stored()]).to.deep.equal(['SYNOD_TIMEOUT', '013']);
    expect(message).to.include('no job was stored').and.include('Check that the server is running');
  });

  it('is replaced if it was cut silently while it was idle', async () => {
    await using world = await open();
    await sleep(200);
    world.proxy.cutSilently();
    await world.write('job-1');
    expect(await world.stored()).to.equal('01');
  });

  it('repeats a statement that the server has cancelled', async () => {
    await using world = await open();
    expect([await hitWrite(world, 'pg_cancel_backend'), await world.stored()]).to.deep.equal([
      undefined,
      '01',
    ]);
  });

  it('does not repeat a statement whose session has ended, and says that the jobs may be stored', async () => {
    await using world = await open();
    expect(await hitWrite(world, 'pg_terminate_backend')).to.include('the jobs may be stored');
    await world.write('job-2');
    expect(await world.stored()).to.equal('02');
  });

  for (const isPooled of [false, true])
    it(`is not replaced while its commit waits for a standby${isPooled ? ', behind a pooler' : ''}`, async function () {
      await using own = await PostgresServer.start();
      await using bouncer = isPooled ? await startPgBouncer(this, own) : undefined;
      await own.query(schemaSql('synod', 1));
      const inbox = new InboxConnection(postgresSettings({ connectionString: (bouncer ?? own).url }));
      await using _closing = { [Symbol.asyncDispose]: () => inbox.close() };
      const write = (limits: typeof PATIENT) =>
        inbox.write([{ kind: 'start', machine: 'job', id: 'j', data: undefined }], undefined, limits);
      async function requireStandby(names: string): Promise<void> {
        await own.query(`ALTER SYSTEM SET synchronous_standby_names = '${names}'`);
        await own.query('SELECT pg_reload_conf()');
      }
      const countWaiting = async () =>
        (await own.query(`SELECT FROM pg_stat_activity WHERE wait_event = 'SyncRep'`)).rowCount;

      await requireStandby('gone');
      await until(async () => {
        await write({ timeoutMs: 100 }).catch(() => {});
        return (await countWaiting())! > 0;
      });
      let message = '';
      for (let call = 0; call < 10; call++) ({ message } = await rejectionOf(write({ timeoutMs: 150 })));
      expect(await countWaiting()).to.equal(1);
      expect(message).to.include('no job was stored').and.include('synchronous standby');
      await requireStandby('');
      await write(PATIENT);
    });

  it('shares one spare connection with the others of its process to check commits that hang', async () => {
    await using own = await PostgresServer.start();
    await own.query('CREATE ROLE guest LOGIN CONNECTION LIMIT 5; CREATE TABLE t (); GRANT ALL ON t TO guest');
    const settings = postgresSettings({ connectionString: own.url.replace('postgres@', 'guest@') });
    const connections = [1, 2, 3, 4].map(() => connectionFor(settings, 'calls'));
    await using _closing = {
      [Symbol.asyncDispose]: async () => void (await Promise.all(connections.map((one) => one.close()))),
    };
    await own.query(`ALTER SYSTEM SET synchronous_standby_names = 'gone'`);
    await own.query('SELECT pg_reload_conf()');
    const insertUntilItFails = async (connection: Connection) => {
      for (;;) await connection.query('INSERT INTO t DEFAULT VALUES');
    };
    const inserts = Promise.allSettled(connections.map(insertUntilItFails));
    await until(
      async () =>
        (await own.query(`SELECT FROM pg_stat_activity WHERE wait_event = 'SyncRep'`)).rowCount === 4,
    );
    for (const connection of connections) connection.abort();
    await inserts;

    const errors = await Promise.all(
      connections.map((connection) => rejectionOf(connection.query('SELECT'))),
    );
    for (const { message } of errors) expect(message).to.include('waiting for SyncRep');
  });

  it('rejects a lasting error immediately, and the waiting calls when it closes', async () => {
    await using world = await open();
    await server().query(`DROP SCHEMA ${world.schema} CASCADE`);
    expect(await codeOf(world.write('job-1'))).to.equal('SYNOD_POSTGRES_SCHEMA');
    world.proxy[Symbol.dispose]();
    await rejectionOf(world.inbox.count());
    const waiting = codeOf(world.write('job-2'));
    await world.inbox.close();
    expect(await waiting).to.equal('SYNOD_CLOSED');
  });
});
