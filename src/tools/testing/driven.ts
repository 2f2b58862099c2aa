import { types } from 'node:util';
import { ActorReference } from '../../actor-system/references/actor-reference.ts';
import { NodeGroup } from '../../cluster/node-group.ts';

/** Runs the host for a call on `target`, and returns a promise with the outcome of that call. */
export type Drive = <Result>(promise: Promise<Result>, target: object) => Promise<Result>;

/**
 * Returns a view of an object that passes the promises of its methods to `drive`. References, clusters and
 * async iterators that the object returns are wrapped in the same way. `extras` adds or replaces members.
 */
export function driven<Target extends object>(target: Target, drive: Drive, extras: object = {}): Target {
  const wrap = (value: unknown): unknown => {
    if (value === target) return view;
    if (types.isPromise(value)) return drive(value.then(wrap), target);
    const hasCalls =
      value instanceof ActorReference || value instanceof NodeGroup || types.isGeneratorObject(value);
    return hasCalls ? driven(value as object, drive) : value;
  };
  const view: Target = new Proxy(target, {
    has: (_, key) => key in extras || key in target,
    get(_, key) {
      // An own function is a spy that the test has installed, or a callback that needs no `this`.
      if (Object.hasOwn(target, key) && typeof Reflect.get(target, key) === 'function')
        return Reflect.get(target, key);
      if (Object.hasOwn(extras, key)) return Reflect.get(extras, key);
      const member: unknown = Reflect.get(target, key);
      if (typeof member !== 'function') return wrap(member);
      if (key === 'constructor') return member;
      const method = member as (...values: unknown[]) => unknown;
      return (...values: unknown[]) => wrap(method.apply(target, values));
    },
  });
  return view;
}
