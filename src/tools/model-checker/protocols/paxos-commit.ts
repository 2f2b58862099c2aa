import { paxosCommitProgram } from '../../../../machines/paxos-commit/program.ts';
import { PromisesNeverGoBack } from '../../simulation/invariants/paxos/promises-never-go-back.ts';
import { OneDecision } from '../../simulation/invariants/transactions/one-decision.ts';
import { ReadyKeysAreLocked } from '../../simulation/invariants/transactions/ready-keys-are-locked.ts';
import { VotesAreChosen } from '../../simulation/invariants/transactions/votes-are-chosen.ts';
import { AcceptorDisks } from '../../simulation/protocols/paxos/acceptor-disks.ts';
import { GroupDisks } from '../../simulation/protocols/transactions/group-disks.ts';
import type { SmallProtocol } from '../small-protocol.ts';
import { isInState } from './replicated-log.ts';
import { judgeTransactions, TIMES, TRANSACTION_PROTOCOL, transactionOperations } from './transactions.ts';

/** Paxos Commit. Any node may be the leader, and all nodes except the first are followers. */
export const paxosCommit: SmallProtocol = {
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
    new AcceptorDisks([new PromisesNeverGoBack()]),
  ],
  judging: {
    tables: ['group', 'accepted'],
    judge: (nodes) => {
      const votes = new VotesAreChosen(nodes.length);
      const disks = [new AcceptorDisks([votes]), new GroupDisks([new OneDecision(), votes])];
      return judgeTransactions(disks, (id) => votes.reportedCommitted(id));
    },
  },
  operations: (count, nodes) => transactionOperations(count, nodes, undefined),
};
