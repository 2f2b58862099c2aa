import { defineVariant } from '../../../../src/protocols/variants/define-variant.ts';

export const protocol = defineVariant({
  name: 'careless-raft',
  of: 'raft',
  roles: { server: { guards: { isUpToDate: () => true } } },
});
