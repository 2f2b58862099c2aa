import { defineVariant } from '../../../../src/protocols/variants/define-variant.ts';

export const protocol = defineVariant({
  name: 'flexible',
  of: 'paxos',
  nodes: 5,
  quorums: { phase1: 4, phase2: 2 },
});
