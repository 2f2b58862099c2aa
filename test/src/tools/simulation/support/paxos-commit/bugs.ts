import { type Effect, type Effects, send } from '../../../../../../actors/core/effects.ts';
import { NO_OP } from '../../../../../../machines/replication/sessions/batch.ts';
import { actions as plain } from '../../../../../../machines/two-phase-commit/coordinator/groups.ts';
import { ABORTED } from '../../../../../../machines/two-phase-commit/presumption.ts';
import {
  forTwoPhaseCommit,
  type OpenTwoPhaseCommit,
} from '../../../../../../src/protocols/shared/instruments.ts';
import {
  type Instrument,
  replaceAction,
  replaceGuard,
} from '../../../../../../src/tools/simulation/watch/instrumented-program.ts';

export interface PaxosCommitBug {
  readonly what: string;
  readonly instrument: Instrument;
}

function bug(what: string, plant: (program: OpenTwoPhaseCommit) => void): PaxosCommitBug {
  return { what, instrument: forTwoPhaseCommit(plant) };
}

function toArray(effects: Effects): readonly Effect[] {
  if (effects === undefined) return [];
  return 'effect' in effects ? [effects] : effects;
}

/** Returns a function that drops all journal writes of an action. */
function unrecorded(role: string, action: string): (program: OpenTwoPhaseCommit) => void {
  return (program) =>
    replaceAction(program, role, action, (args, original) =>
      toArray(original(args)).filter(({ effect }) => effect !== 'persist'),
    );
}

export const FILLS_NOTHING = bug(
  'a new leader does not fill previously assigned slots with no-ops',
  (program) =>
    replaceAction(program, 'coordinator', 'adopt', (args, original) => {
      original(args);
      const { waiting, values } = args.context.recovery;
      const accepted = waiting.filter((slot: number) => values.get(slot).length > 0);
      waiting.splice(0, waiting.length, ...accepted);
    }),
);

/** A bug that appears only in a specific, scripted interleaving. */
export const ANSWERS_FOR_OTHERS = bug("a deposed leader responds for a later leader's groups", (program) =>
  replaceAction(program, 'coordinator', 'answerDecisionReq', (args) => [plain.answerDecisionReq(args)]),
);

/** The bugs that randomized simulation finds. */
export const PAXOS_COMMIT_BUGS: readonly PaxosCommitBug[] = [
  bug('a follower proposes its vote without recording it', unrecorded('follower', 'recordReady')),
  bug('an acceptor accepts a vote without recording it', unrecorded('acceptor', 'accept')),
  bug('an acceptor promises a ballot without recording it', unrecorded('acceptor', 'promise')),
  bug('the leader counts votes that no majority has accepted', (program) =>
    replaceGuard(program, 'leader', 'areChosen', ({ context: { group } }) =>
      group.participants.every((node: string) => group.votes.yes.has(node)),
    ),
  ),
  bug('the leader aborts on a missing vote without a higher ballot', (program) =>
    replaceAction(program, 'leader', 'reportOverdue', ({ context: { node, group } }) =>
      send(`${node}/leader/${group.id}`, { type: 'settled', decision: ABORTED }),
    ),
  ),
  bug('a new leader does not re-propose accepted votes', (program) =>
    replaceAction(program, 'coordinator', 'adopt', (args, original) => {
      original(args);
      const { values } = args.context.recovery;
      for (const slot of values.keys()) values.set(slot, NO_OP);
    }),
  ),
  FILLS_NOTHING,
];
