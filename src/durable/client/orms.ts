/*
 * The ORMs and query builders whose transactions the `transaction` option accepts. Synod imports none of them: it
 * recognizes each by its members.
 */

interface DrizzleTransaction {
  readonly _: { readonly session: { prepareQuery(...args: unknown[]): { execute(): PromiseLike<unknown> } } };
  rollback(): unknown;
}

interface KyselyTransaction {
  readonly isTransaction: true;
  executeQuery(query: unknown): PromiseLike<unknown>;
}

interface KnexTransaction {
  isCompleted(): boolean;
  raw(text: string, values: unknown): PromiseLike<unknown>;
}

interface PrismaTransaction {
  readonly $connect?: never;
  $executeRawUnsafe(text: string, ...values: unknown[]): PromiseLike<unknown>;
}

interface PostgresJsTransaction {
  readonly savepoint: unknown;
  unsafe(text: string, values: unknown): PromiseLike<unknown>;
}

/** A transaction of Drizzle, Kysely, Knex, Prisma or postgres.js. */
export type OrmTransaction =
  DrizzleTransaction | KyselyTransaction | KnexTransaction | PrismaTransaction | PostgresJsTransaction;

export interface Orm<Client = OrmTransaction> {
  readonly name: string;
  /** The call that opens a transaction `tx`, for error messages. */
  readonly usage: string;
  /** Whether the library itself, in every version, rejects a statement after the end of its transaction. */
  readonly rejectsAfterEnd: boolean;
  /** Set if an extension can delay a statement, or run it outside the transaction. */
  readonly mayDivert?: true;
  /** Returns whether an object is a client of this library, inside a transaction or not. */
  isClient(client: Client): boolean;
  isTransaction(client: Client): boolean;
  /** Runs a statement with `$n` parameters. No other text in the statement may contain `$n` or `?`. */
  query(transaction: Client, text: string, values: unknown[]): PromiseLike<unknown>;
}

const ORMS: readonly Orm[] = [
  {
    name: 'Drizzle',
    usage: 'db.transaction(async (tx) => ...)',
    rejectsAfterEnd: false,
    isClient: (client) => typeof client._?.session?.prepareQuery === 'function',
    isTransaction: (client) => typeof client.rollback === 'function',
    // `execute` accepts parameters only from Drizzle's own `sql` tag.
    query: ({ _ }, sql, params) =>
      _.session.prepareQuery({ sql, params }, undefined, undefined, false).execute(),
  } satisfies Orm<DrizzleTransaction>,
  {
    name: 'Kysely',
    usage: 'db.transaction().execute(async (tx) => ...)',
    rejectsAfterEnd: false,
    isClient: (client) => typeof client.executeQuery === 'function',
    isTransaction: (client) => client.isTransaction,
    // The argument has the form of `CompiledQuery.raw`. Plugins and loggers read `query` and `queryId`.
    query: (transaction, sql, parameters) =>
      transaction.executeQuery({
        sql,
        parameters,
        query: { kind: 'RawNode', sqlFragments: [sql], parameters: [] },
        queryId: { queryId: 'synod' },
      }),
  } satisfies Orm<KyselyTransaction>,
  {
    name: 'Knex',
    usage: 'knex.transaction(async (tx) => ...)',
    rejectsAfterEnd: true,
    isClient: (client) => typeof client.raw === 'function',
    isTransaction: (client) => typeof client.isCompleted === 'function',
    query(transaction, text, values) {
      // Each `?` consumes the next value, whereas a `$n` may be repeated or out of order.
      const bindings = Array.from(text.matchAll(/\$(\d+)/g), ([, number]) => values[Number(number) - 1]);
      return transaction.raw(text.replaceAll(/\$\d+/g, '?'), bindings);
    },
  } satisfies Orm<KnexTransaction>,
  {
    name: 'Prisma',
    usage: 'prisma.$transaction(async (tx) => ...)',
    rejectsAfterEnd: true,
    mayDivert: true,
    isClient: (client) => typeof client.$executeRawUnsafe === 'function',
    isTransaction: (client) => client.$connect === undefined,
    query: (transaction, text, values) => transaction.$executeRawUnsafe(text, ...values),
  } satisfies Orm<PrismaTransaction>,
  {
    name: 'postgres.js',
    usage: 'sql.begin(async (tx) => ...)',
    rejectsAfterEnd: false,
    isClient: (client) => typeof client.unsafe === 'function',
    isTransaction: (client) => typeof client.savepoint === 'function',
    query: (transaction, text, values) => transaction.unsafe(text, values),
  } satisfies Orm<PostgresJsTransaction>,
];

/** Returns the library of a client. An object with `query(text, values)` is used as it is, and has none. */
export function ormOf(client: unknown): Orm | undefined {
  const members = Object(client);
  return typeof members.query === 'function' ? undefined : ORMS.find((orm) => orm.isClient(members));
}
