import { escaped } from '../../../actors/support/inert.ts';
import { revealed, shortened } from '../../support/text.ts';
import { Keyword } from './formats/edn.ts';
import type { History, Operation, Outcome } from './history.ts';
import { isList, sameValue, textOf, type Value } from './values.ts';

/** A drawing that exceeds this width or number of operations is replaced by a list. */
const LANES_WIDTH_MAX = 160;
const DRAWN_MAX = 24;
/** Maximum length of an operation's label in a lane and in the list, respectively. */
const LABEL_MAX = 40;
const LINE_MAX = 160;
/** Longer arrays are abbreviated to their first and last elements. */
const ELEMENTS_MAX = 8;
const ELEMENTS_SHOWN = 3;

/** The operations of the built-in models, each of which has only one value. */
const BUILT_IN: readonly string[] = ['read', 'write', 'get', 'put', 'append', 'cas', 'delete', 'txn'];

/** Returns a label such as `put "x" "1"`. */
function labelOf(operation: Operation): string {
  const { f, key, applied } = operation;
  const value = knownValue(operation);
  const parts = [
    f,
    key === null ? '' : textOf(key),
    value === null && (f === 'delete' || !BUILT_IN.includes(f)) ? '' : textOf(withoutMiddles(value)),
  ];
  if (hasOwnResult(operation)) parts.push('→', textOf(withoutMiddles(operation.result)));
  // Escape invisible and look-alike characters.
  const words = revealed(parts.filter((part) => part !== '').join(' '), escaped);
  return applied === undefined ? words : `${words} (${applied ? '' : 'not '}applied)`;
}

/** A completion without a result repeats the argument. */
function hasOwnResult({ f, outcome, argument, result }: Operation): boolean {
  return outcome === 'ok' && !BUILT_IN.includes(f) && !sameValue(argument, result);
}

/** Returns the value that an operation read or attempted to write. */
export function knownValue({ f, argument, result, outcome }: Operation): Value {
  if (outcome !== 'ok' || (f === 'txn' && result === null)) return argument;
  return f === 'get' || f === 'read' || f === 'txn' ? result : argument;
}

/** Marks omitted elements. */
const GAP = new Keyword('…');

function withoutMiddles(value: Value): Value {
  if (!isList(value)) return value;
  const shown =
    value.length <= ELEMENTS_MAX
      ? value
      : [...value.slice(0, ELEMENTS_SHOWN), GAP, ...value.slice(-ELEMENTS_SHOWN)];
  return shown.map(withoutMiddles);
}

/** Describes an operation on one line, for example `line 3-7, process 0: put "x" "1"`. */
export function describe(history: History, operation: Operation): string {
  const { process, outcome } = operation;
  return `${linesOf(history, operation)}, process ${process}: ${shortened(labelOf(operation), LINE_MAX)}${SUFFIX[outcome]}`;
}

const SUFFIX: Readonly<Record<Outcome, string>> = {
  ok: '',
  fail: ' (failed)',
  info: ' (outcome unknown)',
};

function linesOf(history: History, { invoked, completed }: Operation): string {
  const start = history.lineOf(invoked);
  return completed === Number.POSITIVE_INFINITY
    ? `line ${start}-`
    : `line ${start}-${history.lineOf(completed)}`;
}

function barOf(operation: Operation): string {
  return shortened(labelOf(operation), LABEL_MAX);
}

/** Returns a suffix such as ` of "x"`, or an empty string if there is no key. */
export function nameOf(key: Value): string {
  return key === null ? '' : ` of ${textOf(key)}`;
}

/**
 * Draws operations as bars, with one lane per process and time running from left to right. A list of their
 * history lines follows.
 *
 * ```
 * 0  ├─ put "x" "1" ─┤
 * 1                     ├─ get "x" nil ─┤
 * ```
 */
export function drawOperations(history: History, operations: readonly Operation[]): string {
  const inOrder = operations.toSorted((a, b) => a.invoked - b.invoked);
  const list = inOrder.slice(0, DRAWN_MAX).map((operation) => describe(history, operation));
  if (inOrder.length > DRAWN_MAX) list.push(`and ${inOrder.length - DRAWN_MAX} more`);
  const lanes = inOrder.length > DRAWN_MAX ? [] : drawLanes(inOrder);
  const fits = lanes.every((lane) => lane.length <= LANES_WIDTH_MAX);
  return [...(fits && lanes.length > 0 ? [...lanes, ''] : []), ...list].join('\n');
}

function drawLanes(operations: readonly Operation[]): string[] {
  const processes = [...new Set(operations.map(({ process }) => process))];
  const margin = Math.max(0, ...processes.map((process) => String(process).length)) + 2;
  const columns = columnsOf(operations);
  const end = Math.max(0, ...columns.values()) + 1;
  const lanes = new Map(processes.map((process) => [process, String(process).padEnd(margin)]));
  for (const operation of operations) {
    const { process, invoked, completed } = operation;
    const isOpen = completed === Number.POSITIVE_INFINITY;
    const width = (isOpen ? end : columns.get(completed)!) - columns.get(invoked)! + 1;
    const bar = `├─ ${barOf(operation)} `.padEnd(width - 1, isOpen ? '┄' : '─');
    const lane = lanes.get(process)!;
    const indented = lane.padEnd(margin + columns.get(invoked)!);
    lanes.set(process, `${indented}${bar}${isOpen ? '┄' : '┤'}`);
  }
  return [...lanes.values()];
}

/** Assigns a column to each invocation and completion, leaving enough room for the labels between them. */
function columnsOf(operations: readonly Operation[]): Map<number, number> {
  const moments = operations
    .flatMap((operation) => [
      { at: operation.invoked, operation },
      { at: operation.completed, operation },
    ])
    .filter(({ at }) => at < Number.POSITIVE_INFINITY)
    .sort((a, b) => a.at - b.at);
  const columns = new Map<number, number>();
  let next = 0;
  for (const { at, operation } of moments) {
    const start = columns.get(operation.invoked);
    const column = start === undefined ? next : Math.max(next, start + barOf(operation).length + 5);
    columns.set(at, column);
    next = column + 2;
  }
  for (const operation of operations) {
    if (operation.completed < Number.POSITIVE_INFINITY) continue;
    const least = columns.get(operation.invoked)! + barOf(operation).length + 5;
    next = Math.max(next, least);
  }
  columns.set(Number.POSITIVE_INFINITY, next);
  return columns;
}
