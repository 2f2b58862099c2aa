/* The syntax of attribute conditions on the command line and in the console. The page imports this file too. */

export const CONDITION_SYNTAX =
  'name=value with each name once, such as customer=c-7, items=3, paid=true or zip="10115"';

/** Parses conditions of the form `name=value`. Returns undefined if one is invalid. */
export function attributesIn(
  conditions: readonly string[],
): Record<string, string | number | boolean> | undefined {
  const attributes = new Map<string, string | number | boolean>();
  for (const condition of conditions) {
    const [, name, text = ''] = /^([^=]+)=(.+)$/s.exec(condition) ?? [];
    const value = valueIn(text);
    if (name === undefined || value === undefined || attributes.has(name)) return undefined;
    attributes.set(name, value);
  }
  return Object.fromEntries(attributes);
}

/** Only the text that JavaScript prints for a number is one, so that `007` and ids of 20 digits stay strings. */
function valueIn(text: string): string | number | boolean | undefined {
  if (text === 'true' || text === 'false') return text === 'true';
  if (Number.isFinite(Number(text)) && String(Number(text)) === text) return Number(text);
  if (!text.startsWith('"')) return text;
  try {
    return JSON.parse(text) as string;
  } catch {
    return undefined;
  }
}

/** Returns a hint for a search without results, if one of its values may have been meant as a string. */
export function quotingHint(attributes: Readonly<Record<string, unknown>> = {}): string | undefined {
  const [name, value] = Object.entries(attributes).find(([, given]) => typeof given !== 'string') ?? [];
  return (
    name && `${name} was compared with the ${typeof value} ${value}. For a string, write ${name}="${value}"`
  );
}
