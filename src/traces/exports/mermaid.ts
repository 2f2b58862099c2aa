import { describeEvent } from '../show-record.ts';
import type { Trace } from '../trace.ts';
import {
  isFrame,
  locationOf,
  locationsOf,
  type Numbered,
  type Selection,
  select,
  WORLD,
} from './selection.ts';

/** The maximum number of events in a diagram. Mermaid rejects larger diagrams. */
export const MERMAID_EVENTS_MAX = 300;

const NOTED: readonly string[] = [
  'state',
  'start',
  'crash',
  'damage',
  'pause',
  'member',
  'calm',
  'strike',
  'link',
  'step',
];

/** A Mermaid diagram (`text`) and the number of events omitted from it (`left`). */
export interface MermaidDrawing {
  readonly text: string;
  readonly left: number;
}

/**
 * Exports a trace as a Mermaid sequence diagram. Delivered frames are arrows, dropped frames are crossed
 * arrows, and state changes are notes.
 */
export function toMermaid(trace: Trace, selection: Selection): MermaidDrawing {
  const all = select(trace, selection).filter((record) => isDrawn(record));
  const records = all.slice(0, MERMAID_EVENTS_MAX);
  const left = all.length - records.length;
  const locations = locationsOf(records).filter((location) => location !== WORLD);
  const participants = new Map(locations.map((location, index) => [location, `p${index}`]));
  const lines = [
    'sequenceDiagram',
    ...[...participants].map(([location, id]) => `  participant ${id} as ${escaped(location)}`),
    ...records.map((record) => `  ${draw(record, participants)}`),
  ];
  if (left > 0) lines.push(`  Note over ${everyone(participants)}: ${left} more events`);
  return { text: `${lines.join('\n')}\n`, left };
}

function isDrawn(record: Numbered): boolean {
  return record.event === 'deliver' || record.event === 'drop' || NOTED.includes(record.event);
}

function draw(record: Numbered, participants: ReadonlyMap<string, string>): string {
  const idOf = (location: string) => participants.get(location) ?? '';
  if (isFrame(record)) {
    const [from, to] = [idOf(record.from), idOf(record.to)];
    const messages = record.messages.join(', ');
    if (record.event !== 'drop') return `${from}->>${to}: ${escaped(messages)}`;
    return `${from}-x${to}: ${escaped(`${messages} (${record.reason})`)}`;
  }
  if (record.event === 'step' && record.from !== record.to)
    return `${idOf(record.from)}${record.isPending ? '--x' : '->>'}${idOf(record.to)}: ${escaped(record.label)}`;
  const location = locationOf(record);
  const over = location === WORLD ? everyone(participants) : idOf(location);
  return `Note over ${over}: ${escaped(describeEvent(record))}`;
}

/** Returns the range from the first participant to the last. */
function everyone(participants: ReadonlyMap<string, string>): string {
  const ids = [...participants.values()];
  return [...new Set([ids[0], ids.at(-1)])].join(',');
}

/** Escapes Mermaid's special characters and its keyword `end`. */
function escaped(text: string): string {
  return text.replace(/[#;]/g, (sign) => `#${sign.charCodeAt(0)};`).replace(/\bend\b/g, '#101;nd');
}
