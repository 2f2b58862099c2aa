import { defineVariant } from '../../../../src/protocols/variants/define-variant.ts';

export const protocol = defineVariant({
  name: 'hasty-raft',
  of: 'raft',
  roles: { server: { guards: { hasMajority: () => true } } },
});
