import { SynodError } from '../../../../actors/support/errors.ts';
import { isObjectLiteral } from '../../../../actors/support/realms.ts';
import { isMachine } from '../../../../actors/xstate/machines.ts';
import { describeType } from './config.ts';
import type { UserCode } from './machines-module.ts';

/** Warns of a migration that can never run. */
class BadMigrationError extends SynodError {
  constructor(problem: string) {
    super('SYNOD_BAD_MIGRATION', `${problem} (docs/actors/versioning.md)`);
  }
}

/** Returns a warning for each mistake in `migrations`. They are not errors, so that a deployed module with such a mistake still starts. */
export function checkMigrations({ machines, migrations, exported }: UserCode): BadMigrationError[] {
  const all = exported.migrations ?? {};
  if (migrations.size === 0 && !isMachine(all) && !isObjectLiteral(all))
    return [
      new BadMigrationError(
        `migrations is ${describeType(all)} without any migration, so it is ignored. Export a plain object with a function for each machine name`,
      ),
    ];
  const names = [...machines.keys()].join("', '");
  return [...migrations].flatMap(([name, migrate]) => {
    if (!machines.has(name))
      return new BadMigrationError(
        `migrations.${name} never runs, because the module exports no machine '${name}'. Export the machine, or use one of '${names}'`,
      );
    if (typeof migrate === 'function') return [];
    return new BadMigrationError(
      `migrations.${name} is ${describeType(migrate)}, so it cannot run. Use a function that returns the converted snapshot`,
    );
  });
}
