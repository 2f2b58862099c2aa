/* Flexible Paxos (Howard, Malkhi and Spiegelman, 2016): the two phases have quorums of different sizes. */

import { addAck } from '../../../machines/paxos/leader/ack-set.ts';
import { mayFilesBeLost } from '../../tools/simulation/experiment-defaults.ts';
import type { SimulatedProtocol } from '../../tools/simulation/system.ts';
import { BadProtocolError } from '../../tools/simulation/user-protocol/mistakes.ts';
import { type Instrument, replaceGuard } from '../../tools/simulation/watch/instrumented-program.ts';
import { simulatedLog } from '../replicated-log/replicated-log-system.ts';
import { forPaxos } from '../shared/instruments.ts';
import { paxosInvariants } from './invariants/index.ts';
import type { Quorums } from './quorums.ts';
import { paxos, paxosLog } from './simulation.ts';

/** Returns the checks for these quorums. No node loses its files, because its repair relies on majorities. */
export function flexibleSimulation(quorums: Quorums): SimulatedProtocol {
  const quorumMax = Math.max(quorums.phase1, quorums.phase2);
  return simulatedLog(
    {
      ...paxosLog,
      quorumMax,
      invariants(nodes, runCheck) {
        assertEnoughNodes(quorums, nodes.length);
        return paxosInvariants(quorums, runCheck);
      },
    },
    { ...paxos, faults: paxos.faults.filter((name) => !mayFilesBeLost({ [name]: 1 })) },
  );
}

/** Makes the roles count to these quorums. */
export function flexibleRules(quorums: Quorums): Instrument {
  const { phase1, phase2 } = quorums;
  return forPaxos((program) => {
    assertEnoughNodes(quorums, program.inputs.acceptor.nodes.length);
    const { promises } = program.roles.scout!.implementations.guards as Record<
      string,
      (args: unknown) => boolean
    >;
    const { accepts } = program.roles.commander!.implementations.guards as Record<
      string,
      (args: unknown) => boolean
    >;
    replaceGuard(program, 'scout', 'completesMajority', ({ context, event }) => {
      if (!promises!({ context, event }) || event.next !== undefined) return false;
      return addAck(context.promised, event).answered.size >= phase1;
    });
    replaceGuard(
      program,
      'commander',
      'completesMajority',
      ({ context, event }) =>
        accepts!({ context, event }) && addAck(context.accepted, event).answered.size >= phase2,
    );
    replaceGuard(program, 'leader', 'majorityConfirms', ({ context }) => context.readAcks.size >= phase2);
  });
}

function assertEnoughNodes({ phase1, phase2 }: Quorums, nodes: number): void {
  const needed = Math.max(phase1, phase2);
  if (nodes < needed)
    throw new BadProtocolError(
      `the variant has a quorum of ${needed}, but the cluster has ${nodes} nodes. Start at least ${needed} nodes`,
    );
}
