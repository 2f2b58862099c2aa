/** Creates a plain object from the values of its keys, in order. */
type ObjectFactory = (values: readonly unknown[]) => object;

/** Bounds the memory for data with arbitrary keys. */
const SHAPES_MAX = 512;
/** Compiling a factory costs about as much as creating this many objects without one. */
const FACTORY_USES = 100;

/** The shapes that this thread has read recently, by the bytes that define them. */
const recent = new Map<string, Shape>();

export function recentShape(definition: string): Shape | undefined {
  return recent.get(definition);
}

/** A list of keys. Values with the same keys share one shape, so that the keys are decoded only once. */
export class Shape {
  readonly keys: readonly string[];
  #usesUntilFactory = Number.POSITIVE_INFINITY;
  #factory: ObjectFactory | undefined;

  /** @param definition The key for {@link recentShape}, or undefined if the shape is not worth keeping. */
  constructor(keys: readonly string[], definition: string | undefined) {
    this.keys = keys;
    if (definition === undefined) return;
    if (recent.size >= SHAPES_MAX) recent.clear();
    recent.set(definition, this);
    this.#usesUntilFactory = FACTORY_USES;
  }

  /**
   * Creates a plain object whose first `count` keys have these values. The caller must set the other keys.
   * Overwrites the rest of `values`.
   */
  create(values: unknown[], count: number): object {
    const { keys } = this;
    if (this.#factory !== undefined) {
      for (let index = count; index < keys.length; index++) values[index] = undefined;
      return this.#factory(values);
    }
    if (--this.#usesUntilFactory === 0) this.#factory = compile(keys);
    const target = {};
    for (let index = 0; index < count; index++) setField(target, keys[index]!, values[index]);
    return target;
  }
}

export function setField(target: object, key: string, value: unknown): void {
  if (key === '__proto__') defineField(target, key, value, true);
  else (target as Record<string, unknown>)[key] = value;
}

/** Unlike an assignment, this does not run inherited setters, such as that of `__proto__`. */
export function defineField(target: object, key: string, value: unknown, enumerable: boolean): void {
  Object.defineProperty(target, key, { value, enumerable, writable: true, configurable: true });
}

/** V8 creates an object literal several times faster than it adds properties with computed keys. */
function compile(keys: readonly string[]): ObjectFactory | undefined {
  // In a literal, this key would set the prototype.
  if (keys.includes('__proto__')) return undefined;
  // JSON is a subset of JavaScript, so a key cannot become anything but a string literal.
  const fields = keys.map((key, index) => `${JSON.stringify(key)}: values[${index}]`);
  try {
    return new Function('values', `return { ${fields.join(', ')} };`) as ObjectFactory;
  } catch {
    // The process runs with --disallow-code-generation-from-strings.
    return undefined;
  }
}
