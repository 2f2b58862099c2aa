import { excerpt } from '../../../support/text.ts';
import {
  type Edn,
  EdnLiteral,
  EdnMap,
  EdnNumber,
  EdnSet,
  EdnTagged,
  Keyword,
  numberIn,
  writeEdn,
} from './edn.ts';
import { TextScanner } from './text-scanner.ts';

/**
 * JSON is parsed like EDN, except that keys are followed by colons and that `nil` and the special numbers are
 * spelled differently.
 */
export type Language = 'EDN' | 'JSON';

/** Maximum nesting depth, which prevents a stack overflow. */
const DEPTH_MAX = 100;

const RATIO = /^[+-]?\d+\/\d+$/;
/** Clojure numbers in other bases, such as object addresses. */
const OTHER_BASE = /^[+-]?(?:0[xX][0-9a-fA-F]+|\d\d?[rR][0-9a-zA-Z]+)N?$/;
const CHARACTERS = ['newline', 'return', 'space', 'tab', 'formfeed', 'backspace'];
const SYMBOLIC_VALUES: Readonly<Record<string, number>> = {
  '##NaN': Number.NaN,
  '##Inf': Number.POSITIVE_INFINITY,
  '##-Inf': Number.NEGATIVE_INFINITY,
};
const WORDS: Readonly<Record<Language, Readonly<Record<string, null | boolean | number>>>> = {
  EDN: { nil: null, true: true, false: false },
  // The last three are not JSON, but Python writes them.
  JSON: {
    null: null,
    true: true,
    false: false,
    NaN: Number.NaN,
    Infinity: Number.POSITIVE_INFINITY,
    '-Infinity': Number.NEGATIVE_INFINITY,
  },
};
const CLOSING: Readonly<Record<string, string>> = { '[': ']', '(': ')' };

/** Parses EDN or JSON values from a string. */
export class DocumentReader extends TextScanner {
  readonly #language: Language;
  readonly #keywords = new Map<string, Keyword>();

  constructor(text: string, language: Language) {
    super(text);
    this.#language = language;
  }

  /**
   * Yields each top-level value with its offset. Top-level lists are flattened by one level.
   * @throws DocumentError on a syntax error.
   */
  *items(): Generator<readonly [offset: number, value: Edn], void, undefined> {
    let open: { readonly at: number; readonly close: string } | undefined;
    for (;;) {
      this.#skip(0);
      const at = this.at;
      const first = this.text[at];
      if (first === undefined) {
        if (open !== undefined) throw this.errorAt(open.at, `missing closing ${open.close}`);
        return;
      }
      if (first === open?.close) {
        this.at += 1;
        open = undefined;
      } else if (open === undefined && this.#entersList()) {
        open = { at, close: CLOSING[this.text[this.at - 1]!]! };
      } else {
        yield [at, this.value(0)];
      }
    }
  }

  /** Parses the next value. @throws DocumentError if the value is missing or malformed. */
  value(depth = 0): Edn {
    this.#skip(depth);
    const start = this.at;
    const first = this.text[start];
    if (depth > DEPTH_MAX) throw this.errorAt(start, `values are nested more than ${DEPTH_MAX} levels deep`);
    switch (first) {
      case undefined:
        throw this.errorAt(start, 'expected a value');
      case '"':
        return this.string();
      case '[':
        return this.#until(']', depth);
      case '(':
        return this.#until(')', depth);
      case '{':
        return this.#map(depth, '');
      case ']':
      case ')':
      case '}':
        throw this.errorAt(start, `unmatched ${first}`);
    }
    if (this.#language === 'JSON') return this.#word();
    switch (first) {
      case '\\':
        return this.#character();
      case '#':
        return this.#dispatch(depth);
      case '^':
        // Skip the metadata and return the value that follows it.
        this.at += 1;
        this.value(depth + 1);
        return this.value(depth + 1);
      case "'":
        this.at += 1;
        return this.value(depth + 1);
      default:
        return this.#word();
    }
  }

  /** Checks that only whitespace and comments remain. @throws DocumentError otherwise. */
  end(): void {
    this.#skip(0);
    if (this.at < this.text.length) throw this.errorAt(this.at, 'expected only one value');
  }

  /** Consumes the opening bracket of a list, including any tag. Returns false if no list starts here. */
  #entersList(): boolean {
    const list = /(?:#[A-Za-z][^\s,()[\]{}";]*\s*)?[[(]/y;
    list.lastIndex = this.at;
    if (!list.test(this.text)) return false;
    this.at = list.lastIndex;
    return true;
  }

  /** Skips whitespace, commas, comments and values discarded with `#_`. */
  #skip(depth: number): void {
    const text = this.text;
    for (;;) {
      this.skipSpaces();
      if (this.#language === 'JSON') return;
      if (text[this.at] === ';') {
        const end = text.indexOf('\n', this.at);
        this.at = end === -1 ? text.length : end;
      } else if (text[this.at] === '#' && text[this.at + 1] === '_') {
        if (depth > DEPTH_MAX)
          throw this.errorAt(this.at, `values are nested more than ${DEPTH_MAX} levels deep`);
        this.at += 2;
        this.value(depth + 1);
      } else {
        return;
      }
    }
  }

  #until(close: string, depth: number): Edn[] {
    const start = this.at;
    const values: Edn[] = [];
    this.at += this.text[start] === '#' ? 2 : 1;
    while (!this.#closes(close, start, depth)) values.push(this.value(depth + 1));
    return values;
  }

  #closes(close: string, start: number, depth: number): boolean {
    this.#skip(depth);
    const next = this.text[this.at];
    if (next === undefined) throw this.errorAt(start, `missing closing ${close}`);
    if (next !== close) return false;
    this.at += 1;
    return true;
  }

  /** Parses a map. `namespace` is applied to keyword keys that have no namespace. */
  #map(depth: number, namespace: string): EdnMap {
    const start = this.at;
    const entries = new Map<unknown, readonly [Edn, Edn]>();
    this.at += 1;
    while (!this.#closes('}', start, depth)) {
      const key = this.#key(depth, namespace);
      if (this.#closes('}', start, depth)) throw this.errorAt(start, 'a key of this map has no value');
      // Keywords are interned, so they can be compared by identity. All keys of JSON are strings.
      const identity = key instanceof Keyword || this.#language === 'JSON' ? key : writeEdn(key);
      if (entries.has(identity) && this.#language === 'EDN')
        throw this.errorAt(start, `duplicate map key ${excerpt(writeEdn(key))}`);
      entries.set(identity, [key, this.value(depth + 1)]);
    }
    return new EdnMap([...entries.values()]);
  }

  #key(depth: number, namespace: string): Edn {
    const start = this.at;
    const key = this.value(depth + 1);
    if (this.#language === 'JSON') {
      if (typeof key !== 'string') throw this.errorAt(start, 'a JSON key must be a string in double quotes');
      this.#skip(depth);
      if (this.text[this.at] !== ':')
        throw this.errorAt(start, `expected a colon after ${excerpt(writeEdn(key))}`);
      this.at += 1;
    }
    if (namespace === '' || !(key instanceof Keyword)) return key;
    if (key.name.startsWith('_/')) return this.#keyword(key.name.slice(2));
    return key.name.includes('/') ? key : this.#keyword(`${namespace}/${key.name}`);
  }

  #dispatch(depth: number): Edn {
    const start = this.at;
    switch (this.text[start + 1]) {
      case '{':
        return new EdnSet(this.#until('}', depth));
      case '"':
        return this.#pattern();
      case ':':
        return this.#namespacedMap(depth);
      case '<':
        return this.#unreadable();
      case '#':
        return this.#symbolicValue();
      case "'":
      case '^':
        this.at += 1;
        return this.value(depth + 1);
    }
    this.at += 1;
    const tag = this.token();
    if (!/^[A-Za-z]/.test(tag)) throw this.errorAt(start, `#${excerpt(tag)} is not a valid tag`);
    return new EdnTagged(tag, this.value(depth + 1));
  }

  /** Parses a namespaced map: `#:place{:city "Bonn"}` means `{:place/city "Bonn"}`. */
  #namespacedMap(depth: number): EdnMap {
    const start = this.at;
    this.at += 1;
    const namespace = this.token().replace(/^:+/, '');
    this.#skip(depth);
    if (this.text[this.at] !== '{') throw this.errorAt(start, `expected a map after #:${excerpt(namespace)}`);
    return this.#map(depth, namespace);
  }

  #symbolicValue(): number {
    const start = this.at;
    this.at += 2;
    const word = `##${this.token()}`;
    const value = Object.hasOwn(SYMBOLIC_VALUES, word) ? SYMBOLIC_VALUES[word] : undefined;
    if (value === undefined)
      throw this.errorAt(start, `${excerpt(word)} is not a valid symbolic value. Use ##Inf, ##-Inf or ##NaN`);
    return value;
  }

  /** Parses a regular expression literal and keeps its backslashes as written. */
  #pattern(): EdnLiteral {
    const start = this.at;
    let end = this.text.indexOf('"', start + 2);
    while (end !== -1 && this.#isEscaped(end)) end = this.text.indexOf('"', end + 1);
    if (end === -1) throw this.errorAt(start, 'unterminated regular expression');
    this.at = end + 1;
    return new EdnLiteral(this.text.slice(start, this.at));
  }

  #isEscaped(at: number): boolean {
    let before = at;
    while (this.text[before - 1] === '\\') before -= 1;
    return (at - before) % 2 === 1;
  }

  /** Parses Clojure's notation for an unreadable object, such as `#<Object java.lang.Object@1f>`. */
  #unreadable(): EdnLiteral {
    const start = this.at;
    const bracket = /[<>\n]/g;
    bracket.lastIndex = start;
    for (let open = 0; ;) {
      const found = bracket.exec(this.text)?.[0];
      if (found === undefined || found === '\n') throw this.errorAt(start, 'missing closing >');
      open += found === '<' ? 1 : -1;
      if (open === 0) break;
    }
    this.at = bracket.lastIndex;
    return new EdnLiteral(this.text.slice(start, this.at));
  }

  #character(): EdnLiteral {
    const start = this.at;
    this.at += 2;
    const name = (this.text[start + 1] ?? '') + this.token();
    if (name.length > 2 && !CHARACTERS.includes(name) && !/^(?:u[0-9a-fA-F]{4}|o[0-7]{1,3})$/.test(name))
      throw this.errorAt(start, `\\${excerpt(name)} is not a valid character`);
    return new EdnLiteral(`\\${name}`);
  }

  #word(): Edn {
    const start = this.at;
    const word = this.token();
    const words = WORDS[this.#language];
    if (Object.hasOwn(words, word)) return words[word]!;
    const number = numberIn(word);
    // JSON has only one kind of number.
    if (number instanceof EdnNumber && this.#language === 'JSON') return number.number;
    if (number !== undefined) return number;
    if (this.#language === 'JSON')
      throw this.errorAt(start, `${excerpt(word || this.text[start]!)} is not valid JSON`);
    if (word.startsWith(':')) {
      if (!/^::?[^:]/.test(word)) throw this.errorAt(start, `${excerpt(word)} is not a valid keyword`);
      return this.#keyword(word.slice(1));
    }
    if (/^[+-]?\d/.test(word) && !RATIO.test(word) && !OTHER_BASE.test(word))
      throw this.errorAt(start, `${excerpt(word)} is not a valid number`);
    return new EdnLiteral(word);
  }

  #keyword(name: string): Keyword {
    const known = this.#keywords.get(name);
    if (known !== undefined) return known;
    const keyword = new Keyword(name);
    this.#keywords.set(name, keyword);
    return keyword;
  }
}

/** Parses a string that contains exactly one value. @throws DocumentError on a syntax error. */
export function readEdn(text: string, language: Language = 'EDN'): Edn {
  const reader = new DocumentReader(text, language);
  const value = reader.value();
  reader.end();
  return value;
}
