/* Checks of JSON text for what `JSON.parse` hides. They take linear time, because the text is not trusted. */

const TOKEN_LENGTH_MAX = 40;

/** Calls `visit` with each match of a pattern outside the strings of JSON, until it returns true. Returns that match. */
function findOutsideStrings(
  json: string,
  pattern: RegExp,
  visit: (token: string) => boolean,
): string | undefined {
  // A pattern for a whole string would overflow the stack of the regular expression engine.
  const tokens = new RegExp(`\\\\.|"|${pattern.source}`, 'g');
  let isInString = false;
  for (const [token] of json.matchAll(tokens))
    if (token === '"') isInString = !isInString;
    else if (!isInString && visit(token)) return token;
  return undefined;
}

/** Returns whether JSON text has more than `countMax` objects and arrays. */
export function hasMoreContainers(json: string, countMax: number): boolean {
  let count = 0;
  return json.length > countMax && findOutsideStrings(json, /[[{]/, () => ++count > countMax) !== undefined;
}

/** Returns whether JSON text nests its objects and arrays more than `depthMax` levels deep. */
export function isDeeperThan(json: string, depthMax: number): boolean {
  let depth = 0;
  const isTooDeep = (bracket: string): boolean => {
    depth += '[{'.includes(bracket) ? 1 : -1;
    return depth > depthMax;
  };
  return findOutsideStrings(json, /[[\]{}]/, isTooDeep) !== undefined;
}

/**
 * Returns a message if `JSON.parse` would round an integer in JSON text to another.
 * @param hasTags Whether the reader of the JSON accepts `$bigint`.
 */
export function roundingProblemIn(json: string, hasTags: boolean): string | undefined {
  const token = /\d{16}|\d[eE]/.test(json)
    ? findOutsideStrings(json, /-?\d[\d.eE+-]*/, isRounded)
    : undefined;
  if (token === undefined) return undefined;
  const shown = token.length > TOKEN_LENGTH_MAX ? `${token.slice(0, TOKEN_LENGTH_MAX)}…` : token;
  const remedy = `Write it as a string${hasTags ? ', or as {"$bigint": "DIGITS"}' : ''}`;
  return `JavaScript would round the integer ${shown} to ${Number(token)}. ${remedy}`;
}

function isRounded(token: string): boolean {
  const magnitude = Math.abs(Number(token));
  if (Number.isNaN(magnitude) || magnitude <= Number.MAX_SAFE_INTEGER) return false;
  if (magnitude === Number.POSITIVE_INFINITY) return true;
  const digits = significantDigits(token);
  // This is how every program writes that floating-point number, such as 1e23, and how JavaScript prints it again.
  if (digits === significantDigits(String(magnitude))) return false;
  const exact = String(BigInt(magnitude));
  const isInteger = digits.length <= exact.length;
  return isInteger && digits !== significantDigits(exact);
}

function significantDigits(number: string): string {
  return /[1-9](\d*[1-9])?/.exec(number.replace(/e.*|\./gi, ''))![0];
}
