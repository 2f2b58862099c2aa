/* The wording of delays, which the charts, the page and `synod actors` share. */
import type { TimerDescription } from '../../../durable/operating/types.ts';

const DELAY_UNITS = [
  ['d', 86_400_000],
  ['h', 3_600_000],
  ['min', 60_000],
  ['s', 1000],
] as const;

/** XState builds the type from the key in `after` and the id of the state. */
const AFTER = /^xstate\.after\.(\d+(?:\.\d+)?|[^.]+)\.(.+)$/s;
/** The events of `withRetry`, whose module the page cannot load. */
export const BACK_OFF_ENDED = 'synod.retry.due';
export const ATTEMPT_ENDED = 'synod.retry.ended';
/** The id that XState gives a machine without one. */
export const UNNAMED_MACHINE = '(machine)';

/** Formats a duration in the largest unit that divides it, such as `2 min`. */
export function durationText(ms: number): string {
  const [unit, size] = DELAY_UNITS.find(([, size]) => ms > 0 && ms % size === 0) ?? ['ms', 1];
  return `${ms / size} ${unit}`;
}

/** Formats a measured duration with at most two units, such as `1.2 s` or `3 h 5 min`. */
export function spanText(ms: number): string {
  if (ms < 1000) return `${Math.round(ms)} ms`;
  if (ms < 59_950) return `${Number((ms / 1000).toFixed(1))} s`;
  const index = DELAY_UNITS.findIndex(([, size]) => Math.max(ms, 60_000) >= size);
  const [[unit, size], [smaller, smallerSize]] = [DELAY_UNITS[index]!, DELAY_UNITS[index + 1]!];
  const rounded = Math.round(ms / smallerSize) * smallerSize;
  const rest = (rounded % size) / smallerSize;
  return rest === 0 ? durationText(rounded) : `${Math.floor(rounded / size)} ${unit} ${rest} ${smaller}`;
}

/**
 * Describes the event of a timer, such as `after 3 d in approval`. Returns undefined for other events.
 * A named delay keeps its name unless the second argument says what the name stands for.
 */
export function timerText(
  type: string,
  { delayMs, schedule }: Pick<TimerDescription, 'delayMs' | 'schedule'> = {},
): string | undefined {
  if (type === BACK_OFF_ENDED) return 'after the back-off';
  const [, key, id] = AFTER.exec(type) ?? [];
  if (key === undefined || id === undefined) return undefined;
  // An id starts with that of the machine, unless the state has an id of its own.
  const state = id === UNNAMED_MACHINE ? 'any state' : id.slice(id.indexOf('.') + 1);
  if (schedule !== undefined) return `on schedule ${schedule.replace(/\S+$/, '($&)')} in ${state}`;
  const ms = delayMs ?? Number(key);
  return `after ${Number.isNaN(ms) ? key : durationText(ms)} in ${state}`;
}

/** Returns the name of the delay that an event type belongs to, if it has one. */
export function delayNameOf(type: string): string | undefined {
  const [, key] = AFTER.exec(type) ?? [];
  return Number.isNaN(Number(key)) ? key : undefined;
}
