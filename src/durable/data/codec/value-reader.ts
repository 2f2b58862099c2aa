import type { TemporalClass } from '../../../../actors/support/temporal.ts';
import { IncompleteSnapshotError } from '../../logic/errors.ts';
import { referenceTo } from '../../logic/remote-actor.ts';
import { restoreBinary } from './binaries.ts';
import type { Codec } from './codecs.ts';
import { createBlankError } from './error-parts.ts';
import { defineField, recentShape, Shape, setField } from './shapes.ts';
import * as tags from './tags.ts';
import { restoreTemporal } from './temporals.ts';
import { TokenReader } from './token-reader.ts';

/**
 * A container whose children are being read. Frames form an explicit stack, so the nesting depth is not
 * limited by the thread's call stack.
 */
interface Frame {
  readonly parent: Frame | undefined;
  readonly tag: number;
  /** The container being filled or, for ENCODED, the codec name. */
  readonly target: unknown;
  readonly keys: readonly string[] | undefined;
  readonly length: number;
  index: number;
  /**
   * Depends on the tag: the key awaiting its value (MAP), the number of non-enumerable keys (errors), or the
   * object number (ENCODED).
   */
  state: unknown;
}

/** Rebuilds a value from the tokens that a ValueWriter produced. */
export class ValueReader {
  /** Whether the value contains a RemoteActor. */
  hasReferences = false;
  readonly #tokens: TokenReader;
  readonly #codecs: ReadonlyMap<string, Codec>;
  readonly #isLenient: boolean;
  readonly #objects: unknown[] = [];
  readonly #shapes: Shape[] = [];
  /** The leading primitives of the object that is being read. */
  readonly #values: unknown[] = [];
  #frame: Frame | undefined;

  constructor(bytes: Uint8Array, codecs: ReadonlyMap<string, Codec>, isLenient: boolean) {
    this.#tokens = new TokenReader(bytes);
    this.#codecs = codecs;
    this.#isLenient = isLenient;
  }

  read(): unknown {
    for (;;) {
      let frame = this.#frame;
      let value = this.#readValue();
      if (this.#frame !== frame) continue;
      // A child is stored only when it is complete, because a codec needs all of its data to create the
      // instance.
      while (frame !== undefined) {
        value = this.#store(frame, value);
        if (++frame.index < frame.length) break;
        frame = frame.parent;
        this.#frame = frame;
      }
      if (frame !== undefined) continue;
      this.#tokens.finish();
      return value;
    }
  }

  /** Stores the next child of a container, and returns the container. */
  #store(frame: Frame, child: unknown): unknown {
    const { tag, target, keys, index } = frame;
    if (tag === tags.ARRAY) (target as unknown[])[index] = child;
    else if (tag === tags.OBJECT) setField(target as object, keys![index]!, child);
    else if (keys !== undefined)
      defineField(target as object, keys[index]!, child, index >= (frame.state as number));
    else if (tag === tags.SET) (target as Set<unknown>).add(child);
    else if (tag === tags.ENCODED) return this.#decode(target as string, child, frame.state as number);
    else if (index % 2 === 0) frame.state = child;
    else (target as Map<unknown, unknown>).set(frame.state, child);
    return target;
  }

  #decode(name: string, encoded: unknown, number: number): unknown {
    const codec = this.#codecs.get(name);
    if (codec === undefined && !this.#isLenient)
      throw new Error(
        `the data was saved with the codec ${JSON.stringify(name)}, which is missing; add it back to the codecs`,
      );
    const value = codec === undefined ? encoded : codec.decode(encoded);
    this.#objects[number] = value;
    return value;
  }

  /** Reads the next value. If it is a non-empty container, pushes a frame for reading its children. */
  #readValue(): unknown {
    const tokens = this.#tokens;
    return tokens.isAtTag ? this.#readTagged(tokens.next() as number) : tokens.next();
  }

  #readTagged(tag: number): unknown {
    switch (tag) {
      case tags.OBJECT:
        return this.#readObject();
      case tags.ARRAY: {
        const length = this.#tokens.next() as number;
        return this.#start(tag, [], undefined, length, 0);
      }
      case tags.NUMBER:
        return this.#tokens.next();
      case tags.NEGATIVE_ZERO:
        return -0;
      case tags.LARGE_BIGINT: {
        const isNegative = this.#tokens.next();
        const magnitude = BigInt(`0x${this.#tokens.next()}`);
        return isNegative ? -magnitude : magnitude;
      }
      case tags.UTF16_STRING:
        return (this.#tokens.next() as Buffer).toString('utf16le');
      case tags.REFERENCE:
        return this.#objects[this.#tokens.next() as number];
      case tags.NULL_PROTOTYPE_OBJECT:
        return this.#startFields(tag, Object.create(null), 0);
      case tags.KEYED_ARRAY:
        return this.#startFields(tag, createSparseArray(this.#tokens.next() as number), 0);
      case tags.MAP:
        return this.#start(tag, new Map(), undefined, this.#tokens.next() as number, 0);
      case tags.SET:
        return this.#start(tag, new Set(), undefined, this.#tokens.next() as number, 0);
      case tags.ERROR:
        return this.#startFields(tag, createBlankError(this.#readString()), this.#tokens.next() as number);
      case tags.DOM_EXCEPTION: {
        const name = this.#readString();
        return this.#startFields(
          tag,
          new DOMException(this.#readString(), name),
          this.#tokens.next() as number,
        );
      }
      case tags.ENCODED:
        return this.#start(tag, this.#readString(), undefined, 1, this.#objects.length);
      default: {
        const leaf = this.#readLeaf(tag);
        this.#objects.push(leaf);
        return leaf;
      }
    }
  }

  /** Reads an object that cannot contain other objects. */
  #readLeaf(tag: number): object {
    switch (tag) {
      case tags.DATE:
        return new Date(this.#readValue() as number);
      case tags.TEMPORAL:
        return restoreTemporal(this.#readString() as TemporalClass, this.#readString());
      case tags.REGEXP:
        return Object.assign(new RegExp(this.#readString(), this.#readString()), {
          lastIndex: this.#readValue(),
        });
      case tags.BOXED:
        return Object(this.#readValue());
      case tags.BINARY:
        return restoreBinary(this.#readString(), this.#tokens.next() as Buffer<ArrayBuffer>);
      case tags.URL_OBJECT:
        return new URL(this.#readString());
      case tags.ACTOR: {
        const [machine, id, ...path] = this.#readStrings();
        this.hasReferences = true;
        return referenceTo(machine!, id!, path);
      }
      case tags.STORED_APART:
        throw new IncompleteSnapshotError();
      default:
        throw new RangeError(
          `the packed data has the unknown tag ${tag}; a later version may have written it`,
        );
    }
  }

  /** Reads a plain object. It needs a frame only from its first child that is not a literal. */
  #readObject(): object {
    const tokens = this.#tokens;
    const values = this.#values;
    const shape = this.#readShape();
    const { keys } = shape;
    let count = 0;
    while (count < keys.length && !tokens.isAtTag) values[count++] = tokens.next();
    const target = shape.create(values, count);
    this.#objects.push(target);
    if (count < keys.length)
      this.#frame = {
        parent: this.#frame,
        tag: tags.OBJECT,
        target,
        keys,
        length: keys.length,
        index: count,
        state: 0,
      };
    return target;
  }

  #readShape(): Shape {
    const number = this.#tokens.next() as number;
    if (number === this.#shapes.length) this.#shapes.push(this.#readDefinition());
    return this.#shapes[number]!;
  }

  #readDefinition(): Shape {
    const definition = this.#tokens.peekStrings();
    const known = definition === undefined ? undefined : recentShape(definition);
    if (known === undefined) return new Shape(this.#readStrings(), definition);
    this.#tokens.skip(definition!.length);
    return known;
  }

  #startFields(tag: number, target: object, hiddenKeys: number): unknown {
    const { keys } = this.#readShape();
    return this.#start(tag, target, keys, keys.length, hiddenKeys);
  }

  #start(tag: number, target: unknown, keys: Frame['keys'], length: number, state: number): unknown {
    this.#objects.push(target);
    if (length > 0) this.#frame = { parent: this.#frame, tag, target, keys, length, index: 0, state };
    return target;
  }

  #readString(): string {
    return this.#readValue() as string;
  }

  #readStrings(): string[] {
    const strings: string[] = [];
    for (let left = this.#tokens.next() as number; left > 0; left--) strings.push(this.#readString());
    return strings;
  }
}

/**
 * Creates a sparse array. `new Array(length)` would allocate every slot, up to 256 MB for a few bytes of
 * input, whereas assigning to a high index allocates none.
 */
function createSparseArray(length: number): unknown[] {
  const array: unknown[] = [];
  if (length === 0) return array;
  array[length - 1] = undefined;
  Reflect.deleteProperty(array, length - 1);
  return array;
}
