import { BadOptionError } from '../../../../actors/support/errors.ts';
import { isObjectLiteral } from '../../../../actors/support/realms.ts';
import { describeType } from './config.ts';

/**
 * Checks the `migrations` export. Without its migration, an actor would be saved unconverted under the new version.
 * @throws BadOptionError for a migration that could never run.
 */
export function checkMigrations(migrations: unknown, machines: readonly string[]): void {
  const problem = problemOf(migrations ?? {}, machines);
  if (problem !== undefined)
    throw new BadOptionError(
      'migrations',
      undefined,
      '',
      `${problem} (docs/actors/versioning.md#migrations)`,
    );
}

function problemOf(migrations: object, machines: readonly string[]): string | undefined {
  const entries = Object.entries(migrations);
  if (entries.length === 0 && !isObjectLiteral(migrations))
    return `migrations is ${describeType(migrations)} without any migration. Export a plain object with a function for each machine name, or rename the export`;
  for (const [name, migrate] of entries) {
    if (!machines.includes(name))
      return `migrations.${name} would never run, because the module exports no machine '${name}'. Use one of '${machines.join("', '")}', or remove the entry`;
    if (typeof migrate !== 'function')
      return `migrations.${name} is ${describeType(migrate)}. Use a function that returns the converted snapshot`;
  }
  return undefined;
}
