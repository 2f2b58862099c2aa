import { readFileSync } from 'node:fs';
import { expect } from 'chai';
import { connectActorSystem, restoreBackup } from 'synod';
import { postgresSettings } from '../../../../src/durable/backends/postgres/options.ts';
import { openSchema } from '../../../../src/durable/backends/postgres/sql/open-schema.ts';
import { migrationSql } from '../../../../src/durable/backends/postgres/sql/schema.ts';
import { rejectionOf } from '../../../errors.ts';
import { moduleBeside, ROOT } from '../../../files.ts';
import { usePostgres } from '../../../postgres-server.ts';
import { PATIENT } from '../../../timeouts.ts';
import { until } from '../../../until.ts';
import { STEADY_LEASE, temporaryPaths } from '../harness.ts';

type Machines = typeof import('./large-actor-machines.ts');

const machines = moduleBeside('./large-actor-machines', import.meta.url);
const RELEASED = new URL('test/src/durable/upgrades/released-data/postgres-1.sql', ROOT);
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
    expect(await version()).to.equal(18);
  });

  it('succeeds in a process that waits for the migration of another, at any isolation level', async () => {
    await using other = await server().connect();
    await other.query(`BEGIN; ${migrationSql('synod')}`);
    const options = '-c default_transaction_isolation=serializable';
    const opening = openSchema(postgresSettings({ ...postgres(), options }), true);
    await until(async () => (await server().query('SELECT FROM pg_locks WHERE NOT granted')).rowCount === 1);
    await other.query('COMMIT');
    expect(await opening).to.equal(2);
  });

  it('names the command to run if the role may not change the schema, and needs no privilege afterwards', async () => {
    await server().query(`
      CREATE ROLE plain LOGIN;
      GRANT USAGE ON SCHEMA synod TO plain;
      GRANT SELECT ON ALL TABLES IN SCHEMA synod TO plain`);
    const open = () => openSchema(postgresSettings(server().url.replace('//postgres', '//plain')), true);
    const { code, message } = await rejectionOf(open());
    expect(code).to.equal('SYNOD_POSTGRES_PRIVILEGE');
    expect(message).to.contain('synod postgres schema --migrate');
    await server().query(migrationSql('synod'));
    expect(await version()).to.equal(18);
    await open();
  });

  for (const from of [1, 2])
    it(`from version ${from} keeps privileges and open transactions`, async () => {
      const role = `sender${from}`;
      await server().query(`
        UPDATE synod.settings SET version = ${from};
        INSERT INTO synod.members VALUES ('client.18', NULL, false, 'infinity');
        CREATE ROLE ${role};
        REVOKE EXECUTE ON FUNCTION synod.send FROM PUBLIC;
        GRANT EXECUTE ON FUNCTION synod.send TO ${role};
        GRANT USAGE ON SCHEMA synod TO ${role};
        GRANT SELECT ON synod.settings TO ${role};
        GRANT INSERT ON synod.inbox TO ${role}`);
      const send = (key = '') => `SELECT synod.send('conversation', 'a', '{"type": "say"}'${key});`;
      await using sender = await server().connect();
      await sender.query(`SET ROLE ${role}; BEGIN; ${send()}`);
      await openSchema(postgresSettings(postgres()), true);
      await sender.query('COMMIT');
      await sender.query(`${send(", 'key'")} ${send()}`);
      const { rows } = await server().query(
        `CALL synod.exchange('client.18', '{}', '{}', '{0, 1}', NULL, NULL, 'knows times')`,
      );
      const kinds = JSON.parse(rows[0]!.inbox_rows).rows.map(({ kind }: { kind: string }) => kind);
      expect(kinds).to.deep.equal(['send', 'keyed', 'send']);
    });
});
