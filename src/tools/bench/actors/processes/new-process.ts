import { fork } from 'node:child_process';
import { once } from 'node:events';
import { extname } from 'node:path';
import type { TurnOptions } from '../../turns.ts';

export type Reporting = Pick<TurnOptions, 'signal' | 'progress'>;

/**
 * Runs a part of a benchmark in a new process, whose memory holds no garbage of the earlier parts. The process is killed
 * once it has returned its result.
 */
export async function inNewProcess<Result>(
  name: string,
  options: object,
  { signal, progress }: Reporting,
): Promise<Result> {
  signal.throwIfAborted();
  const child = fork(new URL(`./part-process${extname(import.meta.url)}`, import.meta.url));
  const exited = once(child, 'exit');
  const kill = (): boolean => child.kill('SIGKILL');
  let outcome: { readonly result: Result } | undefined;
  signal.addEventListener('abort', kill);
  child.on('message', (message: Parameters<Reporting['progress']> | { readonly result: Result }) => {
    if (Array.isArray(message)) return progress(...message);
    outcome = message;
    kill();
  });
  child.send([name, options]);
  await exited;
  signal.removeEventListener('abort', kill);
  signal.throwIfAborted();
  if (outcome === undefined) throw new Error('a process of the benchmark has exited');
  return outcome.result;
}
