import { type ProtocolView, rolesOf } from '../../tools/inspector/protocol-views.ts';
import { TRANSACTION_DATA, TRANSACTION_ROLES, TRANSACTION_ROUTINE } from '../transactions/view.ts';

export const view: ProtocolView = {
  title: 'Two-phase commit',
  roles: ['coordinator', 'participant'],
  openingRole: 'leader',
  sampled: 'transactions',
  algorithmRoles: TRANSACTION_ROLES,
  transactionRoles: TRANSACTION_ROLES,
  recoveryStates: ['admitting'],
  tones: {},
  routine: TRANSACTION_ROUTINE,
  facts: [],
  data: TRANSACTION_DATA,
  invariantRoles: rolesOf({
    leader: ['a commit has all votes', 'responses follow decisions'],
    follower: ['agreement on the decision', 'ready keys are locked'],
  }),
};
