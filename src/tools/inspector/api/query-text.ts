/* Writes the arguments of a read as a query string. The page loads this module too. */

export const NUMBERS: readonly string[] = ['limit', 'enteredBefore', 'valueBytesMax'];

export function queryOf(request: object): string {
  const query = new URLSearchParams();
  for (const [name, value] of Object.entries(request)) {
    if (value === undefined) continue;
    if (name === 'matches' || name === 'attributes') query.set(name, JSON.stringify(value));
    else query.set(name, String(NUMBERS.includes(name) ? Number(value) : value));
  }
  return query.toString();
}
