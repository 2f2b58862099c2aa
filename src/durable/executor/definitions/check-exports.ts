import type { SynodError } from '../../../../actors/support/errors.ts';
import type { UserCode } from '../module/machines-module.ts';
import { checkCopies } from './check-copies.ts';

/** Returns the warnings about the exports of a module, for both a running system and `synod actors check`. */
export function checkExports(code: UserCode): SynodError[] {
  return [...checkCopies(code), ...code.queues.warnings];
}
