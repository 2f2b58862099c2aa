import { readFileSync } from 'node:fs';
import { expect } from 'chai';
import { connectActorSystem, createActorSystem, restoreBackup } from 'synod';
import { keyOf } from '../../../../actors/encoding/key-bytes.ts';
import { TABLES } from '../../../../machines/actor-system/data/records.ts';
import { postgresSettings } from '../../../../src/actor-system/backends/postgres/options.ts';
import { openSchema } from '../../../../src/actor-system/backends/postgres/sql/open-schema.ts';
import { migrationSql } from '../../../../src/actor-system/backends/postgres/sql/schema.ts';
import { rejectionOf } from '../../../errors.ts';
import { moduleBeside, ROOT } from '../../../files.ts';
import { usePostgres } from '../../../postgres-server.ts';
import { PATIENT } from '../../../timeouts.ts';
import { until } from '../../../until.ts';
import { STEADY_LEASE, temporaryPaths } from '../harness.ts';
import { conversationOf } from './large-actor-machines.ts';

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
      await using transaction = await server().connect();
      const options = { transaction, idempotencyKey: 'key' };
      const error = await rejectionOf(
        system.get('conversation', 'a').send({ type: 'say', number: 0 }, options),
      );
      expect(error.message).to.contain('an idempotency key needs version 3');
    }
    expect(await version()).to.equal(1);
    await restoreBackup({ file, postgres: postgres() });
    expect(await version()).to.equal(4);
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
    expect(await version()).to.equal(4);
    await open();
  });

  for (const from of [1, 2])
    it(`from version ${from} keeps privileges and open transactions, and hides keys from earlier processes`, async () => {
      const role = `sender${from}`;
      await server().query(`
        UPDATE synod.settings SET version = ${from};
        INSERT INTO synod.members VALUES ('earlier', NULL, false, 'infinity');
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
      const kindsFor = async (flag: string): Promise<string[]> => {
        const call = `CALL synod.exchange('earlier', '{}', '{}', '{0, 1}', NULL, NULL, ${flag})`;
        const { rows } = await server().query(call);
        return JSON.parse(rows[0]!.inbox_rows).map(({ kind }: { kind: string }) => kind);
      };
      expect(await kindsFor('NULL')).to.deep.equal(['send']);
      expect(await kindsFor("'knows keys'")).to.deep.equal(['send', 'keyed', 'send']);
    });

  it('takes place when a process runs actors, which writes patches once the earlier release has left', async () => {
    await server().query(`
      INSERT INTO synod.releases VALUES ('0123456789ab', 1, '{conversation}');
      INSERT INTO synod.members VALUES ('earlier', '0123456789ab', false, 'infinity'), ('client', NULL, false, 'infinity')`);
    // A short lease makes the process notice the other's exit sooner.
    const options = { machines, postgres: { ...postgres(), leaseMs: 6000 }, onWarning() {} };
    await using system = await createActorSystem<Machines>(options);
    expect(await version()).to.equal(4);
    const actor = await system.start('conversation', { id: 'a', ...PATIENT });
    let count = 0;
    const hasNewRecords = async (): Promise<boolean> => {
      await actor.ask({ type: 'say', number: count++ }, PATIENT);
      const { rows } = await server().query('SELECT key FROM synod.records');
      return rows.some(({ key }) => keyOf(key)[0] === TABLES.snapshot);
    };
    while (count < 100) void actor.send({ type: 'say', number: count++ }, PATIENT);
    expect(await hasNewRecords()).to.equal(false);
    await actor.send({ type: 'say', number: count++ }, { idempotencyKey: 'sent', ...PATIENT });
    await server().query(`DELETE FROM synod.members WHERE id = 'earlier'`);
    await until(hasNewRecords);
    expect((await actor.getSnapshot(PATIENT)).context).to.deep.equal(conversationOf(count));
  });

  it('is not enough for a pause or an erasure while a process without those features has a lease', async () => {
    await server().query(`
      INSERT INTO synod.releases VALUES ('0123456789ab.8', 1, '{conversation}');
      INSERT INTO synod.members VALUES ('earlier', '0123456789ab.8', false, 'infinity')`);
    const options = { machines, postgres: { ...postgres(), leaseMs: 6000 }, onWarning() {} };
    await using system = await createActorSystem<Machines>(options);
    const actor = await system.start('conversation', { id: 'a', ...PATIENT });
    expect((await rejectionOf(system.pause({}, PATIENT))).code).to.equal('SYNOD_UNSUPPORTED');
    expect((await rejectionOf(actor.erase(PATIENT))).code).to.equal('SYNOD_UNSUPPORTED');
    await server().query(`DELETE FROM synod.members WHERE id = 'earlier'`);
    await until(() =>
      actor.pause(PATIENT).then(
        () => true,
        () => false,
      ),
    );
    expect((await actor.describe(PATIENT)).isPaused).to.equal(true);
  });
});
