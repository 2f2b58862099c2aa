import { type Effect, warn } from '../../actors/core/effects.ts';
import { not } from '../../actors/xstate/library.ts';
import { AbsentApplicationError } from './errors.ts';
import { answerWaiting } from './replica-clients.ts';
import type { ReplicaArguments } from './replica-context.ts';

/** The replica handles other events after about this much replay. */
const PART_BYTES = 128 * 1024;

type OnlyContext = Pick<ReplicaArguments, 'context'>;

/**
 * The state in a replica's `log` region that replays the operations that were deferred because a node lacked their
 * application. They come from the replica's own store, or from the snapshot of such a node. They precede all slots
 * that the replica has not applied yet.
 */
export const replaying = {
  always: { guard: not('isReplaying'), target: 'catchingUp' },
  after: { 1: { target: 'replaying', reenter: true, actions: 'replayPart' } },
  on: { query: { actions: 'holdQuery' } },
} as const;

export const guards = {
  isReplaying: ({ context }: OnlyContext) => context.state.isReplaying,
};

export const actions = {
  replayPart({ context }: OnlyContext): Effect[] {
    const { state, settings } = context;
    // Wait for the store, so that memory use does not depend on the number of operations.
    if (state.dirtyBytes > settings.writeBehindBytes || state.flushing.length > 1) return [];
    state.replay(PART_BYTES);
    return answerWaiting(context);
  },

  /** Warns once about each application whose operations the replica has begun to defer. */
  warnOfDeferred({ context }: OnlyContext): Effect[] {
    const unreported = context.state.absent.filter((name) => !context.reportedAbsent.includes(name));
    context.reportedAbsent.push(...unreported);
    return unreported.map((name) => warn(new AbsentApplicationError(context.node, name)));
  },
};
