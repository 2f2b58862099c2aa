import { pack } from '../../../../../actors/encoding/codec.ts';
import type { EncryptionOptions } from '../../../../support/keyring.ts';
import { transactionError } from '../../../client/call-limits.ts';
import { type Orm, type OrmTransaction, ormOf } from '../../../client/orms.ts';
import type { ApplicationTransaction, SqlTransaction, WriteInTransaction } from '../../../client/types.ts';
import { CANCEL_DATA } from '../../../data/event-type.ts';
import { keyOf } from '../../../messages/addresses.ts';
import { OPERATION, type Operation } from '../../../messages/operations.ts';
import { placeAmong } from '../../../messages/placement.ts';
import { SchemaCipher } from '../encryption/schema-cipher.ts';
import type { PostgresSettings } from '../options.ts';
import type { Connection } from './connection.ts';
import { LONG_STATEMENT_MS } from './connections.ts';
import { explain, hasRemedy, sqlStateOf } from './explain.ts';
import { encodeLabel, labelSql } from './read-inboxes.ts';
import { quoted } from './schema.ts';

const INVALID_TEXT_REPRESENTATION = '22P02';

/** A statement with `$n` parameters. */
interface Statement {
  /** Returns the text. It must evaluate the expression `offset`, which is zero or raises an error. */
  textOf(offset: string): string;
  readonly values: string[];
}

/** Sets a mark that ends with the transaction, and so leaves no state in the session, which would matter to a pooler. */
const SET_MARK = `SELECT set_config('synod.mark', 'transaction', true)`;
/** Zero if the connection has the mark, and otherwise an error. Wrappers return rows in any form, but pass errors on. */
const CHECK_MARK = `(CASE WHEN current_setting('synod.mark', true) = 'transaction' THEN '0' ELSE 'Synod: no open transaction' END)::integer`;

/** Takes the name of the key to write with, or undefined if the schema is too old to have keys. */
export type InboxWriter = (
  ...args: [...Parameters<WriteInTransaction>, keyName?: string | undefined]
) => Promise<void>;

/** Returns the statement that adds operations of one kind to the inboxes of their shards, in their order. */
function statementOf(
  schema: string,
  cipher: SchemaCipher,
  operations: readonly Operation[],
  keyName: string | undefined,
): Statement {
  const s = quoted(schema);
  cipher.keyring.current = keyName || cipher.keyring.current;
  // The key may have been retired while this process was stalled. A retirement waits for the inserts that have passed.
  const guard = keyName === undefined ? '' : `${s}.assert_active('${cipher.keyring.current ?? ''}'),`;
  // A restore may have changed the number of shards since this process has started.
  const textOf = (offset: string): string => `INSERT INTO ${s}.inbox (shard, operation, machine, actor)
    SELECT ${offset} + hash::bigint % (SELECT shards FROM ${s}.settings), decode(packed, 'base64'),
      ${labelSql('machine')}, ${labelSql('actor')}
    FROM ${guard} unnest(${[1, 2, 3, 4].map((number) => `string_to_array($${number}, ',')`)})
      WITH ORDINALITY given (hash, packed, machine, actor, number)
    ORDER BY number`;
  const packed = operations.map((operation) => {
    const written =
      operation.kind === 'cancel'
        ? ({ ...operation, kind: 'post', data: CANCEL_DATA, path: [] } as const)
        : operation;
    return Buffer.from(cipher.encryptOperation(pack(OPERATION.encode(written)))).toString('base64');
  });
  const hashes = operations.map((operation) => placeAmong(keyOf(operation), 2 ** 32));
  const machines = operations.map(({ machine }) => encodeLabel(machine));
  const ids = operations.map(({ id }) => encodeLabel(id));
  // Every client can pass a string.
  return { textOf, values: [hashes, packed, machines, ids].map((column) => column.join()) };
}

/** Returns the function that writes operations through a connection of Synod, as durably as a shard commits. */
export function ownInboxWriter(
  connection: Connection,
  { schema, encryption }: PostgresSettings,
): (operations: readonly Operation[], keyName: string | undefined) => Promise<void> {
  const cipher = new SchemaCipher(encryption);
  return async (operations, keyName) => {
    const { textOf, values } = statementOf(schema, cipher, operations, keyName);
    await connection.query(
      textOf(`(SELECT 0 FROM ${quoted(schema)}.configure(true))`),
      values,
      LONG_STATEMENT_MS,
    );
  };
}

/** Returns the function that writes operations through a client of the application. */
export function inboxWriter(schema: string, encryption?: EncryptionOptions): InboxWriter {
  const cipher = new SchemaCipher(encryption);
  return async (transaction, operations, keyName) => {
    const statement = statementOf(schema, cipher, operations, keyName);
    try {
      await insert(transaction, statement);
    } catch (error) {
      const cause = serverErrorOf(error);
      // The application may repeat its transaction after other errors, such as a serialization failure.
      throw hasRemedy(cause) ? explain(cause, 'the transaction') : error;
    }
  };
}

function insert(transaction: ApplicationTransaction, statement: Statement): PromiseLike<unknown> {
  const orm = ormOf(transaction);
  if (orm !== undefined) return insertThroughOrm(orm, transaction as OrmTransaction, statement);
  const client = transaction as SqlTransaction;
  if (!isKnownToBeOpen(client)) return insertIfOpen(client, statement);
  return client.query(statement.textOf('0'), statement.values);
}

/** Returns the server's error, with its SQLSTATE as `code`. Drizzle and Prisma wrap it in errors of their own. */
function serverErrorOf(error: unknown): unknown {
  const { cause, meta } = Object(error);
  const ofPrisma = meta?.driverAdapterError?.cause;
  if (ofPrisma) return { code: ofPrisma.originalCode, message: ofPrisma.originalMessage };
  return [error, cause].find(sqlStateOf);
}

function isMarkMissing(error: unknown): boolean {
  return sqlStateOf(serverErrorOf(error)) === INVALID_TEXT_REPRESENTATION;
}

/**
 * Inserts through the transaction of an ORM. Some libraries still run statements after its end, or let an extension run
 * each in a transaction of its own. The insert then fails, because a local mark ends with its transaction.
 */
async function insertThroughOrm(
  orm: Orm,
  transaction: OrmTransaction,
  { textOf, values }: Statement,
): Promise<unknown> {
  if (orm.rejectsAfterEnd && !orm.mayDivert) return orm.query(transaction, textOf('0'), values);
  const marking = orm.query(transaction, SET_MARK, []);
  // Otherwise both are issued together, so that no `COMMIT` comes between them. If the first had parameters, postgres.js 3
  // would put the second into the queue of the transaction, which nothing reads after its end.
  const marked = orm.mayDivert ? await marking : marking;
  return Promise.all([marked, orm.query(transaction, textOf(CHECK_MARK), values)]).catch((error) => {
    if (!isMarkMissing(error)) throw error;
    throw transactionError(
      orm.mayDivert
        ? `the statements of this ${orm.name} client do not share one transaction, as when an extension wraps each in its own. Pass the \`tx\` of a client without that extension`
        : `the ${orm.name} transaction has already ended. Await the call inside \`${orm.usage}\``,
    );
  });
}

/** Returns whether the server has reported an open transaction to a client of `pg`. Older versions do not keep that report. */
function isKnownToBeOpen(client: SqlTransaction & { getTransactionStatus?(): unknown }): boolean {
  return client.getTransactionStatus?.() === 'T';
}

/**
 * Inserts through an object that may have no open transaction, or wrap a pool. One statement marks the transaction, and
 * the insert fails without that mark. Both are issued together, so that the application's `ROLLBACK` cannot come between them.
 */
async function insertIfOpen(client: SqlTransaction, { textOf, values }: Statement): Promise<void> {
  const [, inserted] = await Promise.allSettled([
    client.query(SET_MARK, []),
    client.query(textOf(CHECK_MARK), values),
  ]);
  if (inserted.status === 'fulfilled') return;
  if (!isMarkMissing(inserted.reason)) throw inserted.reason;
  throw transactionError(
    'the client has no open transaction, or wraps a pool, so a rollback would not undo the call. Pass the client that has run BEGIN, and await the call before COMMIT or ROLLBACK. For a call outside a transaction, omit the option',
  );
}
