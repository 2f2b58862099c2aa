import { isWellFormedString } from '../../../../actors/encoding/plain-data.ts';
import { BadOptionError } from '../../../../actors/support/errors.ts';
import { checkOption, flag, milliseconds, type Rule, whole } from '../../../../actors/support/options.ts';
import { isObject, isObjectLiteral } from '../../../../actors/support/realms.ts';
import { nearestName } from '../../../../actors/support/wording.ts';
import { checkedEncryption, type EncryptionOptions } from '../../../support/keyring.ts';

/** Where and how an actor system uses PostgreSQL. All other options go to the `Client` of `pg`. */
export interface PostgresOptions {
  /**
   * A URL such as `postgres://user:password@host:5432/database`. Defaults to the `PG*` environment variables.
   *
   * Encode a password in the URL with `encodeURIComponent`.
   */
  readonly connectionString?: string | undefined;
  /**
   * The schema that holds the tables of this system. Defaults to `synod`.
   *
   * Synod rejects a schema in which one of your tables has a name that Synod needs.
   */
  readonly schema?: string | undefined;
  /**
   * The name of the application. A schema belongs to the first application that runs actors on it, and rejects the
   * `createActorSystem` of any other. Defaults to the name of the package that contains the machines module, or else the
   * working directory, or else to `unnamed`.
   */
  readonly application?: string | undefined;
  /**
   * The number of shards, which limits how many processes can share the actors. The maximum is 1,024. The number is
   * fixed when the schema is created, so the value must match the number of an existing schema. Defaults to the
   * schema's number, or to 32 for a new schema.
   */
  readonly shards?: number | undefined;
  /**
   * How long the actors of a process that has died wait for their takeover. Defaults to 6,000 ms.
   *
   * The takeover can add up to a sixth of this time. A process that cannot renew its lease stops its actors before the lease
   * expires, and warns with `SYNOD_LEASE_LOST`.
   */
  readonly leaseMs?: number | undefined;
  /** Encrypts contexts, events, results, replies and errors before they reach the database. */
  readonly encryption?: EncryptionOptions | undefined;
  /**
   * Makes all processes maintain the table `actors` of the schema, until `synod postgres disable-actor-table` is run.
   *
   * A restore with this option turns the table on too. When a deploy changes an `attributes` function, Synod updates the
   * rows in the background. An actor whose id contains U+0000 gets no row. Under row-level security, Synod's role needs a
   * policy for all rows, unless it owns the table and the security is not forced.
   *
   * If PostgreSQL rejects an attribute, `attributes` is the JSON value `null`. If it rejects the state value, `value` is
   * `NULL` too. If it rejects another column, the row is missing or outdated. `is_complete` stays true in each case, and
   * Synod writes the whole row again when the actor's state, status or attributes next change.
   */
  readonly actorTable?: boolean | undefined;
  /**
   * The password, or a function that returns it for each new connection, as short-lived tokens need.
   *
   * It overrides `PGPASSWORD`, but not a password in the URL.
   */
  readonly password?: string | (() => string | Promise<string>) | undefined;
  readonly [option: string]: unknown;
}

/**
 * A URL or options. The type includes undefined so that an environment variable can be passed as it is, but that
 * value is rejected.
 */
export type PostgresTarget = string | PostgresOptions | undefined;

/** The validated options. */
export interface PostgresSettings {
  readonly schema: string;
  readonly application?: string | undefined;
  readonly shards: number | undefined;
  readonly leaseMs: number;
  readonly encryption?: EncryptionOptions | undefined;
  readonly actorTable?: boolean | undefined;
  /** The options of `pg`. Except for `password`, they are plain data. */
  readonly client: Omit<PostgresOptions, 'schema' | 'shards' | 'leaseMs'>;
}

export const DEFAULT_SCHEMA = 'synod';
export const DEFAULT_SHARDS = 32;
const DEFAULT_LEASE_MS = 6000;

export const SHARDS_MAX = 1024;
const SHARDS_RULE: Rule = whole(1, SHARDS_MAX);
export const SCHEMA_RULE: Rule = {
  expected: 'a name of at most 63 lowercase letters, digits, hyphens and underscores',
  accepts: (value) => typeof value === 'string' && /^(?!pg_)[a-z_][a-z0-9_-]{0,62}$/.test(value),
};
const APPLICATION_RULE: Rule = {
  expected: 'a name that is not empty',
  accepts: (value) => isWellFormedString(value) && value !== '',
};

const OWN_OPTIONS = [
  'connectionString',
  'schema',
  'application',
  'shards',
  'leaseMs',
  'encryption',
  'actorTable',
];
const CONNECTION_STRING = /^(postgres(ql)?:\/\/|socket:|\/)/;
/** A password with an unescaped separator would be read as a host or a database, whose names appear in errors. */
const MISPLACED_PASSWORD = /^\w+:\/\/[^/?#]*[/?#][^=]*@/;

/**
 * Validates the `postgres` option. No message includes a value that could be a password.
 * @throws BadOptionError if the option is invalid.
 */
export function postgresSettings(target: unknown): PostgresSettings {
  const hasOptions = isObject(target) && isObjectLiteral(target) && Object.keys(target).length > 0;
  const options = (hasOptions ? target : { connectionString: target }) as PostgresOptions;
  const {
    schema = DEFAULT_SCHEMA,
    application,
    shards,
    leaseMs = DEFAULT_LEASE_MS,
    encryption,
    actorTable,
    ...others
  } = options;
  // The `options` of a pool have a password that is not enumerable.
  const client = withVisibleKey('password' in options ? { ...others, password: options.password } : others);
  checkOption(SCHEMA_RULE, schema, 'postgres.schema');
  checkOption(APPLICATION_RULE, application, 'postgres.application');
  checkOption(SHARDS_RULE, shards, 'postgres.shards');
  checkOption(milliseconds(100, 3_600_000), leaseMs, 'postgres.leaseMs');
  checkOption(flag, actorTable, 'postgres.actorTable');
  if ('connectionString' in client)
    checkConnectionString(client.connectionString, hasOptions ? 'postgres.connectionString' : 'postgres');
  else checkNoIgnoredUrl(client);
  for (const [name, value] of Object.entries(client)) {
    // `pg` ignores unknown options, so a misspelled `schema` would select another system.
    const isKnown = OWN_OPTIONS.includes(name) || name === 'application_name';
    const meant = isKnown ? undefined : nearestName(name, OWN_OPTIONS);
    if (meant !== undefined) throw badOption(`postgres.${name}`, `unknown option; did you mean ${meant}?`);
    if (!(name === 'password' && typeof value === 'function') && !isCloneable(value))
      throw badOption(
        `postgres.${name}`,
        'expected plain data, because the connections belong to another thread',
      );
  }
  return {
    schema,
    ...(application !== undefined && { application }),
    shards,
    leaseMs,
    encryption: checkedEncryption(encryption, 'postgres.encryption'),
    actorTable,
    client,
  };
}

/**
 * Returns a copy of the options of `pg` that can be passed to another thread. `pg` makes `ssl.key` non-enumerable in every
 * object that it is given, and a structured clone omits such properties.
 */
export function withVisibleKey(client: PostgresSettings['client']): PostgresSettings['client'] {
  const { ssl } = client;
  return isObject(ssl) && 'key' in ssl ? { ...client, ssl: { ...ssl, key: ssl.key } } : client;
}

function checkConnectionString(value: unknown, name: string): void {
  const expected = 'expected a URL such as postgres://user:password@host:5432/database';
  if (value === undefined || value === '')
    throw badOption(name, `${expected}; received ${JSON.stringify(value)}. Is its environment variable set?`);
  if (typeof value !== 'string' || !CONNECTION_STRING.test(value))
    throw badOption(name, name === 'postgres' ? `${expected}, or a plain object with options` : expected);
  if (MISPLACED_PASSWORD.test(value))
    throw badOption(name, `${expected}; encode the password with encodeURIComponent`);
}

/** `pg` would ignore a URL under another name, such as `url`, and connect to its default server. */
function checkNoIgnoredUrl(client: PostgresSettings['client']): void {
  if (client.host || process.env.PGHOST) return;
  for (const [name, value] of Object.entries(client))
    if (typeof value === 'string' && /^postgres(ql)?:\/\//.test(value))
      throw badOption(`postgres.${name}`, 'pg would ignore this URL; did you mean connectionString?');
}

function isCloneable(value: unknown): boolean {
  try {
    structuredClone(value);
    return true;
  } catch {
    return false;
  }
}

function badOption(name: string, problem: string): BadOptionError {
  return new BadOptionError(name, undefined, '', `${name}: ${problem}`);
}
