/** The names that `node:assert`, Chai and Vitest, and Sinon give to their errors. */
const NAMES: readonly unknown[] = ['AssertionError', 'AssertError'];

/** Returns the failed assertion that a thrown value is or wraps, if there is one. */
export function assertionIn(thrown: unknown): unknown {
  const errors = new Set([thrown]);
  for (const error of errors) {
    if (typeof error !== 'object' || error === null) continue;
    const { name, cause, errors: parts } = error as Partial<AggregateError>;
    // The errors of Jest have no name of their own.
    if (NAMES.includes(name) || 'matcherResult' in error) return error;
    for (const part of [cause, ...(Array.isArray(parts) ? parts : [])]) errors.add(part);
  }
  return undefined;
}
