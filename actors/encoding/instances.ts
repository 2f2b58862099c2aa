import { classOf, isPrototypeOfBuiltIn } from '../support/realms.ts';

/** Matches the use of a private field, but not the call of a private method. */
const PRIVATE_FIELD = /\.#[\p{ID_Continue}$]+(?![\p{ID_Continue}$(])/u;

/** What the classes of an instance show about its state. */
interface ClassTraits {
  /** Whether a class is built in, or has getters, private fields or inherited data. */
  readonly hidesState: boolean;
  readonly hasMethods: boolean;
}

const traits = new WeakMap<object, ClassTraits>();

/** Returns whether the enumerable fields of an instance hold all its data. */
export function hasOnlyEnumerableFields(instance: object): boolean {
  const { hidesState, hasMethods } = traitsOf(Object.getPrototypeOf(instance));
  if (hidesState) return false;
  const count = Object.keys(instance).length;
  // Methods without fields work on state that is kept elsewhere, as in a WeakMap.
  if (count === 0 && hasMethods) return false;
  return count === Object.getOwnPropertyNames(instance).length;
}

function traitsOf(prototype: object | null): ClassTraits {
  if (prototype === null || isPrototypeOfBuiltIn(prototype, Object))
    return { hidesState: false, hasMethods: false };
  return traits.getOrInsertComputed(prototype, () => {
    const inherited = traitsOf(Object.getPrototypeOf(prototype));
    const members = Reflect.ownKeys(prototype)
      .filter((key) => key !== 'constructor')
      .map((key) => Object.getOwnPropertyDescriptor(prototype, key)!);
    // Reflection shows neither private fields nor internal slots, so only the source of the class reveals them.
    const owner = classOf(prototype);
    const source = owner === undefined ? '' : Function.prototype.toString.call(owner);
    const isOpaque = PRIVATE_FIELD.test(source) || source.endsWith('{ [native code] }');
    return {
      hidesState: inherited.hidesState || isOpaque || members.some(isInheritedData),
      hasMethods: inherited.hasMethods || members.some(({ value }) => typeof value === 'function'),
    };
  });
}

function isInheritedData({ get, value, enumerable }: PropertyDescriptor): boolean {
  return get !== undefined || (enumerable === true && typeof value !== 'function');
}
