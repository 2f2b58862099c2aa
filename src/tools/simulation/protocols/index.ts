import { importModule } from '../../../../actors/support/import-module.ts';
import { isError } from '../../../../actors/support/realms.ts';
import { BadOptionError } from '../../../errors.ts';
import { isProtocol, type SimulatedProtocol } from '../system.ts';
import { actors } from './actors/actors.ts';
import { eventual } from './eventual/eventual.ts';
import { paxos } from './paxos/paxos.ts';
import { raft } from './raft/raft.ts';
import { paxosCommit } from './transactions/paxos-commit.ts';
import { twoPhaseCommit } from './transactions/two-phase-commit.ts';

/**
 * The built-in protocols that experiments can run, by name. This is the only place where a protocol is
 * registered.
 */
export const SIMULATED_PROTOCOLS = {
  paxos,
  raft,
  eventual,
  '2pc': twoPhaseCommit,
  'paxos-commit': paxosCommit,
  actors,
} as const satisfies Readonly<Record<string, SimulatedProtocol>>;

/** The name of a built-in protocol that experiments can run. */
export type SimulatedProtocolName = keyof typeof SIMULATED_PROTOCOLS;

/** The keys of {@link SIMULATED_PROTOCOLS}. */
export const SIMULATED_PROTOCOL_NAMES = Object.keys(SIMULATED_PROTOCOLS) as readonly SimulatedProtocolName[];

const EXPECTED = `one of ${SIMULATED_PROTOCOL_NAMES.join(', ')}, or the URL of a module that exports such a \`protocol\``;

/**
 * Loads a protocol by name, or from the URL of a module that exports it as `protocol`.
 * @throws BadOptionError if the name is unknown, or the module fails to load or exports no protocol.
 */
export async function loadProtocol(reference: string): Promise<SimulatedProtocol> {
  const name = SIMULATED_PROTOCOL_NAMES.find((known) => known === reference);
  if (name !== undefined) return SIMULATED_PROTOCOLS[name];
  const { protocol } = await importModule(reference).catch((cause: unknown) => {
    const reason = isError(cause) ? cause.message : String(cause);
    throw new BadOptionError('protocol', reference, `${EXPECTED} that loads (${reason})`);
  });
  if (!isProtocol(protocol)) throw new BadOptionError('protocol', reference, EXPECTED);
  return protocol;
}
