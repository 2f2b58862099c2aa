/** Numbers values from 0 in order of first use, so that a state can refer to each value by a small integer. */
export class Interned<Value> {
  readonly #numbers = new Map<string, number>();
  readonly #values: Value[] = [];

  get size(): number {
    return this.#values.length;
  }

  /** Returns the number of the value that `key` identifies. Calls `create` only if the key is new. */
  numberOf(key: string, create: (number: number) => Value): number {
    const known = this.#numbers.get(key);
    if (known !== undefined) return known;
    const number = this.size;
    this.#values.push(create(number));
    this.#numbers.set(key, number);
    return number;
  }

  at(number: number): Value {
    return this.#values[number]!;
  }
}
