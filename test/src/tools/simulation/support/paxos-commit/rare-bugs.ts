import {
  forTwoPhaseCommit,
  type OpenTwoPhaseCommit,
} from '../../../../../../src/protocols/shared/instruments.ts';
import {
  type Instrument,
  replaceAction,
  replaceGuard,
} from '../../../../../../src/tools/simulation/watch/instrumented-program.ts';

/** An injected bug that appears only after a specific sequence of several events. */
export interface RareBug {
  readonly what: string;
  readonly instrument: Instrument;
  /** Settings that help a simulation reach the bug quickly. */
  readonly settings?: Record<string, unknown>;
}

function bug(
  what: string,
  plant: (program: OpenTwoPhaseCommit) => void,
  settings?: Record<string, unknown>,
): RareBug {
  return { what, instrument: forTwoPhaseCommit(plant), ...(settings === undefined ? {} : { settings }) };
}

export const ABORTS_ENDED_GROUPS = bug(
  'a returning leader treats groups that another leader ended as aborted',
  (program) =>
    replaceAction(program, 'coordinator', 'adopt', (args, original) => {
      const effects = original(args);
      Object.assign(args.context.recovery, { ended: new Map(), endedFrom: 0 });
      return effects;
    }),
  // The leader waits for votes and promises until it is connected again; ended groups are dropped quickly.
  { voteTimeoutMs: 400, retryMs: 120, tidyMs: 1 },
);

export const NEVER_HANDS_OVER = bug('a leader that cannot reach a follower never hands over', (program) =>
  replaceGuard(program, 'coordinator', 'reachesMore', () => false),
);

export const IGNORES_MISSING_FOLLOWER = bug('the leader starts groups while a follower is down', (program) =>
  replaceGuard(program, 'coordinator', 'hasReachedAll', () => true),
);

export const FILLS_THE_ACCEPTORS = bug(
  'an unacknowledged commit fills up the acceptors',
  (program) => {
    replaceGuard(program, 'coordinator', 'mustCarry', () => false);
    replaceGuard(program, 'coordinator', 'areFull', () => false);
  },
  { acceptedSlotsMax: 96 },
);

export const PAXOS_COMMIT_RARE_BUGS: readonly RareBug[] = [
  ABORTS_ENDED_GROUPS,
  NEVER_HANDS_OVER,
  IGNORES_MISSING_FOLLOWER,
  FILLS_THE_ACCEPTORS,
];
