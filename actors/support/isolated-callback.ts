import { types } from 'node:util';
import { asWarning, CallbackFailedError, type Warning } from './errors.ts';
import { emitWarning } from './inert.ts';

/**
 * Wraps a user callback so that its failures do not affect the caller. An exception or rejection becomes a
 * process warning (`process.on('warning')`). Consecutive identical failures are reported once.
 */
export function isolatedCallback<Args extends readonly unknown[]>(
  name: string,
  callback: (...args: Args) => unknown,
): (...args: Args) => void {
  let last: string | undefined;
  const report = (cause: unknown) => {
    if (String(cause) === last) return;
    last = String(cause);
    emitWarning(new CallbackFailedError(name, cause));
  };
  return (...args) => {
    try {
      const result = callback(...args);
      if (types.isPromise(result)) result.catch(report);
    } catch (error) {
      report(error);
    }
  };
}

/** Wraps the option `onWarning` like {@link isolatedCallback}. Without it, warnings become process warnings. */
export function warningCallback(
  onWarning: (warning: Warning) => void = emitWarning,
): (warning: Error) => void {
  return isolatedCallback('onWarning', (warning: Error) => onWarning(asWarning(warning)));
}
