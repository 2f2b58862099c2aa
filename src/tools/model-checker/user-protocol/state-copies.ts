import { types } from 'node:util';
import type { NodeState } from '../../../../actors/core/node.ts';
import type { ProgramContext } from '../../../../actors/core/program.ts';
import { classNameOf, isObjectLiteral } from '../../../../actors/support/realms.ts';
import { roundedMs } from '../nodes/identity.ts';
import type { StateCopy } from '../protocol-model.ts';
import { UncheckableError } from './uncheckable.ts';

/** Copies the states of a user's nodes, and rejects the values that may hide state from a comparison. */
export class StateCopies {
  /** The names of times that no field has had so far. */
  readonly unusedTimes: Set<string>;
  readonly #times: ReadonlySet<string> | undefined;
  /** The parts of the environment, and what takes their place in a copy that was made at some time. */
  readonly #environment = new WeakMap<object, (nowMs: number) => object | undefined>();
  readonly #enclosing = new Set<object>();
  /** The first path to each object of the state that is being copied. */
  readonly #paths = new Map<object, string>();
  #aliases = '';
  #nowMs = 0;

  constructor(times: readonly string[] | undefined) {
    this.#times = times && new Set(times);
    this.unusedTimes = new Set(times);
  }

  /** Allows contexts to hold these parts of a node's environment. In a copy, the clock stands still. */
  declare({ random, clock }: Pick<ProgramContext, 'random' | 'clock'>): void {
    for (const part of [random, random.next, random.integer]) this.#environment.set(part, () => undefined);
    this.#environment.set(clock, (nowMs) => ({ now: () => nowMs }));
    this.#environment.set(clock.now, (nowMs) => () => nowMs);
  }

  /** In the copy, the fields that hold times count from `nowMs`. */
  of({ actors, timers }: NodeState, nowMs: number): StateCopy {
    this.#nowMs = nowMs;
    this.#paths.clear();
    this.#aliases = '';
    return {
      actors: actors.map(({ address, snapshot }) => ({
        address,
        snapshot: { ...snapshot, context: this.#copy(snapshot.context, `${address}: context`, false) },
      })),
      timers: timers.map((timer) => ({
        ...timer,
        event: this.#copy(timer.event, `${timer.address}: a delayed event`, false) as typeof timer.event,
      })),
      aliases: this.#aliases,
    };
  }

  #copy(value: unknown, path: string, isTime: boolean): unknown {
    if (typeof value === 'number' && isTime) return roundedMs(value - this.#nowMs);
    if (typeof value === 'symbol') throw incomparable(path, 'is a symbol');
    if ((typeof value !== 'object' && typeof value !== 'function') || value === null) return value;
    const substitute = this.#environment.get(value);
    if (substitute !== undefined) {
      const copy = substitute(this.#times === undefined ? this.#nowMs : 0);
      // A copy may be copied again.
      if (copy !== undefined) this.#environment.set(copy, substitute);
      return copy;
    }
    if (typeof value === 'function') throw incomparable(path, 'is a function');
    if (this.#enclosing.has(value)) throw incomparable(path, 'is a circular reference');
    const first = this.#paths.get(value);
    if (first === undefined) this.#paths.set(value, path);
    else if (!Object.isFrozen(value)) this.#aliases += `${path}=${first};`;
    this.#enclosing.add(value);
    try {
      return this.#copyObject(value, path, isTime);
    } finally {
      this.#enclosing.delete(value);
    }
  }

  #copyObject(value: object, path: string, isTime: boolean): unknown {
    const item = (each: unknown, index: number): unknown => this.#copy(each, `${path}[${index}]`, isTime);
    if (Array.isArray(value)) {
      if (/\D/.test(Object.keys(value).at(-1) ?? ''))
        throw incomparable(path, 'is an array with named fields');
      return value.map(item);
    }
    if (types.isSet(value)) return new Set([...value].map(item));
    if (types.isMap(value))
      return new Map(
        [...value].map(([key, each], index) => [this.#copy(key, path, false), item(each, index)]),
      );
    if (types.isUint8Array(value)) return Buffer.isBuffer(value) ? Buffer.from(value) : value.slice();
    if (types.isDate(value)) return new Date(this.#copy(value.getTime(), path, isTime) as number);
    const prototype: object | null = Object.getPrototypeOf(value);
    if (prototype !== null && !isObjectLiteral(value))
      throw incomparable(path, `is an instance of ${classNameOf(prototype) ?? 'a class'}`);
    if (hasSymbolKey(value)) throw incomparable(path, 'has a symbol as a key');
    const fields = Object.entries(value).map(([name, field]) => {
      this.unusedTimes.delete(name);
      return [name, this.#copy(field, `${path}.${name}`, isTime || this.#times?.has(name) === true)];
    });
    return Object.fromEntries(fields);
  }
}

function hasSymbolKey(value: object): boolean {
  return Object.getOwnPropertySymbols(value).some((key) =>
    Object.prototype.propertyIsEnumerable.call(value, key),
  );
}

function incomparable(path: string, problem: string): UncheckableError {
  return new UncheckableError(
    `${path} ${problem}, so states cannot be compared. Use plain objects, arrays, maps, sets, dates and bytes`,
  );
}
