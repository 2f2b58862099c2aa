/*
 * A Mocha plugin for parallel runs, in which a worker process runs one file after another. While a socket or a child
 * process is open, a test system waits `realWaitMs` for each pending fake, so a leak would stall unrelated files.
 */
import { ChildProcess } from 'node:child_process';
import { Socket } from 'node:net';

/** Unreferences the sockets and child processes that keep this process alive, and describes them. */
export function releaseHandles(): string[] {
  const handles = (process as unknown as { _getActiveHandles(): unknown[] })._getActiveHandles();
  const released: string[] = [];
  for (const handle of handles) {
    if (handle instanceof ChildProcess) {
      handle.unref();
      if (!handle.killed) released.push(`the process ${handle.spawnargs.join(' ')}`);
    } else if (handle instanceof Socket && !('fd' in handle)) {
      // Only the standard streams have `fd`.
      handle.unref();
      if (!handle.destroyed) released.push(`a socket on port ${handle.localPort}`);
    }
  }
  return released;
}

export const mochaHooks: Mocha.RootHookObject = {
  afterAll(this: Mocha.Context) {
    const root = this.test!.parent!;
    const released = releaseHandles();
    if (released.length > 0)
      console.warn(`${(root.suites[0] ?? root.tests[0])?.file} has left open: ${released.join(', ')}`);
  },
};
