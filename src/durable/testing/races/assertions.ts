/** The names that `node:assert`, Chai and Vitest, Sinon, and the custom matchers of Vitest give to their errors or classes. */
const NAMES: readonly unknown[] = ['AssertionError', 'AssertError', 'JestExtendError'];
/** Vitest throws a plain error for a snapshot. */
const SNAPSHOT = /^Snapshot .*mismatched/s;

/** Returns the failed assertion that a thrown value is or wraps, if there is one. */
export function assertionIn(thrown: unknown): unknown {
  const errors = new Set([thrown]);
  for (const error of errors) {
    if (typeof error !== 'object' || error === null) continue;
    try {
      const { name, message, cause, errors: parts } = error as AggregateError;
      // The errors of Jest have no name of their own.
      if (NAMES.includes(name) || NAMES.includes(error.constructor?.name) || 'matcherResult' in error)
        return error;
      if ('actual' in error && SNAPSHOT.test(message)) return error;
      for (const part of [cause, ...(Array.isArray(parts) ? parts : [])]) errors.add(part);
    } catch {
      // A value whose getters throw is no assertion.
    }
  }
  return undefined;
}
