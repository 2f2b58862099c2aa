import { KEY_ERROR } from '../encryption/schema.ts';
import { OLD_RELEASE_REMEDY, PostgresError, STATEMENT_TIMEOUT } from '../errors.ts';
import { OLD_RELEASE_ERROR } from './schema.ts';

type Code = `SYNOD_${string}`;

const UNAVAILABLE = 'SYNOD_POSTGRES_UNAVAILABLE';
export const STILL_RUNNING = 'an earlier statement of this process has not ended';
const UNREACHABLE = 'Check that the server is running, and that this host can reach it';
const SCHEMA_MISSING = [
  'SYNOD_POSTGRES_SCHEMA',
  'Check the database and `postgres.schema`. `createActorSystem` creates the schema, and `synod postgres schema` prints its SQL',
] as const;
const AUTHENTICATION = [
  'SYNOD_POSTGRES_AUTHENTICATION',
  "Check the user and the password, and that the server's pg_hba.conf admits this host with or without TLS",
] as const;
const READ_ONLY = [
  'SYNOD_POSTGRES_READ_ONLY',
  'Connect to the primary server instead of a standby, and check default_transaction_read_only',
] as const;
const TIMEOUT = [
  STATEMENT_TIMEOUT,
  "If this repeats, look for a transaction that locks Synod's tables, or raise the timeout for Synod's role",
] as const;

/** By SQLSTATE. See https://www.postgresql.org/docs/current/errcodes-appendix.html. */
const EXPLANATIONS: Readonly<Record<string, readonly [code: Code, remedy: string]>> = {
  '25006': READ_ONLY,
  '25P04': TIMEOUT,
  '28000': AUTHENTICATION,
  '28P01': AUTHENTICATION,
  '3D000': [UNAVAILABLE, 'Create the database, or correct its name'],
  '3F000': SCHEMA_MISSING,
  '42501': [
    'SYNOD_POSTGRES_PRIVILEGE',
    'Make the role the owner of the schema, as with CREATE SCHEMA synod AUTHORIZATION role, or grant the privileges in docs/actors/postgres.md',
  ],
  '42883': SCHEMA_MISSING,
  '42P01': SCHEMA_MISSING,
  '42P15': ['SYNOD_POSTGRES_SCHEMA', 'Restore its tables, or restart this process if `shards` has changed'],
  '53100': [
    'SYNOD_POSTGRES_DISK_FULL',
    "Free or add disk space on the database's server. No acknowledged call is lost",
  ],
  '53300': [UNAVAILABLE, 'Increase max_connections, or connect through a pooler'],
  '55P03': [
    UNAVAILABLE,
    "Look for a transaction that locks Synod's tables, or a synchronous standby that is down",
  ],
  '57014': TIMEOUT,
  [OLD_RELEASE_ERROR]: ['SYNOD_OLD_RELEASE', OLD_RELEASE_REMEDY],
  [KEY_ERROR]: ['SYNOD_ENCRYPTION_KEY', 'See docs/actors/postgres.md#encryption'],
};

/** Neither `pg` nor PgBouncer uses an SQLSTATE for these. */
const BY_TEXT: readonly (readonly [RegExp, readonly [code: Code, remedy: string]])[] = [
  [/SASL|authentication failed/, AUTHENTICATION],
  [/Query read timeout/, TIMEOUT],
  [
    new RegExp(STILL_RUNNING),
    [UNAVAILABLE, 'Look for a synchronous standby that is down, a lock, or a disk that hangs'],
  ],
  [
    /SSL|certificate/,
    [UNAVAILABLE, "Check `sslmode` in the URL, or `postgres.ssl` and the server's CA in `ssl.ca`"],
  ],
];

/** Returns the SQLSTATE of an error from the server. */
export function sqlStateOf(error: unknown): string | undefined {
  const { code } = Object(error) as { readonly code?: unknown };
  return typeof code === 'string' && /^([0-9]|P0)/.test(code) ? code : undefined;
}

/**
 * Returns whether the server has rejected only the statement. The excluded classes concern the connection, a server
 * that has become a standby, the login, a shutdown, and damage to the server.
 */
export function isOrdinary(error: unknown): boolean {
  return !/^(08|25|28|53300|57P|58)/.test(sqlStateOf(error) ?? '08');
}

/** Returns whether the server has rolled a statement back. An error that ends the session may follow the commit. */
export function isRejection(error: unknown): boolean {
  const { severity } = Object(error) as { readonly severity?: string };
  if (severity === 'FATAL' || severity === 'PANIC') return false;
  return isOrdinary(error) || sqlStateOf(error) === '25006';
}

/**
 * Returns whether an error from {@link explain} may pass by itself: the server cannot be reached, is a standby, has a
 * conflict or a lock, lacks resources, or has cancelled the statement.
 */
export function isTransient({ code, sqlState = '08' }: ReturnType<typeof explain>): boolean {
  return code !== AUTHENTICATION[0] && /^(08|25|40|53|55P03|57|58)/.test(sqlState);
}

/** Returns whether {@link explain} knows a remedy for an error. */
export function hasRemedy(error: unknown): boolean {
  return (sqlStateOf(error) ?? '') in EXPLANATIONS;
}

/**
 * Converts an error of `pg` into one with a remedy. The original is not its `cause`, because that may hold the password.
 * @param server Names the server in the message.
 */
export function explain(
  error: unknown,
  server: string,
  password?: unknown,
): PostgresError & { sqlState?: string } {
  const { message = '', errors = [] } = Object(error) as Partial<AggregateError>;
  // A host with several addresses fails with one error for each.
  const text: string = message || errors[0]?.message || String(error);
  const sqlState = sqlStateOf(error);
  const byText = BY_TEXT.find(([pattern]) => pattern.test(text))?.[1];
  const [code, remedy] = EXPLANATIONS[sqlState ?? ''] ??
    byText ?? [UNAVAILABLE, isOrdinary(error) ? "See the server's log for details" : UNREACHABLE];
  const safe = typeof password === 'string' && password !== '' ? text.replaceAll(password, '***') : text;
  return Object.assign(new PostgresError(code, `${server}: ${safe}. ${remedy}`), sqlState && { sqlState });
}
