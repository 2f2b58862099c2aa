import { type Effect, warn } from '../../actors/core/effects.ts';
import { not } from '../../actors/xstate/library.ts';
import { AbsentApplicationError } from './errors.ts';
import { answerWaiting } from './replica-clients.ts';
import type { ReplicaArguments, ReplicaContext } from './replica-context.ts';

/** A step replays whole slots until it reaches this many operations. A slow `apply` must not freeze the node for long. */
const STEP_OPERATIONS = 64;

type OnlyContext = Pick<ReplicaArguments, 'context'>;

/**
 * The state in a replica's `log` region that replays the operations that were deferred because a node lacked their
 * application. They come from the replica's own store, or from the snapshot of such a node. They precede all slots
 * that the replica has not applied yet.
 */
export const replaying = {
  always: { guard: not('isReplaying'), target: 'catchingUp' },
  after: { 1: { target: 'replaying', reenter: true, actions: 'replayStep' } },
  on: { query: { actions: 'holdQuery' } },
} as const;

export const guards = {
  isReplaying: ({ context }: OnlyContext) => context.state.isReplaying,
};

export const actions = {
  replayStep({ context }: OnlyContext): Effect[] {
    const { state } = context;
    for (let count = 0; count < STEP_OPERATIONS && state.isReplaying && !waitsForStore(context);)
      count += state.replayNext();
    return answerWaiting(context);
  },

  /** Warns once about each application whose operations the replica has begun to defer. */
  warnOfDeferred({ context }: OnlyContext): Effect[] {
    const unreported = context.state.absent.filter((name) => !context.reportedAbsent.includes(name));
    context.reportedAbsent.push(...unreported);
    return unreported.map((name) => warn(new AbsentApplicationError(context.node, name)));
  },
};

/** Returns whether the replay must pause, so that the unwritten changes do not fill the memory. */
function waitsForStore({ state, settings }: ReplicaContext): boolean {
  // These changes cannot be written yet. They did fit in memory before the node was killed.
  if (state.replayCheck.isCheckingDeferred) return false;
  return state.dirtyBytes > settings.writeBehindBytes || state.flushing.length > 1;
}
