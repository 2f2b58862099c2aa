import { Command, Option } from 'commander';
import { checkOption } from '../../../actors/support/options.ts';
import { disableActorTable } from '../../durable/backends/postgres/actor-table/switch.ts';
import { reencryptSchema } from '../../durable/backends/postgres/encryption/reencrypt.ts';
import {
  DEFAULT_SCHEMA,
  DEFAULT_SHARDS,
  type PostgresSettings,
  postgresSettings,
  SCHEMA_RULE,
} from '../../durable/backends/postgres/options.ts';
import { connectionFor } from '../../durable/backends/postgres/sql/connections.ts';
import { findSchema, noSchemaError } from '../../durable/backends/postgres/sql/open-schema.ts';
import { migrationSql, schemaSql } from '../../durable/backends/postgres/sql/schema.ts';
import { EXIT_OK, interruptible, UsageError } from '../../support/exit-status.ts';
import { LoggedProgress } from '../output/progress-bar.ts';
import { writeError, writeOut } from '../output/streams.ts';
import { USAGE_OUTPUT } from '../output/usage-errors.ts';
import {
  type PostgresArguments,
  postgresOptionsOf,
  SCHEMA_OPTION,
  shardCount,
  withPostgresOptions,
} from '../postgres-arguments.ts';

/** Changes a schema, and returns the lines to print. It stops when `report` throws. */
type Maintenance = (
  settings: PostgresSettings,
  report: (part: number, activity: string, isBlocked?: boolean) => void,
  signal: AbortSignal,
) => Promise<string[]>;

/** `synod postgres`: commands that manage the schema of an actor system. */
export function postgresCommand(setExitStatus: (status: number) => void): Command {
  const postgres = new Command('postgres')
    .description('Set up and maintain PostgreSQL for an actor system.')
    .configureOutput(USAGE_OUTPUT)
    .exitOverride();
  postgres
    .command('schema')
    .description('Print the SQL that creates the schema. Run it in one transaction. Connects to no database.')
    .option(...SCHEMA_OPTION)
    .option('--shards <number>', `number of shards (default: ${DEFAULT_SHARDS})`, shardCount)
    .addOption(
      new Option('--migrate', 'print the SQL that migrates an earlier version instead').conflicts('shards'),
    )
    .showHelpAfterError('(run synod postgres schema --help for usage)')
    .action(
      ({
        schema = DEFAULT_SCHEMA,
        shards = DEFAULT_SHARDS,
        migrate,
      }: PostgresArguments & { migrate?: true }) => {
        checkOption(SCHEMA_RULE, schema, '--schema');
        writeOut(migrate ? migrationSql(schema) : schemaSql(schema, shards));
      },
    );
  const add = (name: string, description: string, maintain: Maintenance): void =>
    void withPostgresOptions(postgres.command(name).description(description))
      .showHelpAfterError(`(run synod postgres ${name} --help for usage)`)
      .action(async (given: PostgresArguments) => setExitStatus(await run(given, maintain)));
  add(
    'reencrypt',
    'Encrypt all data with the current key of $SYNOD_ENCRYPTION, and retire the others. The system may keep running.',
    reencrypt,
  );
  add(
    'disable-actor-table',
    'Make all processes stop maintaining the table `actors`, and empty it.',
    disable,
  );
  return postgres;
}

function run(given: PostgresArguments, maintain: Maintenance): Promise<number> {
  const options = postgresOptionsOf(given, [], process.env);
  if (options === undefined) throw new UsageError('specify --postgres, or set $SYNOD_POSTGRES_URL');
  const withProgress = async (signal: AbortSignal): Promise<string[]> => {
    using progress = new LoggedProgress();
    return await maintain(
      postgresSettings(options),
      (part, activity, isBlocked) => {
        signal.throwIfAborted();
        progress.update(part, activity, isBlocked);
      },
      signal,
    );
  };
  return interruptible(async (signal) => {
    const lines = await withProgress(signal).catch((error: unknown) => {
      if (signal.aborted) writeError('Interrupted. Run the command again to finish.\n');
      throw error;
    });
    writeOut(`${lines.join('\n')}\n`);
    return EXIT_OK;
  });
}

const reencrypt: Maintenance = async (settings, report, signal) => {
  const current = settings.encryption?.current;
  if (current === undefined)
    throw new UsageError(
      'set $SYNOD_ENCRYPTION to all keys and the current one, as in {"keys":{"k1":"BASE64"},"current":"k1"}',
    );
  const count = await reencryptSchema(settings, report, signal);
  const others = Object.keys(settings.encryption!.keys).filter((name) => name !== current);
  return [
    `All data in the schema ${settings.schema} is encrypted with the key ${current} (values rewritten: ${count}). Plain records are rejected.`,
    ...others.map(
      (name) => `The key ${name} is no longer needed, except for backups that were made with it.`,
    ),
  ];
};

const disable: Maintenance = async (settings, report) => {
  await using connection = connectionFor(settings);
  if ((await findSchema(connection, settings)) === undefined) throw noSchemaError(settings);
  const processes = await disableActorTable(connection, settings.schema, (count) =>
    report(0, `deleting rows (${count} so far)`),
  );
  return [
    `The table ${settings.schema}.actors is empty, until a process starts with actorTable: true.`,
    ...processes.map(
      ({ host, pid }) =>
        `Warning: the process ${pid} on ${host} has actorTable: true. It no longer maintains the table, and its next start turns the table on again. Remove the option.`,
    ),
  ];
};
