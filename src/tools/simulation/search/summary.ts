import { CLIENTS } from '../../../../actors/core/host.ts';
import type { ExperimentRecord } from '../../../traces/experiment-record.ts';
import { describeEvent, showAt, showRecord } from '../../../traces/show-record.ts';
import type { Failure } from '../swarm/examine.ts';
import { stateOf } from './abstraction.ts';

/** The maximum number of lines in a summary. */
export const LINES_MAX = 32;
/** The maximum number of lines for external events, and for changes of state. The remaining lines show messages. */
const EXTERNAL_MAX = 12;
const CHANGES_MAX = 8;

/** The events imposed on the cluster from outside, except for changes of speed and of links. */
const EXTERNAL: readonly ExperimentRecord['event'][] = [
  'crash',
  'start',
  'degrade',
  'late',
  'filter',
  'repeat',
  'throttle',
  'pause',
  'damage',
  'member',
];

/** Events that are shown on a single line. */
type Group = readonly [ExperimentRecord, ...ExperimentRecord[]];

interface Line {
  readonly atMs: number;
  readonly text: string;
}

/**
 * Summarizes the events that led to a failure in at most {@link LINES_MAX} lines: the last external events, changes of state
 * and messages. For a wrong history, the summary ends with the offending operations.
 * @param steps The message types to show. By default, all are shown.
 */
export function summarize(
  all: readonly ExperimentRecord[],
  steps: readonly string[] | undefined,
  { invariant, occurredMs }: Partial<Failure> = {},
): string[] {
  const records = all.filter(({ atMs }) => atMs <= (occurredMs ?? atMs));
  const imposed = linesOf(records.filter(({ event }) => EXTERNAL.includes(event)));
  const external = inOrder([...imposed, ...partitionsIn(records)]).slice(-EXTERNAL_MAX);
  const changes = linesOf(withoutRepetitions(records.filter(isChangeOfState))).slice(-CHANGES_MAX);
  // If requests never complete, the message that matters is often one that had no consequence.
  const deliveries = invariant === 'liveness' ? records : causalPast(records, occurredMs !== undefined);
  const ofProtocol = deliveries.filter(
    (record) => record.event === 'deliver' && record.messages.some((type) => steps?.includes(type) ?? true),
  );
  const messages = linesOf(withoutRepetitions(ofProtocol)).slice(
    external.length + changes.length - LINES_MAX,
  );
  return inOrder([...external, ...messages, ...changes]).map(({ text }) => text);
}

function inOrder(lines: readonly Line[]): Line[] {
  return lines.toSorted((a, b) => a.atMs - b.atMs);
}

function isChangeOfState(record: ExperimentRecord): boolean {
  if (record.event !== 'state' || record.before === null || record.after === null) return false;
  const [before, after] = [record.before, record.after].map((value) =>
    stateOf({ value, context: undefined }, 1),
  );
  return before !== after;
}

/** Keeps the last of equal events, such as heartbeats. */
function withoutRepetitions(records: readonly ExperimentRecord[]): ExperimentRecord[] {
  const last = new Map(records.map((record) => [describeEvent(record), record]));
  return records.filter((record) => last.get(describeEvent(record)) === record);
}

/** Returns a line for each moment after which other links are cut than before. */
function partitionsIn(records: readonly ExperimentRecord[]): Line[] {
  const cut = new Set<string>();
  const byTime = new Map<number, string>();
  for (const record of records) {
    if (record.event !== 'link') continue;
    if (record.connected) cut.delete(`${record.from} ${record.to}`);
    else cut.add(`${record.from} ${record.to}`);
    byTime.set(record.atMs, describeCuts(cut));
  }
  const moments = [...byTime];
  return moments
    .filter(([, text], index) => text !== (moments[index - 1]?.[1] ?? describeCuts(new Set())))
    .map(([atMs, text]) => ({ atMs, text: showAt(atMs, text) }));
}

function describeCuts(cut: ReadonlySet<string>): string {
  const links = [...cut].sort().flatMap((link) => {
    const [from, to] = link.split(' ') as [string, string];
    if (!cut.has(`${to} ${from}`)) return `${from} → ${to}`;
    return from < to ? `${from} ↔ ${to}` : [];
  });
  return links.length === 0 ? 'all links are restored' : `the cut links are ${links.join(', ')}`;
}

/**
 * Returns the deliveries that happened before the last turn, in the sense of Lamport (1978).
 * @param endsAtClient Whether to use the last response to a client instead of that turn.
 */
function causalPast(records: readonly ExperimentRecord[], endsAtClient: boolean): ExperimentRecord[] {
  const sent = new Map<string, number>();
  for (const [index, record] of records.entries())
    if (record.event === 'send' && !sent.has(record.id)) sent.set(record.id, index);
  const last = records.findLast(({ event }) => event === 'turn');
  if (last?.event !== 'turn') return [];
  /** For each node, the index of the last delivery that can precede the end. */
  const until = new Map([[endsAtClient ? CLIENTS : last.node, records.length]]);
  const found: ExperimentRecord[] = [];
  // Walk backwards. If a delivery is in the causal past, so are all deliveries to its sender before it was sent.
  for (let index = records.length - 1; index >= 0; index--) {
    const record = records[index]!;
    if (record.event !== 'deliver' || index > (until.get(record.to) ?? -1)) continue;
    found.push(record);
    // Through the clients, nearly every event would precede every other.
    if (record.from === CLIENTS) continue;
    until.set(record.from, Math.max(until.get(record.from) ?? -1, sent.get(record.id) ?? -1));
  }
  return found.reverse();
}

function linesOf(records: readonly ExperimentRecord[]): Line[] {
  return grouped(records).map((group) => ({ atMs: group[0].atMs, text: showGroup(group) }));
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
