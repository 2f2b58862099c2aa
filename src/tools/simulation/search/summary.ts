import { inert } from '../../../../actors/support/inert.ts';
import type { ExperimentRecord } from '../../../traces/experiment-record.ts';
import { describeEvent, showAt } from '../../../traces/show-record.ts';
import type { Failure } from '../swarm/examine.ts';
import type { Contents } from './contents.ts';
import { type DescribedStep, describeStep, showStep } from './show-step.ts';
import { causalPast, type Step, stepsIn } from './steps.ts';

/** The maximum number of lines in a summary. */
export const LINES_MAX = 48;
/** The maximum number of lines for external events. The remaining lines show steps. */
const EXTERNAL_MAX = 12;
/** This many steps before the failure are shown, whatever their kind. */
const LAST_STEPS = 12;
/** The contents are read for this many recent steps, and for this many earlier ones that are notable. */
const RECENT_MAX = 400;
const NOTABLE_MAX = 100;
/** A minor step ranks like one that is this many times as common. */
const MINOR_FACTOR = 4;

/** The events imposed on the cluster from outside, except for changes of speed and of links, and repeated frames. */
const EXTERNAL: readonly ExperimentRecord['event'][] = [
  'crash',
  'start',
  'degrade',
  'late',
  'filter',
  'throttle',
  'pause',
  'damage',
  'member',
];

interface Line {
  readonly atMs: number;
  /** The position in the trace. */
  readonly index: number;
  readonly text: string;
}

export interface SummaryOptions extends Pick<Failure, 'invariant' | 'occurredMs'> {
  /** The message types that matter most. By default, all matter equally. */
  readonly types: readonly string[] | undefined;
  /** Returns the contents for the records at these positions. */
  readonly observe: (wanted: ReadonlySet<number>) => Promise<Contents>;
}

/**
 * Summarizes the records up to a failure in at most {@link LINES_MAX} lines: the last external events, the last steps, and
 * the earlier steps that are least common.
 */
export async function summarize(
  records: readonly ExperimentRecord[],
  { invariant, occurredMs, types, observe }: SummaryOptions,
): Promise<string[]> {
  const steps = stepsIn(records);
  const isOfHistory = occurredMs !== undefined;
  // If requests never complete, the message that matters is often one that had no consequence.
  const past = new Set(invariant === 'liveness' ? steps : causalPast(steps, isOfHistory));
  // An invariant may also read a node that has not influenced the last step.
  const relevant = isOfHistory ? [...past] : steps;
  const notable = relevant.slice(0, -RECENT_MAX).filter(isNotable);
  const candidates = [...notable.slice(-NOTABLE_MAX), ...relevant.slice(-RECENT_MAX)];
  const contents = await observe(new Set(candidates.flatMap(positionsOf)));
  const described = candidates
    .map((step) => describeStep(step, contents))
    .filter(({ step, hasEffect }) => hasEffect || (past.has(step) && step.deliveries.length > 0));
  const external = inOrder([...externalIn(records), ...partitionsIn(records)]).slice(-EXTERNAL_MAX);
  const frequencies = new Map<string, number>();
  for (const trait of described.flatMap(({ traits }) => traits)) increment(frequencies, trait);
  const shown = ranked(withoutRepetitions(described), types)
    .slice(0, LINES_MAX - external.length - 1)
    .map((each) => ({ ...each.step, text: showStep(each, frequencies) }));
  const lines = inOrder([...external, ...shown]).map(({ atMs, text }) => inert(showAt(atMs, text)));
  if (shown.length === described.length && candidates.length === relevant.length) return lines;
  return [
    `… ${shown.length} of ${steps.length} steps: the last ones, and the least common earlier ones`,
    ...lines,
  ];
}

function inOrder(lines: readonly Line[]): Line[] {
  return lines.toSorted((a, b) => a.index - b.index);
}

function increment(counts: Map<string, number>, key: string): number {
  const count = (counts.get(key) ?? 0) + 1;
  counts.set(key, count);
  return count;
}

function isNotable({ isRestart, states, deliveries }: Step): boolean {
  return isRestart || states.length > 0 || deliveries.some(({ isStale }) => isStale);
}

function positionsOf({ index, previous, deliveries }: Step): number[] {
  return [index, ...(previous === undefined ? [] : [previous]), ...deliveries.map(({ index }) => index)];
}

/** Keeps the last of equal steps without an effect, such as heartbeats. */
function withoutRepetitions(steps: readonly DescribedStep[]): DescribedStep[] {
  const last = new Map(steps.map((step) => [step.cause, step]));
  return steps.filter((step) => step.hasEffect || last.get(step.cause) === step);
}

/**
 * Orders steps by how likely they explain the failure. A bug usually lies on a path that few steps take, so a step falls
 * behind with each later step that shares its rarest trait or all its traits, and also with its age.
 */
function ranked(steps: readonly DescribedStep[], types: readonly string[] | undefined): DescribedStep[] {
  const counts = new Map<string, number>();
  const scored = steps.toReversed().map((step, age) => {
    const withRarest = Math.min(...step.traits.map((trait) => increment(counts, trait)));
    const withAll = increment(counts, JSON.stringify(step.traits));
    const score = (withRarest + withAll) * Math.sqrt(age) * (isMinor(step, types) ? MINOR_FACTOR : 1);
    return { step, score: age < LAST_STEPS ? 0 : score };
  });
  return scored.sort((a, b) => a.score - b.score).map(({ step }) => step);
}

function isMinor({ step, states, hasEffect }: DescribedStep, types: readonly string[] | undefined): boolean {
  if (!hasEffect) return true;
  if (types === undefined || step.isRestart || states.length > 0) return false;
  return !step.deliveries.some(({ messages }) => messages.some((type) => types.includes(type)));
}

/** Returns the external events. Consecutive events that differ only in their node share a line. */
function externalIn(records: readonly ExperimentRecord[]): Line[] {
  const groups: { readonly first: ExperimentRecord; readonly index: number; readonly nodes: string[] }[] = [];
  for (const [index, record] of records.entries()) {
    if (!EXTERNAL.includes(record.event)) continue;
    if (record.event === 'start' && record.atMs === 0 && record.life === 1) continue;
    const nodes = 'node' in record ? [record.node] : [];
    const group = groups.at(-1);
    if (group !== undefined && isAlike(group.first, record)) group.nodes.push(...nodes);
    else groups.push({ first: record, index, nodes });
  }
  return groups.map(({ first, index, nodes }) => {
    const record = nodes.length > 1 ? { ...first, node: `each of ${nodes.join(', ')}` } : first;
    return { atMs: first.atMs, index, text: describeEvent(record) };
  });
}

function isAlike(one: ExperimentRecord, other: ExperimentRecord): boolean {
  if (one.atMs !== other.atMs) return false;
  if (one.event === 'start' && other.event === 'start') return true;
  return one.event === 'crash' && other.event === 'crash' && one.reason === other.reason;
}

/** Returns a line for each moment after which other links are cut than before. */
function partitionsIn(records: readonly ExperimentRecord[]): Line[] {
  const cut = new Set<string>();
  const byTime = new Map<number, Line>();
  for (const [index, record] of records.entries()) {
    if (record.event !== 'link') continue;
    if (record.connected) cut.delete(`${record.from} ${record.to}`);
    else cut.add(`${record.from} ${record.to}`);
    byTime.set(record.atMs, { atMs: record.atMs, index, text: describeCuts(cut) });
  }
  const moments = [...byTime.values()];
  return moments.filter(({ text }, index) => text !== (moments[index - 1]?.text ?? describeCuts(new Set())));
}

function describeCuts(cut: ReadonlySet<string>): string {
  const links = [...cut].sort().flatMap((link) => {
    const [from, to] = link.split(' ') as [string, string];
    if (!cut.has(`${to} ${from}`)) return `${from} → ${to}`;
    return from < to ? `${from} ↔ ${to}` : [];
  });
  return links.length === 0 ? 'all links are restored' : `the cut links are ${links.join(', ')}`;
}
