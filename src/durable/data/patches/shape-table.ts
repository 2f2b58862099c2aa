import { NULL_PROTOTYPE_OBJECT, OBJECT, type Token } from '../codec/tags.ts';
import { areSameKeys } from '../codec/token-writer.ts';

/** A change of the table's size renumbers all objects, so the table shrinks only if it has more slots than this. */
const SLOTS_KEPT = { base: 16, perShape: 2 };

export class TableShape {
  readonly keys: readonly string[];
  /** 0 until {@link ShapeTable.settle} has assigned it. */
  number = 0;
  isUsed = false;
  isDropped = false;
  /** Set for the shapes of Synod's own objects, whose use is not tracked. */
  isPermanent = false;
  /** The shape that followed this one last time, and probably does so again. */
  successor: TableShape | undefined;

  constructor(keys: readonly string[]) {
    this.keys = keys;
  }
}

/**
 * Gives the shapes of an actor's snapshots numbers that last from macrostep to macrostep. If shapes were
 * numbered by their first use, a new one would change the bytes of every later object.
 */
export class ShapeTable {
  /** The shape with the number `n` has the index `n - 1`. */
  readonly #slots: (TableShape | undefined)[] = [];
  readonly #byName = new Map<string, TableShape>();
  #last: TableShape | undefined;

  /** @param stored The objects that {@link tokens} has described, unpacked from a stored snapshot. */
  constructor(stored: readonly object[] = []) {
    for (const object of stored) {
      const shape = Object.getPrototypeOf(object) === null ? undefined : this.#add(Object.keys(object));
      this.#slots.push(shape?.number === 0 ? shape : undefined);
      if (shape?.number === 0) shape.number = this.#slots.length;
    }
  }

  get size(): number {
    return this.#slots.length;
  }

  /** Returns the shape with these keys, and keeps it in the table for this snapshot. */
  use(keys: readonly string[]): TableShape {
    const last = this.#last;
    let shape = last?.successor;
    if (shape === undefined || shape.isDropped || !areSameKeys(shape.keys, keys)) {
      shape = this.#add(keys);
      if (last !== undefined) last.successor = shape;
    }
    shape.isUsed = true;
    this.#last = shape;
    return shape;
  }

  /** Ends a snapshot. Drops the shapes that it does not use, and gives their numbers to the new ones. */
  settle(): void {
    const slots = this.#slots;
    for (const [name, shape] of this.#byName) {
      if (shape.isUsed || shape.isPermanent) continue;
      this.#byName.delete(name);
      if (shape.number > 0) slots[shape.number - 1] = undefined;
      shape.isDropped = true;
      shape.successor = undefined;
    }
    let free = 0;
    for (const shape of this.#byName.values()) {
      shape.isUsed = false;
      if (shape.number > 0) continue;
      while (slots[free] !== undefined) free += 1;
      slots[free] = shape;
      shape.number = free + 1;
    }
    if (slots.length > SLOTS_KEPT.base + SLOTS_KEPT.perShape * this.#byName.size)
      while (slots.length > 0 && !slots.at(-1)) slots.pop();
  }

  /** Describes one object for each slot, because the format defines a shape only as part of an object. That of a free slot has no prototype. */
  tokens(): Token[] {
    const tokens: Token[] = [];
    for (const [index, shape] of this.#slots.entries()) {
      const keys = shape?.keys ?? [];
      tokens.push(shape === undefined ? NULL_PROTOTYPE_OBJECT : OBJECT, index + 1, keys.length);
      for (const key of keys) tokens.push(key);
      for (const _ of keys) tokens.push(null);
    }
    return tokens;
  }

  #add(keys: readonly string[]): TableShape {
    const name = JSON.stringify(keys);
    const shape = this.#byName.get(name) ?? new TableShape(keys);
    this.#byName.set(name, shape);
    return shape;
  }
}
