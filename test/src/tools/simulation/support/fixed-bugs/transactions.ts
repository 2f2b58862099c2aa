import { send } from '../../../../../../actors/core/effects.ts';
import { SlottedGroups } from '../../../../../../machines/paxos-commit/slotted-groups.ts';
import { SessionTable } from '../../../../../../machines/two-phase-commit/coordinator/sessions.ts';
import { decisionMessage } from '../../../../../../machines/two-phase-commit/presumption.ts';
import { forTwoPhaseCommit } from '../../../../../../src/protocols/shared/instruments.ts';
import { WatchedTransactions } from '../../../../../../src/protocols/transactions/watched-transactions.ts';
import {
  type Arguments,
  replaceAction,
  replaceGuard,
  watchActions,
} from '../../../../../../src/tools/simulation/watch/instrumented-program.ts';
import { patch } from '../actor-bugs.ts';
import type { FixedBug } from './fixed-bug.ts';

const { toCarry } = SlottedGroups.prototype;

export const FIXED_TRANSACTION_BUGS: readonly FixedBug[] = [
  {
    what: 'an aborted group is carried over as a yes vote',
    protocol: 'paxos-commit',
    patch: () =>
      patch(SlottedGroups.prototype, {
        toCarry(this: SlottedGroups, settings) {
          const aborted = [...this.values()].filter(({ decision }) => decision?.commits === false);
          const decisions = aborted.map(({ decision }) => decision);
          for (const group of aborted) group.decision = { commits: true, refused: [] };
          const carried = toCarry.call(this, settings);
          for (const [index, group] of aborted.entries()) group.decision = decisions[index];
          return carried;
        },
      }),
    tuning: { nodes: 2, settings: { acceptedSlotsMax: 64, voteTimeoutMs: 30 } },
  },
  {
    what: 'a client takes a lost connection for the exit of the leader, and calls the outcome final',
    protocol: '2pc',
    patch: () => patch(WatchedTransactions.prototype, { hasExited: () => true }),
    tuning: { faults: { disconnect: 500, crash: 0, bomb: 0, 'mid-turn': 0, restore: 0 } },
  },
  {
    what: 'a follower passes on a no vote that is not on its disk',
    protocol: '2pc',
    instrument: forTwoPhaseCommit((program) => {
      if (program.inputs.participant === undefined) return;
      replaceAction(program, 'participant', 'answerDecisionReq', (args, original) => {
        const { context, event } = args;
        const known = context.kept.get(event.group)?.decision;
        if (known === undefined || context.groups.has(event.group)) return original(args);
        return send(event.from, decisionMessage(event.group, known, context.state.mark));
      });
    }),
    tuning: { nodes: 3, faults: { cut: 3 }, settings: { presume: 'abort', decisionTimeoutMs: 30 } },
  },
  {
    what: 'full acceptors reject the votes and no-ops that would free them',
    protocol: 'paxos-commit',
    instrument: forTwoPhaseCommit((program) => {
      const { acceptedBytesMax } = program.inputs.coordinator!.settings as { acceptedBytesMax?: number };
      const isFull = ({ context, event }: Arguments) =>
        event.slot >= context.floor &&
        !context.accepted.has(event.slot) &&
        context.acceptedBytes >= acceptedBytesMax!;
      replaceGuard(program, 'acceptor', 'mayAccept', (args, original) => original(args) && !isFull(args));
      replaceGuard(program, 'acceptor', 'isFull', (args, original) => original(args) || isFull(args));
    }),
    tuning: { settings: { acceptedBytesMax: 100 } },
  },
  {
    what: 'a full session rejects its oldest transaction',
    protocol: '2pc',
    instrument: forTwoPhaseCommit((program) => {
      if (program.inputs.coordinator === undefined) return;
      replaceAction(program, 'coordinator', 'admitTransactions', (args, original) => {
        const { context, event } = args;
        const session = context.sessions.use(event.session, event.from, event.below);
        const isFull = session?.outcomes.size >= context.settings.sessionTransactionsMax;
        const isOldestNew = event.first === session?.below && !session.outcomes.has(event.first);
        return isFull && isOldestNew ? send(event.from, { type: 'refused' }) : original(args);
      });
    }),
    tuning: { faults: { 'client-loss': 0.2 }, settings: { sessionTransactionsMax: 1 } },
  },
  {
    what: 'session ids repeat after a restore from a copy',
    protocol: '2pc',
    instrument: forTwoPhaseCommit((program) => {
      if (program.inputs.coordinator === undefined) return;
      watchActions(program, 'coordinator', ['recover'], ({ context }) => {
        context.sessions = new SessionTable(context.incarnation, context.settings.sessionsMax);
      });
    }),
    tuning: { faults: { restore: 3, members: 0, volatile: 0 } },
  },
];
