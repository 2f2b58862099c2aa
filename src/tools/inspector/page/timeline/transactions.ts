import type { Tone } from '../../protocol-views.ts';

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

/** Returns undefined for a state that keeps the previous phase, such as `ended`. */
export function phaseOf(value: unknown): Phase | undefined {
  return PHASES[typeof value === 'string' ? value : (Object.keys(value ?? {})[0] ?? '')];
}

/** Returns whether a follower has voted yes, and the decision is overdue. */
export function isBlocked(value: unknown): boolean {
  return typeof (value as { readonly ready?: unknown } | undefined)?.ready === 'object';
}
