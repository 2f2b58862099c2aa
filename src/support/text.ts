/*
 * Helpers for text that users supply: scripts, expected outputs, histories and traces. Line endings are
 * normalized, so the rest of the program only sees \n.
 */

import { escaped } from '../../actors/support/inert.ts';

/** The maximum length of user input that is quoted in a message. */
const EXCERPT_MAX = 80;

/** Removes the byte order mark and normalizes line endings to `\n`. */
export function plainText(text: string): string {
  const unmarked = text.startsWith('\uFEFF') ? text.slice(1) : text;
  return unmarked.includes('\r') ? unmarked.replace(/\r\n?/g, '\n') : unmarked;
}

/** Splits text into lines, without their line endings. Accepts LF, CRLF and CR. */
export function linesOf(text: string): string[] {
  const lines = plainText(text).split('\n');
  if (lines.at(-1) === '') lines.pop();
  return lines;
}

/** Matches whitespace other than the ASCII space, control characters and zero-width characters. */
const HIDDEN = /(?! )[\p{Z}\p{C}\p{Default_Ignorable_Code_Point}]/gu;
/** Matches sequences that Unicode can represent in either composed or decomposed form. */
const CLUSTERS = /[\u1100-\u11FF]+|\P{M}\p{M}*/gu;

/**
 * Applies `show` to every character that is invisible or looks like another, such as the accent of a
 * decomposed `é`.
 */
export function revealed(text: string, show: (character: string) => string): string {
  const plain = text.replace(HIDDEN, show);
  if (plain === plain.normalize('NFC')) return plain;
  return plain.replace(CLUSTERS, (cluster) =>
    cluster === cluster.normalize('NFC') ? cluster : cluster.replace(/[^\x20-\x7E]/gu, show),
  );
}

/**
 * Prepares user input for quoting in a message: truncates it and escapes control and invisible characters.
 */
export function excerpt(text: string): string {
  return revealed(shortened(text, EXCERPT_MAX), escaped);
}

/** Truncates a string to a length, which includes the ellipsis. */
export function shortened(text: string, lengthMax: number): string {
  return text.length <= lengthMax ? text : `${text.slice(0, lengthMax - 1)}…`;
}

/** Quotes an argument for the shell of this platform, if necessary. */
export function shellQuoted(argument: string): string {
  if (process.platform === 'win32') return /[\s&()^;,']/.test(argument) ? `"${argument}"` : argument;
  return posixQuoted(argument);
}

/** Quotes an argument for `sh`, on any platform. */
export function posixQuoted(argument: string): string {
  return /^[\w%+,./:=@-]+$/.test(argument) ? argument : `'${argument.replaceAll("'", `'\\''`)}'`;
}

/**
 * Maps offsets in a string to 1-based line numbers. Offsets must not decrease, so that all lookups together
 * take one pass.
 */
export class LineCounter {
  readonly #text: string;
  #line = 1;
  /** The offset at which the current line ends. */
  #end: number;

  constructor(text: string) {
    this.#text = text;
    this.#end = this.#endFrom(0);
  }

  lineOf(offset: number): number {
    while (this.#end < offset) {
      this.#line += 1;
      this.#end = this.#endFrom(this.#end + 1);
    }
    return this.#line;
  }

  #endFrom(offset: number): number {
    const end = this.#text.indexOf('\n', offset);
    return end === -1 ? Number.POSITIVE_INFINITY : end;
  }
}
