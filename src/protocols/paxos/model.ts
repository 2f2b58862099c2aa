import { paxosProgram } from '../../../machines/paxos/program.ts';
import type { ProtocolModel } from '../../tools/model-checker/protocol-model.ts';
import {
  APPLICATIONS,
  claimApplied,
  isInState,
  NEVER_MS,
  REPLICATED_REGISTER,
} from '../replicated-log/model.ts';
import { AcceptorDisks } from './acceptor-disks.ts';
import { PromisesAreMonotonic } from './invariants/promises-are-monotonic.ts';

export const paxosModel: ProtocolModel = {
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
  watchers: () => [new AcceptorDisks([new PromisesAreMonotonic()])],
  moments: [],
};
