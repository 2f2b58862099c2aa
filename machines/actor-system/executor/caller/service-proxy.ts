import { inspect } from 'node:util';
import { BadServiceCallError, nameOfService } from '../../api/services.ts';
import { checkNotInBody } from '../../api/steps/scope.ts';

type Call = (path: readonly string[], values: unknown[]) => Promise<unknown>;

/**
 * Stands for a service, or for any part of one. The calling thread looks the path up only when it is called, because a
 * service may create its members on demand, as database clients do.
 */
export function serviceProxy(path: readonly string[], call: Call): object {
  const target = Object.assign(() => {}, { [inspect.custom]: () => `[${nameOfService(path)}]` });
  const refuse = (): never => {
    throw new BadServiceCallError(
      path,
      'lives on another thread, so it can only be called. Add a method that reads or writes the property',
    );
  };
  return new Proxy(target, {
    get(_, key) {
      if (key === Symbol.toPrimitive) return refuse;
      // `await` and `JSON.stringify` look for these on any value.
      if (typeof key === 'symbol' || key === 'then' || key === 'toJSON') return undefined;
      return serviceProxy([...path, key], call);
    },
    set: refuse,
    apply(_, __, values) {
      checkNotInBody(nameOfService(path), 'service');
      return call(path, values);
    },
  });
}
