import { readFileSync } from 'node:fs';
import type { ExperimentRecord } from '../../../traces/experiment-record.ts';
import { readTrace } from '../../../traces/read-trace.ts';
import { showRecord } from '../../../traces/show-record.ts';
import { loadProtocol } from '../protocols/index.ts';
import { recordExperiment } from '../record.ts';
import type { SwarmSettings } from '../swarm/swarm.ts';
import type { Instrument } from '../watch/instrumented-program.ts';
import { examineSchedule } from './schedule.ts';
import { type Failing, shrink } from './shrink.ts';

export interface ExplainOptions extends SwarmSettings {
  /** The file to write the trace to, for use with `synod replay`. */
  readonly file: string;
  readonly instruments?: readonly Instrument[];
  readonly signal?: AbortSignal;
}

/** A minimized failure. */
export interface Explained {
  readonly message: string;
  /** The number of fault injections after minimization. `strikesBefore` is the original number. */
  readonly strikes: number;
  readonly strikesBefore: number;
  /** Whether the failure came only in the restarts that end every experiment, or after them. */
  readonly isAfterRestarts: boolean;
  /** A summary of the events that led to the failure. */
  readonly lines: readonly string[];
}

/** The maximum number of runs for minimization, which take about 30 seconds. */
const RUNS_MAX = 150;

/**
 * Minimizes a failing run to the fault injections that the failure needs, and writes a trace of the minimized
 * run.
 */
export async function explain(failing: Failing, options: ExplainOptions): Promise<Explained> {
  const { file, signal, protocol: reference, ...settings } = options;
  const protocol = await loadProtocol(reference);
  const common = { ...settings, protocol };
  const examine = (schedule: Parameters<typeof examineSchedule>[1]) => examineSchedule(common, schedule);
  const shortest = await shrink(failing, { examine, runsMax: RUNS_MAX, ...(signal && { signal }) });
  const { schedule } = shortest;
  const outcome = await recordExperiment(file, {
    ...settings,
    ...schedule,
    protocol: reference,
    ...(signal && { signal }),
  });
  const { records } = readTrace(file, readFileSync(file, 'utf8'));
  return {
    message: outcome.violated ? outcome.message : shortest.failure.message,
    strikes: schedule.recorded.storm.strikes.length,
    strikesBefore: failing.schedule.recorded.storm.strikes.length,
    isAfterRestarts: records.some((record) => record.event === 'strike' && record.fault === 'restart'),
    lines: summarize(records, protocol.steps),
  };
}

/** The maximum number of lines in a summary. */
export const LINES_MAX = 20;

/** The events imposed on the cluster from outside, except for speed changes. */
const EXTERNAL: readonly ExperimentRecord['event'][] = [
  'crash',
  'start',
  'link',
  'degrade',
  'late',
  'pause',
  'damage',
  'member',
];
/** The maximum number of lines for external events. The remaining lines show messages. */
const EXTERNAL_MAX = 10;

/** Events that are shown on a single line. */
type Group = readonly [ExperimentRecord, ...ExperimentRecord[]];

/**
 * Summarizes the events that led to a failure in at most {@link LINES_MAX} lines: the last external events,
 * and the last messages that causally precede the turn in which the failure was detected. `steps` are the
 * message types that advance the protocol.
 */
export function summarize(records: readonly ExperimentRecord[], steps: readonly string[]): string[] {
  const external = grouped(records.filter(({ event }) => EXTERNAL.includes(event))).slice(-EXTERNAL_MAX);
  const messages = grouped(causalPast(records, steps)).slice(external.length - LINES_MAX);
  return [...external, ...messages].sort(([a], [b]) => a.atMs - b.atMs).map(showGroup);
}

/** Returns the deliveries that happened before the last turn, in the sense of Lamport (1978). */
function causalPast(records: readonly ExperimentRecord[], steps: readonly string[]): ExperimentRecord[] {
  const sent = new Map<string, number>();
  for (const [index, record] of records.entries())
    if (record.event === 'send' && !sent.has(record.id)) sent.set(record.id, index);
  const end = records.findLastIndex(({ event }) => event === 'turn');
  const last = records[end];
  if (last?.event !== 'turn') return [];
  /** For each node, the index of the last delivery that can precede that turn. */
  const until = new Map([[last.node, end]]);
  const found: ExperimentRecord[] = [];
  // Walk backwards. If a delivery is in the causal past, so are all deliveries to its sender before it was
  // sent.
  for (let index = end; index >= 0; index--) {
    const record = records[index]!;
    if (record.event !== 'deliver' || index > (until.get(record.to) ?? -1)) continue;
    if (!record.messages.some((type) => steps.includes(type))) continue;
    found.unshift(record);
    until.set(record.from, Math.max(until.get(record.from) ?? -1, sent.get(record.id) ?? -1));
  }
  return found;
}

/** Groups consecutive events that differ only in one node. */
function grouped(records: readonly ExperimentRecord[]): Group[] {
  const groups: [ExperimentRecord, ...ExperimentRecord[]][] = [];
  for (const record of records) {
    const group = groups.at(-1);
    if (group?.every((other) => isAlike(other, record))) group.push(record);
    else groups.push([record]);
  }
  return groups;
}

function isAlike(one: ExperimentRecord, other: ExperimentRecord): boolean {
  if (one.event === 'deliver' && other.event === 'deliver')
    return one.from === other.from && one.messages.join() === other.messages.join();
  if (one.event === 'start' && other.event === 'start') return true;
  return one.event === 'crash' && other.event === 'crash' && one.reason === other.reason;
}

function showGroup([first, ...others]: Group): string {
  if (others.length === 0) return showRecord(first);
  if (first.event === 'deliver') {
    const to = [first, ...others].map((record) => ('to' in record ? record.to : ''));
    return showRecord({ ...first, to: [...new Set(to)].join(', ') });
  }
  const nodes = [first, ...others].map((record) => ('node' in record ? record.node : ''));
  return showRecord({ ...first, node: `each of ${nodes.join(', ')}` } as ExperimentRecord);
}
