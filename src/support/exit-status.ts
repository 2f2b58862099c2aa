import { raiseSignal } from './raise-signal.ts';

/** The command succeeded. */
export const EXIT_OK = 0;
/** The output differs from the expected output, a violation was found, or the system failed. */
export const EXIT_FAILED = 1;
/** A script, a history or an argument is invalid. */
export const EXIT_BAD_INPUT = 2;

/** The check is undecided: it ran out of time or memory, or had nothing to judge. */
export const EXIT_UNKNOWN = 3;

/** Thrown when command-line arguments are invalid or conflict. */
export class UsageError extends Error {}

/** By convention, 128 plus the signal number. */
const STATUS_BY_SIGNAL = { SIGHUP: 129, SIGINT: 130, SIGTERM: 143 } as const;
type Interruption = keyof typeof STATUS_BY_SIGNAL;

/**
 * Runs `work` with graceful shutdown. On SIGHUP, SIGINT or SIGTERM, aborts the signal passed to `work`, waits
 * for `work` to clean up, and returns the exit status for that signal. A second SIGINT or SIGTERM exits
 * immediately.
 */
export async function interruptible(work: (signal: AbortSignal) => Promise<number>): Promise<number> {
  const controller = new AbortController();
  let interruption: Interruption | undefined;
  const interrupt = (name: Interruption) => {
    // A process may receive SIGHUP several times when its terminal is closed.
    if (interruption !== undefined && name === 'SIGHUP') return;
    if (interruption !== undefined) process.exit(STATUS_BY_SIGNAL[name]);
    interruption = name;
    controller.abort(new Error(`interrupted by ${name}`));
  };
  const signals = ['SIGHUP', 'SIGINT', 'SIGTERM'] as const;
  for (const name of signals) process.on(name, interrupt);
  try {
    const status = await work(controller.signal);
    return interruption === undefined ? status : STATUS_BY_SIGNAL[interruption];
  } catch (error) {
    if (interruption === undefined) throw error;
    return STATUS_BY_SIGNAL[interruption];
  } finally {
    for (const name of signals) process.off(name, interrupt);
    // Node.js crashes on a normal exit after its terminal is gone, so terminate by signal instead.
    if (interruption === 'SIGHUP') raiseSignal(interruption);
  }
}
