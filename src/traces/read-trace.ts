import { anyText, checkOption, type Rule, required } from '../../actors/support/options.ts';
import { isError } from '../../actors/support/realms.ts';
import { linesOf } from '../support/text.ts';
import { BadTraceError } from './errors.ts';
import { movedReference } from './relative-module.ts';
import {
  type RunOutcome,
  TRACE_VERSION,
  TRACE_VERSION_MIN,
  type Trace,
  type TraceFileRecord,
  type TraceHeader,
} from './trace.ts';
import { isCompleteLine, TraceLines } from './trace-lines.ts';
import { isObject, isOutcome, isRecord, isRun } from './trace-shape.ts';

export const TRACE: Rule = required({
  expected: 'a trace returned by `readTrace`',
  accepts: (value) => isObject(value) && isObject(value.header) && Array.isArray(value.records),
});

/**
 * Parses and validates the content of a trace file. `file` appears in error messages, and locates the module of a
 * user's protocol that has moved together with the trace.
 *
 * @throws BadTraceError if the content is not a trace, has an unsupported version, was edited, or is
 * truncated.
 * @example
 * ```ts
 * const { records, outcome } = readTrace('run.jsonl', readFileSync('run.jsonl', 'utf8'));
 * ```
 */
export function readTrace(file: string, content: string): Trace {
  checkOption(required(anyText), file, 'file');
  checkOption(required(anyText), content, 'content');
  const fail = (line: number, problem: string): never => {
    throw new BadTraceError(file, line, problem);
  };
  // Editors and email clients may add blank lines, and whitespace around lines.
  const lines = linesOf(content)
    .map((text, index) => ({ line: index + 1, text: text.trim() }))
    .filter(({ text }) => text !== '');
  const { line: top, text: heading } = lines[0] ?? { line: 1, text: '' };
  const header = readHeader(file, heading, (problem) => fail(top, problem));
  const checked = new TraceLines();
  const records: TraceFileRecord[] = [];
  let outcome: RunOutcome | undefined;
  for (const [index, { line, text }] of lines.entries()) {
    if (outcome !== undefined) fail(line, 'unexpected content after the end of the trace');
    if (index === lines.length - 1 && !isCompleteLine(text))
      fail(line, 'the trace is cut off at this line. Record it again');
    const value = checkedValue(checked, text, (problem) => fail(line, problem));
    if (index === 0) continue;
    if (isObject(value) && value.event === 'end') {
      if (value.events !== records.length || !isOutcome(value))
        fail(line, 'the end record is invalid or does not match this trace');
      else outcome = toOutcome(value);
      continue;
    }
    const { n, ...record } = isObject(value) ? value : {};
    if (n !== index || !isRecord(record)) fail(line, 'unknown or malformed event');
    else records.push(record);
  }
  if (outcome !== undefined) return { file, header, records, outcome };
  return fail(
    (lines.at(-1)?.line ?? 0) + 1,
    'the trace is cut off: its last line is missing. Record it again',
  );
}

function readHeader(file: string, line: string, fail: (problem: string) => never): TraceHeader {
  let value: unknown;
  try {
    value = JSON.parse(line);
  } catch {
    return fail('not a trace: the first line is not a JSON object');
  }
  if (!isObject(value) || value.trace !== 'synod')
    return fail('not a trace: the first line is not a Synod trace header');
  const { version, program, run } = value;
  if (typeof version !== 'number' || version < TRACE_VERSION_MIN || version > TRACE_VERSION)
    return fail(
      `the trace has version ${String(version)} (Synod ${String(program)}), but only versions ` +
        `${TRACE_VERSION_MIN} to ${TRACE_VERSION} are supported. Record it again, or read it with that release`,
    );
  if (typeof program !== 'string' || !isRun(run))
    return fail('the trace header does not describe a valid run');
  const moved =
    run.world === 'simulated' ? { ...run, protocol: movedReference(file, run.protocol, value) } : run;
  return { trace: 'synod', version, program, run: moved };
}

function checkedValue(lines: TraceLines, text: string, fail: (problem: string) => never): unknown {
  try {
    return lines.read(text);
  } catch (error) {
    return fail(isError(error) ? error.message : String(error));
  }
}

function toOutcome(outcome: RunOutcome): RunOutcome {
  if (!outcome.violated) return { violated: false };
  const { invariant, message, occurredMs } = outcome;
  return { violated: true, invariant, message, ...(typeof occurredMs === 'number' && { occurredMs }) };
}
