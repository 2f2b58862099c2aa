import type { JsonHistoryEntry, JsonStep } from '../../../api/operator.ts';
import type { ShownStep } from '../../../api/step-text.ts';
import { ATTEMPT_ENDED, BACK_OFF_ENDED } from '../../../drawing/timer-text.ts';

/* Divides the time of a step into the periods that its record and the history of its actor distinguish. */

export const PERIOD_NAMES = {
  waiting: 'waiting for a permit',
  running: 'running',
  backingOff: 'backing off',
  sleeping: 'sleeping',
  awaiting: 'waiting for an event or an actor',
  done: 'done',
  error: 'failed',
  stopped: 'cancelled, aborted or skipped',
  attempts: 'attempts and waits',
} as const;

export interface Period {
  readonly kind: keyof typeof PERIOD_NAMES;
  readonly from: number;
  readonly to: number;
  /** Set for the rest of a sleep or a back-off. */
  readonly isAhead?: true;
}

/**
 * When a permit was granted is known only while its attempt runs, so an attempt that has ended includes its wait.
 * @param history The entries of the step's attempts. The earliest may have been dropped.
 */
export function periodsOf(step: ShownStep, history: readonly JsonHistoryEntry[], nowMs: number): Period[] {
  const { kind, status, phase, startedAt, endedAt, dueAt, permittedAt, attempts = 1 } = step;
  const end = Math.max(startedAt, endedAt ?? nowMs);
  const periods: Period[] = [];
  const add = (name: Period['kind'], at: number): void => {
    const from = periods.at(-1)?.to ?? startedAt;
    periods.push({ kind: name, from, to: Math.max(from, Math.min(at, end)) });
  };
  // Each attempt but the last has two entries: its end, and that of its back-off.
  const expected = 2 * (attempts - 1) - (phase === 'backingOff' ? 1 : 0);
  const marks = history.filter(
    ({ at, event }) => at >= startedAt && [ATTEMPT_ENDED, BACK_OFF_ENDED].includes(event.type),
  );
  if (phase !== 'backingOff') while (marks.at(-1)?.event.type === ATTEMPT_ENDED) marks.pop();
  const known = expected > 0 ? marks.slice(-expected) : [];
  for (const [index, { at, event }] of known.entries())
    add(
      index === 0 && known.length < expected
        ? 'attempts'
        : event.type === ATTEMPT_ENDED
          ? 'error'
          : 'backingOff',
      at,
    );
  // The time of an interruption is not stored.
  if ((expected > 0 && known.length === 0) || (step.interruptions && status === 'running'))
    add('attempts', permittedAt ?? end);
  else if (permittedAt !== undefined) add('waiting', permittedAt);
  const last = lastKindOf(step);
  add(last, end);
  if (status === 'running' && !step.isSuspended && kind !== 'receive' && dueAt !== undefined && dueAt > end)
    periods.push({ kind: last, from: end, to: dueAt, isAhead: true });
  return periods;
}

function lastKindOf({ kind, status, phase, isSkipped }: JsonStep): Period['kind'] {
  if (status === 'error') return 'error';
  if (status === 'cancelled' || status === 'aborted' || isSkipped) return 'stopped';
  if (kind === 'sleep') return 'sleeping';
  return ['receive', 'call', 'request', 'output'].includes(kind) ? 'awaiting' : (phase ?? 'done');
}
