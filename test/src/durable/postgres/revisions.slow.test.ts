import { readFileSync } from 'node:fs';
import { expect } from 'chai';
import { createActorSystem } from 'synod';
import { lacksRevision, migrationSql } from '../../../../src/durable/backends/postgres/sql/schema.ts';
import { moduleBeside, ROOT } from '../../../files.ts';
import { usePostgres } from '../../../postgres-server.ts';
import { PATIENT } from '../../../timeouts.ts';
import { until } from '../../../until.ts';
import { Workplace } from '../../cli/synod-process.ts';
import { STEADY_LEASE } from '../harness.ts';

type Machines = typeof import('../upgrades/released-data-machines.ts');

const machines = moduleBeside('../upgrades/released-data-machines', import.meta.url);
const released = (version: number): string =>
  readFileSync(new URL(`test/src/durable/upgrades/released-data/postgres-${version}.sql`, ROOT), 'utf8');
const SEND = `SELECT synod.send('recorder', 'inbox', '{"type": "record", "text": "later"}')`;

describe('a revision of the PostgreSQL schema', () => {
  const server = usePostgres();
  let warnings: string[] = [];
  const rowsOf = async (text: string) => (await server().query(text)).rows;
  const isRevised = async () => (await rowsOf(`SELECT WHERE ${lacksRevision('synod')}`)).length === 0;
  const untilDelivered = () => until(async () => (await rowsOf('SELECT FROM synod.inbox')).length === 0);
  const open = (user = 'postgres') =>
    createActorSystem<Machines>({
      machines,
      postgres: { connectionString: server().url.replace('//postgres', `//${user}`), ...STEADY_LEASE },
      onActorFailed() {},
      onWarning: ({ message }) => void warnings.push(message),
    });

  beforeEach(() => {
    warnings = [];
    return server().query(`DROP SCHEMA IF EXISTS synod CASCADE; ${released(4)}`);
  });

  it('gives a time only to later rows', async () => {
    await server().query(`${migrationSql('synod')} ${SEND}`);
    const rows = await rowsOf('SELECT written_at FROM synod.inbox ORDER BY id');
    expect(rows.map(({ written_at }) => written_at !== null)).to.deep.equal([false, false, true]);
  });

  it('keeps the options of the views', async () => {
    const views = `SELECT oid::regclass::text AS name, reloptions FROM pg_class
      WHERE relkind = 'v' AND relnamespace = 'synod'::regnamespace ORDER BY 1`;
    await server().query(`${migrationSql('synod')} COMMENT ON TABLE synod.settings IS 'revision 1'`);
    for (const { name } of await rowsOf(views))
      await server().query(`ALTER VIEW ${name} SET (security_invoker, security_barrier)`);
    const before = await rowsOf(views);
    await server().query(migrationSql('synod'));
    expect(before.map(({ name }) => name)).to.include('synod.processes');
    expect([await isRevised(), await rowsOf(views)]).to.deep.equal([true, before]);
  });

  it('is not applied to a schema with a later one', async () => {
    await server().query(`COMMENT ON TABLE synod.settings IS 'revision 1000'; ${migrationSql('synod')}`);
    expect((await rowsOf('SELECT * FROM synod.inbox'))[0]).not.to.have.property('written_at');
  });

  it('is added by the first process that runs actors', async () => {
    using workplace = new Workplace();
    const report = async () => (await workplace.run(['status', '--postgres', server().url])).stdout;
    expect(await report()).to.equal('schema 4, revision 0\n');
    await using system = await open();
    expect(await report()).to.equal('schema 18, revision 6\n');
    const { version } = await system.status();
    await until(async () => (await rowsOf('SELECT version FROM synod.processes'))[0]?.version === version);
  });

  it('is not needed by a role that may not add it, which gets a warning', async () => {
    await server().query(`CREATE ROLE shop LOGIN; GRANT USAGE ON SCHEMA synod TO shop;
      GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA synod TO shop`);
    await using _system = await open('shop');
    await untilDelivered();
    await until(() => warnings.some((message) => message.includes('synod postgres schema --migrate')));
    await server().query(`${migrationSql('synod')} ${SEND}`);
    await untilDelivered();
    expect(await isRevised()).to.equal(true);
  });

  it('is added later by a process that shares the shards with another', async () => {
    await server().query(`
      INSERT INTO synod.releases VALUES ('other.18', 0, '{}');
      INSERT INTO synod.members VALUES ('other', 'other.18', false, now() + interval '1 hour');
      UPDATE synod.shards SET owner = 'other', token = 'other' WHERE shard = 0`);
    await using transaction = await server().connect();
    await transaction.query(`BEGIN; ${SEND}`);
    await using _system = await open();
    await until(() => warnings.some((message) => message.includes('An open transaction')));
    await transaction.query('COMMIT');
    await until(isRevised);
  });

  for (const version of [3, 4])
    it(`is added to version ${version} after an open transaction, for which no start waits`, async () => {
      await server().query(`DROP SCHEMA synod CASCADE; ${released(version)}`);
      await using transaction = await server().connect();
      await transaction.query(`BEGIN; ${SEND}`);
      await using system = await open();
      await untilDelivered();
      await until(() => warnings.some((message) => message.includes('An open transaction')));
      await transaction.query('COMMIT');
      await until(isRevised);
      await system
        .get('recorder', 'inbox')
        .waitFor(({ context }) => JSON.stringify(context).includes('later'), PATIENT);
    });
});
