import { importModule } from '../../../actors/support/import-module.ts';
import { pathOf } from '../../../actors/support/module-files.ts';
import { isError } from '../../../actors/support/realms.ts';
import { BadOptionError } from '../../errors.ts';
import { partsOf } from '../../traces/protocol-reference.ts';
import { moduleOfProtocol, SIMULATED_PROTOCOL_NAMES } from '../built-in-protocols.ts';
import { isProtocol, type SimulatedProtocol } from './system.ts';
import { loadWorkloads } from './user-applications.ts';

const EXPECTED = `one of ${SIMULATED_PROTOCOL_NAMES.join(', ')}, or the URL of a module that exports the result of defineProtocol or defineVariant as \`protocol\``;

/**
 * Loads a protocol by name, or from the URL of a module that exports it as `protocol`. The reference may also name an
 * application, whose workloads then run beside those of the protocol.
 * @throws BadOptionError if the name is unknown, or a module fails to load or lacks the export.
 */
export async function loadProtocol(reference: string): Promise<SimulatedProtocol> {
  const { protocol: name, application } = partsOf(reference);
  const protocol = await loadAlone(name);
  if (application === undefined) return protocol;
  if (protocol.withApplications === undefined) throw new NoApplicationsError(protocol.name);
  return protocol.withApplications(await loadWorkloads(application));
}

/** An application was given for a protocol without a replicated log. */
export class NoApplicationsError extends BadOptionError {
  constructor(protocol: string) {
    const problem = `${pathOf(protocol) ?? protocol} runs no applications. Choose raft, paxos or a variant of them as the protocol`;
    super('protocol', protocol, '', problem);
  }
}

async function loadAlone(reference: string): Promise<SimulatedProtocol> {
  const { protocol } = await importModule(moduleOfProtocol(reference)).catch((cause: unknown) => {
    const reason = isError(cause) ? cause.message : String(cause);
    const path = pathOf(reference);
    // An error other than an invalid definition names the module already.
    const message = reason.includes(reference) ? reason : `${path}: ${reason}`;
    if (path !== undefined) throw new BadOptionError('protocol', reference, '', message);
    throw new BadOptionError('protocol', reference, `${EXPECTED} that loads (${reason})`);
  });
  if (!isProtocol(protocol)) throw new BadOptionError('protocol', reference, EXPECTED);
  return protocol;
}
