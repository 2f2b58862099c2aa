import { isSynodError, SynodError } from '../../../../actors/support/errors.ts';
import { classNameOf, isPrototypeOfBuiltIn } from '../../../../actors/support/realms.ts';

const BUILT_IN_ERRORS = {
  Error,
  TypeError,
  RangeError,
  SyntaxError,
  ReferenceError,
  EvalError,
  URIError,
  AggregateError,
};

/** The properties that are saved even if they are inherited or not enumerable. */
export const STANDARD_KEYS = ['stack', 'message', 'name', 'cause', 'errors', 'code'] as const;

/** Describes how to encode an error. */
interface ErrorParts {
  /** The name of the class that the error has after unpacking. */
  readonly className: string;
  /** Whether the error is an instance of a subclass, which is lost in packing. */
  readonly isSubclass: boolean;
  /** The keys to restore as non-enumerable own properties. */
  readonly hiddenKeys: readonly string[];
}

export function partsOfError(error: Error): ErrorParts {
  const prototype: object | null = Object.getPrototypeOf(error);
  const base = error instanceof DOMException ? DOMException : nearestBuiltIn(prototype);
  const isSubclass = !isPrototypeOfBuiltIn(prototype, base);
  const hiddenKeys = STANDARD_KEYS.filter((key) => {
    if (Object.hasOwn(error, key)) return !Object.prototype.propertyIsEnumerable.call(error, key);
    if (key === 'code') return base !== DOMException && hasCode(error);
    if (key !== 'name' && key !== 'message') return key in error;
    // The DOMException constructor restores both `name` and `message`.
    return base !== DOMException && error[key] !== base.prototype[key];
  });
  // Losing the subclass of a SynodError is not reported: `code` identifies the error, and users cannot
  // register codecs for internal classes.
  if (isSubclass && isSynodError(error)) return { className: 'SynodError', isSubclass: false, hiddenKeys };
  return { className: base.name, isSubclass, hiddenKeys };
}

/** Classes often compute `code` in a getter, which may throw. */
function hasCode(error: Error): boolean {
  try {
    return ['string', 'number'].includes(typeof Reflect.get(error, 'code'));
  } catch {
    return false;
  }
}

function nearestBuiltIn(start: object | null): { readonly name: string; readonly prototype: Error } {
  for (let prototype = start; prototype !== null; prototype = Object.getPrototypeOf(prototype)) {
    const name = classNameOf(prototype) ?? '';
    if (!Object.hasOwn(BUILT_IN_ERRORS, name)) continue;
    const builtIn = BUILT_IN_ERRORS[name as keyof typeof BUILT_IN_ERRORS];
    if (isPrototypeOfBuiltIn(prototype, builtIn)) return builtIn;
  }
  return Error;
}

/**
 * Creates an error with no own properties, so that it ends up with exactly the saved properties in their
 * original order.
 */
export function createBlankError(className: string): Error {
  const error = construct(className);
  for (const key of Object.getOwnPropertyNames(error)) Reflect.deleteProperty(error, key);
  return error;
}

function construct(className: string): Error {
  if (className === 'SynodError') return new SynodError('SYNOD_', '');
  if (className === 'AggregateError') return new AggregateError([]);
  return new BUILT_IN_ERRORS[className as Exclude<keyof typeof BUILT_IN_ERRORS, 'AggregateError'>]();
}
