import type { StateValue } from 'xstate';
import { leafPathsOf } from '../../durable/operating/counts.ts';
import type { ActorSummary, TimerDescription } from '../../durable/operating/types.ts';
import { shortened } from '../../support/text.ts';
import type { Json, JsonObject } from '../../tools/inspector/api/json-values.ts';
import type { ActorName, JsonEvent } from '../../tools/inspector/api/operator.ts';
import { timerText } from '../../tools/inspector/drawing/timer-text.ts';

const INLINE_LENGTH_MAX = 120;
const AGE_UNITS = [
  ['d', 86_400],
  ['h', 3600],
  ['m', 60],
  ['s', 1],
] as const;

/** Quotes a name that could otherwise be mistaken for several columns or for an escape sequence. */
export function nameText(name: string): string {
  return /^[^\p{Z}\p{C}"\\]+$/u.test(name) ? name : JSON.stringify(name);
}

export function actorText({ machine, id }: ActorName): string {
  return `${nameText(machine)} ${nameText(id)}`;
}

export function stateText(value: StateValue | undefined): string {
  return leafPathsOf(value ?? {}).join(', ') || '-';
}

export function statusText({ status, isPaused }: Pick<ActorSummary, 'status' | 'isPaused'>): string {
  return isPaused ? 'paused' : status;
}

export function actorsText(count: number): string {
  return `${count} ${count === 1 ? 'actor' : 'actors'}`;
}

/** Formats the distance of a time from now with its two largest units, such as `2h5m`. */
export function ageText(timeMs: number | undefined, nowMs: number = Date.now()): string {
  if (timeMs === undefined) return '-';
  const seconds = Math.floor(Math.abs(nowMs - timeMs) / 1000);
  const index = AGE_UNITS.findIndex(([, size]) => seconds >= size);
  if (index < 0) return '0s';
  const [unit, size] = AGE_UNITS[index]!;
  const [smaller, smallerSize] = AGE_UNITS[index + 1] ?? ['', 1];
  const rest = Math.floor((seconds % size) / smallerSize);
  return `${Math.floor(seconds / size)}${unit}${rest === 0 ? '' : `${rest}${smaller}`}`;
}

/** Formats an event as its type, followed by the start of its payload. The event of a timer is put in words. */
export function eventText(
  event: JsonEvent,
  child?: readonly string[],
  delay?: Pick<TimerDescription, 'delayMs' | 'schedule'>,
): string {
  const receiver = child === undefined ? '' : `(child ${child.map(nameText).join('/')})`;
  return [timerText(event.type, delay) ?? nameText(event.type), payloadText(event), receiver]
    .filter(Boolean)
    .join(' ');
}

export function payloadText({ type: _, ...payload }: JsonEvent): string {
  return Object.keys(payload).length === 0 ? '' : shortened(JSON.stringify(payload), INLINE_LENGTH_MAX);
}

/** Formats a thrown value on one line. */
export function errorText(thrown: Json): string {
  if ((thrown as JsonObject | null)?.$undefined === true) return 'undefined';
  const error = errorIn(thrown);
  return typeof error?.message === 'string' ? `${error.name}: ${error.message}` : JSON.stringify(thrown);
}

/** Formats a thrown value with its stack frames and its causes. */
export function errorLines(thrown: Json): string[] {
  const { stack, message, cause } = errorIn(thrown) ?? {};
  // The stack repeats the message, whose lines must not pass for frames.
  const frames = typeof stack === 'string' ? stack.replace(String(message), '').split('\n').slice(1) : [];
  const causes = cause === undefined ? [] : errorLines(cause);
  return [
    errorText(thrown),
    ...frames.map((frame) => `  ${frame.trim()}`),
    ...causes.map((line, index) => (index === 0 ? `caused by ${line}` : line)),
  ];
}

function errorIn(thrown: Json): JsonObject | undefined {
  return (thrown as { readonly $error?: JsonObject } | null)?.$error;
}
