import type { ChartState, ChartTransition } from '../../../../actors/core/inspection/chart.ts';
import { durationText } from './timer-text.ts';

/** The kind of a text span, which determines its colour. */
export type PartKind = 'plain' | 'event' | 'guard' | 'action';

export interface Part {
  readonly text: string;
  readonly kind: PartKind;
}

/** A line of text within a box, or beside an arrow. */
export type Line = readonly Part[];

/** Returns the width of a string. The `title` style is for state names, and `text` is for everything else. */
export type Measure = (text: string, style: 'title' | 'text') => number;

/**
 * The level of detail: `states` shows states and arrows, `events` adds events and delays, and `all` adds
 * guards and actions.
 */
export type Detail = 'states' | 'events' | 'all';

export const LINE_HEIGHT = 16;
/** The maximum number of lines in an arrow label. */
const LINES_MAX = 8;
/** Events in an arrow label share a line up to this many characters. */
const CHARACTERS_MAX = 28;

/**
 * Replaces control characters and invalid code points with JavaScript escape sequences. XML forbids most of
 * them, and a line break ends a Mermaid statement.
 */
export function printable(text: string): string {
  return text.replace(/[\p{Cc}\p{Cs}\u2028\u2029\ufffe\uffff]/gu, (character) =>
    character === '\n' ? '\\n' : `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );
}

export function widthOf(line: Line, measure: Measure): number {
  return line.reduce((width, { text }) => width + measure(text, 'text'), 0);
}

export function widthOfAll(lines: readonly Line[], measure: Measure): number {
  return Math.max(0, ...lines.map((line) => widthOf(line, measure)));
}

/** Formats the trigger and guard of a transition, such as `heartbeat [isOlderTerm]` or `after 100 ms`. */
function triggerLine(transition: ChartTransition): Part[] {
  const { guard } = transition;
  const event = eventParts(transition);
  const guardParts: Part[] = guard === undefined ? [] : [partOf('guard', `[${guard}]`)];
  if (event.length === 0) return guardParts.length > 0 ? guardParts : [plain('else')];
  return [...event, ...(guardParts.length > 0 ? [plain(' '), ...guardParts] : [])];
}

/**
 * Formats the distinct triggers of the transitions, several per line. Shows a guard only for an eventless
 * transition.
 */
export function eventLines(transitions: readonly ChartTransition[]): Line[] {
  const lines: Part[][] = [];
  const seen = new Set<string>();
  for (const transition of transitions) {
    const event = eventParts(transition);
    const parts = event.length > 0 ? event : triggerLine(transition);
    const text = textOf(parts);
    if (seen.has(text)) continue;
    seen.add(text);
    const last = lines.at(-1);
    if (last === undefined || textOf(last).length + text.length > CHARACTERS_MAX) lines.push([...parts]);
    else last.push(plain(', '), ...parts);
  }
  return lines;
}

function eventParts({ trigger, label }: ChartTransition): Part[] {
  const event = (text: string) => partOf('event', text);
  if (trigger === 'always') return [];
  if (trigger === 'after') return [plain('after '), event(delayText(label))];
  if (trigger === 'event') return [event(label === '*' ? 'anything else' : label)];
  return [event(label === '' ? trigger : `${label} ${trigger}`)];
}

/** Converts a delay such as `120000 ms` to the largest unit that divides it. Leaves a named delay unchanged. */
function delayText(label: string): string {
  const [, ms] = /^(\d+) ms$/.exec(label) ?? [];
  return ms === undefined ? label : durationText(Number(ms));
}

export function textOf(line: Line): string {
  return line.map(({ text }) => text).join('');
}

/** Returns the lines shown below the name of a state. */
export function rowsOf(state: ChartState, detail: Detail): Line[] {
  if (state.type === 'history') return [[plain(state.history === 'deep' ? 'deep history' : 'history')]];
  if (detail === 'states') return [];
  const selfTransitions = state.transitions.filter(({ target }) => target?.every((id) => id === state.id));
  const runs: Line[] = state.invoke.length === 0 ? [] : [[plain('runs '), actions(state.invoke)]];
  if (detail === 'events') {
    const handlers = state.transitions.filter(({ target }) => target === undefined);
    const events = handlers.filter(({ trigger }) => trigger === 'event');
    return [
      ...runs,
      ...eventLines(events).map((line) => [plain('on '), ...line]),
      ...eventLines(handlers.filter((handler) => !events.includes(handler))),
      ...eventLines(selfTransitions).map((line) => [plain('↻ '), ...line]),
    ];
  }
  return [
    ...(state.entry.length === 0 ? [] : [[plain('entry '), actions(state.entry)]]),
    ...(state.exit.length === 0 ? [] : [[plain('exit '), actions(state.exit)]]),
    ...runs,
    // The order of the transitions of one event is their priority.
    ...state.transitions.flatMap((transition) => {
      if (transition.target === undefined) return [wholeLine(transition)];
      return selfTransitions.includes(transition) ? [[plain('↻ '), ...wholeLine(transition)]] : [];
    }),
  ];
}

/** Formats a transition with its trigger, guard and actions. */
export function wholeLine(transition: ChartTransition): Part[] {
  const { actions: done } = transition;
  return [...triggerLine(transition), ...(done.length === 0 ? [] : [plain(' / '), actions(done)])];
}

/** Breaks a long line before its guard, before its actions, or between actions. */
export function wrapped(line: Line): Line[] {
  const words: Part[][] = [[]];
  for (const part of line) {
    if (part.kind === 'plain' && part.text.startsWith(' ')) words.push([]);
    const [first, ...others] = part.kind === 'action' ? part.text.split(/(?<=,)(?= )/) : [part.text];
    words.at(-1)!.push({ ...part, text: first! });
    words.push(...others.map((text) => [{ ...part, text }]));
  }
  const lines = words.slice(0, 1);
  for (const word of words.slice(1)) {
    const last = lines.at(-1)!;
    if (textOf([...last, ...word]).length <= CHARACTERS_MAX) last.push(...word);
    else lines.push(word.with(0, { ...word[0]!, text: word[0]!.text.trimStart() }));
  }
  return lines;
}

/** Truncates a label to {@link LINES_MAX} lines. */
export function shortened(lines: readonly Line[]): readonly Line[] {
  if (lines.length <= LINES_MAX) return lines;
  return [...lines.slice(0, LINES_MAX - 1), [plain(`and ${lines.length - LINES_MAX + 1} more`)]];
}

export function plain(text: string): Part {
  return partOf('plain', text);
}

function actions(names: readonly string[]): Part {
  return partOf('action', names.join(', '));
}

function partOf(kind: PartKind, text: string): Part {
  return { text: printable(text), kind };
}
