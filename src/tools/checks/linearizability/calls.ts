import { isList, textOf, type Value } from '../values.ts';
import type { Action } from './sequential-models.ts';

/** An operation on a single register. */
export interface Call<Effect = Action> {
  readonly action: Effect;
  readonly invoked: number;
  /** Infinity for a pending call, which may take effect at any time after `invoked`, or never. */
  readonly completed: number;
}

export const READ = 0;
export const MISS = 1;
export const WRITE = 2;
export const CAS = 3;
export const TAKE = 4;
export const APPEND = 5;
type Kind = typeof READ | typeof MISS | typeof WRITE | typeof CAS | typeof TAKE | typeof APPEND;

/**
 * The calls to one register, numbered with the completed calls first and the pending calls last, each group
 * in invocation order.
 */
export class CallTable {
  readonly size: number;
  /** The number of completed calls. */
  readonly completedCount: number;
  readonly states: States;
  readonly invoked: Float64Array;
  readonly completed: Float64Array;
  readonly kinds: Uint8Array;
  /** The value that the register must have had before the call (for MISS and TAKE, must not have had). */
  readonly from: Int32Array;
  /** The value after the call. */
  readonly to: Int32Array;
  /** Calls with equal actions have the same number. */
  readonly actionNumbers: Int32Array;
  readonly hasAppends: boolean;
  /** Whether any call reveals only a value that the register did not have. */
  readonly hasNegatives: boolean;
  readonly #actions: readonly Action[];

  constructor(given: readonly Call[]) {
    const inOrder = given.toSorted((a, b) => a.invoked - b.invoked);
    const calls = [
      ...inOrder.filter(({ completed }) => completed < Number.POSITIVE_INFINITY),
      ...inOrder.filter(({ completed }) => completed === Number.POSITIVE_INFINITY),
    ];
    this.#actions = calls.map(({ action }) => action);
    this.size = calls.length;
    this.completedCount = calls.filter(({ completed }) => completed < Number.POSITIVE_INFINITY).length;
    this.states = new States(this.#actions);
    this.invoked = Float64Array.from(calls, ({ invoked }) => invoked);
    this.completed = Float64Array.from(calls, ({ completed }) => completed);
    this.kinds = Uint8Array.from(this.#actions, kindOf);
    this.from = Int32Array.from(this.#actions, (action) => fromOf(action, this.states));
    this.to = Int32Array.from(this.#actions, (action) => toOf(action, this.states));
    this.actionNumbers = this.#numberActions();
    this.hasAppends = this.kinds.includes(APPEND);
    this.hasNegatives = this.kinds.includes(MISS) || this.kinds.includes(TAKE);
  }

  /**
   * Returns the state after a call, or {@link IMPOSSIBLE} if the call cannot produce its result in `state`.
   */
  next(call: number, state: State): State {
    switch (this.kinds[call]) {
      case READ:
        return state === this.from[call] ? state : IMPOSSIBLE;
      case MISS:
        return state === this.from[call] ? IMPOSSIBLE : state;
      case WRITE:
        return this.to[call]!;
      case CAS:
        return state === this.from[call] ? this.to[call]! : IMPOSSIBLE;
      case TAKE:
        return state === NOTHING ? IMPOSSIBLE : NOTHING;
      default:
        return this.states.append(state, operandOf(this.#actions[call]!));
    }
  }

  #numberActions(): Int32Array {
    const numbers = new Map<string, number>();
    return Int32Array.from(this.#actions, (action, call) => {
      const text =
        action.kind === 'append'
          ? `append ${textOf(action.value)}`
          : `${action.kind} ${this.from[call]} ${this.to[call]}`;
      const number = numbers.get(text) ?? numbers.size;
      numbers.set(text, number);
      return number;
    });
  }
}

function kindOf({ kind }: Action): Kind {
  switch (kind) {
    case 'read':
      return READ;
    case 'miss':
      return MISS;
    case 'write':
      return WRITE;
    case 'cas':
      return CAS;
    case 'take':
      return TAKE;
    case 'append':
      return APPEND;
  }
}

function fromOf(action: Action, states: States): State {
  switch (action.kind) {
    case 'read':
    case 'miss':
      return states.of(action.value);
    case 'cas':
      return states.of(action.from);
    case 'take':
      return NOTHING;
    default:
      return UNOBSERVED;
  }
}

function toOf(action: Action, states: States): State {
  switch (action.kind) {
    case 'write':
      return states.of(action.value);
    case 'cas':
      return states.of(action.to);
    case 'take':
      return NOTHING;
    default:
      return UNOBSERVED;
  }
}

function operandOf(action: Action): Value {
  return 'value' in action ? action.value : null;
}

/** A number that identifies a possible value of a register. */
export type State = number;

/** The register has no value. */
export const NOTHING: State = 0;
/** Represents all values that no call observes, since the search need not distinguish them. */
export const UNOBSERVED: State = 1;
/**
 * Unobserved strings and lists. They are separate states in histories with appends, because they can be
 * appended to.
 */
const UNOBSERVED_STRING: State = 2;
const UNOBSERVED_LIST: State = 3;
export const IMPOSSIBLE: State = -1;

/** The characters of a string, or the serialized elements of a list. */
type Path = string | readonly string[];

type Shape = 'value' | 'text' | 'list';

/**
 * Assigns a state number to each value that a call observes. In histories with appends, strings and lists are
 * stored as paths in a trie, so an append only has to extend a path.
 */
export class States {
  readonly #numbers = new Map<string, State>();
  readonly #steps = new Map<string, State>();
  readonly #shapes: Shape[] = ['value', 'value', 'text', 'list'];
  readonly #stringRoot: State;
  readonly #listRoot: State;
  readonly #hasAppends: boolean;
  /** The path that was looked up last, and the state after each of its prefixes. Successive reads share most of it. */
  #lastPath: Path = '';
  readonly #lastStates: State[] = [];

  constructor(actions: readonly Action[]) {
    this.#hasAppends = actions.some(({ kind }) => kind === 'append');
    this.#stringRoot = this.#add('text');
    this.#listRoot = this.#add('list');
    for (const action of actions) {
      if (action.kind === 'read' || action.kind === 'miss') this.#addObserved(action.value);
      if (action.kind === 'cas') this.#addObserved(action.from);
    }
  }

  get size(): number {
    return this.#shapes.length;
  }

  of(value: Value): State {
    if (value === null) return NOTHING;
    const path = this.#pathOf(value);
    if (path === undefined) return this.#numbers.get(textOf(value)) ?? UNOBSERVED;
    return this.#lookUp(path, false);
  }

  /** Returns whether no call observes this value or any value that results from appending to it. */
  isUnobserved(state: State): boolean {
    return state >= UNOBSERVED && state <= UNOBSERVED_LIST;
  }

  /** Returns the state after appending a string to a string, or an element to a list. */
  append(state: State, value: Value): State {
    const shape = this.#shapes[state];
    if (typeof value === 'string' && (state === NOTHING || shape === 'text'))
      return this.#walk(state === NOTHING ? this.#stringRoot : state, value.split(''));
    if (state !== NOTHING && shape !== 'list') return IMPOSSIBLE;
    return this.#walk(state === NOTHING ? this.#listRoot : state, [textOf(value)]);
  }

  #addObserved(value: Value): void {
    if (value === null) return;
    const path = this.#pathOf(value);
    if (path === undefined) {
      const text = textOf(value);
      if (!this.#numbers.has(text)) this.#numbers.set(text, this.#add('value'));
      return;
    }
    this.#lookUp(path, true);
  }

  #lookUp(path: Path, isAdding: boolean): State {
    const isText = typeof path === 'string';
    const states = this.#lastStates;
    const last = this.#lastPath;
    const sharedMax = typeof last === typeof path ? Math.min(path.length, states.length - 1) : 0;
    let shared = 0;
    while (shared < sharedMax && path[shared] === last[shared]) shared++;
    states[0] = isText ? this.#stringRoot : this.#listRoot;
    states.length = shared + 1;
    this.#lastPath = path;
    for (let index = shared; index < path.length; index++) {
      const step = `${states[index]} ${path[index]}`;
      if (isAdding && !this.#steps.has(step)) this.#steps.set(step, this.#add(isText ? 'text' : 'list'));
      const next = this.#steps.get(step);
      if (next === undefined) return isText ? UNOBSERVED_STRING : UNOBSERVED_LIST;
      states.push(next);
    }
    return states[path.length]!;
  }

  #pathOf(value: Value): Path | undefined {
    if (!this.#hasAppends) return undefined;
    if (typeof value === 'string') return value;
    return isList(value) ? value.map(textOf) : undefined;
  }

  #walk(from: State, path: readonly string[]): State {
    let state: State | undefined = from;
    for (const element of path) {
      state = this.#steps.get(`${state} ${element}`);
      if (state === undefined) return this.#shapes[from] === 'text' ? UNOBSERVED_STRING : UNOBSERVED_LIST;
    }
    return state;
  }

  #add(shape: Shape): State {
    this.#shapes.push(shape);
    return this.#shapes.length - 1;
  }
}
