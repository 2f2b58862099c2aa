import { types } from 'node:util';
import { hasOnlyEnumerableFields } from '../../../../actors/encoding/instances.ts';
import { type BuiltInClass, isError, isPrototypeOfBuiltIn } from '../../../../actors/support/realms.ts';
import { temporalClassOf } from '../../../../actors/support/temporal.ts';
import { isActor } from '../../../../actors/xstate/actors.ts';
import { addressOfActor } from '../../logic/references.ts';
import { RemoteActor } from '../../logic/remote-actor.ts';
import type { Redactor } from '../../logic/thrown.ts';
import { type Binary, binaryClassOf, bytesOf } from './binaries.ts';
import { DATE, describeInstance, hiddenScalarKeysOf, isExactly, isTemplate } from './classes.ts';
import type { Codec } from './codecs.ts';
import { type DataLoss, type GetterListener, PackError } from './data-loss.ts';
import { partsOfError } from './error-parts.ts';
import * as tags from './tags.ts';
import { temporalBuiltIn, textOfTemporal } from './temporals.ts';
import type { TokenSink } from './token-writer.ts';
import { isChildInError, pathOf, type WalkFrame, wasChildIgnored } from './walk-frame.ts';

/**
 * Guards against getters, `toJSON` methods and codecs that generate objects endlessly. The reader has no
 * depth limit.
 */
const DEPTH_MAX = 100_000;
/**
 * Beyond this depth, each kind of loss is reported only once, because building a path for every loss would
 * take quadratic time.
 */
const FULL_REPORT_DEPTH_MAX = 1000;
/** Limits a chain of `toJSON` methods that each return another instance. */
const TO_JSON_CALLS_MAX = 32;
const NO_KEYS: readonly string[] = [];

/**
 * Converts a value to tokens. Each property is read only once, so a getter cannot make the tokens
 * inconsistent.
 */
export class ValueWriter {
  readonly #codecs: ReadonlyMap<string, Codec>;
  readonly #onLoss: ((loss: DataLoss) => void) | undefined;
  readonly #onGetter: GetterListener | undefined;
  readonly #redactor: Redactor | undefined;
  readonly #tokens: TokenSink;
  #frame: WalkFrame | undefined;
  /**
   * The instances whose codec output is currently being written. The reader cannot resolve a reference to
   * such an instance until it has decoded it.
   */
  #encoding: Set<object> | undefined;
  /** Caches `toJSON` results, so that a cycle through `toJSON` methods terminates. */
  #jsonResults: Map<object, unknown> | undefined;
  #deepLosses: Set<string> | undefined;
  #isReporting = false;

  constructor(
    tokens: TokenSink,
    codecs: ReadonlyMap<string, Codec>,
    onLoss: ((loss: DataLoss) => void) | undefined,
    onGetter?: GetterListener,
    redactor?: Redactor,
  ) {
    this.#onGetter = onGetter;
    this.#redactor = redactor;
    this.#tokens = tokens;
    this.#codecs = codecs;
    this.#onLoss = onLoss;
  }

  write(value: unknown): void {
    try {
      this.#writeValue(value);
      while (this.#frame !== undefined) this.#continue(this.#frame);
    } catch (cause) {
      if (this.#isReporting) throw cause;
      throw new PackError(pathOf(this.#frame), messageOf(cause), cause);
    }
  }

  /** Writes the remaining children of a container, and pauses at a child that is itself a container. */
  #continue(frame: WalkFrame): void {
    const { keys, length } = frame;
    const source = frame.source as Readonly<Record<string | number, unknown>>;
    while (++frame.index < length) {
      this.#writeValue(keys === undefined ? source[frame.index] : source[keys[frame.index]!]);
      if (this.#frame !== frame) return;
    }
    if (frame.kind === 'encoded') this.#encoding!.delete(source[1] as object);
    this.#frame = frame.parent;
    this.#tokens.leave();
  }

  #enter(
    kind: WalkFrame['kind'],
    source: object,
    keys: readonly string[] | undefined,
    length: number,
    isInstance = false,
  ): void {
    this.#tokens.enter();
    if (length === 0) {
      this.#tokens.leave();
      return;
    }
    const parent = this.#frame;
    const depth = parent === undefined ? 1 : parent.depth + 1;
    if (depth > DEPTH_MAX) throw new RangeError(`it is nested more than ${DEPTH_MAX} levels deep`);
    const owner = kind === 'error' ? kind : (parent?.owner ?? (isInstance ? 'instance' : undefined));
    this.#frame = {
      parent,
      depth,
      kind,
      source,
      keys,
      length,
      isInError: isChildInError(parent),
      owner,
      index: -1,
    };
  }

  #writeValue(value: unknown): void {
    if (typeof value === 'string') this.#tokens.addString(this.#redacted(value));
    else if (typeof value === 'number') this.#tokens.addNumber(value);
    else if (typeof value === 'object' && value !== null) this.#writeObject(value, 0);
    else if (typeof value === 'bigint') this.#tokens.addBigInt(value);
    else if (typeof value === 'function') this.#drop(value, 'a function');
    else if (typeof value === 'symbol') this.#drop(value, 'a symbol', wasChildIgnored(this.#frame));
    else this.#tokens.addConstant(value as boolean | null | undefined);
  }

  /** Spares `name` and `code`, by which programs recognize an error. */
  #redacted(text: string): string {
    if (this.#redactor === undefined) return text;
    const key = this.#frame?.keys?.[this.#frame.index];
    return key === 'name' || key === 'code' ? text : this.#redactor(text);
  }

  #writeObject(value: object, toJsonCalls: number): void {
    if (this.#encoding?.has(value) === true) {
      this.#drop(value, 'a circular reference to a value that has a codec');
      return;
    }
    if (this.#tokens.addKnown(value)) return;
    const prototype: object | null = Object.getPrototypeOf(value);
    if (Array.isArray(value)) {
      if (!isPrototypeOfBuiltIn(prototype, Array)) this.#writeInstance(value, prototype, toJsonCalls);
      else if (!(isTemplate(value) && this.#tryCodecs(value))) this.#writeArray(value);
    } else if (prototype === null) this.#writeFields(tags.NULL_PROTOTYPE_OBJECT, value);
    else if (isPrototypeOfBuiltIn(prototype, Object)) this.#writeFields(tags.OBJECT, value);
    else this.#writeInstance(value, prototype, toJsonCalls);
  }

  #writeFields(tag: number, value: object, isInstance = false): void {
    const keys = Object.keys(value);
    this.#reportSymbolKeys(value);
    this.#reportGetters(value, keys);
    this.#tokens.addObject(tag, value);
    this.#tokens.addShape(keys);
    this.#enter('object', value, keys, keys.length, isInstance);
  }

  #writeArray(array: readonly unknown[], isInstance = false): void {
    const hiddenKeys = isInstance ? hiddenScalarKeysOf(array) : NO_KEYS;
    this.#reportSymbolKeys(array);
    // Unlike Object.keys, this finds holes and named properties without creating a string for each index.
    const values = Object.values(array);
    const { length } = array;
    if (values.length === length && hiddenKeys.length === 0 && !hasHoles(array)) {
      this.#tokens.addObject(tags.ARRAY, array);
      this.#tokens.addCount(length);
      this.#enter('list', values, undefined, length, isInstance);
      return;
    }
    const keys = Object.keys(array).concat(hiddenKeys);
    this.#reportGetters(array, keys);
    this.#tokens.addObject(tags.KEYED_ARRAY, array);
    this.#tokens.addCount(length);
    this.#tokens.addShape(keys);
    this.#enter('keyedArray', array, keys, keys.length, isInstance);
  }

  /** Returns whether a codec has accepted the value. */
  #tryCodecs(value: object): boolean {
    for (const [name, codec] of this.#codecs) {
      if (!codec.test(value)) continue;
      this.#writeEncoded(value, name, codec.encode(value));
      return true;
    }
    return false;
  }

  #writeInstance(value: object, prototype: object | null, toJsonCalls: number): void {
    if (this.#tryCodecs(value)) return;
    if (value instanceof RemoteActor) this.#writeActor(value, value);
    else if (isError(value)) this.#writeError(value, prototype);
    else if (isActor(value)) this.#writeActor(value, addressOfActor(value));
    else {
      const builtIn = builtInClassOf(value);
      if (builtIn !== undefined && isExactly(prototype, builtIn)) this.#writeBuiltIn(value, builtIn);
      else this.#writeUnknown(value, describeInstance(prototype), builtIn, toJsonCalls);
    }
  }

  #writeEncoded(value: object, name: string, encoded: unknown): void {
    this.#tokens.addObject(tags.ENCODED, value);
    this.#tokens.addString(name);
    this.#encoding ??= new Set();
    this.#encoding.add(value);
    // Only the first element is written. #continue uses the second to identify the completed instance.
    this.#enter('encoded', [encoded, value], undefined, 1);
  }

  #writeActor(value: object, address: RemoteActor | undefined): void {
    if (address === undefined) {
      this.#drop(value, 'an actor that is not part of the actor system');
      return;
    }
    const parts = [address.machine, address.id, ...address.path];
    this.#tokens.addObject(tags.ACTOR, value);
    this.#tokens.addCount(parts.length);
    for (const part of parts) this.#tokens.addString(String(part));
  }

  #writeError(error: Error, prototype: object | null): void {
    const { className, isSubclass, hiddenKeys } = partsOfError(error);
    if (isSubclass)
      this.#report(error, describeInstance(prototype), `an instance of ${className}`, 'errorDetail');
    this.#reportSymbolKeys(error, 'errorDetail');
    if (className === 'DOMException') {
      this.#tokens.addObject(tags.DOM_EXCEPTION, error);
      this.#tokens.addString(String(error.name));
      this.#tokens.addString(this.#redacted(String(error.message)));
    } else {
      this.#tokens.addObject(tags.ERROR, error);
      this.#tokens.addString(className);
    }
    const keys = [...hiddenKeys, ...Object.keys(error)];
    this.#tokens.addCount(hiddenKeys.length);
    this.#tokens.addShape(keys);
    this.#enter('error', error, keys, keys.length);
  }

  /** Writes a class instance that has no codec, with the same conversions as format 4. */
  #writeUnknown(value: object, what: string, builtIn: BuiltInClass | undefined, toJsonCalls: number): void {
    if (isChildInError(this.#frame)) this.#drop(value, what);
    else if (Array.isArray(value)) {
      this.#report(value, what, 'an array', 'methods');
      this.#writeArray(value, true);
    } else if (
      toJsonCalls < TO_JSON_CALLS_MAX &&
      hasCustomToJson(value, builtIn) &&
      this.#toJson(value) !== value
    ) {
      this.#report(value, what, 'the result of its toJSON()', 'methods');
      const json = this.#toJson(value);
      if (typeof json === 'object' && json !== null) this.#writeObject(json, toJsonCalls + 1);
      else this.#writeValue(json);
    } else if (builtIn !== undefined && builtIn !== Map) {
      this.#report(value, what, `an instance of ${builtIn.name}`, 'data');
      this.#writeBuiltIn(value, builtIn);
    } else {
      this.#report(value, what, 'a plain object', hasOnlyEnumerableFields(value) ? 'methods' : 'data');
      this.#writeFields(tags.OBJECT, value, true);
    }
  }

  #toJson(value: { toJSON(): unknown }): unknown {
    this.#jsonResults ??= new Map();
    if (!this.#jsonResults.has(value)) this.#jsonResults.set(value, value.toJSON());
    return this.#jsonResults.get(value);
  }

  #writeBuiltIn(value: object, builtIn: BuiltInClass): void {
    const tokens = this.#tokens;
    const temporal = temporalClassOf(value);
    this.#reportAddedProperties(value, builtIn);
    if (builtIn === DATE) {
      this.#tokens.addObject(tags.DATE, value);
      tokens.addNumber(Date.prototype.getTime.call(value));
    } else if (temporal !== undefined) {
      this.#tokens.addObject(tags.TEMPORAL, value);
      tokens.addString(temporal);
      tokens.addString(textOfTemporal(temporal, value));
    } else if (builtIn === Map) {
      const children: unknown[] = [];
      Map.prototype.forEach.call(value, (child, key) => children.push(key, child));
      this.#tokens.addObject(tags.MAP, value);
      tokens.addCount(children.length);
      this.#enter('map', children, undefined, children.length);
    } else if (builtIn === Set) {
      const children: unknown[] = [...Set.prototype.values.call(value)];
      this.#tokens.addObject(tags.SET, value);
      tokens.addCount(children.length);
      this.#enter('list', children, undefined, children.length);
    } else if (builtIn === RegExp) {
      // The copy is built from internal slots, so its source and flags are valid even if a subclass overrides
      // them.
      const { source, flags } = new RegExp(value as RegExp);
      this.#tokens.addObject(tags.REGEXP, value);
      tokens.addString(source);
      tokens.addString(flags);
      tokens.addNumber(Number((value as RegExp).lastIndex));
    } else if (builtIn === URL) {
      const href = URL.prototype.toString.call(value);
      const text = this.#redacted(href);
      // A redacted URL may be invalid, so it becomes a string.
      if (text === href) this.#tokens.addObject(tags.URL_OBJECT, value);
      tokens.addString(text);
    } else if (types.isBoxedPrimitive(value)) {
      this.#tokens.addObject(tags.BOXED, value);
      this.#writeValue((builtIn.prototype as object).valueOf.call(value));
    } else {
      this.#tokens.addObject(tags.BINARY, value);
      tokens.addString(builtIn.name);
      tokens.addBinary(bytesOf(value as Binary));
    }
  }

  #reportAddedProperties(value: object, builtIn: BuiltInClass): void {
    // Skip typed arrays, where listing keys creates a string per element, and URLs, whose state early Node.js
    // 20 stores under symbols.
    if (this.#onLoss === undefined || types.isTypedArray(value) || builtIn === URL) return;
    const characters = builtIn === String ? (value as { readonly length: number }).length : 0;
    for (const key of Object.keys(value).slice(characters))
      this.#report(key, `a property added to an instance of ${builtIn.name}`, 'undefined', 'data', true, key);
    this.#reportSymbolKeys(value);
  }

  #reportSymbolKeys(value: object, lacks: DataLoss['lacks'] = 'data'): void {
    if (this.#onLoss === undefined) return;
    // Async hooks add keys to every promise.
    for (const key of Object.getOwnPropertySymbols(value))
      if (Object.prototype.propertyIsEnumerable.call(value, key) && !types.isPromise(value))
        this.#report(key, `a property with the key ${String(key)}`, 'undefined', lacks);
  }

  #reportGetters(value: object, keys: readonly string[]): void {
    if (this.#onGetter === undefined) return;
    // An error may lose details, and a codec restores its instance from the values.
    if (this.#frame?.owner === 'error' || (this.#encoding?.size ?? 0) > 0) return;
    // Getters that generate objects endlessly would otherwise take quadratic time to reach `DEPTH_MAX`.
    if ((this.#frame?.depth ?? 0) > FULL_REPORT_DEPTH_MAX) return;
    for (const key of keys) {
      if (Object.getOwnPropertyDescriptor(value, key)?.get === undefined) continue;
      const path = [...pathOf(this.#frame), key];
      this.#isReporting = true;
      this.#onGetter(path);
      this.#isReporting = false;
    }
  }

  #drop(part: unknown, what: string, wasAccepted = true): void {
    // The instances of libraries often have helper functions beside their data.
    const isMethod = typeof part === 'function' && this.#frame?.owner === 'instance';
    this.#report(part, what, 'undefined', isMethod ? 'methods' : 'data', wasAccepted);
    this.#tokens.addConstant(undefined);
  }

  #report(
    part: unknown,
    what: string,
    becomes: string,
    ownLack: DataLoss['lacks'],
    wasAccepted = true,
    key?: string,
  ): void {
    if (this.#onLoss === undefined) return;
    const lacks = this.#frame?.owner === 'error' ? 'errorDetail' : ownLack;
    if (this.#frame !== undefined && this.#frame.depth > FULL_REPORT_DEPTH_MAX) {
      const kind = `${wasAccepted} ${lacks} ${what}`;
      this.#deepLosses ??= new Set();
      if (this.#deepLosses.has(kind)) return;
      this.#deepLosses.add(kind);
    }
    const path = pathOf(this.#frame);
    // If the callback throws, the flag stays set, and `write` rethrows the error unchanged.
    this.#isReporting = true;
    this.#onLoss({
      path: key === undefined ? path : [...path, key],
      part,
      what,
      becomes,
      lacks,
      wasAccepted,
    });
    this.#isReporting = false;
  }
}

/** Returns the supported built-in class that an object is an instance of, judged by its internal state. */
function builtInClassOf(value: object): BuiltInClass | undefined {
  if (types.isDate(value)) return DATE;
  if (types.isMap(value)) return Map;
  if (types.isSet(value)) return Set;
  if (types.isRegExp(value)) return RegExp;
  if (value instanceof URL) return isRealUrl(value) ? URL : undefined;
  const temporal = temporalClassOf(value);
  if (temporal !== undefined) return temporalBuiltIn(temporal);
  if (!types.isBoxedPrimitive(value)) return binaryClassOf(value);
  if (types.isStringObject(value)) return String;
  if (types.isNumberObject(value)) return Number;
  if (types.isBooleanObject(value)) return Boolean;
  return types.isSymbolObject(value) ? undefined : BigInt;
}

/** Returns whether a URL has its private state. Some cloning libraries copy only the prototype. */
function isRealUrl(value: URL): boolean {
  try {
    return URL.canParse(URL.prototype.toString.call(value));
  } catch {
    return false;
  }
}

function hasCustomToJson(value: object, builtIn: BuiltInClass | undefined): value is { toJSON(): unknown } {
  const method: unknown = Reflect.get(value, 'toJSON');
  if (typeof method !== 'function') return false;
  // Format 4 used the inherited `toJSON` for subclasses of URL, but not for subclasses of Date or
  // Buffer.
  return (
    builtIn === undefined || builtIn === URL || method !== Reflect.get(builtIn.prototype as object, 'toJSON')
  );
}

function hasHoles(array: readonly unknown[]): boolean {
  for (let index = 0; index < array.length; index++) if (!(index in array)) return true;
  return false;
}

/** Returns a message for any thrown value, including values that cannot be converted to a string. */
function messageOf(thrown: unknown): string {
  try {
    return String(isError(thrown) ? thrown.message : thrown);
  } catch {
    return 'reading it threw an error';
  }
}
