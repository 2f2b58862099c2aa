import type { WorkerEnd } from '../../../../actors/core/worker.ts';
import { ExecutorEndedError } from '../../logic/errors.ts';
import { ADAPTING } from '../../messages/executor-messages.ts';
import type { Activations } from '../activations/activations.ts';
import type { ShardClock } from '../clock.ts';
import type { ExecutorLink, Executors, Partition } from '../executors/executors.ts';
import type { Runner } from '../lifecycle/runner.ts';
import { crashesMaxOf } from '../state/crash-counts.ts';
import type { Directory } from '../state/directory.ts';
import type { ManagedActor } from '../state/managed-actor.ts';
import type { Transaction } from '../storage/transaction.ts';
import type { Supervisor } from './supervisor.ts';

interface ExecutorCrashesOptions {
  readonly directory: Directory;
  readonly executors: Executors;
  readonly activations: Activations;
  readonly runner: Runner;
  readonly supervisor: Supervisor;
  readonly transaction: Transaction;
  readonly clock: ShardClock;
}

/** Reloads the actors of an executor that has hung, crashed or lost its partitions, and finds the actor to blame. */
export class ExecutorCrashes {
  readonly #options: ExecutorCrashesOptions;

  constructor(options: ExecutorCrashesOptions) {
    this.#options = options;
  }

  /**
   * Handles the loss of an executor and attributes it to the actor that was running. Returns the other actors
   * that must be reloaded because they have children or timers.
   */
  executorEnded(end: WorkerEnd, link: ExecutorLink): ManagedActor[] {
    const { executors, activations, transaction } = this.#options;
    if (!end.isReported)
      transaction.warn(new ExecutorEndedError(activations.actorOf(end.owner)?.key.join('/'), end.reason));
    return this.interrupt(new Set(executors.partitions.filter((partition) => partition.link === link)), end);
  }

  /** Like {@link executorEnded}, for the actors of some partitions. Without `end`, no actor is to blame. */
  interrupt(partitions: ReadonlySet<Partition>, end?: WorkerEnd): ManagedActor[] {
    const { directory, executors, activations, runner, supervisor, transaction } = this.#options;
    const suspect = end && activations.actorOf(end.owner);
    const step = suspect?.active?.isAdapting ? ADAPTING : end?.step;
    const affected = [...directory.all].filter(
      ({ state, key }) =>
        (state === 'loading' || state === 'running' || state === 'stopping') &&
        partitions.has(executors.partitionOf(key)),
    );
    const others: ManagedActor[] = [];
    // Reload the suspect first. While it is alone on the new thread, it cannot be blamed for memory that
    // other actors use.
    for (const actor of affected.sort((a, b) => Number(b === suspect) - Number(a === suspect))) {
      if (actor.state === 'stopping') {
        transaction.hurry();
        runner.change(actor, 'executorEnded');
        runner.advance(actor);
        continue;
      }
      runner.change(actor, 'executorEnded');
      if (actor === suspect) this.#blame(actor, end!.reason, step!);
      if (actor.mailbox.length > 0 || (actor === suspect && step === ADAPTING)) supervisor.advance(actor);
      else if (actor.record!.dueMs !== undefined) others.push(actor);
    }
    return others;
  }

  #blame(actor: ManagedActor, reason: WorkerEnd['reason'], step: number): void {
    if (step > 0) {
      const entry = actor.mailbox.slice(0).find(({ sequence }) => sequence === step);
      if (entry === undefined) return;
      entry.crashes = (entry.crashes ?? 0) + 1;
      // Fail the actor only when the entry reaches the head, because the results of earlier entries may have
      // been lost with the thread.
      if (entry.crashes >= crashesMaxOf(reason)) entry.poison = reason;
      return;
    }
    const isRepeated = actor.execution.countCrash(reason, this.#options.clock.timeMs());
    if (step !== ADAPTING) {
      if (isRepeated) this.#options.supervisor.poison(actor, undefined, reason);
    } else if (isRepeated || reason !== 'outOfMemory') {
      // Stranding loses nothing, so only a lack of memory, which other actors can cause, needs to recur.
      this.#options.activations.hazards.add(actor, reason);
    }
  }
}
