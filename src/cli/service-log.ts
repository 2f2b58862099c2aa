import { timeMs } from '../../actors/threads/real-time.ts';

export type Level = 'info' | 'warn';

/** Writes a line of a service's log. */
export type Log = (level: Level, message: string, code?: string) => void;

/** Lines for people (`2026-01-31T12:00:00.000Z info joined`), or as JSON, which also has the code of an error. */
export function openLog(form: 'plain' | 'json', output: NodeJS.WritableStream): Log {
  return (level, message, code) => {
    const time = new Date(timeMs()).toISOString();
    // One line each, whatever an error says.
    const text = message.replaceAll(/\s*\n\s*/g, ' | ');
    output.write(
      `${form === 'json' ? JSON.stringify({ time, level, message, code }) : `${time} ${level} ${text}`}\n`,
    );
  };
}
