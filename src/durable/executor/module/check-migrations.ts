import type { AnyStateMachine } from 'xstate';
import { BadOptionError } from '../../../../actors/support/errors.ts';
import { isObjectLiteral } from '../../../../actors/support/realms.ts';
import { describeType } from './config.ts';

type Machines = Readonly<Record<string, AnyStateMachine>>;

/**
 * Checks the `migrations` export. Without its migration, an actor would be saved unconverted under the new version.
 * @throws BadOptionError for a migration that could never run, or that only some names of a machine have.
 */
export function checkMigrations(migrations: unknown, machines: Machines): void {
  const problem = problemOf(migrations ?? {}, machines);
  if (problem !== undefined)
    throw new BadOptionError(
      'migrations',
      undefined,
      '',
      `${problem} (docs/actors/versioning.md#migrations)`,
    );
}

function problemOf(migrations: object, machines: Machines): string | undefined {
  const names = Object.keys(machines);
  const entries = Object.entries(migrations);
  if (entries.length === 0 && !isObjectLiteral(migrations))
    return `migrations is ${describeType(migrations)} without any migration. Export a plain object with a function for each machine name, or rename the export`;
  for (const [name, migrate] of entries) {
    if (!names.includes(name))
      return `migrations.${name} would never run, because the module exports no machine '${name}'. Use one of '${names.join("', '")}', or remove the entry`;
    if (typeof migrate !== 'function')
      return `migrations.${name} is ${describeType(migrate)}. Use a function that returns the converted snapshot`;
  }
  const migrated = Object.keys(migrations);
  for (const name of migrated) {
    // `provide` creates a new machine with the same config.
    const { config } = machines[name]!;
    const alias = names.find((other) => machines[other]!.config === config && !migrated.includes(other));
    if (alias !== undefined)
      return `migrations.${name} would not convert the actors of '${alias}', which run the same machine. Add migrations.${alias}`;
  }
  return undefined;
}
