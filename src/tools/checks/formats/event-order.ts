import type { HistoryEvent, Process } from '../history.ts';
import { type Edn, EdnNumber, numberIn, untagged } from './edn.ts';

/** The value of a `time` or an `index`. */
export type Moment = number | bigint;

/** An event with all that its file says about its place in the history. */
export interface PlacedEvent extends Pick<HistoryEvent, 'process' | 'type'> {
  readonly line: number;
  readonly time: Moment | undefined;
  readonly index: Moment | undefined;
}

type Field = 'time' | 'index';
type Wrong = (line: number, message: string) => Error;

const TIMESTAMP = /(\d{4}-\d\d-\d\d)[T ](\d\d:\d\d:\d\d)(?:[.,](\d{1,9}))?(Z|[+-]\d\d:?\d\d)?/;

/** Reads a number, a string of one, or a date and time. Returns undefined for anything else. */
export function momentOf(field: Edn | undefined): Moment | undefined {
  const given = untagged(field ?? null);
  const value = typeof given === 'string' ? (numberIn(given) ?? timestampIn(given)) : given;
  if (value instanceof EdnNumber) return value.number;
  return typeof value === 'bigint' || Number.isFinite(value) ? (value as Moment) : undefined;
}

/** Returns the first date and time in a text, in nanoseconds. */
export function timestampIn(text: string): bigint | undefined {
  const [, date, time, fraction = '', zone = 'Z'] = TIMESTAMP.exec(text) ?? [];
  const ms = date === undefined ? Number.NaN : Date.parse(`${date}T${time}${zone}`);
  return Number.isNaN(ms) ? undefined : BigInt(ms) * 1_000_000n + BigInt(fraction.padEnd(9, '0'));
}

/**
 * Puts events in the order in which they happened: by `time`, then by `index`. If their lines agree with both, the events stay
 * as they are.
 * @throws The error of `wrong` if these fields contradict the lines, but give no order of their own.
 */
export function inRecordedOrder<Event extends PlacedEvent>(
  events: readonly Event[],
  wrong: Wrong,
): readonly Event[] {
  if (stepBack(events, 'time') === undefined && stepBack(events, 'index') === undefined) return events;
  const indexed = sortedBy(events, 'index');
  const isTimed = events.every(({ time }) => time !== undefined);
  let ordered: readonly Event[];
  if (indexed === undefined || hasRepeatedIndex(indexed)) {
    if (!isTimed) throw disorder(events, wrong);
    // Each client may have numbered its own events.
    ordered = withOverlappingTies(sortedBy(indexed ?? events, 'time')!);
  } else if (isTimed) {
    checkAgreement(indexed, wrong);
    ordered = sortedBy(indexed, 'time')!;
  } else {
    if (stepBack(indexed, 'time') !== undefined) throw disorder(indexed, wrong);
    ordered = indexed;
  }
  checkProcesses(ordered, isTimed ? 'time' : 'index', wrong);
  return ordered;
}

/** Returns the first event whose field is less than that of an event before it, and that event. */
function stepBack(
  events: readonly PlacedEvent[],
  field: Field,
): readonly [PlacedEvent, PlacedEvent] | undefined {
  let last: PlacedEvent | undefined;
  for (const event of events) {
    if (event[field] === undefined) continue;
    if (last !== undefined && event[field] < last[field]!) return [event, last];
    last = event;
  }
  return undefined;
}

/** Returns undefined if an event lacks the field. Events with equal values keep their order. */
function sortedBy<Event extends PlacedEvent>(events: readonly Event[], field: Field): Event[] | undefined {
  if (events.some((event) => event[field] === undefined)) return undefined;
  return events.toSorted((a, b) => Number(a[field]! > b[field]!) - Number(a[field]! < b[field]!));
}

function hasRepeatedIndex(events: readonly PlacedEvent[]): boolean {
  return new Set(events.map(({ index }) => index)).size < events.length;
}

function disorder(events: readonly PlacedEvent[], wrong: Wrong): Error {
  const field = stepBack(events, 'time') === undefined ? 'index' : 'time';
  const [event, last] = stepBack(events, field)!;
  const lacking = events.find((other) => other[field] === undefined);
  const obstacle =
    lacking === undefined ? 'some events have the same :index' : `line ${lacking.line} has no :${field}`;
  return wrong(
    event.line,
    `the :${field} is less than that on line ${last.line}, and the events cannot be sorted, because ${obstacle}. Give every event a :time from one clock, or a unique :index`,
  );
}

/** Nothing orders the events that different processes have at one time, so their operations overlap as far as they can. */
function withOverlappingTies<Event extends PlacedEvent>(events: readonly Event[]): Event[] {
  return [...Map.groupBy(events, ({ time }) => time).values()].flatMap((tied) => {
    if (tied.length === 1) return tied;
    const byProcess = Map.groupBy(tied, ({ process }) => process);
    const rankOf = (event: Event): number => {
      const own = byProcess.get(event.process)!;
      if (event.type === 'invoke') return event === own[0] ? 0 : 1;
      return event === own.at(-1) ? 2 : 1;
    };
    return tied.toSorted((a, b) => rankOf(a) - rankOf(b));
  });
}

/**
 * A recorder reads the clock and assigns the index in two steps, so neighbouring events may differ in their order. But
 * nothing explains two whole operations in opposite orders.
 */
function checkAgreement(indexed: readonly PlacedEvent[], wrong: Wrong): void {
  const running = new Map<Process, readonly [invocation: PlacedEvent, earlier: PlacedEvent | undefined]>();
  // Of the completed operations, the invocation with the latest time.
  let latest: PlacedEvent | undefined;
  for (const event of indexed) {
    if (event.type === 'invoke') {
      running.set(event.process, [event, latest]);
      continue;
    }
    const [invocation, earlier] = running.get(event.process) ?? [];
    running.delete(event.process);
    if (invocation === undefined) continue;
    if (earlier !== undefined && event.time! < earlier.time!)
      throw wrong(
        invocation.line,
        `this operation follows that of line ${earlier.line} by its :index, but precedes it by its :time. Remove the field that does not show the real order`,
      );
    if (latest === undefined || invocation.time! > latest.time!) latest = invocation;
  }
}

/** `History` would reject these events too, but its message would make no sense for the order of the lines. */
function checkProcesses(ordered: readonly PlacedEvent[], field: Field, wrong: Wrong): void {
  const running = new Set<Process>();
  for (const { process, type, line } of ordered) {
    const wasRunning = running.delete(process);
    if (type === 'invoke') running.add(process);
    if (wasRunning !== (type === 'invoke')) continue;
    const problem = wasRunning
      ? 'invokes an operation while it is running one'
      : 'completes an operation before it invokes it';
    throw wrong(
      line,
      `in the order of :${field}, process ${process} ${problem}. Correct or remove the :${field} fields`,
    );
  }
}
