import { LOWEST_BALLOT } from '../../../../../machines/paxos/ballot.ts';
import type { OpenPaxos } from '../../../../../src/protocols/shared/instruments.ts';
import {
  type Instrument,
  replaceAction,
  replaceGuard,
} from '../../../../../src/tools/simulation/watch/instrumented-program.ts';
import { early } from './early.ts';

/** Bugs to plant in Multi-Paxos, to prove that the simulator finds them. */
export const PAXOS_BUGS: Readonly<Record<string, Instrument<OpenPaxos>>> = {
  'an acceptor forgets its promise when it restarts': (program) => {
    program.inputs.acceptor = {
      ...program.inputs.acceptor,
      records: { ...program.inputs.acceptor.records, ballot: LOWEST_BALLOT },
    };
  },

  'an acceptor forgets its accepted values when it restarts': (program) => {
    program.inputs.acceptor = {
      ...program.inputs.acceptor,
      records: { ...program.inputs.acceptor.records, accepted: [] },
    };
  },

  'an acceptor accepts a ballot below its promise': (program) => {
    replaceGuard(program, 'acceptor', 'mayAccept', ({ event }) => event.type === 'p2a');
    replaceAction(program, 'acceptor', 'answerP2a', ({ event }) => ({
      effect: 'send',
      to: event.from,
      message: { type: 'p2b', ballot: event.ballot, slot: event.slot } as { type: string },
      when: 'durable',
    }));
  },

  'a vote is sent before the flush': (program) => {
    replaceAction(program, 'acceptor', 'answerP2a', (args, original) => early(original(args)));
  },

  'a reply is sent before the flush': (program) => {
    replaceAction(program, 'replica', 'applyDecided', (args, original) => early(original(args), 'reply'));
    replaceAction(program, 'commander', 'notifyReplicas', (args, original) => early(original(args)));
  },

  'a commander counts one vote twice': (program) => {
    replaceGuard(program, 'commander', 'completesMajority', () => true);
  },

  'a scout ignores previously accepted values': (program) => {
    replaceAction(program, 'leader', 'adopt', ({ context, event }, original) => {
      const accepted = new Map();
      return original({ context, event: { ...event, output: { ...event.output, accepted } } });
    });
  },

  'a leader serves reads without confirmation from a majority': (program) => {
    replaceGuard(program, 'leader', 'majorityConfirms', ({ context }) => {
      return context.readsAsked.size > 0 || context.readAcks.size > 0;
    });
    // Otherwise an isolated leader resigns before its successor has written enough to expose a stale read.
    replaceGuard(program, 'leader', 'lacksQuorum', () => false);
  },

  'acceptors discard slots that no replica has on disk': (program) => {
    replaceAction(program, 'replica', 'collect', ({ context }, original) => {
      for (const progress of context.peers.values()) progress.durable = progress.applied;
      const { applied } = context.state;
      return original({ context: { ...context, state: { applied, durable: applied } }, event: undefined });
    });
  },
};
