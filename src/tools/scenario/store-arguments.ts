import { type Argument, present } from './command.ts';
import type { LineReader } from './line-reader.ts';

/** Matches input that consists of exactly one double-quoted string. */
const QUOTED = /^"[^"\\]*(?:\\.[^"\\]*)*"$/s;
const ESCAPE = /\\(?:u([0-9a-fA-F]{4})|(.))/gs;
const ESCAPES: Readonly<Record<string, string>> = {
  '"': '"',
  '\\': '\\',
  n: '\n',
  r: '\r',
  t: '\t',
  b: '\b',
  f: '\f',
};

/** A key. Keys that contain spaces must be double-quoted. */
export const key: Argument<unknown, string> = {
  label: 'K',
  read: (line) => present(line.quotable(unescaped), 'K'),
};

/** A value: the rest of the line. Enclose it in double quotes to enter an empty value or leading spaces. */
export const value: Argument<unknown, string> = {
  label: 'V',
  read(line) {
    const text = present(line.text(), 'V');
    const word = text.trimStart();
    return QUOTED.test(word) ? unescaped(word.slice(1, -1)) : text;
  },
};

/** An optional key prefix. If omitted, all keys match. */
export const prefix: Argument<unknown, string> = {
  label: '[PREFIX]',
  read: (line) => line.quotable(unescaped) ?? '',
};

/** A quoted key without spaces keeps its quotes, as it does in a line that is valid with single words. */
export const scriptKey = inScripts(
  {
    ...key,
    read: (line, scope) =>
      /^".*"$/.test(line.fork().word()!) ? scriptWord(line, 'key') : key.read(line, scope),
  },
  'key',
);
export const scriptValue = inScripts(value, 'value');

/**
 * Adapts an argument of the shell to scripts. A line that is valid with single words keeps that meaning, in which
 * quotes are part of a word.
 */
function inScripts(argument: Argument<unknown, string>, label: string): Argument<unknown, string> {
  return {
    label,
    read: (line, scope) =>
      line.allowsSpaces && line.fork().word() !== undefined
        ? argument.read(line, scope)
        : scriptWord(line, label),
  };
}

/** Reads a word as it stands, unless it is a quoted string with a `\uXXXX` escape, which has no other spelling. */
function scriptWord(line: LineReader, label: string): string {
  const word = present(line.word(), label);
  return QUOTED.test(word) && /\\u[\da-f]{4}/i.test(word) ? unescaped(word.slice(1, -1)) : word;
}

/** Decodes the escapes in a quoted string. Unknown escapes are kept as written. */
function unescaped(content: string): string {
  return content.replace(ESCAPE, (whole, code: string | undefined, sign: string | undefined) =>
    code === undefined ? (ESCAPES[sign ?? ''] ?? whole) : String.fromCharCode(Number.parseInt(code, 16)),
  );
}
