import type { ProtocolName } from '../../../../../src/cluster/protocols.ts';
import { forPaxos, forRaft } from '../../../../../src/protocols/shared/instruments.ts';
import {
  type Instrument,
  replaceAction,
} from '../../../../../src/tools/simulation/watch/instrumented-program.ts';

/**
 * Bugs to plant in the recovery of nodes that have lost their state, to prove that the simulator finds them.
 */
export const MEMORY_BUGS: Readonly<Record<ProtocolName, Readonly<Record<string, Instrument>>>> = {
  paxos: {
    'an acceptor that has lost its state responds immediately': forPaxos(({ inputs }) => {
      inputs.acceptor = { ...inputs.acceptor, hasLostJournal: false };
      inputs.leader = { ...inputs.leader, hasLostJournal: false };
    }),
  },

  raft: {
    'a server that has lost its state votes immediately': forRaft(({ inputs }) => {
      inputs.server = { ...inputs.server, hasLostJournal: false };
    }),

    'a server that has lost its state reuses its previous member id': forRaft((program) => {
      replaceAction(program, 'server', 'becomeMember', (args, original) => {
        const effects = original(args);
        args.context.member = args.context.node;
        return effects;
      });
      for (const action of ['handleAppended', 'handleHeartbeatReply', 'countVote']) {
        replaceAction(program, 'server', action, (args, original) =>
          original({ ...args, event: { ...args.event, member: undefined } }),
        );
      }
    }),
  },
};
