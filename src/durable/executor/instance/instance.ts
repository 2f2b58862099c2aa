import type {
  AnyActor,
  AnyActorRef,
  AnyMachineSnapshot,
  AnyStateMachine,
  EventObject,
  InspectionEvent,
} from 'xstate';
import type { Cancel } from '../../../../actors/core/world.ts';
import { resumeTimersWith } from '../../../../actors/xstate/actors.ts';
import { listenAsHost, subscribeAsHost } from '../../../../actors/xstate/host.ts';
import type { SavedInstance, SavedMachine } from '../../data/saved-machine.ts';
import { createGated } from '../../logic/gated-machine.ts';
import { errorOfRejection, isFatal } from '../../logic/retry/attempt.ts';
import { attemptOf } from '../../logic/retry/attempt-number.ts';
import type { ChildPath } from '../../messages/addresses.ts';
import { idOf } from '../../messages/addresses.ts';
import type { Claim, Reservation } from '../../messages/executor-messages.ts';
import { timerCause } from '../../messages/executor-messages.ts';
import type { HandledError } from '../../messages/history.ts';
import { isPendingPromise, queueOf, runsAttempt, stepOf } from '../definitions/logic-kinds.ts';
import type { CatchUp } from '../reconcile/plan.ts';
import { catchUp } from './catch-up.ts';
import { descendantsOf, hasEnded, someRunning, stopDescendantsOf } from './children.ts';
import { Family, type FamilyStart, type Input, type MacrostepMode } from './family.ts';
import type { InstanceAttempts } from './instance-attempts.ts';
import type { InstanceFunctions } from './instance-functions.ts';
import { type GateOptions, InstanceGate } from './instance-gate.ts';
import { InstanceSaver, type InstanceSaverOptions, type Unsaved } from './instance-saver.ts';
import { InstanceTimers } from './instance-timers.ts';
import { restorable } from './restore.ts';

export interface InstanceOptions extends GateOptions, InstanceSaverOptions {
  readonly machine: AnyStateMachine;
  /** Receives XState's inspection events, starting with the creation of the root actor. */
  readonly inspect?: ((event: InspectionEvent) => void) | undefined;
  /** Called during a macrostep with each snapshot that an XState subscriber would receive. */
  observed(snapshot: AnyMachineSnapshot): void;
  emitted(event: EventObject): void;
  logged(values: readonly unknown[]): void;
}

export type InstanceStart =
  | { readonly input: unknown }
  | (FamilyStart & { readonly saved: { readonly catchUps?: readonly CatchUp[] } });

/**
 * A running user machine and all its descendants, wrapped so that it changes only in macrosteps. A macrostep consists
 * of one input and everything that follows from it synchronously.
 */
export class Instance {
  readonly #options: InstanceOptions;
  readonly #root: AnyActor;
  readonly #family: Family;
  readonly #saver: InstanceSaver;
  readonly #gate: InstanceGate;
  /** Created on demand, because most actors have no timers. */
  #timers: InstanceTimers | undefined;
  readonly #lastTimer: number;
  readonly #holders = (): unknown => this.#timers?.events;

  /**
   * Starts a machine, or resumes a saved one that `reconcile` has fitted to the machine.
   * @throws Error if the saved state cannot be restored, a catch-up throws or a queue is missing. Nothing has started by then.
   */
  constructor(options: InstanceOptions, source: InstanceStart, mode: MacrostepMode = 'normal') {
    this.#options = options;
    const { key, machine, logic } = options;
    const saved = 'saved' in source ? source.saved : undefined;
    const stored = saved?.snapshot as SavedMachine | undefined;
    const start =
      'saved' in source ? { snapshot: stored && restorable(logic.toLogic(stored)) } : { input: source.input };
    this.#lastTimer = saved?.lastTimer ?? 0;
    const family = new Family(options, mode, 'saved' in source ? source : undefined);
    this.#family = family;
    this.#saver = new InstanceSaver(options, family);
    this.#gate = new InstanceGate(options, family, this.#saver);
    this.#gate.firedMs = saved?.firedMs;
    if (saved?.places !== undefined) this.#gate.attempts.restorePlaces(saved.places);
    this.#root = createGated(this.#gate, machine, {
      id: idOf(key),
      ...start,
      inspect: options.inspect,
      logger: (...values: unknown[]) => options.logged(values),
      clock: {
        setTimeout: (run: () => void, ms: number) => this.#ownTimers.start(run, ms),
        clearTimeout: (cancel: Cancel) => cancel(),
      },
    });
    for (const restored of family.complete(saved, 'saved' in source ? source.settled : undefined))
      this.#saver.restore(restored);
    const timers = saved?.timers ?? [];
    // Timers resume first, so the deferred actions of a catch-up can cancel them.
    if (timers.length > 0) resumeTimersWith(this.#root, () => this.#ownTimers.resume(timers));
    listenAsHost(this.#root, (event) => options.emitted(event));
    subscribeAsHost<AnyMachineSnapshot>(this.#root, {
      next: (snapshot) => {
        if (this.#family.isInMacrostep && (this.#family.hasChanged || saved === undefined))
          options.observed(snapshot);
      },
      // This handler also stops XState from rethrowing the error from a timer. An error during a macrostep is read
      // from the snapshot afterwards.
      error: (error) => this.#family.isInMacrostep || options.failed(error),
    });
    this.#macrostep(mode, () => {
      for (const step of saved?.catchUps ?? []) catchUp(step, this.#family.addresses);
      if (saved !== undefined) this.#checkQueues();
      this.#root.start();
    });
  }

  get root(): AnyActorRef {
    return this.#root;
  }

  get isInMacrostep(): boolean {
    return this.#family.isInMacrostep;
  }

  /** Returns the number of a child without assigning one, which would change the keys of later children. */
  knownNumberOf(child: AnyActorRef): number | undefined {
    return this.#family.knownNumberOf(child);
  }

  get snapshot(): AnyMachineSnapshot {
    return this.#root.getSnapshot();
  }

  get isIdle(): boolean {
    return this.#family.isIdle && !this.functions?.hasHeld && !this.attempts?.hasPending;
  }

  /** Whether stopping the instance would abort code of its children. */
  get hasRunningCode(): boolean {
    return !this.#family.isIdle;
  }

  get attempts(): InstanceAttempts | undefined {
    return this.#gate.usedAttempts;
  }

  /** The children whose attempt is running its code, and has no result yet. */
  get runningAttempts(): AnyActorRef[] {
    return [...descendantsOf(this.#root)]
      .filter((child) => !hasEnded(child) && runsAttempt(child) && !this.hasResult(child))
      .filter((child) => !this.#options.starts?.isStarting(this.#family.numberOf(child)));
  }

  /** Returns the current attempt of the child with a number, or undefined if that has ended. */
  attemptOf(number: number): number | undefined {
    // The macrostep that creates the child may have yet to be repeated.
    if (number > this.lastChild) return 1;
    const child = this.#family.childNumbered(number);
    return child === undefined || hasEnded(child) ? undefined : attemptOf(child);
  }

  /** Whether the mailbox has the result of a child. */
  get hasQueuedResults(): boolean {
    return someRunning(this.#root, (child) => this.hasResult(child));
  }

  hasResult(child: AnyActorRef): boolean {
    return this.#family.hasResult(child);
  }

  pathOf(child: AnyActorRef): ChildPath {
    return this.#family.addresses.pathOf(child);
  }

  get unsaved(): Unsaved | undefined {
    return this.#saver.unsaved;
  }

  get hasActiveChildren(): boolean {
    return someRunning(this.#root, () => true);
  }

  get hasRunningPromises(): boolean {
    return someRunning(this.#root, isPendingPromise);
  }

  /** Like {@link hasRunningPromises}, without those whose result is in the mailbox. */
  get hasUnfinishedPromises(): boolean {
    return someRunning(this.#root, (child) => isPendingPromise(child) && !this.#family.hasResult(child));
  }

  /** Whether any machine has processed an event since the instance was created. */
  get hasChanged(): boolean {
    return this.#family.hasChanged;
  }

  /** How many of the user's actions have run. */
  get customActions(): number {
    return this.#family.customActions;
  }

  /** Call it after each macrostep that has not failed. */
  takeHandledError(): HandledError | undefined {
    const { childError } = this.#family;
    this.#family.childError = undefined;
    return childError;
  }

  get lastChild(): number {
    return this.#family.numbers.last;
  }

  /** The reservations to store if the current macrostep is rolled back. */
  get reservations(): readonly Reservation[] {
    return this.#family.numbers.reservations;
  }

  /**
   * Returns the type of the event that an input delivers to the root machine, or undefined if the input
   * targets another actor.
   */
  rootEventType(input: Input): string | undefined {
    if ('event' in input) return input.path.length === 0 ? input.event.type : undefined;
    const scheduled = this.#timers?.find(input.timer)?.scheduled;
    return scheduled?.target === this.#root ? scheduled.event.type : undefined;
  }

  /** Returns the type of the event that an input delivers to any actor. */
  eventType(input: Input): string | undefined {
    return 'event' in input ? input.event.type : this.#timers?.find(input.timer)?.scheduled.event.type;
  }

  receiverAt(path: ChildPath): AnyActorRef | undefined {
    return this.#family.receiverAt(path);
  }

  timerIdOf(timer: number): string | undefined {
    return this.#timers?.find(timer)?.scheduled.id;
  }

  dueMsOf(timer: number): number | undefined {
    return this.#timers?.find(timer)?.dueMs;
  }

  /** See {@link Family.held}. */
  get held(): Family['held'] {
    return this.#family.held;
  }

  /** Undefined unless the instance has run a durable function. */
  get functions(): InstanceFunctions | undefined {
    return this.#gate.usedFunctions;
  }

  /** Whether the current macrostep needs {@link continueMacrostep} once the promise jobs have run. */
  get isMacrostepOpen(): boolean {
    const { functions } = this;
    return (
      functions !== undefined && functions.pending.length > 0 && !functions.refusal && !hasEnded(this.#root)
    );
  }

  continueMacrostep(): void {
    this.#macrostep('normal', () => {
      for (const run of this.functions!.pending.splice(0)) run();
    });
  }

  /** See {@link Family.queue}. */
  queue(input: Input): void {
    this.#family.queue(input);
  }

  /** See {@link Family.postQueued}. */
  postQueued(): void {
    this.#family.postQueued();
  }

  /** Makes the children of the next macrosteps get numbers above `floor`. */
  setChildFloor(floor: number): void {
    this.#family.numbers.floor = floor;
  }

  /** Notes that the last macrostep will not be rolled back. */
  endMacrostep(): void {
    this.#family.numbers.endMacrostep();
  }

  /** Returns the inputs that fire the timers that were due before a time, earliest first. */
  timersDueBefore(timeMs: number): Input[] {
    return this.#timers?.dueBefore(timeMs) ?? [];
  }

  /** See {@link InstanceTimers.markDue}. */
  markDueTimers(): () => boolean {
    return this.#timers?.markDue() ?? (() => true);
  }

  /**
   * Runs one macrostep. Returns false if the receiver no longer exists, or if the child or timer that produced the
   * input was cancelled.
   * @throws DataLossError if the input stands for a result that cannot be stored.
   */
  deliver(input: Input, mode: MacrostepMode = 'normal'): boolean {
    if ('timer' in input) {
      const timer = this.#timers?.find(input.timer);
      if (timer === undefined || hasEnded(this.#root)) return false;
      this.#family.numbers.beginMacrostep(timerCause(input.timer));
      this.#gate.noteFired(timer.dueMs);
      this.#macrostep(mode, timer.fire);
      return true;
    }
    const accepted = this.#family.accept(input);
    if (accepted === undefined) return false;
    // A function does not receive the result of a step that it has cancelled.
    if (isFatal(accepted.event) && !stepOf(accepted.receiver)?.isInterrupted)
      throw errorOfRejection(accepted.event);
    this.#macrostep(mode, () => accepted.receiver.send(accepted.event));
    return true;
  }

  /**
   * Starts the children that an early macrostep held back. `isPartOfMacrostep` is true if that macrostep has
   * not been saved yet.
   */
  startHeld(isPartOfMacrostep: boolean): void {
    const start = () => this.#family.startHeld();
    if (isPartOfMacrostep) this.#macrostep('normal', start);
    else start();
  }

  /**
   * Returns the state needed to resume the actor. The result shares objects with the running machine, and a save
   * after a later macrostep updates its children in place. To keep it for longer, copy it with `detached`.
   */
  save(snapshot: AnyMachineSnapshot = this.snapshot): SavedInstance {
    this.#family.forgetUnreachable(this.#holders);
    const saved = this.#saver.save(
      snapshot,
      this.#timers?.save() ?? [],
      this.#timers?.last ?? this.#lastTimer,
    );
    const places = this.attempts?.savePlaces();
    if (places?.length) Object.assign(saved, { places });
    const { firedMs } = this.#gate;
    return firedMs === undefined ? saved : Object.assign(saved, { firedMs });
  }

  /**
   * Stops the machine and its descendants, which aborts promises and runs the cleanup functions of callbacks.
   */
  stop(): void {
    this.#macrostep('normal', () => {
      this.#root.stop();
      stopDescendantsOf(this.#root);
    });
    this.release();
  }

  /**
   * Cancels the timers of an idle instance that is being evicted. Late events from its asynchronous actions
   * are still reported.
   */
  release(): void {
    this.#timers?.cancelAll();
  }

  get claims(): Claim[] | undefined {
    return this.attempts?.claims;
  }

  get runningClaims(): Claim[] | undefined {
    return this.#gate.attempts.runningClaims;
  }

  /** Notes why the actor has to be stranded at the end of the current macrostep. */
  refuse(error: unknown): void {
    this.#gate.functions.refuse(error);
  }

  #checkQueues(): void {
    for (const child of descendantsOf(this.#root)) {
      const queue = queueOf(child);
      if (queue !== undefined && !hasEnded(child) && !this.hasResult(child))
        this.#gate.attempts.checkQueue(child, queue);
    }
    const obstacle = this.attempts?.obstacle;
    if (obstacle !== undefined && this.#options.cancelHold === undefined) throw obstacle;
  }

  get #ownTimers(): InstanceTimers {
    this.#timers ??= new InstanceTimers(this.#options, this.#family.addresses, this.#lastTimer);
    return this.#timers;
  }

  #macrostep(mode: MacrostepMode, run: () => void): void {
    this.#family.macrostep(mode, run, this.#holders);
  }
}
