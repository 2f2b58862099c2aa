import type { PoolClient } from 'pg';
import type { ActorSystem } from 'synod';
import { createMachine } from 'xstate';
import type {
  Knex,
  Kysely,
  NodePgDatabase,
  PgTable,
  PostgresJsDatabase,
  Sql,
  Sql3,
} from '../../../fixtures/orms/index.ts';
import type { Prisma, PrismaTransaction } from './postgres/orms.ts';

const order = createMachine({});

/** Compile-time tests: the function is never called, and each marked line must be a type error. */
export async function typesOf(
  system: ActorSystem<{ order: typeof order }>,
  client: PoolClient,
  drizzleOnPg: NodePgDatabase<{ orders: PgTable }>,
  drizzleOnPostgresJs: PostgresJsDatabase,
  kysely: Kysely<{ orders: { id: string } }>,
  knex: Knex,
  prisma: Prisma,
  prismaTransaction: PrismaTransaction,
  sql: Sql,
  sql3: Sql3,
): Promise<void> {
  const actor = system.get('order', 'a');
  const event = { type: 'pay' };
  actor.send(event, { transaction: client });
  drizzleOnPg.transaction((transaction) => actor.send(event, { transaction }));
  drizzleOnPostgresJs.transaction((transaction) => system.start('order', { id: 'a', transaction }));
  kysely.transaction().execute((transaction) => actor.send(event, { transaction }));
  actor.send(event, { transaction: await kysely.startTransaction().execute() });
  knex.transaction((transaction) => actor.send(event, { transaction }));
  actor.send(event, { transaction: prismaTransaction });
  sql.begin((transaction) => actor.send(event, { transaction }));
  sql3.begin((transaction) => actor.send(event, { transaction }));
  // @ts-expect-error: not a transaction.
  actor.send(event, { transaction: drizzleOnPg });
  // @ts-expect-error: not a transaction.
  actor.send(event, { transaction: kysely });
  // @ts-expect-error: not a transaction.
  actor.send(event, { transaction: knex });
  // @ts-expect-error: not a transaction.
  actor.send(event, { transaction: prisma });
  // @ts-expect-error: not a transaction.
  actor.send(event, { transaction: sql });
  // @ts-expect-error: not a transaction.
  actor.send(event, { transaction: await sql.reserve() });
}
