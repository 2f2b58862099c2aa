import { inspect } from 'node:util';
import { BadServiceCallError, nameOfService } from '../../logic/services.ts';
import { checkNotInBody } from '../../logic/steps/scope.ts';

type Call = (path: readonly string[], values: unknown[]) => Promise<unknown>;

const proxies = new WeakSet<object>();
const INVOKERS: readonly unknown[] = ['apply', 'bind', 'call'];

/**
 * Stands for a service, or for any part of one. The calling thread looks the path up only when it is called, because a
 * service may create its members on demand, as database clients do.
 * @param dataPaths See `CallerChannel`.
 */
export function serviceProxy(path: readonly string[], call: Call, dataPaths?: ReadonlySet<string>): object {
  const refuse = (): never => {
    const problem =
      'lives on another thread, so it can only be called. Add a method that reads or writes the property';
    throw new BadServiceCallError(path, problem);
  };
  if (dataPaths?.has(nameOfService(path))) refuse();
  const target = Object.assign(() => {}, { [inspect.custom]: () => `[${nameOfService(path)}]` });
  const proxy = new Proxy(target, {
    get(_, key) {
      if (key === Symbol.toPrimitive) return refuse;
      // `await` and `JSON.stringify` look for these on any value.
      if (typeof key === 'symbol' || key === 'then' || key === 'toJSON') return undefined;
      return serviceProxy([...path, key], call, dataPaths);
    },
    set: refuse,
    apply(_, self, values) {
      // A service may have methods with these names too, but no call of those can have a service as its argument.
      if (INVOKERS.includes(path.at(-1)) && proxies.has(values[0]))
        return Reflect.apply(Function.prototype[path.at(-1) as 'call'], self, values);
      checkNotInBody(nameOfService(path), 'service');
      return call(path, values);
    },
  });
  proxies.add(proxy);
  return proxy;
}
