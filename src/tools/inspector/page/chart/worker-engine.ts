import { type Engine, engineIn } from '../../drawing/engine.ts';

let started: Promise<Engine> | undefined;

/** Resolves once ELK is ready. It runs in a worker, so that the page responds while a large chart is laid out. */
export function workerEngine(): Promise<Engine> {
  started ??= start();
  return started;
}

function start(): Promise<Engine> {
  // This file is not bundled, because the browser would parse it again for each function that wraps it.
  const worker = new Worker(new URL('elk-worker.cjs', import.meta.url));
  // ELK's client would wait forever for a worker that has failed to load.
  const failure = new Promise<never>((_, reject) => {
    worker.addEventListener('error', () => reject(new Error('the layout engine could not be loaded')));
  });
  return Promise.race([engineIn(worker), failure]);
}
