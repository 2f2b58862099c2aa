import pg from 'pg';
import type { ApplicationTransaction } from 'synod';
import {
  CamelCasePlugin,
  type ControlledTransaction,
  drizzleOnPg,
  drizzleOnPostgresJs,
  getPrismaClient,
  type ITXClientDenyList,
  importPrismaCompiler,
  type Knex,
  Kysely,
  knex,
  kyselySql,
  type PgDatabase,
  type PgQueryResultHKT,
  PostgresDialect,
  PrismaPg,
  postgres,
  postgres3,
  type Transaction,
} from '../../../../fixtures/orms/index.ts';
import { WAIT_MS_MAX } from '../../../timeouts.ts';

type Work<Tx> = (transaction: Tx) => Promise<unknown>;

/** The same few actions in each library. A transaction or a savepoint is rolled back if its work throws. */
export interface Library<Tx = ApplicationTransaction> extends AsyncDisposable {
  transact(work: Work<Tx>): Promise<unknown>;
  nest(transaction: Tx, work: Work<Tx>): Promise<unknown>;
  execute(transaction: Tx, text: string): PromiseLike<unknown>;
  /** Calls `use` with each kind of client that is not a transaction. */
  withOtherClients(use: Work<unknown>): Promise<unknown>;
}

const ACCOUNT_FIELDS = Object.entries({ id: 'Int', cents: 'Int', hold: 'Json' }).map(([name, type]) => ({
  name,
  type,
  kind: 'scalar',
}));
/**
 * The client that `prisma generate` creates for a schema with one model. Prisma's command line is not a dependency,
 * because it is large and downloads a binary when it is installed.
 */
export const PrismaClient: ReturnType<typeof getPrismaClient> = getPrismaClient({
  previewFeatures: [],
  clientVersion: '',
  engineVersion: '',
  activeProvider: 'postgresql',
  inlineSchema:
    'datasource db {\n  provider = "postgresql"\n}\nmodel account {\n  id Int @id\n  cents Int\n  hold Json?\n}\n',
  runtimeDataModel: {
    models: { account: { fields: ACCOUNT_FIELDS, dbName: null } as never },
    enums: {},
    types: {},
  },
  parameterizationSchema: { strings: [], graph: 'AAAA' },
  compilerWasm: {
    importName: './query_compiler_fast_bg.js',
    getRuntime: () => importPrismaCompiler('.mjs'),
    async getQueryCompilerWasmModule() {
      const { wasm } = await importPrismaCompiler('.wasm-base64.mjs');
      return new (Object(globalThis).WebAssembly.Module)(Buffer.from(wasm, 'base64'));
    },
  },
});

export type Prisma = InstanceType<ReturnType<typeof getPrismaClient>>;
export type PrismaTransaction = Omit<Prisma, ITXClientDenyList>;

function drizzle(
  db: PgDatabase<PgQueryResultHKT>,
  close: () => Promise<void>,
): Library<Parameters<Parameters<typeof db.transaction>[0]>[0]> {
  return {
    transact: (work) => db.transaction(work),
    nest: (transaction, work) => transaction.transaction(work),
    execute: (transaction, text) => transaction.execute(text),
    withOtherClients: (use) => use(db),
    [Symbol.asyncDispose]: close,
  };
}

function kysely(connectionString: string) {
  const dialect = new PostgresDialect({ pool: new pg.Pool({ connectionString }) });
  const db = new Kysely<object>({ dialect, plugins: [new CamelCasePlugin()] });
  return {
    db,
    execute: (transaction: Transaction<object>, text: string) => kyselySql.raw(text).execute(transaction),
    withOtherClients: (use: Work<unknown>) => use(db).then(() => db.connection().execute(use)),
    [Symbol.asyncDispose]: () => db.destroy(),
  };
}

function postgresJs(client: postgres.Sql): Library<postgres.TransactionSql> {
  return {
    transact: (work) => client.begin(work),
    nest: (transaction, work) => transaction.savepoint(work),
    execute: (transaction, text) => transaction.unsafe(text),
    async withOtherClients(use) {
      await use(client);
      const reserved = await client.reserve();
      await use(reserved).finally(() => reserved.release());
    },
    [Symbol.asyncDispose]: () => client.end(),
  };
}

/** Calls `keep` if `work` resolves, and `undo` if it rejects. */
async function settle(
  work: Promise<unknown>,
  keep: () => Promise<unknown>,
  undo: () => Promise<unknown>,
): Promise<void> {
  await work.then(keep, async (error) => {
    await undo();
    throw error;
  });
}

/** Opens each library. A key starts with the name that Synod's messages use. */
export const LIBRARIES: Record<string, (url: string) => Library> = {
  'Drizzle on a pool of pg'(url) {
    const db = drizzleOnPg(url);
    return drizzle(db, () => db.$client.end());
  },
  'Drizzle on one client of pg'(url) {
    const client = new pg.Client(url);
    const connected = client.connect();
    return drizzle(drizzleOnPg(client), () => connected.then(() => client.end()));
  },
  'Drizzle on postgres.js 4'(url) {
    const db = drizzleOnPostgresJs(url);
    return drizzle(db, () => db.$client.end());
  },
  'Drizzle on postgres.js 3'(url) {
    const db = drizzleOnPostgresJs(postgres3(url) as unknown as postgres.Sql);
    return drizzle(db, () => db.$client.end());
  },
  'Kysely with a callback'(url): Library<Transaction<object>> {
    const { db, ...common } = kysely(url);
    return {
      ...common,
      transact: (work) => db.transaction().execute(work),
      async nest(transaction, work) {
        const run = (text: string) => common.execute(transaction, text);
        await run('SAVEPOINT nested');
        await settle(
          work(transaction),
          () => run('RELEASE nested'),
          () => run('ROLLBACK TO nested'),
        );
      },
    };
  },
  'Kysely with a controlled transaction'(url): Library<ControlledTransaction<object>> {
    const { db, ...common } = kysely(url);
    return {
      ...common,
      async transact(work) {
        const transaction = await db.startTransaction().execute();
        await settle(
          work(transaction),
          () => transaction.commit().execute(),
          () => transaction.rollback().execute(),
        );
      },
      async nest(transaction, work) {
        const nested = await transaction.savepoint('nested').execute();
        await settle(
          work(nested as unknown as ControlledTransaction<object>),
          () => nested.releaseSavepoint('nested').execute(),
          () => nested.rollbackToSavepoint('nested').execute(),
        );
      },
    };
  },
  Knex(url): Library<Knex.Transaction> {
    const db = knex({ client: 'pg', connection: url });
    return {
      transact: (work) => db.transaction(work),
      nest: (transaction, work) => transaction.transaction(work),
      execute: (transaction, text) => transaction.raw(text),
      withOtherClients: (use) => use(db),
      [Symbol.asyncDispose]: () => db.destroy(),
    };
  },
  Prisma(url): Library<PrismaTransaction> {
    const prisma = new PrismaClient({ adapter: new PrismaPg({ connectionString: url }) });
    return {
      // The default limits of a few seconds are too short for a busy machine.
      transact: (work) => prisma.$transaction(work, { maxWait: WAIT_MS_MAX, timeout: WAIT_MS_MAX }),
      nest: (transaction, work) => transaction.$transaction(work),
      execute: (transaction, text) => transaction.$executeRawUnsafe(text),
      withOtherClients: (use) => use(prisma).then(() => use(prisma.$extends({}))),
      [Symbol.asyncDispose]: () => prisma.$disconnect(),
    };
  },
  'postgres.js 4': (url) => postgresJs(postgres(url)),
  'postgres.js 3': (url) => postgresJs(postgres3(url) as unknown as postgres.Sql),
};
