/** Identifies a client operation that is waiting for a reply. */
export type Caller = readonly [session: number, operation: number];

/** A map whose keys are callers. It is nested, because building a string key costs more than two lookups. */
export class CallerMap<Value> {
  readonly #sessions = new Map<number, Map<number, Value>>();

  get(caller: Caller): Value | undefined {
    return this.#sessions.get(caller[0])?.get(caller[1]);
  }

  set(caller: Caller, value: Value): void {
    const operations = this.#sessions.get(caller[0]);
    if (operations === undefined) this.#sessions.set(caller[0], new Map().set(caller[1], value));
    else operations.set(caller[1], value);
  }

  delete(caller: Caller): void {
    const operations = this.#sessions.get(caller[0]);
    if (operations?.delete(caller[1]) && operations.size === 0) this.#sessions.delete(caller[0]);
  }

  valuesOf(session: number): Iterable<Value> {
    return this.#sessions.get(session)?.values() ?? [];
  }
}
