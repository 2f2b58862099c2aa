/** A function that aborts a signal if its deadline has passed. */
type Check = () => void;

const checksBySignal = new WeakMap<AbortSignal, ReadonlySet<Check>>();
let isAnyWrapped = false;

/**
 * Makes a signal call `check` before it reports its state, because code can run after a pause before any timer does. This
 * includes the signals that `AbortSignal.any` derives from it.
 */
export function checkOnRead(signal: AbortSignal, check: Check): void {
  if (!isAnyWrapped) wrapAny();
  addChecks(signal, new Set([check]));
}

function addChecks(signal: AbortSignal, checks: ReadonlySet<Check>): void {
  checksBySignal.set(signal, checks);
  for (const name of ['aborted', 'reason', 'throwIfAborted'])
    Object.defineProperty(signal, name, {
      get() {
        for (const check of checks) check();
        return Reflect.get(AbortSignal.prototype, name, signal);
      },
    });
}

/**
 * A derived signal never reads its sources, and they cannot observe it. So only `AbortSignal.any` can pass the checks on. Signals
 * without a checked source are unaffected.
 */
function wrapAny(): void {
  isAnyWrapped = true;
  const original = AbortSignal.any;
  function any(signals: AbortSignal[]): AbortSignal {
    const isIterable = typeof signals === 'object' && typeof signals?.[Symbol.iterator] === 'function';
    // An iterator can be read only once. The original function rejects invalid arguments.
    const sources = isIterable ? [...signals] : signals;
    const derived = original.call(AbortSignal, sources);
    const checks = sources.flatMap((source) => [...(checksBySignal.get(source) ?? [])]);
    if (checks.length > 0) addChecks(derived, new Set(checks));
    return derived;
  }
  // Unlike an assignment, this does not throw if the program has frozen the class.
  Reflect.set(AbortSignal, 'any', any);
}
