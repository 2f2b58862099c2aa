import { type Engine, engineIn } from './engine.ts';

let started: Promise<Engine> | undefined;

/** Runs ELK on the caller's thread. */
export const localEngine: Engine = async (graph) => {
  started ??= start();
  const engine = await started;
  return engine(graph);
};

async function start(): Promise<Engine> {
  const loaded = await import('elkjs/lib/elk-worker.js');
  // The package declares only the type of this class.
  const { Worker } = loaded.default as unknown as { Worker: new () => object };
  return engineIn(new Worker());
}
