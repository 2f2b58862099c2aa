import { LineCounter, plainText } from '../../../support/text.ts';
import { BadHistoryError, type History } from '../history.ts';
import { DocumentReader } from './document-reader.ts';
import type { Edn } from './edn.ts';
import { EventList, type ReadOptions } from './event-list.ts';
import { timestampIn } from './event-order.ts';
import { DocumentError } from './text-scanner.ts';

/**
 * Matches an event at the end of a Jepsen log line: process, type, function, value and an optional failure
 * reason.
 */
const OPERATION = /(?:^|[ \t])(-?\d+|:[^\s:]+)[ \t]+:(invoke|ok|fail|info)[ \t]+:([^\s:]+)(?:[ \t]+(.*))?$/m;

/** Returns whether `text` is a Jepsen log with events such as `0	:invoke	:read	nil`. */
export function isOperationLog(text: string): boolean {
  return OPERATION.test(text);
}

/**
 * Parses the history in a Jepsen log and ignores all other lines. A timestamp before an event is its `time`.
 * `file` is used only in error messages.
 * @throws BadHistoryError if the history is malformed.
 */
export function readOperationLog(file: string, text: string, options?: ReadOptions): History {
  const plain = plainText(text);
  const events = new EventList(file);
  const lines = new LineCounter(plain);
  for (const operation of plain.matchAll(new RegExp(OPERATION, 'gm'))) {
    const [, process = '', type = '', f = '', rest = ''] = operation;
    // The match may begin with a space.
    const line = lines.lineOf(operation.index + 1);
    const prefix = plain.slice(plain.lastIndexOf('\n', operation.index) + 1, operation.index);
    const fields: Readonly<Record<string, Edn>> = {
      process: process.startsWith(':') ? process.slice(1) : Number(process),
      type,
      f,
      time: timestampIn(prefix) ?? null,
      // These events may carry a failure reason in place of the value.
      value: type === 'fail' || type === 'info' ? null : readFirst(file, line, rest),
    };
    events.add(line, (name) => fields[name]);
  }
  return events.toHistory(options);
}

/** Parses the first value in `text`. Returns null if `text` is blank. */
function readFirst(file: string, line: number, text: string): Edn {
  if (text.trim() === '') return null;
  try {
    return new DocumentReader(text, 'EDN').value();
  } catch (error) {
    if (error instanceof DocumentError)
      throw new BadHistoryError(file, line, `invalid value: ${error.message}`);
    throw error;
  }
}
