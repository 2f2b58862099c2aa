import { twoPhaseCommitProgram } from '../../../machines/two-phase-commit/program.ts';
import type { ProtocolModel } from '../../tools/model-checker/protocol-model.ts';
import { GroupDisks } from '../transactions/group-disks.ts';
import { CommitsHaveAllVotes } from '../transactions/invariants/commits-have-all-votes.ts';
import { DecisionAgreement } from '../transactions/invariants/decision-agreement.ts';
import { ReadyKeysAreLocked } from '../transactions/invariants/ready-keys-are-locked.ts';
import { ResponsesFollowDecisions } from '../transactions/invariants/responses-follow-decisions.ts';
import {
  judgeTransactions,
  TIMES,
  TRANSACTION_PROTOCOL,
  transactionOperations,
} from '../transactions/model.ts';

/** Two-phase commit. The first node is the leader and the others are followers. */
export const twoPhaseCommitModel: ProtocolModel = {
  ...TRANSACTION_PROTOCOL,
  name: '2pc',
  program: (nodes) => twoPhaseCommitProgram({ nodes, settings: TIMES }),
  isLeading: () => false,
  watchers: () => [new GroupDisks([new ReadyKeysAreLocked()])],
  judging: {
    tables: ['group'],
    judge: () => {
      const answers = new ResponsesFollowDecisions();
      const disks = new GroupDisks([new DecisionAgreement(), new CommitsHaveAllVotes(), answers]);
      return judgeTransactions([disks], (id) => answers.reportedCommitted(id));
    },
  },
  operations: (count, nodes) => transactionOperations(count, nodes, nodes.slice(0, 1)),
};
