import { types } from 'node:util';
import type { NodeState } from '../../../../../actors/core/node.ts';
import { classNameOf, isObjectLiteral } from '../../../../../actors/support/realms.ts';
import { BadProtocolError } from '../../own-protocol/mistakes.ts';

/** Copies the states of a user's nodes, and rejects the values that may hide state from a comparison. */
export class StateCopies {
  /** The parts of the environment, such as `random`. They have no state, and are undefined in a copy. */
  readonly stateless = new WeakSet<object>();
  /** The names of times that no field has had so far. */
  readonly unusedTimes: Set<string>;
  readonly #times: ReadonlySet<string>;
  readonly #enclosing = new Set<object>();
  #nowMs = 0;

  constructor(times: readonly string[]) {
    this.#times = new Set(times);
    this.unusedTimes = new Set(times);
  }

  /** In the copy, the fields that hold times count from `nowMs`. */
  of({ actors, timers }: NodeState, nowMs: number): NodeState {
    this.#nowMs = nowMs;
    return {
      actors: actors.map(({ address, snapshot }) => ({
        address,
        snapshot: { ...snapshot, context: this.#copy(snapshot.context, `${address}: context`, false) },
      })),
      timers: timers.map((timer) => ({
        ...timer,
        event: this.#copy(timer.event, `${timer.address}: a delayed event`, false) as typeof timer.event,
      })),
    };
  }

  #copy(value: unknown, path: string, isTime: boolean): unknown {
    if (typeof value === 'number' && isTime) return value - this.#nowMs;
    if (typeof value === 'symbol') throw incomparable(path, 'is a symbol');
    if ((typeof value !== 'object' && typeof value !== 'function') || value === null) return value;
    if (this.stateless.has(value)) return undefined;
    if (typeof value === 'function') throw incomparable(path, 'is a function');
    if (this.#enclosing.has(value)) throw incomparable(path, 'is a circular reference');
    this.#enclosing.add(value);
    try {
      return this.#copyObject(value, path, isTime);
    } finally {
      this.#enclosing.delete(value);
    }
  }

  #copyObject(value: object, path: string, isTime: boolean): unknown {
    const item = (each: unknown, index: number): unknown => this.#copy(each, `${path}[${index}]`, isTime);
    if (Array.isArray(value)) return value.map(item);
    if (types.isSet(value)) return new Set([...value].map(item));
    if (types.isMap(value))
      return new Map(
        [...value].map(([key, each], index) => [this.#copy(key, path, false), item(each, index)]),
      );
    if (Buffer.isBuffer(value)) return Buffer.from(value);
    if (types.isTypedArray(value)) return value.slice();
    if (types.isDate(value)) return new Date(value);
    const prototype: object | null = Object.getPrototypeOf(value);
    if (prototype !== null && !isObjectLiteral(value))
      throw incomparable(path, `is an instance of ${classNameOf(prototype) ?? 'a class'}`);
    const fields = Object.entries(value).map(([name, field]) => {
      this.unusedTimes.delete(name);
      return [name, this.#copy(field, `${path}.${name}`, isTime || this.#times.has(name))];
    });
    return Object.fromEntries(fields);
  }
}

function incomparable(path: string, problem: string): BadProtocolError {
  return new BadProtocolError(
    `${path} ${problem}, so states cannot be compared. Use plain objects, arrays, maps, sets, dates and bytes`,
  );
}
