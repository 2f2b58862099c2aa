import { expect } from 'chai';
import { createActorSystem, type PostgresActorSystem } from 'synod';
import { disableActorTable } from '../../../../src/durable/backends/postgres/actor-table/switch.ts';
import { Connection } from '../../../../src/durable/backends/postgres/sql/connection.ts';
import { schemaSql } from '../../../../src/durable/backends/postgres/sql/schema.ts';
import { codeOf } from '../../../errors.ts';
import { moduleBeside } from '../../../files.ts';
import { usePostgres } from '../../../postgres-server.ts';
import { PATIENT } from '../../../timeouts.ts';
import { until } from '../../../until.ts';
import { STEADY_LEASE } from '../harness.ts';

type Machines = typeof import('./table-machines.ts');

const machines = moduleBeside('./table-machines', import.meta.url);
const SECURE = 'ALTER TABLE synod.actors ENABLE ROW LEVEL SECURITY;';
const KEEP = (table: string): string =>
  `CREATE TRIGGER keep BEFORE DELETE ON synod.${table} FOR EACH ROW EXECUTE FUNCTION synod.keep()`;
const ALLOW = 'CREATE POLICY everything ON synod.actors TO shop USING (true);';
const ALLOW_WRITES = `CREATE POLICY writes ON synod.actors FOR INSERT TO shop WITH CHECK (true);`;

/** The statements that keep a row, those that undo them, and the cause that the warning names. */
const OBSTACLES = {
  'row-level security without a policy': [SECURE, ALLOW, 'row-level security'],
  'a policy that hides it': [SECURE + ALLOW_WRITES, ALLOW, 'row-level security'],
  'forced row-level security': [
    `${SECURE} ALTER TABLE synod.actors OWNER TO shop, FORCE ROW LEVEL SECURITY`,
    'ALTER TABLE synod.actors NO FORCE ROW LEVEL SECURITY',
    'row-level security',
  ],
  'a trigger': [KEEP('actors'), 'DROP TRIGGER keep ON synod.actors', 'a trigger'],
} as const;

describe('a deletion that PostgreSQL silently ignores', () => {
  let system: PostgresActorSystem<Machines>;
  const warnings: string[] = [];

  after(() => system?.close());
  const server = usePostgres();
  const urlOf = () => server().url.replace('//postgres', '//shop');
  const hasRow = async (id: string) =>
    (await server().query('SELECT FROM synod.actors WHERE id = $1', [id])).rowCount === 1;
  async function start(id: string) {
    const account = await system.start('account', { id, input: {}, ...PATIENT });
    await account.getSnapshot(PATIENT);
    return account;
  }

  before(async () => {
    await server().query(`${schemaSql('synod', 1)}
      CREATE ROLE shop LOGIN;
      GRANT USAGE, CREATE ON SCHEMA synod TO shop;
      GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA synod TO shop;
      CREATE FUNCTION synod.keep() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NULL; END'`);
    system = await createActorSystem<Machines>({
      machines,
      postgres: { connectionString: urlOf(), actorTable: true, ...STEADY_LEASE },
      onWarning: ({ message }) => void warnings.push(message),
    });
    await until(
      async () => (await server().query('SELECT FROM synod.actor_table WHERE is_complete')).rowCount === 1,
    );
  });
  beforeEach(() => {
    warnings.length = 0;
    return server().query(`ALTER TABLE synod.actors DISABLE ROW LEVEL SECURITY;
      DROP POLICY IF EXISTS everything ON synod.actors; DROP POLICY IF EXISTS writes ON synod.actors`);
  });

  it('causes a warning after `delete`', async () => {
    const account = await start('deleted');
    await server().query(SECURE + ALLOW_WRITES);
    await account.delete(PATIENT);
    await until(() => warnings.some((message) => /'deleted' was deleted.*row-level security/.test(message)));
    expect(await hasRow('deleted')).to.equal(true);
  });

  for (const [name, [keep, release, cause]] of Object.entries(OBSTACLES))
    it(`delays an erasure, but no other actor, while ${name} keeps the row`, async () => {
      const [account, other] = [await start(name), await start('other')];
      await server().query(keep);
      let isErased = false;
      const erasing = account.erase(PATIENT).then(() => {
        isErased = true;
      });
      await until(() => warnings.some((message) => message.includes(name) && message.includes(cause)));
      await other.getSnapshot(PATIENT);
      expect([isErased, await hasRow(name)]).to.deep.equal([false, true]);
      await server().query(release);
      await erasing;
      expect(await hasRow(name)).to.equal(false);
    });

  it('does not occur under a policy that admits the role', async () => {
    await server().query(SECURE + ALLOW);
    await (await start('admitted')).erase(PATIENT);
    await system.get('account', 'no\0row').erase(PATIENT);
    expect([await hasRow('admitted'), warnings]).to.deep.equal([false, []]);
  });

  it('fails the commit if it concerns a record', async () => {
    const account = await start('record');
    await server().query(KEEP('records'));
    const erasing = account.erase(PATIENT);
    await until(() => warnings.some((message) => message.includes('prevents deletions')));
    await server().query('DROP TRIGGER keep ON synod.records');
    await erasing;
  });

  it('ends the emptying of the table with an error, and an erasure later deletes the row', async () => {
    const account = await start('left');
    await server().query(KEEP('actors'));
    await using connection = new Connection({ connectionString: urlOf() }, { timeoutMs: 60_000 });
    expect(await codeOf(disableActorTable(connection, 'synod'))).to.equal('SYNOD_POSTGRES_PRIVILEGE');
    await server().query('DROP TRIGGER keep ON synod.actors');
    await account.erase(PATIENT);
    expect(await hasRow('left')).to.equal(false);
  });
});
