import type { StoredStep } from './types.ts';

type BegunCall = StoredStep & Required<Pick<StoredStep, 'callee'>>;

/** Returns the stored calls of a failed function whose results its retry can use. */
export function neededCallsOf(steps: readonly StoredStep[]): BegunCall[] {
  const hasMarks = steps.some(({ isHandled }) => isHandled !== undefined);
  const candidates = hasMarks
    ? steps.filter(({ isHandled }) => !isHandled)
    : steps.slice(lastReactionOf(steps));
  return candidates.filter(lacksOutput);
}

function lacksOutput(step: StoredStep): step is BegunCall {
  const { callee, status, kept } = step;
  if (callee === undefined) return false;
  // A retry has withdrawn the failure, but the function has not reached the call again.
  if (status === 'aborted') return kept !== undefined;
  return status === 'running' || status === 'error';
}

/**
 * Returns the index of the last step that was the first to start after a failure, or 0. It may have compensated for any
 * earlier call. For steps that lack `isHandled`, only the times show this.
 */
function lastReactionOf(steps: readonly StoredStep[]): number {
  const lastStartMs = steps.at(-1)?.startedAt ?? 0;
  let failure = { index: -1, endedAt: Number.NEGATIVE_INFINITY };
  for (const [index, { status, endedAt = 0 }] of steps.slice(0, -1).entries()) {
    const isFollowed = status === 'error' && endedAt <= lastStartMs;
    if (isFollowed && endedAt >= failure.endedAt) failure = { index, endedAt };
  }
  return Math.max(
    0,
    steps.findIndex(({ startedAt }, index) => index > failure.index && startedAt >= failure.endedAt),
  );
}
