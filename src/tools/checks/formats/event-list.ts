import { excerpt } from '../../../support/text.ts';
import { BadHistoryError, History, type HistoryEvent, type Outcome, type Process } from '../history.ts';
import { canonical, isList, textOf, type Value } from '../values.ts';
import { type Edn, EdnLiteral, Keyword, writeEdn } from './edn.ts';
import { inRecordedOrder, momentOf, type PlacedEvent } from './event-order.ts';

/** Options for reading a history. */
export interface ReadOptions {
  /**
   * Whether each value is a `[key value]` pair of `jepsen.independent`. By default, the operations of the built-in models
   * decide that. Set it for a model of your own, whose arguments may be pairs too.
   */
  readonly independent?: boolean | undefined;
}

/** Collects the events of a history file. */
export class EventList {
  readonly #file: string;
  readonly #events: (EventFields & PlacedEvent)[] = [];
  /** The name of each process, by its EDN text. */
  readonly #processes = new Map<string, Process>();
  readonly #names = new Set<string>();

  /** `file` is used only in error messages. */
  constructor(file: string) {
    this.#file = file;
  }

  /**
   * Adds the event found at `line`.
   * @throws BadHistoryError if the fields are invalid.
   */
  add(line: number, field: FieldOf): void {
    const fields = this.#fieldsOf(line, field);
    if (fields === undefined) return;
    const process = this.#processes.getOrInsertComputed(writeEdn(field('process')!), (text) =>
      this.#unusedName(fields.process, text),
    );
    this.#events.push({
      ...fields,
      process,
      line,
      time: momentOf(field('time')),
      index: momentOf(field('index')),
    });
  }

  /** `:a` and `"a"` are two processes. The later one is named after its EDN text. */
  #unusedName(process: Process, text: string): Process {
    if (typeof process === 'number') return process;
    let name = this.#names.has(process) ? text : process;
    while (this.#names.has(name)) name = `'${name}`;
    this.#names.add(name);
    return name;
  }

  /** Creates the error for an invalid line. */
  wrong(line: number, message: string): BadHistoryError {
    return new BadHistoryError(this.#file, line, message);
  }

  #fieldsOf(line: number, field: FieldOf): EventFields | undefined {
    try {
      return fieldsOf(field);
    } catch (error) {
      throw error instanceof TypeError ? this.wrong(line, error.message) : error;
    }
  }

  /**
   * Builds the history. A completion without `f` inherits it from the in-flight operation of its process.
   * @throws BadHistoryError if it is not well-formed.
   */
  toHistory(options: ReadOptions = {}): History {
    // Jepsen's nemeses are named processes that log only `info` events.
    const clients = new Set(this.#events.filter(({ type }) => type !== 'info').map(({ process }) => process));
    const ordered = inRecordedOrder(
      this.#events.filter(({ process }) => typeof process === 'number' || clients.has(process)),
      (line, message) => this.wrong(line, message),
    );
    const inFlight = new Map<Process, string>();
    const events: HistoryEvent[] = [];
    const lines: number[] = [];
    for (const { line, time: _time, index: _index, ...fields } of ordered) {
      const { process, type, value } = fields;
      const invoked = inFlight.get(process);
      if (type === 'info' && typeof process === 'string' && invoked === undefined) continue;
      const f =
        fields.f ?? (type === 'invoke' ? undefined : invoked) ?? (isTransaction(value) ? 'txn' : undefined);
      if (f === undefined)
        throw this.wrong(line, ':f is required and must name the operation, such as :read, :put or :txn');
      if (type === 'invoke') inFlight.set(process, f);
      else inFlight.delete(process);
      events.push({ ...fields, f });
      lines.push(line);
    }
    const keyed = separateKeys(events, (index, message) => this.wrong(lines[index]!, message), options);
    return new History(keyed, { file: this.#file, lines });
  }
}

function isTransaction(value: Value): boolean {
  return isList(value) && value.length > 0 && value.every((step) => isList(step) && step.length === 3);
}

const TYPES = ['invoke', 'ok', 'fail', 'info'] as const;

/** The fields of an event as parsed from a file. */
export interface EventFields {
  readonly process: Process;
  readonly type: 'invoke' | Outcome;
  readonly f: string | undefined;
  readonly key?: Value;
  readonly value: Value;
  readonly applied?: boolean;
}

export type FieldOf = (name: string) => Edn | undefined;

/**
 * Validates and converts the fields of an event, ignoring unknown fields. Returns undefined for events of the
 * Jepsen nemesis, which is not a client.
 * @throws TypeError if a field is invalid.
 */
export function fieldsOf(field: FieldOf): EventFields | undefined {
  const process = processOf(field('process'));
  if (process === 'nemesis') return undefined;
  const type = TYPES.find((known) => known === nameOf(field('type')));
  if (type === undefined)
    throw new TypeError(`:type must be one of ${TYPES.map((known) => `:${known}`).join(', ')}`);
  const f = field('f') ?? undefined;
  if (f !== undefined && nameOf(f) === undefined)
    throw new TypeError(`:f must be a name such as :read, not ${excerpt(writeEdn(f))}`);
  const key = field('key');
  const applied = field('applied');
  if (applied !== undefined && applied !== null && typeof applied !== 'boolean')
    throw new TypeError(':applied must be true or false');
  return {
    process,
    type,
    f: nameOf(f),
    ...(key === undefined || key === null ? {} : { key: canonical(key) }),
    value: canonical(field('value') ?? null),
    ...(typeof applied === 'boolean' ? { applied } : {}),
  };
}

function processOf(given: Edn | undefined): Process {
  if (typeof given === 'number' && Number.isSafeInteger(given)) return given;
  const name = nameOf(given);
  if (name === undefined) throw new TypeError(':process must be an integer or a name');
  return name;
}

function nameOf(given: Edn | undefined): string | undefined {
  if (given instanceof Keyword) return given.name;
  if (given instanceof EdnLiteral) return given.text;
  return typeof given === 'string' && given !== '' ? given : undefined;
}

type Pair = readonly [Value, Value];

/** Operations that always act on a key. */
const KEYED: readonly string[] = ['get', 'put', 'append', 'delete'];

/**
 * Splits the `[key value]` pairs of a Jepsen independent-keys test into `key` and `value`. Other histories
 * are returned unchanged. `wrong` creates the error for an invalid event.
 */
export function separateKeys(
  events: readonly HistoryEvent[],
  wrong: (index: number, message: string) => Error,
  { independent }: ReadOptions = {},
): readonly HistoryEvent[] {
  if (independent === false || events.some(({ key }) => key !== undefined)) return events;
  const invoked = events.filter(({ type }) => type === 'invoke');
  const keyedExample = invoked.find(mustBeKeyed);
  if (keyedExample === undefined && independent === undefined) return events;
  const problem =
    keyedExample === undefined
      ? 'but independent keys need a [key value] pair in every operation'
      : `but other values are [key value] pairs, such as ${textOf(keyedExample.value)}. Use a key in every operation or in none`;
  return events.map((event, index) => {
    const { type, f, value } = event;
    if (f === 'txn' ? isKeyedTransaction(value) : isPair(value)) return separated(event, value as Pair);
    if (type === 'invoke' || (type === 'ok' && value !== null))
      throw wrong(index, `the value of :${f} is ${textOf(value)}, ${problem}`);
    // This completion has no value, or carries the failure reason in place of the value.
    return type === 'ok' ? event : { ...event, value: null };
  });
}

function separated(event: HistoryEvent, [key, value]: Pair): HistoryEvent {
  if (event.f !== 'txn') return { ...event, key, value };
  // Each independent key has its own database.
  const steps = (value as readonly Value[]).map((step) => {
    const [f = null, name = null, ...given] = step as readonly Value[];
    return [f, [key, name], ...given];
  });
  return { ...event, value: steps };
}

/**
 * Returns whether an invocation's value can only be a `[key value]` pair. A plain read has no value, and a
 * plain `cas` has two.
 */
function mustBeKeyed({ f, value }: HistoryEvent): boolean {
  if (f === 'txn') return isKeyedTransaction(value);
  if (!isPair(value)) return false;
  const [key, own] = value;
  if (f === 'cas') return isPair(own) && !isList(key);
  return KEYED.includes(f) || (f === 'read' && own === null);
}

/** Returns whether a value has the form of a `[key value]` pair. */
export function isPair(value: Value): value is Pair {
  return isList(value) && value.length === 2 && value[0] !== null;
}

/**
 * Returns whether a value has the form `[key [[:append :x 1] ...]]`. In a transaction without a key, every
 * element is a step.
 */
function isKeyedTransaction(value: Value): boolean {
  return isPair(value) && !isList(value[0]) && isList(value[1]) && value[1].every(isList);
}
