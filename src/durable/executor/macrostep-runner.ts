import type { WorkerContext } from '../../../actors/core/worker.ts';
import { isCancel } from '../data/event-type.ts';
import { rejectionOf, requesterOf } from '../logic/responses.ts';
import { scope } from '../logic/scope.ts';
import { FAILURE } from '../logic/steps/definition.ts';
import { type DeliverTask, NO_ENTRY } from '../messages/executor-messages.ts';
import { isResult } from '../messages/operations.ts';
import type { Activation } from './activation/activation.ts';
import type { Outbox } from './activation/outbox.ts';
import { SentReports } from './activation/sent-reports.ts';
import type { Delivery } from './instance/family.ts';
import type { JournalProgress } from './journal-progress.ts';
import type { QueuedTask, TaskQueue } from './task-queues.ts';

/** The saved progress of a task that has to wait. */
export type Suspended =
  /** The macrostep has not run, and waits for the journal. */
  | { readonly kind: 'unpacked'; readonly delivery: Delivery }
  /**
   * The macrostep has run, and has sent these events. Its children wait for the journal, or its functions for
   * promise jobs.
   */
  | { readonly kind: 'held' | 'open'; readonly sent: SentReports; readonly sequence: number };

/**
 * Runs the macrosteps of activations, and holds back their side effects until their inputs are on disk.
 *
 * A method that returns a boolean returns false if its task has to wait for the journal, or for promise jobs. The task then
 * runs again later, and `queue.progress` says how far it has come.
 */
export class MacrostepRunner {
  readonly #context: Pick<WorkerContext, 'runAs'>;
  readonly #outbox: Outbox;
  readonly #journal: JournalProgress;
  /** Activations whose promises are held back until the journal is durable up to `sequence`. */
  #held: { readonly activation: Activation; readonly sequence: number }[] = [];

  constructor(context: Pick<WorkerContext, 'runAs'>, outbox: Outbox, journal: JournalProgress) {
    this.#context = context;
    this.#outbox = outbox;
    this.#journal = journal;
  }

  /** Runs user code between the macrosteps of an actor. */
  runFor(activation: Activation, run: () => void): void {
    this.#runAs(activation, NO_ENTRY, run);
  }

  /** Saves the joined macrosteps of an actor, unless the next task can join them too. */
  saveJoinedBefore(task: QueuedTask, activation: Activation, queue: TaskQueue<Suspended>): void {
    if (activation.unsavedMacrosteps === undefined) return;
    const hasBegun = queue.progress !== undefined;
    if (hasBegun || mayJoin(task, activation)) return;
    this.inMacrostep(activation, NO_ENTRY, queue, () => {
      activation.save();
      return true;
    });
  }

  /** Delivers an entry of the mailbox, after the timers that were due before it. */
  deliver(activation: Activation, task: DeliverTask, queue: TaskQueue<Suspended>): boolean {
    activation.beginDelivery(task);
    const hasBegun = queue.progress !== undefined;
    if (!hasBegun && !this.#fireOverdue(activation, task, queue)) return false;
    if (activation.isOver) return true;
    if (queue.cancelTask === task) queue.cancelTask = undefined;
    // This cancellation is no longer queued, but another one may follow it.
    if (activation.isCancelQueued && isCancel(task.operation))
      activation.setCancelQueued(queue.cancelTask !== undefined);
    return this.inMacrostep(activation, task.sequence, queue, () => this.#runEntry(activation, task, queue));
  }

  /** Runs user code on behalf of an activation. If the code throws, only that actor fails. */
  inMacrostep(
    activation: Activation,
    sequence: number,
    queue: TaskQueue<Suspended>,
    run: () => boolean,
  ): boolean {
    const { progress } = queue;
    const isNew = progress === undefined || progress.kind === 'unpacked';
    const sent = isNew ? (activation.unsavedSent ?? new SentReports(activation)) : progress.sent;
    const firstReport = this.#outbox.length;
    this.#outbox.enterMacrostep(sent);
    const isComplete = this.#runAs(activation, sequence, () => {
      try {
        return run();
      } catch (error) {
        activation.fail(sequence === NO_ENTRY ? 'failed' : 'threw', error);
        return true;
      }
    });
    this.#outbox.leaveMacrostep();
    if (isComplete)
      queue.progress = activation.isMacrostepOpen ? { kind: 'open', sent, sequence } : undefined;
    if (activation.isMacrostepOpen) return false;
    activation.unsavedSent = activation.unsavedMacrosteps && sent;
    if (!isComplete) return false;
    if (activation.unsavedSent !== undefined) return true;
    // A macrostep that failed is rolled back, together with everything that it has sent.
    if (activation.isOver && !activation.hasFinished) return true;
    // The last events of an actor must arrive before the notification that it has finished.
    this.#outbox.commitSent(sent, activation.hasFinished ? firstReport : undefined);
    if (activation.instance?.functions?.refusal !== undefined)
      this.runFor(activation, () => activation.strandAfterMacrostep());
    return true;
  }

  /** Continues a macrostep that has waited for promise jobs. */
  continueMacrostep(
    activation: Activation | undefined,
    sequence: number,
    queue: TaskQueue<Suspended>,
  ): boolean {
    if (activation?.isMacrostepOpen !== true) {
      queue.progress = undefined;
      return true;
    }
    return this.inMacrostep(activation, sequence, queue, () => {
      activation.continueMacrostep();
      return true;
    });
  }

  /** Starts the promises whose inputs have reached the disk. */
  startHeld(): void {
    if (this.#held.length === 0) return;
    const held = this.#held;
    this.#held = held.filter(({ sequence }) => sequence > this.#journal.durable);
    for (const { activation, sequence } of held)
      if (sequence <= this.#journal.durable) this.runFor(activation, () => activation.startHeld(false));
  }

  /** Forgets the promises that wait for the journal, because their actors are about to stop. */
  dropHeld(): void {
    this.#held = [];
  }

  /**
   * Fires the timers that precede a delivery, each in a macrostep of its own. Returns false if it has to wait for the
   * journal, because only the stored entry fixes this order.
   */
  #fireOverdue(
    activation: Activation,
    { sequence, isObserved, afterTimersMs }: DeliverTask,
    queue: TaskQueue<Suspended>,
  ): boolean {
    if (afterTimersMs === undefined) return true;
    for (const timer of activation.timersDueBefore(afterTimersMs)) {
      if (!this.#journal.isDurableUpTo(sequence)) return false;
      if (activation.isOver) break;
      const isComplete = this.inMacrostep(activation, NO_ENTRY, queue, () => {
        activation.fire(timer, isObserved);
        return true;
      });
      if (!isComplete) return false;
    }
    return true;
  }

  /** Runs the macrostep of an entry. One without side effects runs early, while the entry is still being stored. */
  #runEntry(activation: Activation, task: DeliverTask, queue: TaskQueue<Suspended>): boolean {
    const { sequence, operation, origin } = task;
    const { progress } = queue;
    if (progress?.kind === 'held') {
      if (!this.#journal.isDurableUpTo(sequence)) return false;
      activation.startHeld(true);
      activation.finishMacrostep();
      return true;
    }
    const delivery = progress?.kind === 'unpacked' ? progress.delivery : activation.unpack(operation, origin);
    if (delivery === undefined) return true;
    const isEarly = sequence > this.#journal.durable;
    if (isEarly && !activation.isPure(delivery)) {
      queue.progress = { kind: 'unpacked', delivery };
      return this.#journal.isDurableUpTo(sequence);
    }
    const storedMode = origin === 'format4' ? 'format4' : 'normal';
    const mode = isEarly ? 'early' : storedMode;
    const isUnhandled = requesterOf(operation) !== undefined && activation.ignores(delivery);
    if (!activation.macrostep(delivery, mode, task)) return true;
    if (isUnhandled) this.#outbox.addSent({ kind: 'sent', operation: rejectionOf(operation, 'unhandled')! });
    const { held } = activation;
    if (held === 'others') {
      queue.progress = { kind: 'held', sent: this.#outbox.sentInMacrostep!, sequence };
      activation.suspendMacrostep();
      return this.#journal.isDurableUpTo(sequence);
    }
    activation.finishMacrostep();
    if (held === 'promises' && !this.#journal.isDurableUpTo(sequence))
      this.#held.push({ activation, sequence });
    return true;
  }

  #runAs<Result>({ number, key }: Activation, sequence: number, run: () => Result): Result {
    return this.#context.runAs(number, sequence, () => scope.run({ key }, run));
  }
}

/** Returns whether a task can run before the earlier macrosteps of its activation are saved. */
function mayJoin(task: QueuedTask, activation: Activation): boolean {
  if (task.kind !== 'deliver') return task.kind === 'permit' || task.kind === 'start';
  const { operation, afterTimersMs } = task;
  // After that failure, the joined macrosteps would be repeated with a save for each.
  if (operation.kind === 'timer' && activation.instance?.timerIdOf(operation.timer) === FAILURE) return false;
  return (
    isResult(operation) &&
    (afterTimersMs === undefined || activation.timersDueBefore(afterTimersMs).length === 0)
  );
}
