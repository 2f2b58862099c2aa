import { importModule } from '../../../actors/support/import-module.ts';
import { isError } from '../../../actors/support/realms.ts';
import { BadOptionError } from '../../errors.ts';
import { moduleOfProtocol, SIMULATED_PROTOCOL_NAMES } from '../built-in-protocols.ts';
import { isProtocol, type SimulatedProtocol } from './system.ts';

const EXPECTED = `one of ${SIMULATED_PROTOCOL_NAMES.join(', ')}, or the URL of a module that exports such a \`protocol\``;

/**
 * Loads a protocol by name, or from the URL of a module that exports it as `protocol`.
 * @throws BadOptionError if the name is unknown, or the module fails to load or exports no protocol.
 */
export async function loadProtocol(reference: string): Promise<SimulatedProtocol> {
  const { protocol } = await importModule(moduleOfProtocol(reference)).catch((cause: unknown) => {
    const reason = isError(cause) ? cause.message : String(cause);
    throw new BadOptionError('protocol', reference, `${EXPECTED} that loads (${reason})`);
  });
  if (!isProtocol(protocol)) throw new BadOptionError('protocol', reference, EXPECTED);
  return protocol;
}
