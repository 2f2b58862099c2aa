import { Buffer } from 'node:buffer';
import { ARRAY, isTag, OBJECT, REFERENCE } from '../codec/tags.ts';
import { TokenSink } from '../codec/token-writer.ts';
import { type Item, Shadow } from './shadow.ts';
import type { ShapeTable, TableShape } from './shape-table.ts';

/**
 * The first property of a snapshot that can be patched. Its objects define all shapes but that of the snapshot itself.
 * Readers of a whole snapshot ignore the property.
 */
export const SHAPES = 'shapes';

/** A shadow is encoded again if any part of it changes, so it holds at most this many tokens, or a few kB of text. */
const WEIGHT_MAX = 256;
/** Text adds weight, so that a long string stays an item of its own, and is not encoded again with its neighbours. */
const CHARACTERS_PER_TOKEN = 16;

/**
 * Collects the tokens of an actor's successive snapshots, which must be plain objects, without encoding them. A small
 * object becomes one item, which is the same in each snapshot for as long as the object does not change.
 */
export class TokenRecorder extends TokenSink {
  readonly #table: ShapeTable;
  readonly #shadows = new WeakMap<object, Shadow>();
  #snapshot = 1;
  #objects = 0;
  #items: Item[] = [];
  /** The previous items, and the position at which the next object probably is. That is faster than a lookup. */
  #previous: readonly Item[] = [];
  #expected = 0;
  #rootKeys: readonly string[] | undefined;
  /** The positions of the object numbers, which depend on the size of the table. */
  #references: number[] = [];
  /** The last object, and the containers whose children are being added, each with the position of its tag. */
  #last: { readonly shadow: Shadow; readonly start: number } | undefined;
  readonly #open: { readonly shadow: Shadow; readonly start: number }[] = [];

  constructor(table: ShapeTable) {
    super();
    this.#table = table;
  }

  /** Ends a snapshot, and returns its items, with the table of shapes as the first property. */
  finish(): Item[] {
    const table = this.#table;
    const items = this.#items;
    table.settle();
    for (const position of this.#references) items[position] = (items[position] as number) + 1 + table.size;
    const keys = [SHAPES, ...this.#rootKeys!];
    const head: Item[] = [OBJECT, 0, keys.length, ...keys, ARRAY, table.size];
    this.#snapshot += 1;
    this.#objects = 0;
    this.#items = [];
    this.#references = [];
    this.#rootKeys = undefined;
    this.#previous = items;
    return head.concat(table.tokens(), items);
  }

  addKnown(value: object): boolean {
    const expected = this.#previous[this.#expected];
    const shadow =
      expected instanceof Shadow && expected.source === value ? expected : this.#shadows.get(value);
    if (shadow === undefined) return false;
    if (shadow.snapshot === this.#snapshot) {
      this.#references.push(this.#items.push(REFERENCE, shadow.number) - 1);
      return true;
    }
    if (!shadow.isUnchanged(this.#snapshot)) return false;
    this.#objects = shadow.keep(this.#snapshot, this.#objects);
    this.#expected = shadow.position + 1;
    shadow.position = this.#items.push(shadow) - 1;
    return true;
  }

  addObject(tag: number, value: object): void {
    let shadow = this.#shadows.get(value);
    if (shadow === undefined || shadow.items !== undefined) {
      // The previous snapshot still needs the items.
      if (shadow !== undefined) shadow.source = undefined;
      shadow = new Shadow(value);
      this.#shadows.set(value, shadow);
    }
    shadow.snapshot = this.#snapshot;
    shadow.number = this.#objects++;
    this.#last = { shadow, start: this.#items.push(tag) - 1 };
  }

  override enter(): void {
    this.#open.push(this.#last!);
  }

  override leave(): void {
    const { shadow, start } = this.#open.pop()!;
    const items = this.#items;
    if (this.#open.length === 0 || (items[start] !== OBJECT && items[start] !== ARRAY)) return;
    let weight = 2;
    for (let index = start + 2; index < items.length; index++) {
      const item = items[index];
      weight += item instanceof Shadow ? item.weight : 1;
      if (typeof item === 'string') weight += Math.floor(item.length / CHARACTERS_PER_TOKEN);
      if ((weight > WEIGHT_MAX && shadow.trust === 'none') || isTag(item)) return;
    }
    if (items[start] === OBJECT) shadow.shape = items[start + 1] as TableShape;
    shadow.weight = weight;
    shadow.objects = this.#objects - shadow.number;
    shadow.position = start;
    shadow.items = items.splice(start, items.length - start, shadow);
  }

  addShape(keys: readonly string[]): void {
    if (this.#rootKeys !== undefined) {
      this.#items.push(this.#table.use(keys));
      return;
    }
    // The head replaces the tag and the shape of the snapshot.
    this.#rootKeys = keys;
    this.#items.pop();
  }

  addTag(tag: number): void {
    this.#items.push(tag);
  }

  addCount(count: number): void {
    this.#items.push(count);
  }

  addConstant(value: boolean | null | undefined): void {
    this.#items.push(value);
  }

  addString(text: string): void {
    this.#items.push(text);
  }

  addNumeric(number: number | bigint): void {
    this.#items.push(number);
  }

  addBinary(bytes: Uint8Array): void {
    // The machine may change the bytes in place. A slice of the shared pool would keep that pool in memory.
    const copy = Buffer.allocUnsafeSlow(bytes.length);
    copy.set(bytes);
    this.#items.push(copy);
  }
}
