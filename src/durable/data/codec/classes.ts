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
