import { defineVariant } from '../../../../src/protocols/variants/define-variant.ts';

/** Every follower votes no. */
export const protocol = defineVariant({
  name: 'reluctant',
  of: '2pc',
  roles: { follower: { guards: { refusesAll: () => true } } },
});
