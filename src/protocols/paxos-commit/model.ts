import { paxosCommitProgram } from '../../../machines/paxos-commit/program.ts';
import type { ProtocolModel } from '../../tools/model-checker/protocol-model.ts';
import { AcceptorDisks } from '../paxos/acceptor-disks.ts';
import { PromisesAreMonotonic } from '../paxos/invariants/promises-are-monotonic.ts';
import { isInState } from '../replicated-log/model.ts';
import { GroupDisks } from '../transactions/group-disks.ts';
import { DecisionAgreement } from '../transactions/invariants/decision-agreement.ts';
import { ReadyKeysAreLocked } from '../transactions/invariants/ready-keys-are-locked.ts';
import {
  judgeTransactions,
  TIMES,
  TRANSACTION_PROTOCOL,
  transactionOperations,
} from '../transactions/model.ts';
import { VotesAreChosen } from './invariants/votes-are-chosen.ts';

/** Paxos Commit. Any node may be the leader, and all nodes except the first are followers. */
export const paxosCommitModel: ProtocolModel = {
  ...TRANSACTION_PROTOCOL,
  name: 'paxos-commit',
  program: (nodes) =>
    paxosCommitProgram({
      nodes,
      settings: { ...TIMES, heartbeatMs: 60, electionTimeoutMs: 90, electionSpreadMs: 90 },
    }),
  isLeading: (node) => isInState(node, 'active'),
  watchers: () => [
    new GroupDisks([new ReadyKeysAreLocked()]),
    new AcceptorDisks([new PromisesAreMonotonic()]),
  ],
  judging: {
    tables: ['group', 'accepted'],
    judge: (nodes) => {
      const votes = new VotesAreChosen(nodes.length);
      const disks = [new AcceptorDisks([votes]), new GroupDisks([new DecisionAgreement(), votes])];
      return judgeTransactions(disks, (id) => votes.reportedCommitted(id));
    },
  },
  operations: (count, nodes) => transactionOperations(count, nodes, undefined),
};
