import { packError } from '../../../platform/thread-errors.ts';
import { loadLmdb } from '../../../storage/lmdb/lmdb.ts';
import { importModule } from '../../../support/import-module.ts';
import { importThreadWorker } from '../workers/node-workers.ts';
import { markNodeThread } from './nested-host.ts';
import type { NodeThreadTask, Preload } from './node-messages.ts';
import { ThreadWorld } from './thread-world.ts';

/** Starts one incarnation of a node, which lasts until this thread exits. */
export default function nodeThread(task: NodeThreadTask): void {
  markNodeThread();
  void load(new ThreadWorld(task));
}

async function load(world: ThreadWorld): Promise<void> {
  try {
    await world.load();
  } catch (error) {
    world.sendToHost({ type: 'failed', error: packError(error) });
  }
}

/** Loads everything that a spare thread needs besides the program. */
export function begin(): void {
  loadLmdb();
}

/** Preloads a program's module on a spare thread. */
export async function prepare(module: string): Promise<void> {
  markNodeThread();
  await importModule(module);
}

/** Starts the thread of a worker, and then loads the program's module while that thread loads its own. */
export async function preload({ program, worker, memoryMbMax }: Preload): Promise<void> {
  const { startSpareThread } = await importThreadWorker();
  startSpareThread(worker, memoryMbMax);
  begin();
  await prepare(program);
}
