import type { NodeWorker, WorkerListener } from '../../../../../actors/core/worker.ts';
import { SynodError } from '../../../../../actors/support/errors.ts';
import { ExecutorEndedError } from '../../../logic/errors.ts';
import type { HolderStatus } from '../../../messages/attempts/remote-attempts.ts';
import { packTasks, unpackReports } from '../../../messages/executor-frames.ts';
import type { HolderTask } from '../../../messages/executor-messages.ts';

export interface HolderListener {
  reported(status: HolderStatus, bytes: number): void;
  /** Called when the thread has ended, and with it the attempts. `last` says why, if that is known. */
  ended(last?: HolderStatus): void;
}

/** How a relay reaches the executor that runs its attempts. */
export interface HolderLink {
  post(task: HolderTask): void;
  listen(listener: HolderListener | undefined): void;
  /** Called once the shard wants none of the attempts any longer. */
  close(): void;
}

interface MovedLinkOptions extends Pick<HolderLink, 'close'> {
  readonly worker: NodeWorker;
  /** The run of the shard that has started the attempts. */
  readonly run: number;
  readonly warn: (warning: Error) => void;
}

/** Returns the link to an executor whose shard has moved away, and has stopped the epoch of its run. */
export function linkAfterMove({ worker, run, warn, close }: MovedLinkOptions): HolderLink {
  const adapt = (listener: HolderListener): WorkerListener => ({
    receive(frame) {
      for (const report of unpackReports(frame).reports) {
        if (report.kind === 'warning') warn(new SynodError(report.code, report.message));
        if (report.kind === 'holderStatus') listener.reported(report.status, frame.byteLength);
      }
    },
    ended({ reason, isReported }) {
      if (!isReported) warn(new ExecutorEndedError(undefined, reason));
      listener.ended();
    },
  });
  return {
    post: (task) => worker.post(packTasks({ kind: 'tasks', epoch: run + 1, durable: 0, tasks: [task] })),
    listen: (listener) => worker.listen(listener && adapt(listener)),
    close,
  };
}
