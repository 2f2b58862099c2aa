import { SynodError } from '../../../actors/support/errors.ts';
import {
  anything,
  checkOption,
  listOf,
  optionsOf,
  type Rule,
  required,
  text,
} from '../../../actors/support/options.ts';
import { sameValue, textOf, toValue, type Value } from './values.ts';

/**
 * Identifies a logical process that runs one operation at a time: a client, one of its threads, or a session.
 */
export type Process = number | string;

/**
 * The outcome of an operation. `ok`: it took effect. `fail`: it did not. `info`: unknown, so it may have
 * taken effect or may do so at any later time.
 */
export type Outcome = 'ok' | 'fail' | 'info';

/** The invocation or completion of an operation. */
export interface HistoryEvent {
  readonly process: Process;
  readonly type: 'invoke' | Outcome;
  /** The name of the operation, such as `read`, `put` or `txn`. */
  readonly f: string;
  /** Omitted in histories of a single register or of transactions. */
  readonly key?: Value;
  readonly value: Value;
  /**
   * For an `ok` completion: whether a `cas` found the expected value, or whether a `delete` found a value to
   * delete.
   */
  readonly applied?: boolean;
}

/** An invocation in a history, paired with its completion. */
export interface Operation {
  readonly process: Process;
  readonly f: string;
  readonly key: Value;
  /** The value of the invocation. */
  readonly argument: Value;
  /** The value of the completion, or null if the outcome is not `ok`. */
  readonly result: Value;
  readonly applied: boolean | undefined;
  /** `info` if the history contains no completion for this operation. */
  readonly outcome: Outcome;
  /** The index of the invocation event. */
  readonly invoked: number;
  /** The index of the completion event, or Infinity if the outcome is `info`. */
  readonly completed: number;
}

/** The file that a history was read from. */
export interface HistorySource {
  readonly file: string;
  /** The 1-based line number of each event. */
  readonly lines: readonly number[];
}

export const PROCESS: Rule = {
  expected: 'a number or a name',
  accepts: (value) => typeof value === 'number' || typeof value === 'string',
};

const TYPES: readonly unknown[] = ['invoke', 'ok', 'fail', 'info'];

export const EVENTS = required(
  listOf("events ({ process, type: 'invoke', 'ok', 'fail' or 'info', f, value })", (event) => {
    const { process, type, f } = (event ?? {}) as Readonly<Record<string, unknown>>;
    return PROCESS.accepts(process) && TYPES.includes(type) && typeof f === 'string';
  }),
);

/** A record of the operations of all clients and their results. */
export class History {
  readonly events: readonly HistoryEvent[];
  /** The operations in invocation order. */
  readonly operations: readonly Operation[];
  readonly #source: HistorySource | undefined;

  /**
   * Pairs invocations with their completions. `source` is used only in messages. Without it, event N is
   * reported as line N.
   * @throws BadHistoryError if a completion has no invocation or does not match it, or if a process invokes
   * an operation while another is in flight.
   */
  constructor(events: readonly HistoryEvent[], source?: HistorySource) {
    checkOption(EVENTS, events, 'events');
    this.events = events;
    this.#source = source;
    this.operations = this.#pair();
  }

  /** Returns the 1-based line number of the event at an index. */
  lineOf(eventIndex: number): number {
    return this.#source?.lines[eventIndex] ?? eventIndex + 1;
  }

  /** Creates the error for the invalid event at an index. */
  wrong(eventIndex: number, message: string): BadHistoryError {
    return new BadHistoryError(this.#source?.file ?? 'history', this.lineOf(eventIndex), message);
  }

  #pair(): Operation[] {
    const operations: (Operation | undefined)[] = [];
    const inFlight = new Map<Process, number>();
    const invoked: number[] = [];
    for (const [eventIndex, event] of this.events.entries()) {
      const { process, type, f } = event;
      const started = inFlight.get(process);
      if (type === 'invoke') {
        if (started !== undefined)
          throw this.wrong(
            eventIndex,
            `process ${process} invokes :${f}, but is still running ${this.#name(invoked[started]!)}`,
          );
        inFlight.set(process, invoked.length);
        invoked.push(eventIndex);
        operations.push(undefined);
        continue;
      }
      if (started === undefined)
        throw this.wrong(eventIndex, `process ${process} completes :${f} (:${type}) without an invocation`);
      const invocation = invoked[started]!;
      this.#checkSame(invocation, eventIndex);
      inFlight.delete(process);
      operations[started] = this.#operation(invocation, eventIndex);
    }
    return operations.map((operation, index) => operation ?? this.#operation(invoked[index]!, undefined));
  }

  #checkSame(invocation: number, completion: number): void {
    const [invoked, completed] = [this.events[invocation]!, this.events[completion]!];
    if (
      invoked.f !== completed.f ||
      (completed.key !== undefined && !sameValue(invoked.key ?? null, completed.key))
    )
      throw this.wrong(
        completion,
        `process ${completed.process} completes :${completed.f}${keyOf(completed)}, but is running ${this.#name(invocation)}`,
      );
  }

  #name(invocation: number): string {
    const event = this.events[invocation]!;
    return `:${event.f}${keyOf(event)}, invoked on line ${this.lineOf(invocation)}`;
  }

  #operation(invocation: number, completion: number | undefined): Operation {
    const { process, f, key = null, value } = this.events[invocation]!;
    const completed = completion === undefined ? undefined : this.events[completion];
    const outcome = completed === undefined || completed.type === 'invoke' ? 'info' : completed.type;
    return {
      process,
      f,
      key,
      argument: value,
      result: outcome === 'ok' ? (completed?.value ?? null) : null,
      applied: outcome === 'ok' ? completed?.applied : undefined,
      outcome,
      invoked: invocation,
      completed: outcome === 'info' ? Number.POSITIVE_INFINITY : completion!,
    };
  }
}

export const HISTORY = required({
  expected: 'a History (from `readHistory` or a HistoryRecorder)',
  accepts: (value) => value instanceof History,
});

function keyOf({ key }: HistoryEvent): string {
  return key === undefined || key === null ? '' : ` of ${textOf(key)}`;
}

/**
 * Thrown when a history cannot be parsed or is not well-formed. The message has the form `file:line:
 * problem`.
 */
export class BadHistoryError extends SynodError {
  readonly file: string;
  /** The 1-based line number. */
  readonly line: number;

  constructor(file: string, line: number, message: string) {
    super('SYNOD_BAD_HISTORY', `${file}:${line}: ${message}`);
    this.file = file;
    this.line = line;
  }
}

/** The invocation that {@link HistoryRecorder.invoke} records. Its fields are those of a {@link HistoryEvent}. */
export interface Call {
  readonly process: Process;
  readonly f: string;
  readonly key?: Value;
  /** A plain object or a `Map` is recorded as a map, and a `Set` as a set. */
  readonly value?: Value | object;
}

const CALL = required(
  optionsOf<Call>({ process: required(PROCESS), f: required(text), key: anything, value: anything }),
);

/** The result of a call; see {@link HistoryEvent.applied}. */
export interface Ending {
  readonly value?: Value | object;
  readonly applied?: boolean;
}

/** Records the completion of a call. Without the field `value`, the result is the argument of the invocation. */
export type EndCall = (outcome: Outcome, ending?: Ending) => void;

/**
 * Records a history while clients run.
 * @example
 * const recorder = new HistoryRecorder();
 * const complete = recorder.invoke({ process: 0, f: 'put', key: 'x', value: '1' });
 * complete('ok');
 * const { verdict } = checkLinearizability(recorder.history, 'kv');
 */
export class HistoryRecorder {
  readonly #events: HistoryEvent[] = [];
  readonly #onEvent: (() => void) | undefined;

  /** @param onEvent Called for each event that is added to the history. */
  constructor(onEvent?: () => void) {
    this.#onEvent = onEvent;
  }

  /**
   * Records an invocation and returns a function that records its completion. If that function is never
   * called, the outcome is unknown.
   */
  invoke(invoked: Call): EndCall {
    checkOption(CALL, invoked, 'call');
    const { process, f, key, value = null } = invoked;
    const call = { process, f, ...(key === undefined ? {} : { key: toValue(key) }) };
    const argument = toValue(value);
    this.#add({ ...call, type: 'invoke', value: argument });
    return (outcome, ending = {}) => {
      // A response of `undefined` is no echo of the argument. A transaction has no meaning without its steps.
      const isNil = outcome === 'ok' && f !== 'txn' && Object.hasOwn(ending, 'value');
      const { value: result = isNil ? null : argument, applied } = ending;
      this.#add({
        ...call,
        type: outcome,
        value: toValue(result),
        ...(applied === undefined ? {} : { applied }),
      });
    };
  }

  #add(event: HistoryEvent): void {
    this.#events.push(event);
    this.#onEvent?.();
  }

  get history(): History {
    return new History([...this.#events]);
  }
}
