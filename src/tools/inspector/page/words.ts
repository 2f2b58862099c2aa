import type { ChartState } from '../../../../actors/core/inspection/chart.ts';
import { describeEvent as describeInFull } from '../../../traces/show-record.ts';
import { timerText } from '../drawing/timer-text.ts';
import type { HistoryRecord } from '../messages.ts';
import { activeStates } from './chart/taken-transitions.ts';
import type { StateChange } from './timeline/timeline.ts';

/** Formats a state value as the path of its state names, omitting uninformative names. */
export function stateInWords(chart: ChartState, value: unknown): string {
  if (chart.type === 'parallel') return regionsInWords(chart, value, Object.keys(value as object));
  const [machine, ...active] = activeStates(chart, value);
  const names: string[] = [];
  let parent = machine!;
  for (const state of active) {
    // Omit a state that has no siblings.
    if (parent.states.length > 1) names.push(state.key);
    if (state.type === 'parallel') break;
    parent = state;
  }
  return names.join(' · ') || chart.key;
}

/** Describes a state change. For a parallel machine, lists only the regions that changed. */
export function changeInWords(
  chart: ChartState,
  { before, after }: Pick<StateChange, 'before' | 'after'>,
): string {
  if (after === null) return 'stopped';
  if (before === null) return stateInWords(chart, after);
  if (chart.type !== 'parallel') {
    const [from, to] = [stateInWords(chart, before), stateInWords(chart, after)];
    const [inner, was, is] = from === to ? regionsWithin(chart, before, after) : [];
    return inner === undefined
      ? `${from} → ${to}`
      : `${to}: ${changeInWords(inner, { before: was, after: is })}`;
  }
  const [was, is] = [before, after] as Readonly<Record<string, unknown>>[];
  const changed = Object.keys(is!).filter(
    (region) => JSON.stringify(was![region]) !== JSON.stringify(is![region]),
  );
  return `${regionsInWords(chart, before, changed)} → ${regionsInWords(chart, after, changed)}`;
}

/** Returns the parallel state that contains a change, with its values before and after. */
function regionsWithin(
  chart: ChartState,
  before: unknown,
  after: unknown,
): readonly [ChartState?, unknown?, unknown?] {
  if (chart.type === 'parallel') return [chart, before, after];
  if (typeof before !== 'object' || typeof after !== 'object') return [];
  const [key = ''] = Object.keys(after!);
  const inner = chart.states.find((state) => state.key === key);
  const [was, is] = [before, after] as Readonly<Record<string, unknown>>[];
  return inner === undefined ? [] : regionsWithin(inner, was![key], is![key]);
}

/** Describes the event that caused a change, such as `heartbeat` or `after 2 s in waiting`. */
export function eventInWords(type: string): string {
  if (type === 'xstate.init') return 'started';
  if (type === 'xstate.stop') return 'stopped';
  return timerText(type) ?? type.replace(/^xstate\.(done|error)\.(?:actor|state)\./, '$1 ');
}

/** Describes a history record, or returns undefined if the record is not displayed. */
export function describeEvent(record: HistoryRecord): string | undefined {
  switch (record.event) {
    case 'start':
      return record.life > 1 ? 'restarts' : 'starts';
    case 'crash':
      return record.reason === 'failed' ? 'fails' : 'crashes';
    case 'member':
      return record.present ? 'is added' : 'is removed';
    case 'link':
      return `${record.from} → ${record.to} ${record.connected ? 'is healed' : 'is cut'}`;
    case 'degrade':
      return `${record.from} → ${record.to} drops ${Math.round(record.lossProbability * 100)}%`;
    case 'deliver':
      return `→ ${record.to}: ${record.messages.join(', ')}`;
    case 'drop':
      return `⇢ ${record.to}: ${record.messages.join(', ')} (${record.reason})`;
    case 'order':
      return `› ${record.text}`;
    case 'outcome':
      return record.text === '' ? undefined : record.text;
    case 'strike':
      return record.fault === 'nothing' ? undefined : `fault injected: ${record.fault}`;
    case 'calm':
      return record.powerFails ? 'power failure' : 'fault injection stops';
    case 'damage':
      return `${record.disk} is damaged (${record.how})`;
    case 'pause':
      return `pauses for ${Math.round(record.ms)} ms`;
    case 'late':
      return `a message ${record.from} → ${record.to} is delayed`;
    case 'filter':
    case 'repeat':
    case 'throttle':
      return describeInFull(record);
    default:
      return undefined;
  }
}

function regionsInWords(chart: ChartState, value: unknown, regions: readonly string[]): string {
  const values = value as Readonly<Record<string, unknown>>;
  const words = regions.map((key) => {
    const region = chart.states.find((state) => state.key === key)!;
    const inner = stateInWords(region, values[key]);
    return regions.length === 1 ? inner : `${key}: ${inner}`;
  });
  return words.join(', ');
}

const MILLISECONDS = new Intl.NumberFormat('en-US', { minimumFractionDigits: 1, maximumFractionDigits: 1 });

export function timeInWords(atMs: number): string {
  return `${MILLISECONDS.format(atMs)} ms`;
}

/** Returns the CSS class for text that may be a table or a drawing, whose lines must not wrap. */
export function alignmentOf(text: string): string {
  return /[│├]/.test(text) ? 'aligned' : '';
}
