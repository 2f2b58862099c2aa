import { twoPhaseCommitProgram } from '../../../../machines/two-phase-commit/program.ts';
import { AnswersRestOnDecisions } from '../../simulation/invariants/transactions/answers-rest-on-decisions.ts';
import { CommitsHaveAllVotes } from '../../simulation/invariants/transactions/commits-have-all-votes.ts';
import { OneDecision } from '../../simulation/invariants/transactions/one-decision.ts';
import { ReadyKeysAreLocked } from '../../simulation/invariants/transactions/ready-keys-are-locked.ts';
import { GroupDisks } from '../../simulation/protocols/transactions/group-disks.ts';
import type { SmallProtocol } from '../small-protocol.ts';
import { judgeTransactions, TIMES, TRANSACTION_PROTOCOL, transactionOperations } from './transactions.ts';

/** Two-phase commit. The first node is the leader and the others are followers. */
export const twoPhaseCommit: SmallProtocol = {
  ...TRANSACTION_PROTOCOL,
  name: '2pc',
  program: (nodes) => twoPhaseCommitProgram({ nodes, settings: TIMES }),
  isLeading: () => false,
  watchers: () => [new GroupDisks([new ReadyKeysAreLocked()])],
  judging: {
    tables: ['group'],
    judge: () => {
      const answers = new AnswersRestOnDecisions();
      const disks = new GroupDisks([new OneDecision(), new CommitsHaveAllVotes(), answers]);
      return judgeTransactions([disks], (id) => answers.reportedCommitted(id));
    },
  },
  operations: (count, nodes) => transactionOperations(count, nodes, nodes.slice(0, 1)),
};
