import { forPaxos } from '../../../../../../src/tools/simulation/protocols/instruments.ts';
import { replaceAction } from '../../../../../../src/tools/simulation/watch/instrumented-program.ts';
import type { FixedBug } from './fixed-bug.ts';

export const FIXED_PAXOS_BUGS: readonly FixedBug[] = [
  {
    what: 'a wiped node reuses a ballot',
    protocol: 'paxos',
    tuning: { nodes: 3, faults: { amnesia: 2, crash: 1 } },
    instrument: forPaxos((program) => {
      replaceAction(program, 'leader', 'startScout', (args, original) => {
        args.context.life = 0;
        return original(args);
      });
    }),
  },
  {
    what: 'a repaired node never counts, because it keeps a lower incarnation than another node has recorded',
    protocol: 'paxos',
    tuning: { nodes: 5, faults: { 'repeated-amnesia': 6, volatile: 0, amnesia: 0 } },
    instrument: forPaxos((program) => replaceAction(program, 'acceptor', 'compareLives', () => [])),
  },
  {
    what: 'a read index names an inherited slot that may never be decided',
    protocol: 'paxos',
    instrument: forPaxos((program) => {
      replaceAction(program, 'leader', 'adopt', (args, original) => {
        const effects = original(args);
        args.context.readSlot = args.context.inheritedSlot;
        return effects;
      });
    }),
  },
];
