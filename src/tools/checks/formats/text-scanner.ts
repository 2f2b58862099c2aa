import { excerpt } from '../../../support/text.ts';

/** A syntax error. Lines and columns are 1-based. */
export class DocumentError extends Error {
  readonly line: number;
  readonly column: number;

  constructor(line: number, column: number, message: string) {
    super(message);
    this.line = line;
    this.column = column;
  }
}

/** Lookup tables indexed by character code: separators, and characters that end a token. */
const SPACES = tableOf(' ,\t\n\v\f\r');
const DELIMITERS = tableOf(' ,\t\n\v\f\r()[]{}";');

const ESCAPES: Readonly<Record<string, string>> = {
  t: '\t',
  r: '\r',
  n: '\n',
  b: '\b',
  f: '\f',
  '/': '/',
  '\\': '\\',
  '"': '"',
};
/** Scans tokens and string literals in a single pass, in linear time. */
export class TextScanner {
  protected readonly text: string;
  /** The offset of the next character. */
  protected at = 0;
  /**
   * The offset of the next backslash, cached so that the search is not repeated for every string before it.
   */
  #backslash = -1;

  /** `text` must use `\n` line endings. */
  constructor(text: string) {
    this.text = text;
  }

  protected skipSpaces(): void {
    while (this.at < this.text.length && isIn(SPACES, this.text.charCodeAt(this.at))) this.at += 1;
  }

  protected string(): string {
    const text = this.text;
    const start = this.at;
    const parts: string[] = [];
    for (let from = start + 1; ;) {
      const quote = text.indexOf('"', from);
      if (quote === -1) throw this.errorAt(start, 'unterminated string');
      const backslash = this.#backslashFrom(from);
      if (backslash > quote) {
        this.at = quote + 1;
        const last = text.slice(from, quote);
        return parts.length === 0 ? last : parts.join('') + last;
      }
      const [escaped, length] = this.#escape(backslash);
      parts.push(text.slice(from, backslash), escaped);
      from = backslash + length;
    }
  }

  #backslashFrom(from: number): number {
    if (this.#backslash < from) {
      const found = this.text.indexOf('\\', from);
      this.#backslash = found === -1 ? Number.POSITIVE_INFINITY : found;
    }
    return this.#backslash;
  }

  /** Returns the character that an escape sequence represents, and the length of the sequence. */
  #escape(at: number): readonly [string, number] {
    const sign = this.text[at + 1] ?? '';
    const code = /^u[0-9a-fA-F]{4}/.exec(this.text.slice(at + 1, at + 6))?.[0];
    if (code !== undefined) return [String.fromCharCode(Number.parseInt(code.slice(1), 16)), 6];
    const escaped = Object.hasOwn(ESCAPES, sign) ? ESCAPES[sign] : undefined;
    if (escaped === undefined) throw this.errorAt(at, `\\${excerpt(sign)} is not a valid escape sequence`);
    return [escaped, 2];
  }

  protected token(): string {
    const text = this.text;
    const start = this.at;
    while (this.at < text.length && !isIn(DELIMITERS, text.charCodeAt(this.at))) this.at += 1;
    return text.slice(start, this.at);
  }

  protected errorAt(at: number, message: string): DocumentError {
    const before = this.text.slice(0, at);
    return new DocumentError(countLines(before), at - before.lastIndexOf('\n'), message);
  }
}

function countLines(text: string): number {
  let lines = 1;
  for (let at = text.indexOf('\n'); at !== -1; at = text.indexOf('\n', at + 1)) lines += 1;
  return lines;
}

function tableOf(characters: string): Uint8Array {
  const table = new Uint8Array(128);
  for (const character of characters) table[character.charCodeAt(0)] = 1;
  return table;
}

function isIn(table: Uint8Array, code: number): boolean {
  return code < 128 ? table[code] === 1 : /\s/.test(String.fromCharCode(code));
}
