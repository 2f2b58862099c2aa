import type { SynodError } from '../../../../actors/support/errors.ts';
import { checkMigrations } from './check-migrations.ts';
import type { UserCode } from './machines-module.ts';
import { checkSchemas } from './schemas.ts';

/** Returns the warnings about the exports of a module, for both a running system and `synod actors check`. */
export function checkExports(code: UserCode): SynodError[] {
  return [...checkMigrations(code), ...checkSchemas(code), ...code.queues.warnings];
}
