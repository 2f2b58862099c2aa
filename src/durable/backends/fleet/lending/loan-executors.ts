import type { NodeWorker, WorkerEnd } from '../../../../../actors/core/worker.ts';
import { ownerFloorOf } from '../../../../../actors/core/worker.ts';
import type { WorkerChannel } from '../../../../../actors/hosts/hosted/worker-channels.ts';
import { SynodError } from '../../../../../actors/support/errors.ts';
import { DataCodec } from '../../../data/codec/data-codec.ts';
import { ExecutorEndedError, PoisonousEventError } from '../../../logic/errors.ts';
import { describeThrown } from '../../../logic/thrown.ts';
import type { ActorKey } from '../../../messages/addresses.ts';
import { machineOf } from '../../../messages/addresses.ts';
import type { LoanOffer, LossCause, WorkerProfile } from '../../../messages/attempts/loans.ts';
import { LOAN_START_PART, statusOfLoss } from '../../../messages/attempts/loans.ts';
import { LOAD, packTasks, unpackReports } from '../../../messages/executor-frames.ts';
import type { Report, Task } from '../../../messages/executor-messages.ts';
import { NO_ENTRY } from '../../../messages/executor-messages.ts';
import type { HolderLink, HolderListener } from '../handover/holder-link.ts';

class JobDeclinedError extends SynodError {
  constructor(actor: string, cause: unknown) {
    super(
      'SYNOD_JOB_DECLINED',
      `this worker leaves ${actor} and similar jobs to others, because its code cannot continue them: ${describeThrown(cause)}`,
    );
  }
}

interface LoanExecutorsOptions {
  readonly channel: WorkerChannel;
  readonly leaseMs: number;
  readonly timeMs: () => number;
  readonly described: (profile: WorkerProfile) => void;
  readonly warn: (warning: Error) => void;
  readonly warnOnce: (topic: string, warning: () => Error) => void;
}

interface Loan {
  readonly key: ActorKey;
  listener?: HolderListener | undefined;
}

interface Thread {
  readonly worker: NodeWorker;
  /** By the number of their activation. */
  readonly loans: Map<number, Loan>;
}

/** Runs the jobs that a member has borrowed, on a channel to its executors that belongs to no shard. */
export class LoanExecutors {
  readonly #options: LoanExecutorsOptions;
  readonly #threads: readonly Thread[];
  #lastActivation: number;
  #isDescribed = false;

  constructor(options: LoanExecutorsOptions) {
    const { workers } = options.channel;
    this.#options = options;
    this.#lastActivation = ownerFloorOf(workers[0]!.channel!);
    this.#threads = workers.map((worker) => ({ worker, loans: new Map() }));
    for (const thread of this.#threads)
      thread.worker.listen({
        receive: (frame) => {
          for (const report of unpackReports(frame).reports) this.#handle(thread, report, frame.byteLength);
        },
        ended: (end) => this.#noteEnded(thread, end),
      });
    this.#requestDescription();
  }

  /** Loads a job on the thread that has the fewest loans. The first verdict starts its attempt. */
  borrow({ ticket: attemptId, queue, hasRate, load: encoded }: LoanOffer): HolderLink {
    const { leaseMs, timeMs } = this.#options;
    const thread = this.#threads.reduce((best, other) => (other.loans.size < best.loans.size ? other : best));
    const load = LOAD.decode(encoded);
    const loan: Loan = { key: load.key };
    const target = { activation: ++this.#lastActivation, sequence: NO_ENTRY };
    const untilMs = timeMs() + LOAN_START_PART * leaseMs;
    thread.loans.set(target.activation, loan);
    post(
      thread,
      { kind: 'load', ...target, load },
      { kind: 'borrow', ...target, attemptId, queue, hasRate, untilMs },
    );
    return {
      post: (task) => post(thread, { kind: 'forLoan', ...target, task }),
      listen(listener) {
        loan.listener = listener;
      },
      close: () => void thread.loans.delete(target.activation),
    };
  }

  #requestDescription(): void {
    post(this.#threads[0]!, { kind: 'describe', histories: [] });
  }

  #handle({ loans }: Thread, report: Report, bytes: number): void {
    const { described, warn, warnOnce } = this.#options;
    if (report.kind === 'holderStatus') {
      loans.get(report.loan!)?.listener?.reported(report.status, bytes);
    } else if (report.kind === 'machines') {
      const { machines, queues = [], perProcess = {} } = report;
      const jobs = machines.flatMap(({ machine, jobQueue }) =>
        jobQueue ? [[machine, jobQueue] as const] : [],
      );
      this.#isDescribed = true;
      described({ perProcess, queues, jobs });
    } else if (report.kind === 'warning') {
      // The shards emit the warnings about the module.
      if (this.#isDescribed) warn(new SynodError(report.code, report.message));
    } else if (report.kind === 'unreadable' && loans.has(report.activation)) {
      const { key } = loans.get(report.activation)!;
      const codec = new DataCodec(undefined, { isLenient: true });
      warnOnce(
        `declined ${machineOf(key)}`,
        () => new JobDeclinedError(key.join('/'), codec.unpack(report.error)),
      );
    }
  }

  #noteEnded({ loans }: Thread, end: WorkerEnd): void {
    const { owner, reason, isReported } = end;
    if (!isReported) this.#options.warn(new ExecutorEndedError(loans.get(owner)?.key.join('/'), reason));
    if (!this.#isDescribed) this.#requestDescription();
    for (const [number, { key, listener }] of loans) listener?.ended(statusOfLoss(causeOf(number, key, end)));
  }
}

/** Keeps the end of a thread from counting against the neighbours of the code that has caused it. */
function causeOf(loan: number, key: ActorKey, { owner, reason }: WorkerEnd): LossCause {
  if (owner <= 0) return {};
  // Any code may have used the memory.
  if (owner !== loan) return reason === 'outOfMemory' ? {} : { isStopped: true };
  return reason === 'hung'
    ? { failure: new DataCodec().pack(new PoisonousEventError(key.join('/'), undefined, reason)) }
    : { crash: reason };
}

/** No other run ever uses the channel, so its epoch stays the same. */
function post({ worker }: Thread, ...tasks: Task[]): void {
  worker.post(packTasks({ kind: 'tasks', epoch: 1, durable: 0, tasks }));
}
