import type { Tone } from '../../protocol-views.ts';
import type { StateChange } from './timeline.ts';

/** The state of a transaction on one node, as textbooks name it. */
export interface Phase {
  readonly name: string;
  readonly tone: Tone;
}

const PHASES: Readonly<Record<string, Phase>> = {
  init: { name: 'INIT', tone: 'calm' },
  voting: { name: 'WAIT', tone: 'busy' },
  ready: { name: 'READY', tone: 'busy' },
  committing: { name: 'COMMIT', tone: 'lead' },
  committed: { name: 'COMMIT', tone: 'lead' },
  aborting: { name: 'ABORT', tone: 'bad' },
  aborted: { name: 'ABORT', tone: 'bad' },
};

/** The phase that each record of a journal stands for. */
export const RECORD_PHASES: Readonly<Record<string, Phase | undefined>> = {
  BEGIN: PHASES.voting,
  READY: PHASES.ready,
  COMMIT: PHASES.committed,
  ABORT: PHASES.aborted,
};

/** A leader that needs no acknowledgements decides and ends in one step, so its states do not show the decision. */
export const ENDED: Phase = { name: 'ENDED', tone: 'calm' };

export function isDecision(phase: Phase | undefined): boolean {
  return phase?.name === 'COMMIT' || phase?.name === 'ABORT';
}

/** Returns undefined if the previous phase continues. */
export function phaseOf({ before, after }: StateChange): Phase | undefined {
  const [earlier, later] = [before, after].map(
    (value) => PHASES[typeof value === 'string' ? value : (Object.keys(value ?? {})[0] ?? '')],
  );
  const ends = after === null ? earlier !== undefined : after === 'ended' || after === 'forgotten';
  return later ?? (ends && !isDecision(earlier) ? ENDED : undefined);
}

/** Returns whether a follower has voted yes, and the decision is overdue. */
export function isBlocked(value: unknown): boolean {
  return typeof (value as { readonly ready?: unknown } | undefined)?.ready === 'object';
}
