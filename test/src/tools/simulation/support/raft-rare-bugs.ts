import type { OpenRaft } from '../../../../../src/protocols/shared/instruments.ts';
import {
  type Instrument,
  replaceAction,
  replaceGuard,
} from '../../../../../src/tools/simulation/watch/instrumented-program.ts';

/** Raft bugs that need several rare events to coincide. Random seeds take too long to find them. */
export const RAFT_RARE_BUGS: Readonly<Record<string, Instrument<OpenRaft>>> = {
  'a candidate counts earlier votes against newly learned members': (program) => {
    replaceGuard(program, 'server', 'replacesLog', () => false);
  },

  'a delayed membership request undoes a later one': (program) => {
    replaceGuard(program, 'server', 'isCurrentRequest', () => true);
  },

  'a leader keeps retrying a transfer to a node that is down': (program) => {
    replaceGuard(
      program,
      'server',
      'isSuccessorActive',
      (args, original) => args.event.to !== undefined || original(args),
    );
    // Forget the transfer request, so that the leader treats its retry as new.
    replaceAction(program, 'server', 'beginTransfer', (args, original) => {
      const { request } = args.context;
      const effects = original(args);
      args.context.request = request;
      return effects;
    });
  },
};
