import type { SynodError } from '../../../../actors/support/errors.ts';
import { checkMigrations } from '../module/check-migrations.ts';
import type { UserCode } from '../module/machines-module.ts';
import { checkSchemas } from '../module/schemas.ts';
import { checkCopies } from './check-copies.ts';

/** Returns the warnings about the exports of a module, for both a running system and `synod actors check`. */
export function checkExports(code: UserCode): SynodError[] {
  return [...checkMigrations(code), ...checkSchemas(code), ...checkCopies(code), ...code.queues.warnings];
}
