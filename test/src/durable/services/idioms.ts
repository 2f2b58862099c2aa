// A machines module with the ways in which the documentation of each database client writes data.
import { fromSteps } from 'synod/actor';
import {
  CompiledQuery,
  DbNull,
  drizzleSql,
  eq,
  inArray,
  integer,
  join,
  kyselySql,
  literal,
  Op,
  pgTable,
  sqltag,
} from '../../../../fixtures/orms/index.ts';
import type { Any } from '../functions/harness.ts';

/** Each idiom changes the table when it runs directly. */
type Idioms = Record<string, (db: Any) => unknown>;

const account = pgTable('account', { id: integer().primaryKey(), cents: integer() });
const SET = 'update account set cents = $1 where id = $2';
const where = { id: 1 };
const ROW = { id: 9, cents: 5 };

class Cents {
  toPostgres(): string {
    return '7';
  }
}

export const IDIOMS: Record<string, { runs: Idioms; refuses: Idioms }> = {
  pg: {
    runs: {
      text: (db) => db.query('delete from account where id = 1'),
      parameters: (db) => db.query(SET, [5, 1]),
      'a prepared statement': (db) => db.query({ name: 'set', text: SET, values: [5, 1] }),
      'an array': (db) => db.query('delete from account where id = any($1)', [[1, 3]]),
      JSON: (db) => db.query('update account set hold = $1', [{ since: new Date(0) }]),
      'a buffer': (db) => db.query('update account set cents = length($1::bytea)', [Buffer.from('abc')]),
      async 'rows as arrays'(db) {
        const { rows, rowCount } = await db.query({
          text: 'select id from account order by id',
          rowMode: 'array',
        });
        await db.query(SET, [rowCount, rows[1][0]]);
      },
    },
    refuses: {
      toPostgres: (db) => db.query(SET, [new Cents(), 1]),
      'a callback': (db) => new Promise((resolve, reject) => db.query(SET, [5, 1], resolve)?.catch(reject)),
      'type parsers': (db) => db.query({ text: SET, values: [5, 1], types: { getTypeParser: () => String } }),
    },
  },
  'postgres.js': {
    runs: {
      'a template': (sql) => sql`update account set cents = ${5} where id = ${1}`,
      unsafe: (sql) => sql.unsafe(SET, [5, 1]),
      async returning(sql) {
        const [{ cents }] = await sql`delete from account where id = 1 returning cents`;
        await sql`update account set cents = cents + ${cents}`;
      },
    },
    refuses: {
      'a dynamic insert': (sql) => sql`insert into account ${sql(ROW, 'id', 'cents')}`,
      'a list': (sql) => sql`delete from account where id in ${sql([1, 2])}`,
      'a fragment': (sql) => sql`${sql`delete from account`} where id = ${1}`,
      json: (sql) => sql`update account set hold = ${sql.json({ a: 1 })}`,
      values: (sql) => sql`delete from account returning id`.values(),
      begin: (sql) => sql.begin((sql: Any) => sql`delete from account`),
      async 'a cursor'(sql) {
        for await (const _ of sql`delete from account returning id`.cursor());
      },
    },
  },
  Prisma: {
    runs: {
      create: (db) => db.account.create({ data: ROW }),
      increment: (db) => db.account.update({ where, data: { cents: { increment: 5 } } }),
      OR: (db) => db.account.deleteMany({ where: { OR: [where, { id: { gt: 2 } }] } }),
      upsert: (db) => db.account.upsert({ where, create: ROW, update: { hold: { a: [1] } } }),
      $executeRaw: (db) => db.$executeRaw`delete from account where id = ${1}`,
    },
    refuses: {
      DbNull: (db) => db.account.update({ where, data: { hold: DbNull } }),
      'a batch': (db) => db.$transaction([db.account.create({ data: ROW }), db.account.delete({ where })]),
      'a callback': (db) => db.$transaction((tx: Any) => tx.account.delete({ where })),
      join: (db) => db.$executeRaw(sqltag`delete from account where id in (${join([1, 2])})`),
      $extends: (db) => db.$extends({}).account.delete({ where }),
    },
  },
  Drizzle: {
    runs: { text: (db) => db.execute('delete from account where id = 1') },
    refuses: {
      insert: (db) => db.insert(account).values(ROW),
      upsert: (db) =>
        db
          .insert(account)
          .values(ROW)
          .onConflictDoUpdate({ target: account.id, set: { cents: 1 } }),
      update: (db) => db.update(account).set({ cents: 5 }).where(eq(account.id, 1)),
      'a delete of all rows': (db) => db.delete(account),
      returning: (db) => db.delete(account).where(eq(account.id, 1)).returning(),
      'a subquery': (db) =>
        db.delete(account).where(inArray(account.id, db.select({ id: account.id }).from(account).limit(1))),
      'a template': (db) => db.execute(drizzleSql`delete from ${account} where id = ${1}`),
      'a prepared statement': (db) => db.delete(account).prepare('all').execute(),
      transaction: (db) => db.transaction((tx: Any) => tx.delete(account)),
    },
  },
  Kysely: {
    runs: {},
    refuses: {
      'a compiled query': (db) => db.executeQuery(CompiledQuery.raw(SET, [5, 1])),
      insert: (db) => db.insertInto('account').values(ROW).execute(),
      update: (db) => db.updateTable('account').set({ cents: 5 }).where('id', '=', 1).execute(),
      delete: (db) => db.deleteFrom('account').where('id', '=', 1).executeTakeFirst(),
      'an expression': (db) =>
        db
          .updateTable('account')
          .set((eb: Any) => ({ cents: eb('cents', '+', 1) }))
          .execute(),
      'a subquery': (db) =>
        db.deleteFrom('account').where('id', 'in', db.selectFrom('account').select('id')).execute(),
      compile: (db) => db.executeQuery(db.deleteFrom('account').compile()),
      'a template': (db) => kyselySql`delete from account where id = ${1}`.execute(db),
      schema: (db) => db.schema.alterTable('account').dropColumn('hold').execute(),
      transaction: (db) => db.transaction().execute((tx: Any) => tx.deleteFrom('account').execute()),
    },
  },
  Knex: {
    runs: {
      raw: (db) => db.raw('update account set cents = ? where id = ?', [5, 1]),
      'named bindings': (db) => db.raw('delete from :table: where id = :id', { table: 'account', id: 1 }),
      batchInsert: (db) => db.batchInsert('account', [ROW]),
    },
    refuses: {
      update: (db) => db('account').update({ cents: 5 }).where(where),
      into: (db) => db.insert(ROW).into('account'),
      wrap: (db) => db.raw('delete from account').wrap('', ' where id = 1'),
      'a raw value': (db) => db('account').update({ cents: db.raw('cents + 1') }),
      'a raw binding': (db) => db.raw('? where id = 1', [db.raw('delete from account')]),
      transaction: (db) => db.transaction((tx: Any) => tx('account').del()),
      async 'a builder that is changed in place'(db) {
        const query = db('account');
        query.where(where);
        query.del();
        await query;
      },
    },
  },
  Sequelize: {
    runs: {
      create: (db) => db.models.account.create(ROW),
      update: (db) => db.models.account.update({ cents: 5 }, { where: { id: [1, 2] } }),
      increment: (db) => db.models.account.increment({ cents: 5 }, { where }),
      bind: (db) => db.query(SET, { bind: [5, 1] }),
    },
    refuses: {
      'Op.or': (db) => db.models.account.destroy({ where: { [Op.or]: [where, { id: 2 }] } }),
      literal: (db) => db.models.account.update({ cents: literal('cents + 1') }, { where }),
      fn: (db) => db.models.account.destroy({ where: { id: { [Op.gt]: db.fn('abs', -2) } } }),
      build: (db) => db.models.account.build(ROW).save(),
      unscoped: (db) => db.models.account.unscoped().destroy({ where }),
      transaction: (db) =>
        db.transaction((transaction: Any) => db.models.account.destroy({ where, transaction })),
    },
  },
};

/** Resolves with the code of the idiom's error, if it has one. */
export const idiom = fromSteps(async ({ input: [library, verb, title], step, services }: Any) => {
  const run = async () => void (await IDIOMS[library]![verb as 'runs'][title]!(services.current.db));
  const code = await step('idiom', run, { attemptsMax: 1 }).catch(
    (error: Any) => error.code ?? error.message,
  );
  // Calls arrive in order, so none of the idiom's can follow this one.
  await step('barrier', () => services.barrier());
  return code;
});
