/**
 * Up to this many objects, a linear search is faster than creating a Map. Most events and snapshots have
 * fewer.
 */
const LIST_LENGTH_MAX = 24;

/** Numbers the objects of a value in insertion order, to detect shared references and cycles. */
export class ObjectNumbers {
  readonly #list: object[] = [];
  #map: Map<object, number> | undefined;

  /** Returns the number of an object, or -1 if it was not added. */
  find(value: object): number {
    return this.#map === undefined ? this.#list.indexOf(value) : (this.#map.get(value) ?? -1);
  }

  add(value: object): void {
    if (this.#map !== undefined) this.#map.set(value, this.#map.size);
    else if (this.#list.push(value) > LIST_LENGTH_MAX)
      this.#map = new Map(this.#list.map((object, number) => [object, number]));
  }
}
