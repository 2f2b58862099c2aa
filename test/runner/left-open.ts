/*
 * A Mocha plugin that fails a file if it leaves a socket, a server, a child process, a thread or a timer open. That
 * is a leak in the product or in the test, and it disturbs the quick files that later share the process.
 */
import { ChildProcess } from 'node:child_process';
import { createRequire } from 'node:module';
import { Server, Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { Worker } from 'node:worker_threads';
import { CLOSING_MS_MAX } from '../timeouts.ts';

/** Node.js has no public way to list the handles that keep a process alive. */
const activeHandles = (): object[] =>
  (process as unknown as { _getActiveHandles(): object[] })._getActiveHandles();
const countTimers = (): number =>
  process.getActiveResourcesInfo().filter((type) => type === 'Timeout').length;

/** An idle system unreferences its threads, so they are not among the handles. */
const threads = new Set<Worker>();
process.on('worker', (thread) => {
  threads.add(thread);
  thread.once('exit', () => threads.delete(thread));
});

/** What belongs to Mocha, or has been reported for an earlier file. */
const known = new WeakSet<object>(activeHandles());
let knownTimers = 0;

function openHandles(): object[] {
  const standard: unknown[] = [process.stdout, process.stderr];
  return [...activeHandles(), ...threads].filter(
    (handle) => !known.has(handle) && !standard.includes(handle),
  );
}

function describeHandle(handle: object): string {
  if (handle instanceof ChildProcess) return `the process ${handle.spawnargs.join(' ')}`;
  if (handle instanceof Worker) return 'a thread';
  if (handle instanceof Server) return `a server at ${JSON.stringify(handle.address())}`;
  if (handle instanceof Socket) return handle.remotePort ? `a socket to port ${handle.remotePort}` : 'a pipe';
  return `a ${handle.constructor.name}`;
}

function describeOpen(): string[] {
  return [...openHandles().map(describeHandle), ...(countTimers() > knownTimers ? ['a timer'] : [])];
}

/** esbuild keeps a thread for its synchronous functions, which tsx uses too. */
async function stopEsbuild(): Promise<void> {
  for (const [path, module] of Object.entries(createRequire(import.meta.url).cache))
    if (/esbuild[\\/]lib[\\/]main\.js$/.test(path)) await module!.exports.stop();
}

export const mochaHooks: Mocha.RootHookObject = {
  async afterAll(this: Mocha.Context) {
    await stopEsbuild();
    // Mocha starts the timeout of this hook after its first `await`, and that would count as a timer.
    this.test!.clearTimeout();
    const deadlineMs = performance.now() + CLOSING_MS_MAX;
    while (describeOpen().length > 0 && performance.now() < deadlineMs) {
      await sleep(10);
      // A timer counts until its callback has returned.
      await new Promise(setImmediate);
    }
    const open = describeOpen();
    const root = this.test!.parent!;
    const file = (root.suites[0] ?? root.tests[0])?.file;
    for (const handle of openHandles()) {
      known.add(handle);
      if (handle instanceof ChildProcess) handle.kill();
    }
    knownTimers = countTimers();
    if (open.length > 0) throw new Error(`${file} has left open: ${open.join(', ')}`);
  },
};
