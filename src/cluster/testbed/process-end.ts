import type { ChildProcess } from 'node:child_process';
import { realClock } from '../../../actors/platform/real-time.ts';

/** How long to wait for the rest of the output. A process that the child has started can keep its pipes open forever. */
const OUTPUT_MS_MAX = 1000;

/** Resolves when a child has ended, and its output and messages have arrived. The result completes the sentence "it ...". */
export function endOf(child: ChildProcess): Promise<string> {
  return new Promise((resolve) => {
    child.on('error', ({ message }) => {
      if (child.pid === undefined) resolve(`could not be started (${message})`);
    });
    child.once('exit', (status, signal) => {
      const how = signal === null ? `exited with status ${status}` : `was killed externally (${signal})`;
      const cancel = realClock.after(OUTPUT_MS_MAX, () => resolve(how));
      child.once('close', () => {
        cancel();
        resolve(how);
      });
    });
  });
}
