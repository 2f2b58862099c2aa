import { type Command, command, wholeNumber } from './command.ts';

/** Maximum duration of a script's `sleep`. */
export const SLEEP_MS_MAX = 600_000;

export interface SleepRun {
  sleep(ms: number): Promise<void>;
}

export const sleepCommand: Command<unknown, SleepRun> = command<unknown, SleepRun, [number]>({
  arguments: [wholeNumber('ms', 0, SLEEP_MS_MAX)],
  example: '100',
  act: (run, ms) => run.sleep(ms),
});
