import { BadOptionError } from '../../../../actors/support/errors.ts';
import { importModule } from '../../../../actors/support/import-module.ts';
import { isError, isObject } from '../../../../actors/support/realms.ts';
import type { ProgramOptions } from '../../../cluster/programs/start-program.ts';
import type { DefinedProtocol } from './define-protocol.ts';
import type { ProtocolDefinition } from './definition.ts';

/**
 * Loads the module of a user's protocol.
 * @throws BadOptionError if the module fails to load, or exports no result of `defineProtocol`.
 */
export async function loadDefinedProtocol(url: string): Promise<DefinedProtocol> {
  const { protocol } = await importModule(url).catch((cause: unknown) => {
    throw new BadOptionError(
      'protocol',
      url,
      `a module that loads (${isError(cause) ? cause.message : cause})`,
    );
  });
  if (isObject(protocol) && 'definition' in protocol) return protocol as unknown as DefinedProtocol;
  throw new BadOptionError(
    'protocol',
    url,
    'a module that exports the result of defineProtocol or defineVariant as `protocol`',
  );
}

/** Returns the part of a definition that real nodes need. */
export function programOf({ name, program, options, messages }: ProtocolDefinition): ProgramOptions {
  return { name, program, options, messages };
}

export function defaultSizeOf({ sizes }: ProtocolDefinition): number {
  return sizes?.[0] ?? 3;
}
