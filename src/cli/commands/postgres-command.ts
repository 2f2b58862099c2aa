import { Command, Option } from 'commander';
import { checkOption } from '../../../actors/support/options.ts';
import { DEFAULT_SCHEMA, DEFAULT_SHARDS, SCHEMA_RULE } from '../../actor-system/backends/postgres/options.ts';
import { migrationSql, schemaSql } from '../../actor-system/backends/postgres/sql/schema.ts';
import { USAGE_OUTPUT } from '../output/usage-errors.ts';
import { type PostgresArguments, SCHEMA_OPTION, shardCount } from '../postgres-arguments.ts';

/** `synod postgres`: commands for teams that manage their database by hand. */
export function postgresCommand(): Command {
  const postgres = new Command('postgres')
    .description('Set up PostgreSQL for an actor system.')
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
        process.stdout.write(migrate ? migrationSql(schema) : schemaSql(schema, shards));
      },
    );
  return postgres;
}
