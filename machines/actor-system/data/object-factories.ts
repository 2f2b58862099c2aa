/** Creates a plain object from the values of its keys, in order. */
export type ObjectFactory = (values: readonly unknown[]) => object;

/** These limits bound the memory and the compile time that data with arbitrary keys can cause. */
const FACTORIES_MAX = 256;
const SOURCE_LENGTH_MAX = 1024;

const factories = new Map<string, ObjectFactory | undefined>();

/**
 * Returns a function with an object literal for these keys. V8 creates a literal several times faster than it
 * adds properties with computed keys. Returns undefined if the caller must add the properties itself.
 */
export function factoryOf(keys: readonly string[]): ObjectFactory | undefined {
  // In a literal, this key would set the prototype.
  if (keys.some((key) => typeof key !== 'string' || key === '__proto__')) return undefined;
  // JSON is a subset of JavaScript, so a key cannot be anything but a string literal.
  const fields = keys.map((key, index) => `${JSON.stringify(key)}:values[${index}]`).join();
  if (fields.length > SOURCE_LENGTH_MAX) return undefined;
  if (!factories.has(fields) && factories.size < FACTORIES_MAX) factories.set(fields, compile(fields));
  return factories.get(fields);
}

function compile(fields: string): ObjectFactory | undefined {
  try {
    return new Function('values', `return {${fields}};`) as ObjectFactory;
  } catch {
    // The process runs with --disallow-code-generation-from-strings.
    return undefined;
  }
}
