import { types } from 'node:util';
import { BadOptionError, SynodError } from '../../../../actors/support/errors.ts';
import {
  anything,
  callback,
  checkOption,
  flag,
  optionsOf,
  required,
} from '../../../../actors/support/options.ts';
import { isError, isObject, isObjectLiteral } from '../../../../actors/support/realms.ts';
import type { Ending, Operation } from '../history.ts';
import { textOf, toValue } from '../values.ts';
import type { PlainValues } from './plain-values.ts';

/**
 * The sequential specification of any object, such as a lock, a queue or a counter. Each `key` of a history is a separate
 * object.
 * @example
 * const counter: CustomModel<number> = {
 *   initial: 0,
 *   step: (count, { f, value }) => (f === 'add' ? { state: count + value } : { state: count, value: count }),
 * };
 */
// biome-ignore lint/suspicious/noExplicitAny: only the author knows the state.
export interface CustomModel<State = any> {
  /**
   * The state before the first operation. All states must be plain data. The order within a `Map`, a `Set` or an object is
   * part of a state, so keep entries sorted if their order does not matter. The checker then visits fewer states.
   */
  readonly initial: State;
  /**
   * Performs one operation on a copy of the state. Returns undefined if the operation cannot complete in that state, as when
   * a lock is taken, or an array if it has several possible outcomes. It must have no other effects.
   */
  step(state: State, call: ModelCall): ModelOutcome<State> | readonly ModelOutcome<State>[] | undefined;
}

/** An operation as it was invoked. */
export interface ModelCall {
  /** The name of the operation. */
  readonly f: string;
  /**
   * The argument, or null if there is none. In an EDN history, `:red` and `red` become `'red'`, a tag is dropped, and `1.0`
   * becomes `1`. If two different values would become the same, the model receives `':red'`, `"'red"` or the EDN text of the
   * tagged value instead. A history with two forms of one number is rejected.
   */
  // biome-ignore lint/suspicious/noExplicitAny: only the author knows the arguments.
  readonly value: any;
}

/** What an operation does in a {@link CustomModel}. */
export interface ModelOutcome<State> {
  /** The state afterwards. */
  readonly state: State;
  /** If the outcome has this field, the operation must have ended with this `value`. Undefined counts as null. */
  readonly value?: unknown;
  /** If set, the operation must have ended with this `applied`. */
  readonly applied?: boolean;
}

export const CUSTOM_MODEL = optionsOf<CustomModel>({ initial: required(anything), step: required(callback) });

const OUTCOME = required(
  optionsOf<ModelOutcome<unknown>>({ state: required(anything), value: anything, applied: flag }),
);

/** A user's model has thrown, or has returned something that is no outcome. */
export class BadModelError extends SynodError {
  constructor(what: string, cause: unknown) {
    const problem = isError(cause) ? cause.message : String(cause);
    super('SYNOD_BAD_MODEL', `the model has a mistake in ${what}: ${problem}`, { cause });
  }
}

/** An operation that may have had an effect, with what its client has learned. */
export interface ModelAction extends Pick<Operation, 'f' | 'argument' | 'result' | 'applied' | 'outcome'> {
  readonly kind: 'custom';
  readonly model: CustomModel;
  readonly values: PlainValues;
}

/** Distinguishes a user's model from a built-in one, which may be an object too. */
export function isCustomModel(model: unknown): model is CustomModel {
  return isObject(model) && 'step' in model;
}

/** A recorder replaces a missing result with the argument. That suits a write, but a user's model would take it for a response. */
export function endingFor(model: string | object | undefined, ending: Ending = {}): Ending {
  return isCustomModel(model) ? { ...ending, value: ending.value ?? null } : ending;
}

/** Returns undefined if the operation failed, and so had no effect. */
export function modelActionOf(
  model: CustomModel,
  values: PlainValues,
  operation: Operation,
): ModelAction | undefined {
  const { f, argument, result, applied, outcome } = operation;
  return outcome === 'fail'
    ? undefined
    : { kind: 'custom', model, values, f, argument, result, applied, outcome };
}

/** Numbers the states of a model, starting with 0, and computes each transition once. */
export class ModelStates {
  readonly #model: CustomModel;
  readonly #states: unknown[] = [];
  readonly #numbers = new Map<string, number>();
  readonly #transitions = new Map<ModelAction, (readonly number[] | undefined)[]>();
  /** The total length of the states as text. */
  size = 0;

  /** @throws BadModelError */
  constructor(model: CustomModel) {
    this.#model = model;
    guarded('initial', () => this.#numberOf(model.initial));
  }

  /** Returns the states in which the action may leave the model with the result that its client saw. @throws BadModelError */
  after(state: number, action: ModelAction): readonly number[] {
    const known = this.#transitions.get(action) ?? [];
    this.#transitions.set(action, known);
    known[state] ??= guarded(`its step for "${action.f}"`, () => this.#step(state, action));
    return known[state];
  }

  #step(state: number, action: ModelAction): number[] {
    const call = { f: action.f, value: action.values.of(action.argument) };
    const outcomes = [this.#model.step(structuredClone(this.#states[state]), call) ?? []].flat();
    for (const outcome of outcomes) checkOption(OUTCOME, outcome, 'the result');
    return outcomes
      .filter((outcome) => explains(outcome, action))
      .map(({ state: next }) => this.#numberOf(next));
  }

  #numberOf(state: unknown): number {
    const text = stateText(state, new Map());
    if (!this.#numbers.has(text)) {
      this.#numbers.set(text, this.#states.push(state) - 1);
      this.size += text.length;
    }
    return this.#numbers.get(text)!;
  }
}

/**
 * Returns a text that two states share only if no `step` can tell them apart. So it includes the order within maps, sets and
 * objects, and which parts are the same object.
 */
function stateText(state: unknown, seen: Map<object, number>): string {
  if (typeof state === 'string') return JSON.stringify(state);
  if (typeof state === 'bigint') return `${state}n`;
  if (state === null || ['number', 'boolean', 'undefined'].includes(typeof state))
    return Object.is(state, -0) ? '-0' : String(state);
  if (seen.has(state as object)) return `@${seen.get(state as object)}`;
  seen.set(state as object, seen.size);
  const text = (part: unknown): string => stateText(part, seen);
  const entryText = ([key, item]: readonly [unknown, unknown]): string => `${text(key)}:${text(item)}`;
  if (Array.isArray(state)) return `[${Array.from(state, text)}]`;
  if (types.isSet(state)) return `Set[${Array.from(state, text)}]`;
  if (types.isMap(state)) return `Map{${Array.from(state, entryText)}}`;
  if (isObject(state) && isObjectLiteral(state)) return `{${Object.entries(state).map(entryText)}}`;
  throw new BadOptionError(
    'state',
    state,
    'null, true, false, numbers, strings, and arrays, sets, maps and plain objects of these',
  );
}

function explains(outcome: ModelOutcome<unknown>, action: ModelAction): boolean {
  if (action.outcome !== 'ok') return true;
  if (outcome.applied !== undefined && outcome.applied !== action.applied) return false;
  return (
    !('value' in outcome) ||
    textOf(toValue(outcome.value ?? null)) === textOf(toValue(action.values.of(action.result)))
  );
}

function guarded<Result>(what: string, run: () => Result): Result {
  try {
    return run();
  } catch (cause) {
    throw new BadModelError(what, cause);
  }
}
