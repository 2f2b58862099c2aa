import { expect } from 'chai';
import pg from 'pg';
import { createActorSystem } from 'synod';
import { installFixture } from '../../../fixture-packages.ts';
import { usePostgres } from '../../../postgres-server.ts';
import { PATIENT } from '../../../timeouts.ts';
import type { Any } from '../functions/harness.ts';

installFixture('orms');
const { DataTypes, drizzleOnPg, knex, Kysely, postgres, PostgresDialect, PrismaPg, Sequelize } = await import(
  '../../../../fixtures/orms/index.ts'
);
const { PrismaClient } = await import('../postgres/orms.ts');
const { IDIOMS } = await import('./idioms.ts');

const poolFor = (connectionString: string) => new pg.Pool({ connectionString });

const CLIENTS: Record<string, { open(url: string): unknown; close(db: Any): unknown }> = {
  pg: { open: poolFor, close: (db) => db.end() },
  'postgres.js': { open: (url) => postgres(url), close: (db) => db.end() },
  Prisma: {
    open: (connectionString) =>
      new PrismaClient({
        adapter: new PrismaPg({ connectionString }),
        transactionOptions: { maxWait: PATIENT.timeoutMs, timeout: PATIENT.timeoutMs },
      }),
    close: (db) => db.$disconnect(),
  },
  Drizzle: { open: (url) => drizzleOnPg(url), close: (db) => db.$client.end() },
  Kysely: {
    open: (url) => new Kysely({ dialect: new PostgresDialect({ pool: poolFor(url) }) }),
    close: (db) => db.destroy(),
  },
  Knex: { open: (connection) => knex({ client: 'pg', connection }), close: (db) => db.destroy() },
  Sequelize: {
    open(url) {
      const db = new Sequelize(url, { logging: false });
      db.define('account', { cents: DataTypes.INTEGER }, { tableName: 'account', timestamps: false });
      return db;
    },
    close: (db) => db.close(),
  },
};

describe('a database client as a service', () => {
  const server = usePostgres();

  describe('on an executor thread', () => {
    let [system, db]: Any[] = [];
    let admin: pg.Pool;
    let calls = 0;
    const current = {
      get db() {
        calls += 1;
        return db;
      },
    };

    before(async () => {
      admin = poolFor(server().url);
      const machines = new URL(import.meta.url.replace('database-clients.slow.test', 'idioms'));
      system = await createActorSystem({
        machines,
        threads: 1,
        services: { current, barrier() {} },
        onWarning() {},
      });
    });
    after(() => Promise.all([system.close(), admin.end()]));

    async function tableAfter(work: () => unknown): Promise<unknown[]> {
      await admin.query(`
        drop table if exists account;
        create table account (id int primary key, cents int not null, hold jsonb);
        insert into account select id, 100, '"review"' from generate_series(1, 3) id`);
      await work();
      return (await admin.query('select account::text from account order by id')).rows;
    }

    for (const [library, verbs] of Object.entries(IDIOMS))
      describe(library, () => {
        before(() => {
          db = CLIENTS[library]!.open(server().url);
        });
        after(() => CLIENTS[library]!.close(db));

        for (const [verb, idioms] of Object.entries(verbs))
          for (const [title, idiom] of Object.entries(idioms))
            it(`${verb} ${title}`, async () => {
              const [unchanged, direct] = [await tableAfter(() => {}), await tableAfter(() => idiom(db))];
              expect(direct).to.not.deep.equal(unchanged);
              let code: unknown;
              calls = 0;
              const table = await tableAfter(async () => {
                const input = [library, verb, title];
                code = await (await system.start('idiom', { id: input.join(), input, ...PATIENT })).output(
                  PATIENT,
                );
              });
              if (verb === 'runs') expect([code, table]).to.deep.equal([undefined, direct]);
              else expect([code, calls, table]).to.deep.equal(['SYNOD_BAD_SERVICE_CALL', 0, unchanged]);
            });
      });
  });
});
