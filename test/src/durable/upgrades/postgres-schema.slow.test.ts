import { once } from 'node:events';
import { chmodSync, readFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { expect } from 'chai';
import { connectActorSystem, createActorSystem } from 'synod';
import { postgresSettings } from '../../../../src/durable/backends/postgres/options.ts';
import { openSchema } from '../../../../src/durable/backends/postgres/sql/open-schema.ts';
import { migrationSql, revisionOf, schemaSql } from '../../../../src/durable/backends/postgres/sql/schema.ts';
import { rejectionOf } from '../../../errors.ts';
import { moduleBeside, ROOT } from '../../../files.ts';
import { inTransaction, usePostgres } from '../../../postgres-server.ts';
import { PATIENT } from '../../../timeouts.ts';
import { until } from '../../../until.ts';
import { ended, Workplace } from '../../cli/synod-process.ts';
import { STEADY_LEASE } from '../harness.ts';

type Machines = typeof import('./released-data-machines.ts');

const machines = moduleBeside('./released-data-machines', import.meta.url);
const encryption = { keys: { k1: Buffer.alloc(32, 1).toString('base64') }, current: 'k1' };
const released = (version: number): string =>
  readFileSync(new URL(`test/src/durable/upgrades/released-data/postgres-${version}.sql`, ROOT), 'utf8');

describe('the migration of a PostgreSQL schema', () => {
  const server = usePostgres();
  const rowsOf = async (text: string) => (await server().query(text)).rows;
  const optionsOf = (postgres: object = {}) => ({
    machines,
    postgres: { connectionString: server().url, ...STEADY_LEASE, ...postgres },
    onActorFailed() {},
    onWarning() {},
  });
  const renewEarlier = (id: string, release: string) =>
    server().query(
      `CALL synod.renew(2, '${id}', ${release}, '{recorder}', false, false, 60000, '{}', '{}', '{}', '{}', NULL)`,
    );

  beforeEach(() => server().query(`DROP SCHEMA IF EXISTS synod CASCADE; ${released(3)}`));

  for (const version of [1, 3, 4])
    it(`turns version ${version} into a new schema, apart from one unused procedure`, async () => {
      const dumpOf = async (sql: string): Promise<string[]> => {
        await server().query(`DROP SCHEMA synod CASCADE; ${sql}`);
        const dump = await server().run('pg_dump', '--schema-only', server().url);
        return dump
          .replace(/'system [\da-f-]{36}'/, "'system ID'")
          .replaceAll(/^\s*(--|\\).*\n/gm, '')
          .split(/^(?=CREATE|ALTER)/m);
      };
      const migrated = await dumpOf(released(version) + migrationSql('synod'));
      const isEarlierWrite = (text: string) => /synod\.write\(/.test(text) && !text.includes('table_epoch');
      expect(migrated.filter((text) => !isEarlierWrite(text))).to.deep.equal(
        await dumpOf(schemaSql('synod', 2)),
      );
    });

  it('gives the new tables the owner and the grants of the existing ones', async () => {
    await server().query(`CREATE ROLE "The Owner"; CREATE ROLE app LOGIN; CREATE ROLE analyst;
      ALTER TABLE synod.records OWNER TO "The Owner";
      GRANT USAGE ON SCHEMA synod TO app, analyst;
      GRANT SELECT ON synod.members, synod.shards TO "The Owner";
      GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA synod TO app;
      GRANT SELECT ON ALL TABLES IN SCHEMA synod TO analyst;
      ${migrationSql('synod')}`);
    expect(await rowsOf(`SELECT tableowner FROM pg_tables WHERE tablename = 'actors'`)).to.deep.equal([
      { tableowner: 'The Owner' },
    ]);
    const connectionString = server().url.replace('//postgres', '//app');
    await using _system = await createActorSystem(
      optionsOf({ connectionString, actorTable: true, encryption }),
    );
    await using analyst = await server().connect();
    await analyst.query('SET ROLE analyst');
    await until(
      async () => (await analyst.query('SELECT FROM synod.actor_table WHERE is_complete')).rowCount === 1,
    );
    expect((await analyst.query('SELECT FROM synod.actors')).rowCount).to.be.above(5);
    expect((await analyst.query('SELECT FROM synod.processes')).rowCount).to.equal(1);
    expect((await rejectionOf(analyst.query('DELETE FROM synod.actors'))).code).to.equal('42501');
  });

  it('is needed by a client that encrypts', async () => {
    const error = await rejectionOf(connectActorSystem(optionsOf({ encryption })));
    expect(error.message).to.contain('encryption needs version 4');
  });

  it('is needed to turn the table of actors off', async () => {
    using workplace = new Workplace();
    const { stderr } = await workplace.run(['postgres', 'disable-actor-table', '--postgres', server().url]);
    expect(stderr).to.contain('has no table of actors to turn off');
  });

  it('delivers a deletion that a client has written before it', async () => {
    await using client = await connectActorSystem<Machines>(optionsOf());
    await using transaction = await server().connect();
    await inTransaction(transaction, () => client.get('recorder', 'busy').erase({ transaction }));
    await using system = await createActorSystem<Machines>(optionsOf());
    await until(
      async () => (await system.count({ machine: 'recorder', idPrefix: 'busy' }, PATIENT)).total === 0,
    );
  });

  it('changes nothing if psql runs it as a role that does not own the tables', async () => {
    await server().query(`DROP SCHEMA synod CASCADE; ${released(4)}; CREATE ROLE guest LOGIN;
      GRANT USAGE ON SCHEMA synod TO guest; GRANT ALL ON ALL TABLES IN SCHEMA synod TO guest`);
    using workplace = new Workplace();
    const file = workplace.file('migration.sql', migrationSql('synod'));
    // psql may run as another user.
    chmodSync(dirname(file), 0o755);
    const url = server().url.replace('//postgres', '//guest');
    const { message } = await rejectionOf(server().run('psql', '-v', 'ON_ERROR_STOP=1', '-f', file, url));
    expect(message).to.include('must be owner');
    expect(await rowsOf('SELECT version FROM synod.settings')).to.deep.equal([{ version: 4 }]);
  });

  it('says how long the lease of a killed process lasts', async () => {
    await renewEarlier('earlier', 'NULL');
    expect(await rejectionOf(server().query(migrationSql('synod'))))
      .property('detail')
      .to.match(/so wait \d+ s/);
  });

  it('lets Ctrl-C end a command that waits for such a lease', async () => {
    await server().query(
      "INSERT INTO synod.members VALUES ('earlier', NULL, false, now() + interval '1 day')",
    );
    using workplace = new Workplace();
    for (const command of ['actors count', 'postgres reencrypt']) {
      const env = { SYNOD_ENCRYPTION: JSON.stringify(encryption) };
      const child = workplace.start([...command.split(' '), '--postgres', server().url], '', env);
      expect(String(await once(child.stderr!, 'data'))).to.include('waiting up to');
      child.kill('SIGINT');
      expect((await ended(child)).status).to.equal(130);
    }
  });

  for (const [kind, release] of [
    ['client', 'NULL'],
    ['worker', "'0123456789ab.9'"],
  ] as const) {
    it(`waits for the lease of a killed ${kind}, which cannot return afterwards`, async () => {
      await renewEarlier('earlier', release);
      const warnings: string[] = [];
      const opening = openSchema(postgresSettings(server().url), true, {
        warn: ({ message }) => warnings.push(message),
      });
      await until(() => warnings.length > 0);
      expect(warnings[0])
        .to.match(/waiting up to \d+ s/)
        .and.to.include(`the ${kind} with the id earlier`);
      expect(await rowsOf('SELECT version FROM synod.settings')).to.deep.equal([{ version: 3 }]);
      await server().query('UPDATE synod.members SET expires_at = now()');
      await opening;
      expect((await rejectionOf(renewEarlier('earlier', release))).message).to.contain('Upgrade it');
    });

    it(`changes nothing if an old ${kind} joins at the same moment`, async () => {
      await using joining = await server().connect();
      await joining.query(
        `BEGIN; INSERT INTO synod.members VALUES ('earlier', ${release}, false, now() + interval '1 hour')`,
      );
      const rejected = rejectionOf(openSchema(postgresSettings(server().url), true));
      await until(async () => (await rowsOf('SELECT FROM pg_locks WHERE NOT granted')).length === 1);
      await joining.query('COMMIT');
      expect((await rejected).code).to.equal('SYNOD_OLD_RELEASE');
      const state = `SELECT version, ${revisionOf('synod')} AS revision, to_regclass('synod.keys') AS keys FROM synod.settings`;
      expect(await rowsOf(state)).to.deep.equal([{ version: 3, revision: 0, keys: null }]);
    });
  }
});
