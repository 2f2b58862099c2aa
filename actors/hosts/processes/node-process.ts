// The entry point of a node's child process. A watchdog starts it, and relays the messages of a ProcessHost over the IPC channel.

import { packError } from '../../platform/thread-errors.ts';
import { deferred } from '../../platform/worker-threads.ts';
import { ThreadHost } from '../threads/thread-host.ts';
import type { ThreadHostOptions } from '../threads/thread-host-options.ts';
import type { FromNodeProcess, ToNodeProcess } from './process-messages.ts';

const allLoaded = deferred();
let host: ThreadHost | undefined;

process.on('message', (message: ToNodeProcess) => {
  if (message.type === 'task') host = open(message.task);
  else if (message.type === 'go') allLoaded.resolve();
  else void call(message);
});
// The watchdog has exited. A normal exit would wait for a thread that is blocked in a system call.
process.on('disconnect', () => process.kill(process.pid, 'SIGKILL'));
// Ctrl-C reaches every process in the terminal's group. Leave the decision to the host.
process.on('SIGINT', () => {});

function open(task: ThreadHostOptions): ThreadHost {
  const threads = new ThreadHost({
    ...task,
    mayRun: () => {
      sendToHost({ type: 'loaded' });
      return allLoaded.promise;
    },
  });
  threads.attach({
    receive: () => {},
    ended: (_node, error) => end(error),
    warn: (error) => sendToHost({ type: 'warning', error: packError(error) }),
  });
  return threads;
}

async function call({ request, method, args }: Extract<ToNodeProcess, { type: 'call' }>): Promise<void> {
  try {
    const work = host![method] as (...args: unknown[]) => unknown;
    sendToHost({ type: 'done', request, result: await work.call(host, ...args) });
  } catch (error) {
    sendToHost({ type: 'failed', request, error: packError(error) });
  }
}

/** Reports the error to the host, then exits as with `kill -9`, abandoning all pending work. */
function end(error: Error | undefined): void {
  const last: FromNodeProcess = { type: 'ended', error: error && packError(error) };
  process.send!(last, undefined, undefined, () => process.kill(process.pid, 'SIGKILL'));
}

function sendToHost(message: FromNodeProcess): void {
  process.send!(message);
}
