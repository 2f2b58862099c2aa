// The entry point of a worker's thread. Every worker loads these imports, so they must stay light.
import { loadWorker } from '../../../core/load-worker.ts';
import type { WorkerProgram } from '../../../core/worker.ts';
import { isBinary } from '../../../encoding/plain-data.ts';
import { flushOutput } from '../../../platform/flush-output.ts';
import { nextTurn, realClock, timeMs } from '../../../platform/real-time.ts';
import { packError } from '../../../platform/thread-errors.ts';
import { importModule } from '../../../support/import-module.ts';
import { markNodeThread } from '../nodes/nested-host.ts';
import { WallAlarms } from '../wall-alarms.ts';
import { OwnerMarker } from './owner-marker.ts';
import { OwnerTracker } from './owner-tracker.ts';
import { PendingWork } from './pending-work.ts';
import type { FromWorker, ToWorker, WorkerTask } from './worker-messages.ts';

/** Starts a worker, which runs until this thread exits. */
export default function workerThread(task: WorkerTask): void {
  markNodeThread();
  const notify = (message: FromWorker): void => task.port.postMessage(message);
  start(task, notify).catch((error: unknown) => notify({ type: 'failed', error: packError(error) }));
}

/** Preloads a worker's module on a spare thread. */
export async function prepare(module: string): Promise<void> {
  markNodeThread();
  await importModule(module);
}

async function start(
  { name, reference, port, marker }: WorkerTask,
  notify: (message: FromWorker) => void,
): Promise<void> {
  const owners = new OwnerTracker(new OwnerMarker(marker));
  const alarms = new WallAlarms();
  const work = new PendingWork();
  let uncaught: WorkerProgram['uncaught'] | undefined;
  const passUncaughtTo = (listener: WorkerProgram['uncaught']): void => {
    if (uncaught === undefined) reportUncaught((...report) => uncaught!(...report), owners);
    uncaught = listener;
  };
  const program = await loadWorker(reference, {
    name,
    clock: realClock,
    timeMs,
    alarm: (dueMs, run, earliestMs) => alarms.set(dueMs, run, earliestMs),
    post: (frame) => port.postMessage(frame, [frame.buffer]),
    runAs: (owner, step, run) => owners.runAs(owner, step, run),
    whenIdle: (done) => work.whenIdle(done),
    warn: (warning) => notify({ type: 'warning', error: packError(warning) }),
    noteOpening(what, listener) {
      passUncaughtTo(listener);
      owners.shareConnections();
      notify({ type: 'opening', what });
    },
  });
  // The request that read the last module is still active in this turn, and must not be part of the baseline.
  await nextTurn();
  // Installed after loading, so that an unhandled rejection while importing fails the start.
  passUncaughtTo((...report) => program.uncaught(...report));
  // Frames sent so far are queued in the port until this listener is added.
  port.on('message', (message: ToWorker) => {
    if (isBinary(message)) program.receive(message);
    else if (message.type === 'finish')
      void Promise.resolve(program.finish?.()).then(() => notify({ type: 'finished' }));
    else void close(program, message.withinMs).then(notify);
  });
  work.setBaseline();
  notify({ type: 'loaded', charts: program.charts });
}

async function close(program: WorkerProgram, withinMs: number): Promise<FromWorker> {
  const error = await program.close?.(withinMs).then(() => undefined, packError);
  await flushOutput();
  return { type: 'closed', ...(error && { error }) };
}

/** Passes uncaught errors to the listener, unless user code listens for them itself. */
function reportUncaught(uncaught: WorkerProgram['uncaught'], owners: OwnerTracker): void {
  // Prepended, because a listener that was added with `once` is no longer counted after it has run.
  process.prependListener('uncaughtException', (error, origin) => {
    if (!owners.isNewException(error)) return;
    // With --unhandled-rejections=strict a rejection raises both events.
    if (origin === 'unhandledRejection' && process.listenerCount('unhandledRejection') > 0) return;
    if (process.listenerCount('uncaughtException') === 1) uncaught(error, owners.ownerOfException(error));
  });
  process.prependListener('unhandledRejection', (error, promise) => {
    if (process.listenerCount('unhandledRejection') === 1)
      uncaught(error, owners.ownerOfRejection(error, promise), true);
  });
}
