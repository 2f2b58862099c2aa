import { readFileSync } from 'node:fs';
import { expect } from 'chai';
import { connectActorSystem, createActorSystem, restoreBackup } from 'synod';
import { postgresSettings } from '../../../../src/actor-system/backends/postgres/options.ts';
import { openSchema } from '../../../../src/actor-system/backends/postgres/sql/open-schema.ts';
import { moduleBeside, ROOT } from '../../../files.ts';
import { usePostgres } from '../../../postgres-server.ts';
import { PATIENT, rejectionOf, STEADY_LEASE, temporaryPaths, until } from '../harness.ts';

type Machines = typeof import('./large-actor-machines.ts');

const machines = moduleBeside('./large-actor-machines', import.meta.url);
const RELEASED = new URL('test/src/actor-system/upgrades/released-data/postgres-1.sql', ROOT);
/** The schema without its records, which released-data.slow.test.ts runs. */
const [VERSION_1] = readFileSync(RELEASED, 'utf8').split('\nDELETE FROM synod.shards;');

describe('the upgrade of a PostgreSQL schema of version 1', () => {
  const server = usePostgres();
  const newPath = temporaryPaths();
  const postgres = () => ({ connectionString: server().url, ...STEADY_LEASE });
  const version = async () => (await server().query('SELECT version FROM synod.settings')).rows[0]!.version;

  beforeEach(() => server().query(`DROP SCHEMA IF EXISTS synod CASCADE; ${VERSION_1}`));

  it('is left to a restore by a connected process and by a backup', async () => {
    const file = newPath();
    {
      await using system = await connectActorSystem<Machines>({ machines, postgres: postgres() });
      await system.backUp(file, PATIENT);
    }
    expect(await version()).to.equal(1);
    await restoreBackup({ file, postgres: postgres() });
    expect(await version()).to.equal(2);
  });

  it('succeeds in a process that waits for the migration of another, at any isolation level', async () => {
    await using other = await server().connect();
    await other.query('BEGIN; UPDATE synod.settings SET version = 2');
    const options = '-c default_transaction_isolation=serializable';
    const opening = openSchema(postgresSettings({ ...postgres(), options }), true);
    await until(async () => (await server().query('SELECT FROM pg_locks WHERE NOT granted')).rowCount === 1);
    await other.query('COMMIT');
    expect(await opening).to.equal(2);
  });

  it('names the SQL to run if the role may not update the version, and needs no privilege afterwards', async () => {
    await server().query(`
      CREATE ROLE plain LOGIN;
      GRANT USAGE ON SCHEMA synod TO plain;
      GRANT SELECT ON ALL TABLES IN SCHEMA synod TO plain`);
    const open = () => openSchema(postgresSettings(server().url.replace('//postgres', '//plain')), true);
    const { code, message } = await rejectionOf(open());
    expect(code).to.equal('SYNOD_POSTGRES_PRIVILEGE');
    await server().query(message.slice(message.indexOf('UPDATE')));
    expect(await version()).to.equal(2);
    await open();
  });

  it('takes place when a process starts to run actors', async () => {
    await using system = await createActorSystem<Machines>({ machines, postgres: postgres() });
    expect(await version()).to.equal(2);
    await system.start('conversation', { id: 'a', ...PATIENT });
  });
});
