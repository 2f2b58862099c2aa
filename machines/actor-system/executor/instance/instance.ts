import type {
  AnyActor,
  AnyActorRef,
  AnyMachineSnapshot,
  AnyStateMachine,
  AnyStateNode,
  EventObject,
  InspectionEvent,
} from 'xstate';
import type { Alarm, Cancel } from '../../../../actors/core/world.ts';
import {
  parentOf,
  resumeTimersWith,
  type ScheduledEvent,
  scheduleTimer,
} from '../../../../actors/xstate/actors.ts';
import { listenAsHost, subscribeAsHost } from '../../../../actors/xstate/host.ts';
import { createGated, type EventGate } from '../../api/gated-machine.ts';
import { type Outgoing, RemoteActor, referenceTo } from '../../api/remote-actor.ts';
import type { ChildAlias, SavedInstance, SavedMachine, SavedTimer } from '../../data/saved-machine.ts';
import type { Claim, Reservation } from '../../messages/executor-messages.ts';
import { timerCause } from '../../messages/executor-messages.ts';
import type { ChildPath } from '../../messages/operations.ts';
import { invocationPath } from '../../messages/operations.ts';
import { isIdle, isMachineSnapshot, isPendingPromise } from '../definitions/logic-kinds.ts';
import type { LogicLocator } from '../definitions/logic-locator.ts';
import type { CatchUp } from '../reconcile/plan.ts';
import type { Addresses } from './addresses.ts';
import { catchUp } from './catch-up.ts';
import {
  childrenOf,
  descendantsOf,
  hasEnded,
  someRunning,
  staticPathOf,
  stopDescendantsOf,
} from './children.ts';
import { Family, type FamilyOptions, type FamilyStart, type Input, type StepMode } from './family.ts';
import { InstanceAttempts, type InstanceAttemptsOptions } from './instance-attempts.ts';
import { type CurrentTimer, InstanceTimers } from './instance-timers.ts';
import { restorable } from './restore.ts';
import { type KnownChildren, saveActor } from './save-actor.ts';
import { type SavedEntries, StateEntries } from './state-entries.ts';

export interface InstanceOptions extends FamilyOptions, Pick<InstanceAttemptsOptions, 'traceAttempt'> {
  readonly machine: AnyStateMachine;
  readonly logic: LogicLocator;
  readonly alarm: Alarm;
  readonly timeMs: () => number;
  /** Receives XState's inspection events, starting with the creation of the root actor. */
  readonly inspect?: ((event: InspectionEvent) => void) | undefined;
  /** Returns the name under which the machines module exports a child's machine. */
  exportNameOf?(machine: AnyStateMachine): string | undefined;
  /** Called during a step with each snapshot that an XState subscriber would receive. */
  observed(snapshot: AnyMachineSnapshot): void;
  /** Called if the machine fails between steps because one of its children sent a malformed event. */
  failed(error: unknown): void;
  emitted(event: EventObject): void;
  logged(values: readonly unknown[]): void;
}

export type InstanceStart =
  | { readonly input: unknown }
  | (FamilyStart & { readonly saved: { readonly catchUps?: readonly CatchUp[] } });

/** A part of an actor that a restart would lose, and the name of the XState actor that it belongs to. */
export interface Unsaved {
  readonly kind: 'unnamedLogic' | 'hiddenActors' | 'listener';
  readonly name: string;
}

/**
 * A running user machine and all its descendants, wrapped so that it changes only in steps. A step consists
 * of one input and everything that follows from it synchronously.
 */
export class Instance implements EventGate, KnownChildren {
  readonly #options: InstanceOptions;
  readonly #root: AnyActor;
  readonly #family: Family;
  // Most actors have neither timers nor children, so these are created on demand.
  #timers: InstanceTimers | undefined;
  #attempts: InstanceAttempts | undefined;
  #childEntries: WeakMap<AnyActorRef, StateEntries> | undefined;
  readonly #rootEntries: StateEntries;
  readonly #lastTimer: number;
  #unsaved: Unsaved | undefined;

  /**
   * Starts a machine, or resumes a saved one that `reconcile` has fitted to the machine.
   * @throws Error if the saved state cannot be restored or a catch-up throws. Nothing has started by then.
   */
  constructor(options: InstanceOptions, source: InstanceStart, mode: StepMode = 'normal') {
    this.#options = options;
    const { key, machine, logic } = options;
    const saved = 'saved' in source ? source.saved : undefined;
    const stored = saved?.snapshot as SavedMachine | undefined;
    const start =
      'saved' in source ? { snapshot: stored && restorable(logic.toLogic(stored)) } : { input: source.input };
    this.#lastTimer = saved?.lastTimer ?? 0;
    this.#rootEntries = new StateEntries(options.timeMs());
    const family = new Family(options, mode, 'saved' in source ? source : undefined);
    this.#family = family;
    this.#root = createGated(this, machine, {
      id: key[1],
      ...start,
      inspect: options.inspect,
      logger: (...values: unknown[]) => options.logged(values),
      clock: {
        setTimeout: (run: () => void, ms: number) => this.#ownTimers.start(run, ms),
        clearTimeout: (cancel: Cancel) => cancel(),
      },
    });
    for (const [actor, { snapshot: part }] of family.complete(saved)) {
      const snapshot = actor.getSnapshot();
      if (part.entered !== undefined && isMachineSnapshot(snapshot))
        this.#entriesOf(actor, snapshot.machine).restore(snapshot, part);
    }
    const timers = saved?.timers ?? [];
    // Timers resume first, so the deferred actions of a catch-up can cancel them.
    if (timers.length > 0)
      resumeTimersWith(this.#root, () => this.#ownTimers.resume(timers, (timer) => this.#schedule(timer)));
    listenAsHost(this.#root, (event) => options.emitted(event));
    subscribeAsHost<AnyMachineSnapshot>(this.#root, {
      next: (snapshot) => {
        if (this.#family.isInStep && (this.#family.hasChanged || saved === undefined))
          options.observed(snapshot);
      },
      // This handler also stops XState from rethrowing the error from a timer. An error during a step is read
      // from the snapshot afterwards.
      error: (error) => this.#family.isInStep || options.failed(error),
    });
    this.#step(mode, () => {
      for (const step of saved?.catchUps ?? []) catchUp(step, this.#addresses);
      this.#root.start();
    });
  }

  get root(): AnyActorRef {
    return this.#root;
  }

  get isInStep(): boolean {
    return this.#family.isInStep;
  }

  /** Returns the number of a child without assigning one, which would change the keys of later children. */
  knownNumberOf(child: AnyActorRef): number | undefined {
    return this.#family.knownNumberOf(child);
  }

  get snapshot(): AnyMachineSnapshot {
    return this.#root.getSnapshot();
  }

  /** Whether the actor can change only in response to an event or a timer. */
  get isIdle(): boolean {
    return !someRunning(this.#root, (child) => !isIdle(child));
  }

  /** What the last saved state lacks, if anything. Evicting the actor would lose it. */
  get unsaved(): Unsaved | undefined {
    // A promise or a callback adds its listeners again when it restarts.
    const listener = this.#family.listeners.find(({ isLost }) => isLost || this.isIdle);
    return this.#unsaved ?? (listener && { kind: 'listener', name: this.#nameOf(listener.target) });
  }

  get hasActiveChildren(): boolean {
    return someRunning(this.#root, () => true);
  }

  get hasRunningPromises(): boolean {
    return someRunning(this.#root, isPendingPromise);
  }

  /** Whether any machine has processed an event since the instance was created. */
  get hasChanged(): boolean {
    return this.#family.hasChanged;
  }

  get lastChild(): number {
    return this.#family.numbers.last;
  }

  /** The reservations to store if the current step is rolled back. */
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
    return this.#addresses.receiverAt(path);
  }

  dueMsOf(timer: number): number | undefined {
    return this.#timers?.find(timer)?.dueMs;
  }

  /** See {@link Family.held}. */
  get held(): Family['held'] {
    return this.#family.held;
  }

  /** See {@link Family.postQueued}. */
  postQueued(): void {
    this.#family.postQueued();
  }

  /** Makes the children of the next steps get numbers above `floor`. */
  setChildFloor(floor: number): void {
    this.#family.numbers.floor = floor;
  }

  /** Notes that the last step will not be rolled back. */
  endStep(): void {
    this.#family.numbers.endStep();
  }

  /** Returns the inputs that fire the timers that were due before a time, earliest first. */
  timersDueBefore(timeMs: number): Input[] {
    const timers = this.#timers?.dueBefore(timeMs) ?? [];
    return timers.map(({ scheduled, number }) => this.#inputOfTimer(scheduled, number));
  }

  /**
   * Runs one step. Returns false if the receiver no longer exists, or if the child or timer that produced the
   * input was cancelled.
   */
  deliver(input: Input, mode: StepMode = 'normal'): boolean {
    if ('timer' in input) {
      const timer = this.#timers?.find(input.timer);
      if (timer === undefined || hasEnded(this.#root)) return false;
      this.#family.numbers.beginStep(timerCause(input.timer));
      this.#step(mode, timer.fire);
      return true;
    }
    const accepted = this.#family.accept(input);
    if (accepted === undefined) return false;
    this.#step(mode, () => accepted.receiver.send(accepted.event));
    return true;
  }

  /**
   * Starts the children that an early step held back. `isPartOfStep` is true if that step has not been saved
   * yet.
   */
  startHeld(isPartOfStep: boolean): void {
    const start = () => this.#family.startHeld();
    if (isPartOfStep) this.#step('normal', start);
    else start();
  }

  /** Returns the state needed to resume the actor. The result shares objects with the running machine. */
  save(snapshot: AnyMachineSnapshot = this.snapshot): SavedInstance {
    this.#unsaved = undefined;
    const root = saveActor(this.#root, this, snapshot);
    const saved = {
      snapshot: root,
      timers: (this.#timers?.current ?? []).map((timer) => this.#saveTimer(timer)),
      lastChild: this.lastChild,
      lastTimer: this.#timers?.last ?? this.#lastTimer,
    };
    const unnamed = this.#options.logic.toLocations(root);
    if (unnamed !== undefined)
      this.#unsaved = { kind: 'unnamedLogic', name: this.#nameOf(this.#root, unnamed) };
    if (childrenOf(this.#root).size === 0) return saved;
    const numbers = Array.from(
      descendantsOf(this.#root),
      (child) => [this.#addresses.pathOf(child), this.#family.numberOf(child)] as const,
    );
    return Object.assign(saved, { children: numbers });
  }

  /**
   * Stops the machine and its descendants, which aborts promises and runs the cleanup functions of callbacks.
   */
  stop(): void {
    this.#step('normal', () => {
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

  addressOf(actor: AnyActorRef): RemoteActor {
    return this.#addresses.addressOf(actor);
  }

  uniqueAddressOf(child: AnyActorRef): RemoteActor {
    const { key, incarnation, outgoing } = this.#options;
    return new RemoteActor(...key, invocationPath(this.#family.numberOf(child), incarnation), outgoing);
  }

  referenceTo(machine: string, id: string): RemoteActor {
    return referenceTo(machine, id, [], this.outgoing);
  }

  get outgoing(): Outgoing {
    return this.#options.outgoing;
  }

  childKey(child: AnyActorRef): string {
    const { key, incarnation } = this.#options;
    const number =
      parentOf(child) === undefined ? 0 : (this.aliasOf(child)?.keyNumber ?? this.#family.numberOf(child));
    if (incarnation === '') return `${key.join('/')}/${this.#addresses.pathOf(child).join('/')}#${number}`;
    const path = staticPathOf(child, (member) => this.aliasOf(member)?.keyName);
    return `${key.join('/')}/${path.join('/')}#${number}@${incarnation}`;
  }

  get attempts(): InstanceAttempts {
    this.#attempts ??= new InstanceAttempts(this.#options, {
      numberOf: (child) => this.#family.numberOf(child),
      post: (receiver, event) => this.#options.arrived(this.#family.inputOf(receiver, event, undefined)),
    });
    return this.#attempts;
  }

  get claims(): Claim[] | undefined {
    return this.#attempts?.claims;
  }

  numberOf(child: AnyActorRef): number {
    return this.#family.numberOf(child);
  }

  noteHidden(child: AnyActorRef): void {
    this.#unsaved = { kind: 'hiddenActors', name: this.#nameOf(child) };
  }

  aliasOf(child: AnyActorRef): ChildAlias | undefined {
    return this.#addresses.aliasOf(child);
  }

  noteEntry(actor: AnyActorRef, state: AnyStateNode, context: unknown): void {
    this.#entriesOf(actor, state.machine).note(state, this.#options.timeMs(), context);
  }

  entriesOf(actor: AnyActorRef, snapshot: AnyMachineSnapshot): SavedEntries {
    return this.#entriesOf(actor, snapshot.machine).save(snapshot);
  }

  unsettledState(child: AnyActorRef): SavedMachine | undefined {
    return this.#family.unsettledState(child);
  }

  attach(root: AnyActorRef): void {
    this.#family.attach(root);
  }

  #nameOf(actor: AnyActorRef, ...below: string[]): string {
    return [...this.#options.key, ...this.#addresses.pathOf(actor), ...below].join('/');
  }

  get #ownTimers(): InstanceTimers {
    const { alarm, timeMs } = this.#options;
    this.#timers ??= new InstanceTimers(
      {
        root: this.#root,
        alarm,
        timeMs,
        due: (scheduled, timer) => this.#options.arrived(this.#inputOfTimer(scheduled, timer)),
      },
      this.#lastTimer,
    );
    return this.#timers;
  }

  #inputOfTimer({ source: receiver, event: delayed }: ScheduledEvent, timer: number): Input {
    return { path: this.#addresses.pathOf(receiver), timer, delayed, between: { receiver } };
  }

  #entriesOf(actor: AnyActorRef, machine: AnyStateMachine): StateEntries {
    if (parentOf(actor) === undefined) return this.#rootEntries;
    this.#childEntries ??= new WeakMap();
    const entries =
      this.#childEntries.get(actor) ??
      new StateEntries(this.#options.timeMs(), {
        version: machine.version,
        exportedAs: this.#options.exportNameOf?.(machine),
      });
    this.#childEntries.set(actor, entries);
    return entries;
  }

  #step(mode: StepMode, run: () => void): void {
    this.#family.step(mode, run, () => this.#timers?.current);
  }

  get #addresses(): Addresses {
    return this.#family.addresses;
  }

  #saveTimer({ scheduled, ...timer }: CurrentTimer): SavedTimer {
    const { source, target, id, event } = scheduled;
    return { source: this.#addresses.pathOf(source), target, id, event, ...timer };
  }

  #schedule({ source, target, id, event, dueMs }: SavedTimer): AnyActorRef | undefined {
    const from = this.#addresses.find(source);
    if (from === undefined) return undefined;
    const to = target === undefined ? from : (this.#addresses.actorOf(target) as AnyActorRef);
    const delayMs = Math.max(0, dueMs - this.#options.timeMs());
    scheduleTimer(from, to, this.#addresses.withActors(event), delayMs, id);
    return from;
  }
}
