/** All copies of this module share the symbol, because one copy may load after another has wrapped the global functions. */
const ORIGINAL = Symbol.for('synod.original');

/** Notes which global function a wrapper of `ambient.ts` stands for. */
export function noteOriginal(wrapper: object, original: object): void {
  Object.defineProperty(wrapper, ORIGINAL, { value: original });
}

/** Returns the function that a wrapper stands for, or any other function itself. */
export function unwrapped<Value extends object>(value: Value): Value {
  return Object.hasOwn(value, ORIGINAL) ? (Reflect.get(value, ORIGINAL) as Value) : value;
}
