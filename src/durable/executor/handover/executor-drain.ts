import type { AnyActorRef } from 'xstate';
import type { Cancel } from '../../../../actors/core/world.ts';
import type { HandoverTask, HolderTask } from '../../messages/executor-messages.ts';
import type { Activation } from '../activation/activation.ts';
import type { CallerLink } from '../caller/caller-link.ts';
import { stepOf } from '../definitions/logic-kinds.ts';
import { DetachedAttempts, type DetachedHost } from './detached-attempts.ts';

interface DrainHost extends DetachedHost {
  readonly activations: ReadonlyMap<number, Activation>;
  readonly caller: CallerLink | undefined;
  /** Returns whether a task of the actor has begun, and is waiting. */
  isSuspended(activation: Activation): boolean;
  shutDown(activation: Activation): void;
  /** Calls {@link ExecutorDrain.check} soon. */
  schedule(): void;
  /** Warns of {@link ExecutorDrain.abortedAttempts}, and resets that number. */
  warnOfAborts(): void;
  /** Posts the reports so far, drops all tasks, and stops all actors. */
  stopAll(): void;
}

/** The executor's part in a move or a close. The shard's `Drain` decides on the times. */
export class ExecutorDrain {
  readonly detached: DetachedAttempts;
  phase: 'serving' | 'draining' | 'drained' = 'serving';
  /** Whether children were aborted, which may still be cleaning up, and how many of them were attempts. */
  hasCleanups = false;
  abortedAttempts = 0;
  readonly #host: DrainHost;
  /** After a `hold` task, the activations that still start attempts. */
  #exempt: Set<number> | undefined;
  /** After a `settle` or `drain` task, the actors whose promises have been running ever since. */
  #busy: Set<Activation> | undefined;
  /** The number of unfinished async actions of each activation. These may outlive the activation. */
  readonly #actions = new Map<number, number>();
  /** After a `settle` or `drain` task, the activations whose async actions have been running ever since. */
  #acting = new Set<number>();
  #detaches = false;
  /** The children that wait for a service which cannot finish during the drain. */
  readonly #stuck = new WeakSet<AnyActorRef>();
  /** The numbers of activations by their XState systems. One scan serves all the children that get stuck. */
  readonly #numbers = new WeakMap<object, number>();
  #stopListening: Cancel | undefined;
  /** Cancels the time limits of the `drain` tasks that have arrived. */
  readonly #cancelLimits: Cancel[] = [];

  constructor(host: DrainHost) {
    this.#host = host;
    this.detached = new DetachedAttempts(host);
  }

  /** Returns whether an activation must start no further attempt. */
  holds(activation: number): boolean {
    return this.#exempt?.has(activation) === false;
  }

  /** Lets an actor start its attempts again, and waits for those too. */
  exempt(activation: Activation): void {
    if (this.phase !== 'serving') return;
    this.#exempt?.add(activation.number);
    this.#busy?.add(activation);
  }

  /** Waits for an async action as for a promise of its actor. */
  noteAction(activation: number, promise: Promise<unknown>): void {
    const actions = this.#actions;
    actions.set(activation, (actions.get(activation) ?? 0) + 1);
    const end = (): void => {
      actions.set(activation, actions.get(activation)! - 1);
      if (actions.get(activation)! > 0) return;
      actions.delete(activation);
      this.#acting.delete(activation);
      if (this.#busy !== undefined) this.#host.schedule();
    };
    // A rejection stays unhandled, and so fails the actor.
    void promise.finally(end);
  }

  /** Starts the time limit of a task, which may have to wait behind others. */
  noteArrived({ withinMs, detaches }: Extract<HandoverTask, { readonly kind: 'drain' }>): void {
    const end = (): void => {
      this.#detaches = detaches;
      this.end();
    };
    this.#cancelLimits.push(this.#host.clock.after(withinMs, end));
  }

  run(task: HandoverTask): void {
    if (task.kind === 'hold') {
      this.#exempt = new Set();
      this.watchServices();
    } else if (task.kind === 'listAttempts') {
      const attempts = [...this.#host.activations.values()].flatMap(({ key, instance }) =>
        (instance?.runningAttempts ?? []).map((child) => [key, instance!.pathOf(child)] as const),
      );
      this.#host.report({ kind: 'attempts', attempts });
    } else if (task.kind === 'verdict' || task.kind === 'abandon') {
      this.runForHolder(task);
    } else {
      if (task.kind === 'drain') this.phase = 'draining';
      this.#detaches = task.detaches;
      this.#busy = new Set(this.#host.activations.values());
      this.#acting = new Set(this.#actions.keys());
      for (const activation of this.#busy) this.update(activation);
    }
  }

  /** @param loan Undefined for the attempts that this executor's own shard has left behind. */
  runForHolder(task: HolderTask, loan?: number): void {
    if (task.kind === 'verdict') {
      if (this.detached.apply(task, task.isReceipt, loan) > 0) this.hasCleanups = true;
      return;
    }
    this.#countAbandoned(this.detached.abandonHolder(task.isClosing, loan), task.isClosing);
    // All loans are abandoned together, and share a warning.
    if (loan === undefined) this.#host.warnOfAborts();
    else this.#host.clock.soon(this.#host.warnOfAborts);
  }

  /** Begins to look for the children whose service cannot finish during a drain. */
  watchServices(): void {
    this.#stopListening ??= this.#host.caller?.onHeld((child) => this.#noteStuck(child));
  }

  /** Returns whether an actor is still busy. If not, stops waiting for it, and in a drain also stops it. */
  update(activation: Activation | undefined): boolean {
    if (activation === undefined || !this.#busy?.has(activation)) return false;
    // A suspended task may hold the result of a promise.
    if (this.#isInMacrostep(activation) || activation.isBusy(this.#isIgnored)) return true;
    if (this.#actions.has(activation.number)) return true;
    this.#busy.delete(activation);
    if (this.phase !== 'draining') return false;
    this.#prepareStop(activation);
    this.#host.shutDown(activation);
    return false;
  }

  /** Responds to the `settle` or `drain` task if no actor is busy. An actor may also end outside of its tasks. */
  check(): void {
    if (this.#busy === undefined) return;
    for (const activation of this.#busy) if (this.update(activation)) return;
    if (this.#acting.size > 0) return;
    this.#busy = undefined;
    if (this.phase === 'draining') this.end();
    else this.#host.report({ kind: 'settled' });
  }

  /** Stops all actors now. */
  end(isPlanned = true): void {
    for (const activation of this.#host.activations.values()) this.#prepareStop(activation);
    // The host may end this thread before the actors have stopped, or before the drain is complete.
    if (isPlanned) this.#host.warnOfAborts();
    this.#reset('drained');
    this.#host.stopAll();
    this.#host.report({ kind: 'drained' });
  }

  /** Stops all actors, and all attempts that have outlived theirs. */
  abort(): void {
    this.#stopListening?.();
    this.#detaches = false;
    if (this.phase !== 'drained') this.end(false);
    this.#countAbandoned(this.detached.abandonAll(), true);
  }

  /** Call it before the actors stop for a new epoch. They then move, or their whole cluster is closing. */
  noteFenced(): void {
    for (const { instance } of this.#host.activations.values())
      this.abortedAttempts += instance?.runningAttempts.length ?? 0;
    this.#host.warnOfAborts();
    this.#reset('serving');
  }

  /** Call it before a close or a move aborts the attempts of some children. */
  noteAborted(activation: Activation, children: readonly AnyActorRef[]): void {
    activation.noteStopping(children);
    this.abortedAttempts += children.length;
  }

  readonly #isIgnored = (child: AnyActorRef): boolean =>
    this.#stuck.has(child) || (this.#detaches && stepOf(child) !== undefined);

  #noteStuck(child: AnyActorRef): void {
    if (this.detached.stop(child) > 0) {
      this.abortedAttempts += 1;
      return;
    }
    if (this.#exempt === undefined || this.#stuck.has(child)) return;
    this.#stuck.add(child);
    const activation = this.#activationOf(child);
    if (activation !== undefined) this.#host.report({ kind: 'serviceHeld', activation: activation.number });
  }

  #activationOf({ system }: AnyActorRef): Activation | undefined {
    const { activations } = this.#host;
    if (!this.#numbers.has(system))
      for (const { number, instance } of activations.values())
        if (instance !== undefined) this.#numbers.set(instance.root.system, number);
    const number = this.#numbers.get(system);
    return number === undefined ? undefined : activations.get(number);
  }

  #reset(phase: ExecutorDrain['phase']): void {
    this.phase = phase;
    this.#busy = undefined;
    this.#exempt = undefined;
    for (const cancel of this.#cancelLimits.splice(0)) cancel();
  }

  #countAbandoned(count: number, isClosing: boolean): void {
    if (isClosing) this.abortedAttempts += count;
    this.hasCleanups ||= count > 0;
  }

  #isInMacrostep(activation: Activation): boolean {
    return this.#host.isSuspended(activation) || activation.unsavedMacrosteps !== undefined;
  }

  #prepareStop(activation: Activation): void {
    const attempts = activation.instance?.runningAttempts ?? [];
    const steps = attempts.flatMap((child) => stepOf(child) ?? []);
    const kept = this.#detaches ? steps : [];
    for (const step of kept) this.detached.add(activation, step);
    if (kept.length > 0) activation.suspendTraces();
    const aborted = attempts.filter((child) => !(this.#detaches && stepOf(child)));
    this.noteAborted(activation, aborted);
    this.hasCleanups ||= activation.instance?.hasRunningCode === true;
  }
}
