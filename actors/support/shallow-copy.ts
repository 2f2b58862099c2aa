import { isObject, isObjectLiteral } from './realms.ts';

/**
 * Copies options that are read only after a module has loaded, because the caller may reuse the object for
 * its next call. Other values are returned unchanged, for the check of the options to judge.
 */
export function shallowCopyOf<Options>(options: Options): Options {
  return isObject(options) && isObjectLiteral(options) ? { ...options } : options;
}
