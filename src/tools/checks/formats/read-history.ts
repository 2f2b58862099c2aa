import {
  anyText,
  checkOption,
  checkOptions,
  flag,
  optionsOf,
  required,
} from '../../../../actors/support/options.ts';
import { excerpt, LineCounter, plainText } from '../../../support/text.ts';
import { BadHistoryError, EVENTS, type History, type HistoryEvent } from '../history.ts';
import { canonical, type Value } from '../values.ts';
import { DocumentReader, type Language, readEdn } from './document-reader.ts';
import { EdnLiteral, EdnMap, EdnNumber, EdnSet, EdnTagged, Keyword, untagged, writeEdn } from './edn.ts';
import { EventList, type ReadOptions } from './event-list.ts';
import { isOperationLog, readOperationLog } from './operation-log.ts';
import { DocumentError } from './text-scanner.ts';

/** Matches the start of a JSON object or of an array of objects. */
const JSON_START =
  /^\s*(?:\[\s*)?\{\s*"[^"]{0,100}"\s*:\s*(?:[^\sa-zA-Z]|(?:true|false|null|NaN|Infinity)\b)/;
/** Matches the start of an EDN map, tag or comment, optionally inside a list, or empty input. */
const EDN_START = /^\s*(?:[[(]\s*)?(?:[{}#;\])]|$)/;

const READ_OPTIONS = optionsOf<ReadOptions>({ independent: flag });

/**
 * Parses a history from JSON, EDN or a Jepsen log. The format is detected from the content. Events that have a `time` or an
 * `index` are put in that order. Without a unique `index`, operations of different processes that touch at one time overlap.
 * In EDN, a list equals a vector with the same elements, but sets, vectors and values with different tags differ.
 * @param file The file name to use in error messages.
 * @throws BadHistoryError if the format is unknown or the history is malformed.
 * @example
 * const history = readHistory('history.edn', readFileSync('history.edn', 'utf8'));
 */
export function readHistory(file: string, text: string, options: ReadOptions = {}): History {
  checkOption(TEXT, file, 'file');
  checkOption(TEXT, text, 'text');
  checkOptions(READ_OPTIONS, options);
  const plain = plainText(text);
  if (JSON_START.test(plain)) return readDocument(file, plain, 'JSON', options);
  if (EDN_START.test(plain)) return readDocument(file, plain, 'EDN', options);
  if (isOperationLog(plain)) return readOperationLog(file, plain, options);
  const [firstLine = ''] = plain.trimStart().split('\n', 1);
  throw new BadHistoryError(
    file,
    1,
    `unknown history format. Expected EDN, JSON or a Jepsen log, but the file starts with "${excerpt(firstLine)}"`,
  );
}

/**
 * Parses one value that belongs to a history. It may be in the history's format, or in EDN, as reports show it.
 * @throws DocumentError on a syntax error.
 */
export function readValueFor(historyText: string, text: string): Value {
  try {
    if (JSON_START.test(plainText(historyText))) return canonical(readEdn(text, 'JSON'));
  } catch (error) {
    if (!(error instanceof DocumentError)) throw error;
  }
  return canonical(readEdn(text));
}

/**
 * Parses a history of JSON events such as `{"process":0,"type":"invoke","f":"put","key":"x","value":"1"}`,
 * optionally wrapped in an array.
 * @param file The file name to use in error messages.
 * @throws BadHistoryError if the history is malformed.
 */
export function readJsonLines(file: string, text: string): History {
  return readDocument(file, text, 'JSON');
}

/** Serializes events as JSON, one per line. */
export function writeJsonLines(events: readonly HistoryEvent[]): string {
  checkOption(EVENTS, events, 'events');
  return events
    .map(({ process, type, f, key, value, applied }) => {
      const fields = {
        process,
        type,
        f,
        ...(key === undefined ? {} : { key: toJson(key) }),
        value: toJson(value),
      };
      return `${JSON.stringify({ ...fields, ...(applied === undefined ? {} : { applied }) })}\n`;
    })
    .join('');
}

/** Converts a value to JSON: keywords, and numbers that JSON cannot represent, become strings, and sets become arrays. */
export function toJson(value: Value): unknown {
  if (typeof value === 'bigint') return String(value);
  if (typeof value === 'number') return Number.isFinite(value) ? value : writeEdn(value);
  if (typeof value !== 'object' || value === null) return value;
  if (value instanceof Keyword) return value.name;
  if (value instanceof EdnNumber) return value.number;
  if (value instanceof EdnTagged) return toJson(value.value);
  if (value instanceof EdnLiteral) return value.text;
  if (value instanceof EdnSet) return value.elements.map(toJson);
  if (value instanceof EdnMap)
    return Object.fromEntries(value.entries.map(([key, item]) => [nameOf(key), toJson(item)]));
  return value.map(toJson);
}

function nameOf(key: Value): string {
  const name = toJson(key);
  return typeof name === 'string' ? name : writeEdn(key);
}

/**
 * Parses a history of EDN events such as `{:process 0, :type :invoke, :f :put, :key "x", :value "1"}`,
 * optionally wrapped in a list.
 * @param file The file name to use in error messages.
 * @throws BadHistoryError if the history is malformed.
 */
export function readEdnLines(file: string, text: string): History {
  return readDocument(file, text, 'EDN');
}

/** Serializes events in Jepsen's EDN format, one per line. */
export function writeEdnLines(events: readonly HistoryEvent[]): string {
  checkOption(EVENTS, events, 'events');
  return events
    .map(({ process, type, f, key, value, applied }) => {
      const fields = [
        `:process ${typeof process === 'number' ? process : writeEdn(process)}`,
        `:type :${type}`,
        `:f ${writeEdn(new Keyword(f))}`,
        ...(key === undefined ? [] : [`:key ${writeEdn(key)}`]),
        `:value ${writeEdn(value)}`,
        ...(applied === undefined ? [] : [`:applied ${applied}`]),
      ];
      return `{${fields.join(', ')}}\n`;
    })
    .join('');
}

const EVENT: Readonly<Record<Language, string>> = {
  EDN: 'a map {:process 0, :type :invoke, ...}',
  JSON: 'an object {"process":0,"type":"invoke",...}',
};

export const TEXT = required(anyText);

export function readDocument(file: string, text: string, language: Language, options?: ReadOptions): History {
  checkOption(TEXT, file, 'file');
  checkOption(TEXT, text, 'text');
  const plain = plainText(text);
  const events = new EventList(file);
  const lines = new LineCounter(plain);
  try {
    for (const [offset, item] of new DocumentReader(plain, language).items()) {
      const value = untagged(item);
      const line = lines.lineOf(offset);
      if (!(value instanceof EdnMap))
        throw events.wrong(line, `an event must be ${EVENT[language]}, not ${excerpt(writeEdn(value))}`);
      events.add(line, (name) => value.get(name));
    }
  } catch (error) {
    if (!(error instanceof DocumentError)) throw error;
    throw new BadHistoryError(file, error.line, `column ${error.column}: ${error.message}`);
  }
  return events.toHistory(options);
}
