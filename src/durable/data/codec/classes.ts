import {
  type BuiltInClass,
  classNameOf,
  classOf,
  isPrototypeOfBuiltIn,
} from '../../../../actors/support/realms.ts';

/** Stands for `Date`, because fake timers replace the global with a subclass of another name. */
export const DATE: BuiltInClass = { name: 'Date', prototype: Date.prototype };

/**
 * Returns whether a prototype belongs to a built-in class itself, and not to a subclass. The `Date` of
 * `@sinonjs/fake-timers` (Sinon, Jest, Vitest) counts as the built-in one.
 */
export function isExactly(prototype: object | null, builtIn: BuiltInClass): boolean {
  if (isPrototypeOfBuiltIn(prototype, builtIn)) return true;
  return builtIn === DATE && Object.hasOwn(classOf(prototype) ?? {}, 'isFake');
}

/** Describes an instance for a data loss message, for example 'an instance of Amount'. */
export function describeInstance(prototype: object | null): string {
  const name = classNameOf(prototype);
  return name === undefined ? 'an object with a custom prototype' : `an instance of ${name}`;
}

/** Returns whether a value is the first argument of a template's tag, whose `raw` is not enumerable. */
export function isTemplate(value: object): value is TemplateStringsArray {
  if (!('raw' in value) || !Array.isArray(value)) return false;
  const raw = Object.getOwnPropertyDescriptor(value, 'raw');
  return raw?.enumerable === false && Array.isArray(raw.value);
}

/** Returns the inherited getters whose value is a string, a number or a boolean, such as the `status` of a response. */
export function dataGettersOf(source: object): string[] {
  const keys: string[] = [];
  for (let owner = Object.getPrototypeOf(source); owner !== null; owner = Object.getPrototypeOf(owner))
    for (const [key, { get }] of Object.entries(Object.getOwnPropertyDescriptors(owner))) {
      try {
        if (['string', 'number', 'boolean'].includes(typeof get?.call(source))) keys.push(key);
      } catch {
        // The getter is lost with the prototype.
      }
    }
  return keys;
}

/** Returns the keys of the hidden primitives that describe a list of rows, such as the `count` of postgres.js. */
export function hiddenScalarKeysOf(rows: readonly unknown[]): string[] {
  const own = Object.getOwnPropertyNames(rows).filter((key) => {
    const { enumerable, value } = Object.getOwnPropertyDescriptor(rows, key)!;
    return (
      !enumerable && key !== 'length' && ['string', 'number', 'bigint', 'boolean'].includes(typeof value)
    );
  });
  return [...new Set([...own, ...dataGettersOf(rows).filter((key) => !Object.hasOwn(rows, key))])];
}
