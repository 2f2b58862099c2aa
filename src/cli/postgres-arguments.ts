import type { Command } from 'commander';
import { type PostgresOptions, postgresSettings, SHARDS_MAX } from '../durable/backends/postgres/options.ts';
import { UsageError } from '../support/exit-status.ts';
import { checkedEncryption, type EncryptionOptions } from '../support/keyring.ts';
import { integer } from './option-values.ts';

export interface PostgresArguments {
  readonly postgres?: string;
  readonly schema?: string;
  readonly shards?: number;
}

export const SCHEMA_OPTION = ['--schema <name>', 'the schema in PostgreSQL (default: synod)'] as const;
export const shardCount: (text: string) => number = integer('--shards', 1, SHARDS_MAX);

export function withPostgresOptions(command: Command): Command {
  return command
    .option('--postgres <url>', 'the URL of a PostgreSQL database (default: $SYNOD_POSTGRES_URL)')
    .option(...SCHEMA_OPTION);
}

/**
 * Returns the `postgres` option that the arguments describe, or undefined if they select no database.
 * @param others The names of the command's other sources. Any of them takes precedence over the environment.
 * @throws UsageError if the arguments conflict or are invalid. The message never includes the URL.
 */
export function postgresOptionsOf<Arguments extends PostgresArguments>(
  given: Arguments,
  others: readonly (keyof Arguments & string)[],
  env: Readonly<Record<string, string | undefined>>,
): PostgresOptions | undefined {
  const { postgres, schema, shards } = given;
  const other = others.find((name) => given[name] !== undefined);
  if (other !== undefined && postgres !== undefined)
    throw new UsageError(`--${other} and --postgres cannot be used together`);
  const connectionString =
    other === undefined ? (postgres ?? (env.SYNOD_POSTGRES_URL || undefined)) : undefined;
  if (connectionString === undefined) {
    if (schema === undefined && shards === undefined) return undefined;
    throw new UsageError(`--${schema === undefined ? 'shards' : 'schema'} can only be used with --postgres`);
  }
  const options = { connectionString, schema, shards, encryption: encryptionIn(env) };
  try {
    postgresSettings(options);
  } catch (error) {
    const source = postgres === undefined ? '$SYNOD_POSTGRES_URL' : '--postgres';
    const { message } = error as Error;
    throw new UsageError(message.replace(/^postgres\.connectionString/, source).replace(/^postgres\./, '--'));
  }
  return options;
}

/**
 * Returns the keys in the environment. They have no flag, because other users can see the arguments of a process.
 * @throws UsageError if they are invalid. The message never includes a key.
 */
export function encryptionIn(
  env: Readonly<Record<string, string | undefined>>,
): EncryptionOptions | undefined {
  if (!env.SYNOD_ENCRYPTION) return undefined;
  try {
    return checkedEncryption(JSON.parse(env.SYNOD_ENCRYPTION), '$SYNOD_ENCRYPTION');
  } catch (error) {
    // The message of a SyntaxError quotes the text.
    throw new UsageError(
      error instanceof SyntaxError
        ? '$SYNOD_ENCRYPTION: expected JSON such as {"keys":{"k1":"BASE64"},"current":"k1"}'
        : (error as Error).message,
    );
  }
}
