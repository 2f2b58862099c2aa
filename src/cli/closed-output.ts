import { EXIT_FAILED } from '../support/exit-status.ts';
import { raiseSignal } from '../support/raise-signal.ts';

/** The streams for which the running command ends by itself. */
const watched = new Set<NodeJS.WritableStream>();

/** Ends the process when the reader of its output has exited (`synod run … | head`) or the terminal was closed. */
export function exitOnClosedOutput(): void {
  for (const stream of [process.stdout, process.stderr])
    stream.on('error', () => {
      if (stream.isTTY) raiseSignal('SIGHUP');
      else if (!watched.has(stream)) process.exit(EXIT_FAILED);
    });
}

/** Runs work that must end gracefully. If an output is closed, aborts its signal instead of ending the process. */
export async function untilOutputCloses(
  outputs: readonly NodeJS.WritableStream[],
  interruption: AbortSignal,
  work: (signal: AbortSignal) => Promise<number>,
): Promise<number> {
  const closed = new AbortController();
  const abort = (error: Error) => closed.abort(error);
  for (const stream of outputs) watched.add(stream.on('error', abort));
  try {
    const status = await work(AbortSignal.any([interruption, closed.signal]));
    return closed.signal.aborted ? EXIT_FAILED : status;
  } catch (error) {
    if (!closed.signal.aborted) throw error;
    return EXIT_FAILED;
  } finally {
    for (const stream of outputs) watched.delete(stream.off('error', abort));
  }
}
