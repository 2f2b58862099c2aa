import type { Decline } from '../../messages/attempts/remote-attempts.ts';
import type { BorrowTask, HolderTask, Task } from '../../messages/executor-messages.ts';
import { childOfAttempt } from '../../messages/executor-messages.ts';
import type { Activation } from '../activation/activation.ts';
import type { DetachedHost } from './detached-attempts.ts';
import type { ExecutorDrain } from './executor-drain.ts';

interface BorrowedJobsOptions extends Pick<DetachedHost, 'runFor'> {
  readonly drain: ExecutorDrain;
  readonly activations: ReadonlyMap<number, Activation>;
  readonly timeMs: () => number;
  shutDown(activation: Activation): void;
}

/**
 * Starts the attempts of other processes' jobs. Each job has been loaded as a copy, whose states nothing stores. Its attempt
 * is detached before it starts, and from then on is like one whose shard has moved away.
 */
export class BorrowedJobs {
  readonly #options: BorrowedJobsOptions;
  /** The loans that wait for their first verdict, by their activation. */
  readonly #unstarted = new Map<number, BorrowTask>();

  constructor(options: BorrowedJobsOptions) {
    this.#options = options;
  }

  run(task: Extract<Task, { readonly kind: 'borrow' | 'forLoan' }>): void {
    if (task.kind === 'borrow') {
      this.#unstarted.set(task.activation, task);
      return;
    }
    const loan = this.#unstarted.get(task.activation);
    if (loan !== undefined) this.#startOrDecline(loan, task.task);
    this.#options.drain.runForHolder(task.task, task.activation);
  }

  #startOrDecline(loan: BorrowTask, first: HolderTask): void {
    const { drain, activations, shutDown } = this.#options;
    const activation = activations.get(loan.activation)!;
    this.#unstarted.delete(loan.activation);
    const declined = this.#obstacleTo(loan, first, activation);
    if (declined === undefined) this.#start(loan, activation);
    else drain.detached.decline(loan.activation, declined);
    activation.suspendTraces();
    shutDown(activation);
  }

  #obstacleTo(
    { attemptId, queue, untilMs }: BorrowTask,
    first: HolderTask,
    { instance }: Activation,
  ): Decline | undefined {
    const attempts = instance?.attempts;
    if (attempts?.waitingJobOf(attemptId) === undefined || attempts.queueOf(attemptId) !== queue)
      return 'unfit';
    // After a stall, the shard may have given the job to another process.
    if (first.kind === 'abandon' || this.#options.timeMs() > untilMs) return 'unavailable';
    return first.wanted.length === 0 || first.interrupted.length > 0 ? 'withdrawn' : undefined;
  }

  #start({ attemptId, hasRate }: BorrowTask, activation: Activation): void {
    const { drain, runFor } = this.#options;
    const attempts = activation.instance!.attempts!;
    drain.watchServices();
    drain.detached.addLoan(activation, attempts.waitingJobOf(attemptId)!, hasRate);
    runFor(activation, () => {
      attempts.grant(attemptId);
      // The verdict has followed the commit of the start.
      activation.noteStartStored(childOfAttempt(attemptId));
    });
  }
}
