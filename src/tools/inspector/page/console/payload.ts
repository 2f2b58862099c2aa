const EXPECTED = 'The payload must be a JSON object, such as {"amount": 12}.';
const STRINGS_AND_NUMBERS = /"(?:[^"\\]|\\.)*"|-?\d[\d.eE+-]*/g;

/**
 * Parses the payload of an event.
 * @throws Error if the actor would not receive the payload as it is written.
 */
export function payloadOf(text: string): object {
  if (!/^\s*(\{|$)/.test(text)) throw new Error(EXPECTED);
  let payload: object;
  try {
    payload = JSON.parse(text.trim() || '{}');
  } catch (cause) {
    throw new Error(`${EXPECTED} ${(cause as Error).message}`, { cause });
  }
  if (Object.hasOwn(payload, 'type'))
    throw new Error('The payload must not contain "type". Enter the event type in its own field.');
  for (const [token] of text.matchAll(STRINGS_AND_NUMBERS))
    if (!token.startsWith('"') && significantDigits(token) !== significantDigits(`${Number(token)}`))
      throw new Error(
        `The number ${token} would be rounded to ${Number(token)}. Use a string, or {"$bigint": "…"} for an integer.`,
      );
  return payload;
}

function significantDigits(number: string): string {
  return number.replace(/e.*|\D/gi, '').replace(/^0+|0+$/g, '');
}
