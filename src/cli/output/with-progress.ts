import { progressBar } from '../../tools/shell/terminal.ts';

const STEPS = 1000;

/** Shows a progress bar on a terminal while `work` runs. `work` reports the fraction that is done. */
export async function withProgress<Result>(
  what: string,
  work: (onProgress: (part: number) => void) => Promise<Result>,
): Promise<Result> {
  const bar = progressBar(STEPS, what);
  try {
    return await work((part) => bar?.update(Math.floor(part * STEPS)));
  } finally {
    bar?.stop();
  }
}
