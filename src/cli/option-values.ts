import { UsageError } from '../support/exit-status.ts';

const NODES_MAX = 25;
const DURATION_MS_MAX = 500 * 3_600_000;
const UNIT_MS = { s: 1000, m: 60_000, h: 3_600_000 } as const;

/** Returns a parser for an option whose value is an integer from `min` to `max`, inclusive. */
export function integer(option: string, min: number, max?: number): (text: string) => number {
  const range = max === undefined ? `of at least ${min}` : `from ${min} to ${max}`;
  return (text) => {
    const value = Number(text);
    if (text.trim() !== '' && Number.isSafeInteger(value) && value >= min && value <= (max ?? value))
      return value;
    throw new UsageError(`${option} must be an integer ${range}, not "${text}"`);
  };
}

/** Returns a parser for the number of nodes in a cluster on one machine. */
export function nodeCount(option: string): (text: string) => number {
  return integer(option, 1, NODES_MAX);
}

/** Returns a parser for the 1-based number of a trace event. */
export function eventNumber(option: string): (text: string) => number {
  return (text) => {
    const value = Number(text);
    if (text.trim() !== '' && Number.isSafeInteger(value) && value >= 1) return value;
    throw new UsageError(`${option} must be an event number of at least 1, not "${text}"`);
  };
}

/** Returns a parser that converts `90s`, `10m`, `2h` or a number of seconds to milliseconds. */
export function duration(option: string): (text: string) => number {
  return (text) => {
    const [, number, unit = 's'] = /^(\d*\.?\d+)([smh]?)$/.exec(text.trim()) ?? [];
    const ms = Number(number) * UNIT_MS[(unit || 's') as keyof typeof UNIT_MS];
    if (ms > 0 && ms <= DURATION_MS_MAX) return ms;
    throw new UsageError(`${option} must be a duration such as 90s, 10m or 2h, up to 500h, not "${text}"`);
  };
}
