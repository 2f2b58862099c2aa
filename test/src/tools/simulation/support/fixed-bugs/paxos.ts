import type { AcceptorContext } from '../../../../../../machines/paxos/acceptor/acceptor-context.ts';
import { mayAccept } from '../../../../../../machines/paxos/rules/promise-and-accept.ts';
import { forPaxos } from '../../../../../../src/protocols/shared/instruments.ts';
import {
  type Arguments,
  replaceAction,
  replaceGuard,
} from '../../../../../../src/tools/simulation/watch/instrumented-program.ts';
import { type FixedBug, only } from './fixed-bug.ts';

export const FIXED_PAXOS_BUGS: readonly FixedBug[] = [
  {
    what: 'a wiped node reuses a ballot',
    protocol: 'paxos',
    tuning: { nodes: 3, faults: { amnesia: 2, crash: 1 } },
    instrument: forPaxos((program) => {
      replaceAction(program, 'leader', 'startScout', (args, original) => {
        args.context.acceptorIncarnation = 0;
        return original(args);
      });
    }),
  },
  {
    what: 'a repaired node never counts, because it keeps a lower incarnation than another node has recorded',
    protocol: 'paxos',
    tuning: { nodes: 5, faults: { 'repeated-amnesia': 6, volatile: 0, amnesia: 0 } },
    instrument: forPaxos((program) => replaceAction(program, 'acceptor', 'compareIncarnations', () => [])),
  },
  {
    what: 'full acceptors never fill a gap',
    protocol: 'paxos',
    tuning: {
      nodes: 3,
      faults: { loss: 0.2 },
      settings: {
        acceptedBytesMax: 2000,
        windowSlots: 64,
        slotBytesMax: 4096,
        windowBytesMax: 65_536,
        pendingBytesMax: 65_536,
      },
    },
    instrument: forPaxos((program) => {
      replaceGuard(
        program,
        'acceptor',
        'mayAccept',
        (args, original) => original(args) && !isOverLimit(args),
      );
      replaceGuard(program, 'acceptor', 'isFull', (args, original) => original(args) || isOverLimit(args));
    }),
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
  {
    what: 'a replica does not apply the slots that it has learned during an abandoned snapshot transfer',
    protocol: 'paxos',
    tuning: {
      nodes: 3,
      faults: only({ loss: 0.2, crash: 2, partition: 2 }),
      settings: { snapshotIdleMs: 30, decisionBytesMax: 0, catchUpBytesMax: 1, writeBehindMs: 5 },
    },
    instrument: forPaxos((program) => {
      replaceAction(program, 'replica', 'applyDecided', (args, original) =>
        args.event.type.startsWith('xstate.after.retryMs') ? [] : original(args),
      );
    }),
  },
  {
    what: 'a node without its store is ready once it has the slots below its floor',
    protocol: 'paxos',
    tuning: { nodes: 3, faults: { rot: 2, crash: 2 } },
    instrument: forPaxos((program) => {
      replaceAction(program, 'replica', 'noteDecidedAtStart', ({ context }) => {
        context.decidedAtStart = context.floorAtStart - 1;
        return [];
      });
    }),
  },
];

/** Returns whether a proposal that the acceptor may accept is for a new slot, and the acceptor has reached its limit. */
function isOverLimit({ context, event }: Arguments): boolean {
  const { ballot, floor, accepted, acceptedBytes, settings } = context as AcceptorContext;
  if (!mayAccept(event.ballot, ballot) || event.slot < floor || accepted.has(event.slot)) return false;
  return acceptedBytes >= settings.acceptedBytesMax;
}
