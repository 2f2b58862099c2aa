import type {
  AnyActor,
  AnyActorRef,
  AnyMachineSnapshot,
  AnyStateMachine,
  AnyStateNode,
  EventObject,
  InspectionEvent,
} from 'xstate';
import type { Alarm, Cancel } from '../../../actors/core/world.ts';
import { hasReferences } from '../data/data-codec.ts';
import type { Claim, Reservation } from '../executor-messages.ts';
import { createGated, type EventGate, gateMachine, isMachine } from '../gated-machine.ts';
import type { ActorKey, ChildPath } from '../operations.ts';
import { type Outgoing, RemoteActor, referenceTo } from '../remote-actor.ts';
import { invocationPath, waitingAddressOf } from '../responses.ts';
import { isLastResult } from '../retry/attempt.ts';
import { ActorHooks, type HookHandlers, listenAsHost, subscribeAsHost } from './actor-hooks.ts';
import { Addresses } from './addresses.ts';
import {
  endingOf,
  isOutcome,
  isOwnProgress,
  isSnapshotOfChild,
  withActorId,
  withSnapshotId,
} from './child-events.ts';
import { ChildNumbers, outcomeCause, timerCause } from './child-numbers.ts';
import { ChildTable } from './child-table.ts';
import {
  childrenOf,
  descendantsOf,
  forgetUnreachable,
  hasEnded,
  isStopped,
  someRunning,
  staticPathOf,
  stopDescendantsOf,
} from './children.ts';
import { InstanceAttempts, type InstanceAttemptsOptions } from './instance-attempts.ts';
import { type CurrentTimer, InstanceTimers, type ScheduledEvent } from './instance-timers.ts';
import {
  isIdle,
  isMachineSnapshot,
  isPendingPromise,
  isPromise,
  isTask,
  runsOnStart,
} from './logic-kinds.ts';
import type { LogicLocator } from './logic-locator.ts';
import { catchUp } from './reconcile/catch-up.ts';
import type { CatchUp } from './reconcile/plan.ts';
import { completeActors, endAgain, restorable, setIds, startWithParent } from './restore.ts';
import {
  type ChildAlias,
  isRunning,
  type KnownChildren,
  type SavedInstance,
  type SavedMachine,
  type SavedTimer,
  saveActor,
} from './saved-machine.ts';
import { type SavedEntries, StateEntries } from './state-entries.ts';

/** An event or a due timer for one of the machines of an instance. */
export type Input = {
  readonly path: ChildPath;
  /** The sending and receiving XState actors. Present only if the input was not restored from packed data. */
  readonly between?: { readonly sender?: AnyActorRef | undefined; readonly receiver: AnyActorRef };
} & (
  | {
      readonly event: EventObject;
      /** The number of the child that sent the event. */
      readonly child?: number | undefined;
      /** The number of the receiving child, if the sender is unknown. A later child may have the same path. */
      readonly receiver?: number | undefined;
    }
  | {
      readonly timer: number;
      /** The delayed event. Used only for reporting, because the timer delivers the event itself. */
      readonly delayed?: EventObject;
    }
);

export interface InstanceOptions extends Pick<InstanceAttemptsOptions, 'traceAttempt'> {
  readonly key: ActorKey;
  /**
   * Distinguishes successive actors with the same id. Empty for actors started in format 4, whose idempotency
   * keys must not change.
   */
  readonly incarnation: string;
  readonly machine: AnyStateMachine;
  readonly logic: LogicLocator;
  readonly outgoing: Outgoing;
  readonly alarm: Alarm;
  readonly timeMs: () => number;
  /** Receives XState's inspection events, starting with the creation of the root actor. */
  readonly inspect?: ((event: InspectionEvent) => void) | undefined;
  /** Returns the name under which the machines module exports a child's machine. */
  exportNameOf?(machine: AnyStateMachine): string | undefined;
  /**
   * Called with an input that occurs between steps. The instance ignores the input until it is passed to
   * `deliver`.
   */
  arrived(input: Input): void;
  /** Called before a new or restored child starts. */
  noteChild?(child: AnyActorRef, number: number): void;
  /** Called during a step with each snapshot that an XState subscriber would receive. */
  observed(snapshot: AnyMachineSnapshot): void;
  /** Called if the machine fails between steps because one of its children sent a malformed event. */
  failed(error: unknown): void;
  /** Called if asynchronous code adds a listener, which cannot be saved. */
  listenerAdded?(): void;
  emitted(event: EventObject): void;
  logged(values: readonly unknown[]): void;
}

/**
 * How a step treats the children that it creates.
 *
 * - `normal`: children start immediately, as in XState.
 * - `early`: the input is not on disk yet, so children wait for {@link Instance.startHeld}.
 * - `format4`: children are numbered when they first request their idempotency key, as they were before the
 *   upgrade from format 4.
 */
export type StepMode = 'normal' | 'early' | 'format4';

export type InstanceStart =
  | { readonly input: unknown }
  | {
      readonly saved: SavedInstance & { readonly catchUps?: readonly CatchUp[] };
      readonly reservations?: readonly Reservation[] | undefined;
      /** The number of the sending child for each event that is in the mailbox. */
      readonly senders?: readonly number[] | undefined;
    };

/** A part of an actor that a restart would lose, and the name of the XState actor that it belongs to. */
export interface Unsaved {
  readonly kind: 'unnamedLogic' | 'hiddenActors' | 'listener';
  readonly name: string;
}

/**
 * A running user machine and all its descendants, wrapped so that it changes only in steps. A step consists
 * of one input and everything that follows from it synchronously.
 */
export class Instance implements EventGate, HookHandlers, KnownChildren {
  readonly #options: InstanceOptions;
  readonly #root: AnyActor;
  readonly #addresses: Addresses;
  readonly #hooks = new ActorHooks(this);
  // Most actors have neither timers nor children, so these are created on demand.
  #timers: InstanceTimers | undefined;
  #childTable: ChildTable | undefined;
  #attempts: InstanceAttempts | undefined;
  #childEntries: WeakMap<AnyActorRef, StateEntries> | undefined;
  readonly #rootEntries: StateEntries;
  readonly #lastTimer: number;
  readonly #numbers: ChildNumbers;
  #held: (readonly [child: AnyActorRef, start: AnyActorRef['start']])[] | undefined;
  /** The children that are being resumed, with their stored snapshots. Their parents have already seen these. */
  #resuming: Map<AnyActorRef, object> | undefined;
  /** The inputs that the current step has put behind the mailbox. */
  #queuedInStep: Input[] | undefined;
  #unsaved: Unsaved | undefined;
  #isRestoring: boolean;
  /** Whether new children get their numbers only when they need them. See {@link StepMode}. */
  #numbersLazily: boolean;
  #mode: StepMode;
  #isInStep = false;
  #hasChanged = false;

  /**
   * Starts a machine, or resumes a saved one that `reconcile` has fitted to the machine.
   * @throws Error if the saved state cannot be restored or a catch-up throws. Nothing has started by then.
   */
  constructor(options: InstanceOptions, source: InstanceStart, mode: StepMode = 'normal') {
    this.#options = options;
    this.#mode = mode;
    this.#numbersLazily = mode === 'format4';
    this.#isRestoring = 'saved' in source;
    this.#isInStep = true;
    const { key, machine, logic, outgoing } = options;
    const saved = 'saved' in source ? source.saved : undefined;
    const stored = saved?.snapshot as SavedMachine | undefined;
    const start =
      'saved' in source ? { snapshot: stored && restorable(logic.toLogic(stored)) } : { input: source.input };
    this.#numbers = new ChildNumbers(saved, 'saved' in source ? source.reservations : undefined);
    if ('senders' in source && source.senders)
      this.#childTable = new ChildTable(this.#numbers, source.senders);
    this.#lastTimer = saved?.lastTimer ?? 0;
    this.#rootEntries = new StateEntries(options.timeMs());
    this.#addresses = new Addresses(key, outgoing);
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
    this.#hooks.acting = undefined;
    if (stored !== undefined) this.#restore(stored, saved?.children ?? []);
    this.#isRestoring = false;
    const timers = saved?.timers ?? [];
    // XState calls this first when it starts, so the deferred actions of a catch-up can cancel resumed timers.
    if (timers.length > 0)
      this.#root.system.start = () => this.#ownTimers.resume(timers, (timer) => this.#schedule(timer));
    listenAsHost(this.#root, (event) => options.emitted(event));
    subscribeAsHost<AnyMachineSnapshot>(this.#root, {
      next: (snapshot) => {
        if (this.#isInStep && (this.#hasChanged || saved === undefined)) options.observed(snapshot);
      },
      // This handler also stops XState from rethrowing the error from a timer. An error during a step is read
      // from the snapshot afterwards.
      error: (error) => this.#isInStep || options.failed(error),
    });
    this.#step(mode, () => {
      for (const step of saved?.catchUps ?? []) catchUp(step, this.#addresses);
      this.#root.start();
      this.#resuming = undefined;
    });
  }

  get root(): AnyActorRef {
    return this.#root;
  }

  get isInStep(): boolean {
    return this.#isInStep;
  }

  /** Returns the number of a child without assigning one, which would change the keys of later children. */
  knownNumberOf(child: AnyActorRef): number | undefined {
    return this.#childTable?.knownNumberOf(child);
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
    const listener = this.#hooks.listeners?.current.find(({ isLost }) => isLost || this.isIdle);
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
    return this.#hasChanged;
  }

  get lastChild(): number {
    return this.#numbers.last;
  }

  /** The reservations to store if the current step is rolled back. */
  get reservations(): readonly Reservation[] {
    return this.#numbers.reservations;
  }

  /**
   * The kind of children that an early step has held back. Unlike promises, other logic can affect its parent
   * synchronously when it starts.
   */
  get held(): 'none' | 'promises' | 'others' {
    if (this.#held === undefined) return 'none';
    return this.#held.every(([child]) => isPromise(child) || isStopped(child)) ? 'promises' : 'others';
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

  /** Makes the children of the next steps get numbers above `floor`. */
  setChildFloor(floor: number): void {
    this.#numbers.floor = floor;
  }

  /** Notes that the last step will not be rolled back. */
  endStep(): void {
    this.#numbers.endStep();
  }

  /** Reports the inputs that the last step has queued. Call it only if the step is not rolled back. */
  postQueued(): void {
    const inputs = this.#queuedInStep;
    this.#queuedInStep = undefined;
    for (const input of inputs ?? []) this.#options.arrived(input);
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
      this.#numbers.beginStep(timerCause(input.timer));
      this.#step(mode, timer.fire);
      return true;
    }
    if (input.child !== undefined) this.#children.countQueued(input.child, -1);
    const receiver = input.between?.receiver ?? this.#addresses.receiverAt(input.path);
    if (receiver === undefined || hasEnded(receiver)) return false;
    if (input.receiver !== undefined && input.receiver !== this.knownNumberOf(receiver)) return false;
    const sender = input.between?.sender ?? this.#childNumbered(receiver, input.child);
    if (sender === undefined ? input.child !== undefined : isStopped(sender)) return false;
    let event = hasReferences(input.event) ? this.#addresses.withActors(input.event) : input.event;
    let ending = receiver !== this.#root && isEndedBy(receiver, event) ? receiver : undefined;
    if (isOutcome(event) && !('actor' in event)) {
      const child = sender ?? this.#addresses.childNamed(receiver, String(event.actorId));
      if (child === undefined || this.#children.isSettled(child)) return false;
      this.#children.noteOutcome(child, 'delivered');
      event = withActorId(event, child.id);
      ending = child;
      // The child has run again after a restart, or its outcome is being retried.
      if (child !== input.between?.sender) endAgain(child, endingOf(event));
    } else if (sender?._parent === receiver && isSnapshotOfChild(event)) {
      event = withSnapshotId(event, sender.id);
    }
    this.#numbers.beginStep(ending && outcomeCause(this.#children.numberOf(ending)));
    this.#step(mode, () => receiver.send(event));
    return true;
  }

  /**
   * Starts the children that an early step held back. `isPartOfStep` is true if that step has not been saved
   * yet.
   */
  startHeld(isPartOfStep: boolean): void {
    const held = this.#held ?? [];
    this.#held = undefined;
    const start = () => {
      for (const [child, original] of held) {
        child.start = original;
        if (!isStopped(child)) child.start();
      }
    };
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
      (child) => [this.#addresses.pathOf(child), this.#children.numberOf(child)] as const,
    );
    return Object.assign(saved, { children: numbers });
  }

  /**
   * Stops the machine and its descendants, which aborts promises and runs the cleanup functions of callbacks.
   */
  stop(): void {
    this.#held = undefined;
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
    return new RemoteActor(...key, invocationPath(this.#children.numberOf(child), incarnation), outgoing);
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
      child._parent === undefined ? 0 : (this.aliasOf(child)?.keyNumber ?? this.#children.numberOf(child));
    if (incarnation === '') return `${key.join('/')}/${this.#addresses.pathOf(child).join('/')}#${number}`;
    const path = staticPathOf(child, (member) => this.aliasOf(member)?.keyName);
    return `${key.join('/')}/${path.join('/')}#${number}@${incarnation}`;
  }

  get attempts(): InstanceAttempts {
    this.#attempts ??= new InstanceAttempts(this.#options, {
      numberOf: (child) => this.#children.numberOf(child),
      post: (receiver, event) => this.#options.arrived(this.#inputOfEvent(receiver, event, undefined)),
    });
    return this.#attempts;
  }

  get claims(): Claim[] | undefined {
    return this.#attempts?.claims;
  }

  numberOf(child: AnyActorRef): number {
    return this.#children.numberOf(child);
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
    return this.#children.unsettledState(child);
  }

  attach(root: AnyActorRef): void {
    this.#addresses.root = root;
    setIds(root, { sessionId: this.#sessionIdOf(0) });
    this.#hooks.attach(root);
  }

  created(child: AnyActorRef): void {
    const { logic, id, sessionId } = child as AnyActor;
    if (isMachine(logic)) gateMachine(logic);
    if (this.#isRestoring) return;
    // XState takes both ids from a counter of the thread, so they would change when a step is repeated.
    if (id === sessionId) setIds(child, { id: this.#sessionIdOf(this.numberOf(child)) });
    this.#addresses.name(child, (renamed) => this.numberOf(renamed));
    if (this.#numbersLazily) return;
    this.#identify(child);
    if (this.#mode !== 'early' || child._parent !== this.#addresses.root) return;
    this.#held ??= [];
    this.#held.push([child, child.start]);
    child.start = () => child;
  }

  starting(child: AnyActorRef): void {
    const snapshot = child.getSnapshot();
    if (isMachineSnapshot(snapshot)) gateMachine(snapshot.machine);
    this.#children.noteStart(child);
  }

  admits(receiver: AnyActorRef, event: EventObject, sender: AnyActorRef | undefined): boolean {
    if (isSnapshotOfChild(event) && sender && this.#resuming?.get(sender) === event.snapshot) return false;
    const isDue = this.#isInStep && !this.#wouldOvertake(receiver, sender);
    if (isDue) this.#hasChanged = true;
    // No saved state depends on the remaining events.
    if (isDue || hasEnded(receiver) || isTask(receiver) || (sender === receiver && isOwnProgress(event)))
      return true;
    const input = this.#inputOfEvent(receiver, event, sender);
    if (this.#isInStep) this.#queuedInStep = [...(this.#queuedInStep ?? []), input];
    else this.#options.arrived(input);
    return false;
  }

  isGone(reference: RemoteActor): boolean {
    return this.#addresses.isOwn(reference);
  }

  listenerAdded(): void {
    if (!this.#isInStep) this.#options.listenerAdded?.();
  }

  /** Returns whether an event within a step must wait behind earlier events of the same child or of its last run. */
  #wouldOvertake(receiver: AnyActorRef, sender: AnyActorRef | undefined): boolean {
    const { acting } = this.#hooks;
    if (acting !== undefined && acting !== receiver && this.#resuming?.has(acting) && runsOnStart(acting))
      return true;
    return sender?._parent === receiver && this.#children.hasQueuedEvents(sender);
  }

  #inputOfEvent(receiver: AnyActorRef, event: EventObject, sender: AnyActorRef | undefined): Input {
    const path = this.#addresses.pathOf(receiver);
    const between = { sender, receiver };
    if (sender?._parent !== receiver)
      return {
        path,
        event,
        between,
        receiver: receiver === this.#root ? undefined : this.numberOf(receiver),
      };
    const child = this.numberOf(sender);
    this.#children.countQueued(child, 1);
    if (!isOutcome(event)) return { path, event, between, child };
    this.#children.noteOutcome(sender, 'queued');
    return { path, event: withActorId(event, this.#addresses.nameOf(sender)), between, child };
  }

  #identify(child: AnyActorRef): void {
    const number = this.numberOf(child);
    setIds(child, { sessionId: this.#sessionIdOf(number) });
    if (this.#mode !== 'format4') this.#options.noteChild?.(child, number);
  }

  #sessionIdOf(number: number): string {
    return `x:${number}.${this.#options.incarnation}`;
  }

  #nameOf(actor: AnyActorRef, ...below: string[]): string {
    return [...this.#options.key, ...this.#addresses.pathOf(actor), ...below].join('/');
  }

  get #children(): ChildTable {
    this.#childTable ??= new ChildTable(this.#numbers);
    return this.#childTable;
  }

  get #ownTimers(): InstanceTimers {
    const { alarm, timeMs } = this.#options;
    this.#timers ??= new InstanceTimers(
      {
        system: this.#root.system,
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
    if (actor._parent === undefined) return this.#rootEntries;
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
    this.#mode = mode;
    if (!this.#isInStep) this.#numbersLazily = mode === 'format4' && childrenOf(this.#root).size === 0;
    this.#isInStep = true;
    try {
      run();
    } finally {
      this.#isInStep = false;
    }
    if (childrenOf(this.#root).size === 0) return;
    forgetUnreachable(
      this.#root,
      (child) => this.#children.isAwaited(child),
      () => [this.#timers?.current, this.#queuedInStep],
    );
    if (this.#numbersLazily) for (const child of descendantsOf(this.#root)) this.numberOf(child);
  }

  #restore(stored: SavedMachine, numbers: NonNullable<SavedInstance['children']>): void {
    const family = completeActors(this.#addresses, stored);
    for (const [actor, { snapshot: saved }] of family) {
      const snapshot = actor.getSnapshot();
      if (snapshot.status === 'error' && saved.status !== 'error') throw snapshot.error;
      if (saved.entered !== undefined && isMachineSnapshot(snapshot))
        this.#entriesOf(actor, snapshot.machine).restore(snapshot, saved);
    }
    if (family.length === 1) return;
    for (const [path, number] of numbers) {
      const child = this.#addresses.find(path);
      if (child !== undefined) this.#children.restoreNumber(child, number);
    }
    this.#resuming = new Map();
    for (const child of descendantsOf(this.#root)) {
      this.#identify(child);
      this.#resuming.set(child, child.getSnapshot());
    }
    for (const [child, entry] of family.slice(1)) {
      const { snapshot: saved, unlistedId } = entry;
      if (isRunning(entry)) {
        if (unlistedId !== undefined) startWithParent(child);
      } else if (saved.hasResult) {
        child.start = () => child;
      } else {
        this.#children.noteOutcome(child, 'delivered');
        endAgain(child, saved);
      }
    }
  }

  #childNumbered(parent: AnyActorRef, number: number | undefined): AnyActorRef | undefined {
    if (number === undefined) return undefined;
    for (const child of childrenOf(parent)) if (this.knownNumberOf(child) === number) return child;
    return undefined;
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
    this.#root.system.scheduler.schedule(from, to, this.#addresses.withActors(event), delayMs, id);
    return from;
  }
}

/** Returns whether an event carries the outcome of the child that receives it. */
function isEndedBy(child: AnyActorRef, event: EventObject): boolean {
  return isLastResult(event) || waitingAddressOf(child) !== undefined;
}
