import { describeThrown } from '../../logic/thrown.ts';
import { type Deed, isEffect } from '../activity.ts';
import { describeMs } from '../repeated-test.ts';
import type { CrashPoint, Entry, RunRecord } from './crash-run.ts';

/** The number of entries that an account shows before the crash, and after it. */
const ENTRIES_MAX = 20;
const VERBS: Readonly<Record<Deed['kind'], string>> = {
  started: 'started',
  resumed: 'was loaded from disk',
  event: 'received',
  state: 'is in the state',
  action: 'ran the action',
  invocation: 'invoked',
  failed: 'failed permanently',
  function: 'ran from the start of its function',
};
/** Describes a run that failed although it had no crash. */
export function accountWithoutCrash(run: RunRecord): string {
  return [
    `the test fails without any crash: ${describeThrown(run.failure?.error).trimEnd()}`,
    ...timelineOf(run),
  ].join('\n');
}

/** Describes a run that failed after its crash, compared with a run that had no crash. */
export function accountOfCrash(
  problem: string,
  run: RunRecord,
  baseline: RunRecord,
  seed: number | undefined,
): string {
  const point = run.points.length;
  const replay = `${seed === undefined ? '' : `seed: ${seed}, `}crashPoint: ${point}`;
  return [
    `the test fails after a crash at point ${point} of ${baseline.points.length}, ${describePoint(run.points.at(-1)!)}: ${problem}`,
    ...timelineOf(run),
    ...repetitionsOf(run, baseline),
    '',
    `To replay this crash alone, add { ${replay} } to the options of testCrashes`,
  ].join('\n');
}

function describePoint(point: CrashPoint): string {
  if (point.kind === 'afterEffect')
    return `after ${describeDeed(point.effect)} and before the result was stored`;
  return point.kind === 'beforeFlush'
    ? 'just before a write reached the disk'
    : 'just after a write reached the disk and before it was acknowledged';
}

function describeDeed({ actor, kind, name }: Deed): string {
  return `${actor} ${VERBS[kind]}${name === undefined ? '' : ` ${name}`}`;
}

function timelineOf({ entries }: RunRecord): string[] {
  if (entries.length === 0) return [];
  const crash = entries.findIndex(({ kind }) => kind === 'crash');
  const middle = crash < 0 ? entries.length : crash;
  const from = Math.max(0, middle - ENTRIES_MAX);
  const to = middle + 1 + ENTRIES_MAX;
  return [
    '',
    'What the actors did:',
    ...(from > 0 ? [`  (${from} earlier entries)`] : []),
    ...entries.slice(from, to).map(describeEntry),
    ...(to < entries.length ? [`  (${entries.length - to} later entries)`] : []),
  ];
}

function describeEntry(entry: Entry): string {
  return `  ${describeMs(entry.atMs).padStart(9)}  ${entry.kind === 'crash' ? '--- crash and restart ---' : describeDeed(entry)}`;
}

function repetitionsOf(run: RunRecord, baseline: RunRecord): string[] {
  const expected = countEffects(baseline);
  const lines = [...countEffects(run)]
    .filter(([effect, count]) => count > (expected.get(effect) ?? 0))
    .map(
      ([effect, count]) =>
        `  ${effect} ran ${timesOf(count)}, and ${timesOf(expected.get(effect) ?? 0)} without a crash`,
    );
  if (lines.length === 0) return [];
  return [
    '',
    'What ran again:',
    ...lines,
    'Actions and invocations run at least once. Make them idempotent, for example by passing idempotencyKey(self), or the idempotencyKey of a step, to the service',
  ];
}

/** Counts by machine rather than by actor, because a test may choose new ids in each run. */
function countEffects({ entries }: RunRecord): Map<string, number> {
  const counts = new Map<string, number>();
  for (const entry of entries) {
    if (entry.kind === 'crash' || !isEffect(entry)) continue;
    const effect = `the ${entry.kind} ${entry.name} of ${entry.actor.split('/')[0]}`;
    counts.set(effect, (counts.get(effect) ?? 0) + 1);
  }
  return counts;
}

function timesOf(count: number): string {
  return ['never', 'once', 'twice'][count] ?? `${count} times`;
}
