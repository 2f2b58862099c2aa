import { types } from 'node:util';
import { NodeGroup } from '../../cluster/node-group.ts';
import { QueueReference } from '../queues/queue-reference.ts';
import { ActorReference } from '../references/actor-reference.ts';
import { ScheduleReference } from '../references/schedule-reference.ts';

/** Makes the calls of a test. */
export interface Caller {
  /** Calls a method of `target`. */
  invoke(target: object, name: string, method: (...values: unknown[]) => unknown, values: unknown[]): unknown;
  /** Runs the host for a call on `target`, and returns a promise with the outcome of that call. */
  drive<Result>(promise: Promise<Result>, target: object, name: string): Promise<Result>;
}

/**
 * Returns a view of an object whose methods go through `caller`. References, clusters and async iterators that the
 * object returns are wrapped in the same way. `extras` adds or replaces members.
 */
export function driven<Target extends object>(target: Target, caller: Caller, extras: object = {}): Target {
  const wrap = (value: unknown, name: string): unknown => {
    if (value === target) return view;
    if (types.isPromise(value))
      return caller.drive(
        value.then((result) => wrap(result, name)),
        target,
        name,
      );
    if (name === 'enqueue' && Array.isArray(value))
      return value.map((reference) => driven(reference, caller));
    const hasCalls =
      [ActorReference, QueueReference, ScheduleReference, NodeGroup].some((kind) => value instanceof kind) ||
      types.isGeneratorObject(value);
    return hasCalls ? driven(value as object, caller) : value;
  };
  const view: Target = new Proxy(target, {
    has: (_, key) => key in extras || key in target,
    get(_, key) {
      // An own function is a spy that the test has installed, or a callback that needs no `this`.
      if (Object.hasOwn(target, key) && typeof Reflect.get(target, key) === 'function')
        return Reflect.get(target, key);
      if (Object.hasOwn(extras, key)) return Reflect.get(extras, key);
      const member: unknown = Reflect.get(target, key);
      const name = String(key);
      if (typeof member !== 'function') return wrap(member, name);
      if (key === 'constructor') return member;
      return (...values: unknown[]) => wrap(caller.invoke(target, name, member as never, values), name);
    },
  });
  return view;
}
