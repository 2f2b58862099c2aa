import { readFileSync } from 'node:fs';
import { expect } from 'chai';
import { connectActorSystem, createActorSystem } from 'synod';
import { migrationSql, schemaSql } from '../../../../src/actor-system/backends/postgres/sql/schema.ts';
import { rejectionOf } from '../../../errors.ts';
import { moduleBeside, ROOT } from '../../../files.ts';
import { usePostgres } from '../../../postgres-server.ts';
import { PATIENT } from '../../../timeouts.ts';
import { until } from '../../../until.ts';
import { Workplace } from '../../cli/synod-process.ts';
import { STEADY_LEASE } from '../harness.ts';

type Machines = typeof import('./released-data-machines.ts');

const machines = moduleBeside('./released-data-machines', import.meta.url);
const encryption = { keys: { k1: Buffer.alloc(32, 1).toString('base64') }, current: 'k1' };
const released = (version: number): string =>
  readFileSync(new URL(`test/src/actor-system/upgrades/released-data/postgres-${version}.sql`, ROOT), 'utf8');

describe('the migration of a PostgreSQL schema to version 4', () => {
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
    it(`turns version ${version} into a new schema, apart from the procedure that its processes still call`, async () => {
      const dumpOf = async (sql: string): Promise<string[]> => {
        await server().query(`DROP SCHEMA synod CASCADE; ${sql}`);
        const dump = await server().run('pg_dump', '--schema-only', server().url);
        return dump.replaceAll(/^\s*(--|\\).*\n/gm, '').split(/^(?=CREATE|ALTER)/m);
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

  it('is needed by a client that encrypts or deletes in a transaction', async () => {
    const error = await rejectionOf(connectActorSystem(optionsOf({ encryption })));
    expect(error.message).to.contain('encryption needs version 4');
    await using client = await connectActorSystem<Machines>(
      optionsOf({ encryption: { keys: encryption.keys } }),
    );
    await using transaction = await server().connect();
    const { message } = await rejectionOf(client.get('recorder', 'a').erase({ transaction }));
    expect(message).to.contain('has not been migrated to version 4');
  });

  it('is needed to turn the table of actors off', async () => {
    using workplace = new Workplace();
    const { stderr } = await workplace.run(['postgres', 'disable-actor-table', '--postgres', server().url]);
    expect(stderr).to.contain('has no table of actors to turn off');
  });

  for (const method of ['delete', 'erase'] as const)
    it(`rejects ${method} in a transaction while a process of version 3 runs actors, and keeps the shard from one that returns`, async () => {
      await server().query(`DELETE FROM synod.inbox; ${migrationSql('synod')}`);
      await renewEarlier('earlier client', 'NULL');
      await renewEarlier('earlier', "'0123456789ab.9'");
      await using client = await connectActorSystem<Machines>(optionsOf());
      await using transaction = await server().connect();
      const remove = () => client.get('recorder', 'a')[method]({ transaction });
      const read = `CALL synod.exchange('earlier', '{}', '{}', '{0, 1}', NULL, NULL, 'knows keys')`;
      expect((await rejectionOf(remove())).code).to.equal('SYNOD_UNSUPPORTED');
      expect(await rowsOf('SELECT FROM synod.inbox')).to.deep.equal([]);
      expect((await rowsOf(read))[0]!.inbox_rows).to.equal('[]');
      await server().query(`DELETE FROM synod.members WHERE id = 'earlier'`);
      await remove();
      await server().query(`UPDATE synod.shards SET owner = 'earlier', token = shard`);
      await renewEarlier('earlier', "'0123456789ab.9'");
      expect(await rowsOf('SELECT shard FROM synod.shards WHERE owner IS NULL')).to.deep.equal(
        await rowsOf('SELECT shard FROM synod.inbox'),
      );
      expect((await rowsOf(read))[0]!.inbox_rows).to.equal(null);
    });

  it('fills the table of actors only after the last process of version 3 has left', async () => {
    await server().query(migrationSql('synod'));
    await renewEarlier('earlier', "'0123456789ab.9'");
    await using system = await createActorSystem<Machines>(optionsOf({ actorTable: true, leaseMs: 6000 }));
    await (await system.start('recorder', { id: 'new', ...PATIENT })).getSnapshot(PATIENT);
    expect(await rowsOf('SELECT FROM synod.actors')).to.deep.equal([]);
    await renewEarlier('earlier', "'0123456789ab.9'");
    await server().query(`DELETE FROM synod.members WHERE id = 'earlier'`);
    await until(async () => (await rowsOf('SELECT FROM synod.actor_table WHERE is_complete')).length === 1);
    expect((await rowsOf('SELECT FROM synod.actors')).length).to.equal(
      (await system.count({}, PATIENT)).total,
    );
    expect((await rejectionOf(renewEarlier('earlier', "'0123456789ab.9'"))).message).to.contain(
      'table of actors',
    );
  });

  it('allows no current key while a process of version 3 has a lease, and no such process afterwards', async () => {
    await renewEarlier('earlier', 'NULL');
    const error = await rejectionOf(createActorSystem(optionsOf({ encryption })));
    expect(error.message).to.contain('a process with an earlier release lacks it');
    expect(await rowsOf('SELECT version FROM synod.settings')).to.deep.equal([{ version: 3 }]);
    await server().query('DELETE FROM synod.members');
    await using _system = await createActorSystem(optionsOf({ encryption }));
    expect((await rejectionOf(renewEarlier('earlier', 'NULL'))).message).to.contain('"k1", which is missing');
  });
});
