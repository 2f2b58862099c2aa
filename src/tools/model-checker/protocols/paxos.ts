import { paxosProgram } from '../../../../machines/paxos/program.ts';
import { PromisesNeverGoBack } from '../../simulation/invariants/paxos/promises-never-go-back.ts';
import { AcceptorDisks } from '../../simulation/protocols/paxos/acceptor-disks.ts';
import type { SmallProtocol } from '../small-protocol.ts';
import { APPLICATIONS, claimApplied, isInState, NEVER_MS, REPLICATED_REGISTER } from './replicated-log.ts';

export const paxos: SmallProtocol = {
  ...REPLICATED_REGISTER,
  name: 'paxos',
  program: (nodes) =>
    paxosProgram({
      nodes,
      applications: APPLICATIONS,
      // A leader's heartbeats and retries are due at the same time. Stores are never written, so replicas
      // need not report progress.
      settings: {
        heartbeatMs: 60,
        retryMs: 60,
        electionSpreadMs: 90,
        writeBehindMs: NEVER_MS,
        progressMs: NEVER_MS,
      },
    }),
  claims: (claim) => [claimApplied(claim)],
  isLeading: (node) => isInState(node, 'active'),
  watchers: () => [new AcceptorDisks([new PromisesNeverGoBack()])],
  moments: [],
};
