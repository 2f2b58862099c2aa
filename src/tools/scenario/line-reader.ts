import { excerpt } from '../../support/text.ts';
import { LineError } from './errors.ts';

/** Matches a double-quoted string, in which `\"` is a quote and `\\` is a backslash. */
const QUOTED = /^"([^"\\]*(?:\\.[^"\\]*)*)"/s;

/** Matches each word or double-quoted string. */
const TOKEN = /"[^"\\]*(?:\\.[^"\\]*)*"(?!\S)|\S+/gs;

/**
 * Tokenizes a line from left to right. Spaces and tabs separate words, and trailing whitespace is ignored.
 */
export class LineReader {
  /** Whether the keys and values of a script may contain spaces. */
  readonly allowsSpaces: boolean;
  #rest: string;

  constructor(line: string, allowsSpaces = false) {
    this.allowsSpaces = allowsSpaces;
    this.#rest = line.trim();
  }

  /** Returns the next word, or undefined at the end of the line. */
  word(): string | undefined {
    const text = this.#rest.trimStart();
    if (text === '') return undefined;
    const end = text.search(/\s/);
    const word = end < 0 ? text : text.slice(0, end);
    // Consume only one separator, so that `text` preserves any further spaces.
    this.#rest = text.slice(word.length + 1);
    return word;
  }

  /**
   * Returns the next word or double-quoted string. `decode` unescapes the content between the quotes.
   * @throws LineError if the closing quote is missing or is not followed by a space.
   */
  quotable(decode: (content: string) => string = unescapeQuotes): string | undefined {
    const text = this.#rest.trimStart();
    if (!text.startsWith('"')) return this.word();
    const [quoted, content] = QUOTED.exec(text) ?? [];
    if (quoted === undefined || content === undefined)
      throw new LineError(`missing closing quote: ${excerpt(text)}`);
    const next = text.charAt(quoted.length);
    if (next.trim() !== '')
      throw new LineError(`a space must follow the closing quote of ${excerpt(quoted)}`);
    this.#rest = text.slice(quoted.length + 1);
    return decode(content);
  }

  /** Returns an independent reader for the rest of the line. */
  fork(): LineReader {
    return new LineReader(this.#rest, this.allowsSpaces);
  }

  /**
   * Returns readers for the further meanings of the rest of the line, with a comment or with spaces. They apply
   * only if the line is invalid as it stands, so they never change the meaning of a valid line.
   */
  readings(): LineReader[] {
    const tokens = [...this.#rest.matchAll(TOKEN)];
    const before = (comment: RegExp) =>
      this.#rest.slice(0, tokens.find(([token]) => comment.test(token))?.index);
    // In a value, `#5` is more likely text than a comment.
    const command = before(/^#+$/);
    return [new LineReader(command), new LineReader(command, true), new LineReader(before(/^#/), true)];
  }

  /** Returns the rest of the line with its spaces preserved, or undefined at the end of the line. */
  text(): string | undefined {
    const text = this.#rest;
    this.#rest = '';
    return text.trim() === '' ? undefined : text;
  }
}

function unescapeQuotes(content: string): string {
  return content.replace(/\\(["\\])/g, '$1');
}
