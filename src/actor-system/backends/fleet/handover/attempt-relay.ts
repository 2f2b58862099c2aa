import type { NodeWorker } from '../../../../../actors/core/worker.ts';
import type { Clock } from '../../../../../actors/core/world.ts';
import { SynodError } from '../../../../../actors/support/errors.ts';
import { ExecutorEndedError } from '../../../../../machines/actor-system/api/errors.ts';
import { packTasks, unpackReports } from '../../../../../machines/actor-system/messages/executor-frames.ts';
import type {
  HandoverTask,
  Report,
} from '../../../../../machines/actor-system/messages/executor-messages.ts';
import {
  ATTEMPT_OUTPUTS,
  type AttemptStatus,
  type AttemptVerdict,
} from '../../../../../machines/actor-system/messages/remote-attempts.ts';

const NO_OUTPUTS = ATTEMPT_OUTPUTS.encode([]);
/** An owner that has died keeps its shards for one lease, which must not end the attempts. */
const SILENT_LEASES_MAX = 2;

interface AttemptRelayOptions {
  readonly worker: NodeWorker;
  /** The run of the shard that has started the attempts, and their numbers. */
  readonly run: number;
  readonly numbers: readonly number[];
  readonly leaseMs: number;
  readonly clock: Clock;
  readonly send: (status: AttemptStatus) => void;
  readonly warn: (warning: Error) => void;
}

/**
 * Connects an executor that still runs attempts of a shard with that shard's present owner. It runs on the member's thread,
 * so it also confirms an attempt that blocks its executor.
 */
export class AttemptRelay {
  readonly #options: AttemptRelayOptions;
  /** Has outputs only until a verdict has acknowledged them. */
  #status: AttemptStatus;
  #acknowledged = -1;
  /** The run from which the relay expects a verdict, and since when. */
  #ownerRun: number | undefined;
  #silentSinceMs = 0;
  #isAbandoned = false;

  constructor(options: AttemptRelayOptions) {
    const { worker, numbers, warn } = options;
    this.#options = options;
    this.#status = { type: 'attemptStatus', sequence: 0, running: numbers, outputs: NO_OUTPUTS };
    worker.listen({
      receive: (frame) => {
        for (const report of unpackReports(frame).reports) this.#handle(report);
      },
      ended: ({ reason, isReported }) => {
        if (!isReported) warn(new ExecutorEndedError(undefined, reason));
        this.#update({ running: [] });
      },
    });
  }

  /**
   * Repeats the status. Call it after each renewal of the lease.
   * @param ownerRun The present run of the shard, if its owner has a lease.
   */
  confirm(ownerRun: number | undefined): void {
    const { clock, leaseMs, send } = this.#options;
    if (ownerRun === undefined || ownerRun !== this.#ownerRun) this.#silentSinceMs = clock.now();
    this.#ownerRun = ownerRun;
    // An owner that does not receive the status is repeating the attempts by now.
    if (clock.now() - this.#silentSinceMs > SILENT_LEASES_MAX * leaseMs) this.abandon();
    send(this.#status);
  }

  receive({ sequence, wanted, interrupted }: AttemptVerdict): void {
    const isReceipt = sequence === this.#status.sequence && sequence > this.#acknowledged;
    this.#silentSinceMs = this.#options.clock.now();
    if (isReceipt) {
      this.#acknowledged = sequence;
      this.#status = { ...this.#status, outputs: NO_OUTPUTS };
    }
    this.#post({ kind: 'verdict', wanted, interrupted, isReceipt });
  }

  /** Aborts the attempts that are still running. The results of the others are delivered as before. */
  abandon(): void {
    if (!this.#isAbandoned) this.#post({ kind: 'abandon' });
    this.#isAbandoned = true;
  }

  /** Aborts all attempts, and denies them from now on, whether or not they have finished. */
  discard(): void {
    this.#options.worker.listen(undefined);
    this.abandon();
    this.#update({ running: [], outputs: NO_OUTPUTS });
  }

  #handle(report: Report): void {
    if (report.kind === 'holderStatus')
      this.#update({ ...report.status, sequence: this.#status.sequence + 1 });
    if (report.kind === 'warning') this.#options.warn(new SynodError(report.code, report.message));
  }

  #update(changes: Partial<AttemptStatus>): void {
    this.#status = { ...this.#status, ...changes };
    this.#options.send(this.#status);
  }

  /** The shard has stopped the epoch of its run. */
  #post(task: HandoverTask): void {
    const { worker, run } = this.#options;
    worker.post(packTasks({ kind: 'tasks', epoch: run + 1, durable: 0, tasks: [task] }));
  }
}
