import { timeMs } from '../../../actors/platform/real-time.ts';
import { isSynodError } from '../../../actors/support/errors.ts';
import { inert } from '../../../actors/support/inert.ts';

export type Level = 'info' | 'warn';

/** Writes a line of a service's log. */
export type Log = (level: Level, message: string) => void;

/** Returns the message of an error, followed by the code under which it is documented. */
export function messageWithCode(error: Error): string {
  return isSynodError(error) ? `${error.message} (${error.code})` : error.message;
}

/** Creates a logger that writes plain lines (`2026-01-31T12:00:00.000Z info joined`) or JSON lines. */
export function openLog(format: 'plain' | 'json', output: NodeJS.WritableStream): Log {
  return (level, message) => {
    const time = new Date(timeMs()).toISOString();
    // Keep each entry on one line, even if the message has several.
    const text = message.replaceAll(/\s*\n\s*/g, ' | ');
    const line = format === 'json' ? JSON.stringify({ time, level, message }) : `${time} ${level} ${text}`;
    output.write(`${inert(line)}\n`);
  };
}
