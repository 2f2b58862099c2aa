import { checkOption, checkOptions, countMax, listOf, optionsOf } from '../../../actors/support/options.ts';
import { TRACE } from '../read-trace.ts';
import type { Trace, TraceFileRecord } from '../trace.ts';

/** Selects the events of a trace to export. */
export interface Selection {
  /** The number of the first event. Defaults to 1. */
  readonly from?: number;
  /** The number of the last event. Defaults to the end of the trace. */
  readonly until?: number;
  /** Keeps only messages of these types, and omits frames that contain none of them. */
  readonly messages?: readonly string[];
}

const SELECTION = optionsOf<Selection>({
  from: countMax(0),
  until: countMax(0),
  messages: listOf('message types', (type) => typeof type === 'string'),
});

/** An event with its number in the trace. */
export type Numbered<Kind extends TraceFileRecord = TraceFileRecord> = Kind & { readonly n: number };

/** An event that concerns a frame. */
export type FrameRecord = Extract<TraceFileRecord, { readonly messages: readonly string[] }>;

export function isFrame(record: Numbered): record is Numbered<FrameRecord> {
  return 'messages' in record;
}

/**
 * Returns the selected events, sorted by time. Sorting is needed because traces from threads are written in
 * arrival order.
 */
export function select(trace: Trace, selection: Selection = {}): Numbered[] {
  checkOption(TRACE, trace, 'trace');
  checkOptions(SELECTION, selection);
  const { records } = trace;
  const { from = 1, until = records.length, messages } = selection;
  const selected: Numbered[] = [];
  for (const [index, record] of records.entries()) {
    const n = index + 1;
    if (n < from || n > until) continue;
    const numbered = { ...record, n };
    if (messages === undefined || !isFrame(numbered)) {
      selected.push(numbered);
      continue;
    }
    const kept = numbered.messages.filter((type) => messages.includes(type));
    if (kept.length > 0) selected.push({ ...numbered, messages: kept });
  }
  return selected.sort((a, b) => a.atMs - b.atMs || a.n - b.n);
}

/** The location of events that concern all nodes or the network. */
export const WORLD = 'world';

/** Returns where an event occurs. Dropped, duplicated and reordered frames are attributed to their sender. */
export function locationOf(record: TraceFileRecord): string {
  if (record.event === 'deliver') return record.to;
  if (record.event === 'step') return record.to || WORLD;
  if ('from' in record) return record.from;
  return 'node' in record ? record.node : WORLD;
}

/** Returns the locations of these events: the nodes in numeric order, then the clients, then the world. */
export function locationsOf(records: readonly TraceFileRecord[]): string[] {
  const locations = new Set(
    records.flatMap((record) =>
      'to' in record && record.to !== '' ? [record.from, record.to] : [locationOf(record)],
    ),
  );
  const rank = (location: string) => (location === WORLD ? 2 : location === 'clients' ? 1 : 0);
  return [...locations].sort((a, b) => rank(a) - rank(b) || a.localeCompare(b, 'en', { numeric: true }));
}
