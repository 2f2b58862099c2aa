/** Collects the process warnings instead of printing them, until it is disposed of. */
export function catchWarnings(): Error[] & Disposable {
  const warnings: Error[] = [];
  const { emitWarning } = process;
  process.emitWarning = (warning) => void warnings.push(warning as Error);
  return Object.defineProperty(warnings, Symbol.dispose, {
    value: () => {
      process.emitWarning = emitWarning;
    },
  }) as Error[] & Disposable;
}
