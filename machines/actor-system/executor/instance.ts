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
import { createGated, type EventGate, gateChildren } from '../gated-machine.ts';
import type { ActorKey, ChildPath } from '../operations.ts';
import { type Outgoing, RemoteActor, referenceTo } from '../remote-actor.ts';
import { invocationPath, waitingAddressOf } from '../responses.ts';
import { isLastResult } from '../retry/attempt.ts';
import { isStopped } from '../watched-children.ts';
import { Addresses } from './addresses.ts';
import { isOutcome, isSnapshotOfChild, withActorId, withSnapshotId } from './child-events.ts';
import { ChildNumbers, outcomeCause, timerCause } from './child-numbers.ts';
import { ChildTable } from './child-table.ts';
import {
  areChildrenIdle,
  childrenOf,
  descendantsOf,
  hasActiveChildren,
  hasChildren,
  isPromise,
  isRunningPromise,
  staticPathOf,
} from './children.ts';
import { InstanceAttempts, type InstanceAttemptsOptions } from './instance-attempts.ts';
import { type CurrentTimer, InstanceTimers, type ScheduledEvent } from './instance-timers.ts';
import type { LogicLocator } from './logic-locator.ts';
import { catchUp } from './reconcile/catch-up.ts';
import type { CatchUp } from './reconcile/plan.ts';
import { RunningChildren } from './running-children.ts';
import {
  type ChildAlias,
  completeActor,
  forEachRestored,
  type KnownChildren,
  restorable,
  type SavedInstance,
  type SavedMachine,
  type SavedTimer,
  saveActor,
} from './saved-machine.ts';
import { type SavedEntries, StateEntries } from './state-entries.ts';
import { tapInspection } from './tap-inspection.ts';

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
    };

/**
 * A running user machine and all its descendants, wrapped so that it changes only in steps. A step consists
 * of one input and everything that follows from it synchronously.
 */
export class Instance implements EventGate, KnownChildren {
  readonly #options: InstanceOptions;
  readonly #root: AnyActor;
  readonly #addresses: Addresses;
  readonly #running: RunningChildren;
  // Most actors have neither timers nor children, so these are created on demand.
  #timers: InstanceTimers | undefined;
  #childTable: ChildTable | undefined;
  #attempts: InstanceAttempts | undefined;
  #childEntries: WeakMap<AnyActorRef, StateEntries> | undefined;
  readonly #rootEntries: StateEntries;
  readonly #lastTimer: number;
  readonly #numbers: ChildNumbers;
  #held: (readonly [child: AnyActorRef, start: AnyActorRef['start']])[] | undefined;
  /**
   * The stored snapshots of the children while they are being resumed. Their parents have already seen these
   * snapshots.
   */
  #restoredSnapshots: WeakSet<object> | undefined;
  /** Whether the actor had children at the end of its last step. Only then can an event have a sender. */
  #hasChildren = false;
  #lastSender: AnyActorRef | undefined;
  #unnamedChild: string | undefined;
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
    const { key, machine, logic, outgoing } = options;
    const saved = 'saved' in source ? source.saved : undefined;
    const stored = saved?.snapshot as SavedMachine | undefined;
    const start =
      'saved' in source ? { snapshot: stored && restorable(logic.toLogic(stored)) } : { input: source.input };
    this.#numbers = new ChildNumbers(saved, 'saved' in source ? source.reservations : undefined);
    this.#lastTimer = saved?.lastTimer ?? 0;
    this.#rootEntries = new StateEntries(options.timeMs());
    this.#addresses = new Addresses(key, outgoing, (child) => this.#children.numberOf(child));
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
    this.#addresses.root = this.#root;
    this.#running = new RunningChildren(this.#root);
    if (stored !== undefined) this.#restore(stored, saved?.children ?? []);
    const timers = saved?.timers ?? [];
    // XState calls this first when it starts, so the deferred actions of a catch-up can cancel resumed timers.
    if (timers.length > 0)
      this.#root.system.start = () => this.#ownTimers.resume(timers, (timer) => this.#schedule(timer));
    gateChildren(this.#root);
    tapInspection(this.#root, (event) => this.#noteInspected(event));
    this.#noteChildren();
    this.#root.on('*', (event: EventObject) => options.emitted(event));
    this.#root.subscribe({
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
      this.#restoredSnapshots = undefined;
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
    return areChildrenIdle(this.#root) && this.#running.areIdle;
  }

  /** The id of a child that cannot be restored from the last saved state because its logic has no name. */
  get unnamedChild(): string | undefined {
    return this.#unnamedChild;
  }

  get hasActiveChildren(): boolean {
    return hasActiveChildren(this.#root);
  }

  get hasRunningPromises(): boolean {
    return [...descendantsOf(this.#root)].some(isRunningPromise);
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
    return this.#held.every(([child]) => isPromise(child)) ? 'promises' : 'others';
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

  /** Notes that the last step will not be rolled back. */
  endStep(): void {
    this.#numbers.endStep();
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
    const receiver = input.between?.receiver ?? this.#addresses.receiverAt(input.path);
    if (receiver?.getSnapshot().status !== 'active') return false;
    if ('timer' in input) {
      const timer = this.#timers?.find(input.timer);
      if (timer === undefined) return false;
      this.#numbers.beginStep(timerCause(input.timer));
      this.#step(mode, timer.fire);
      return true;
    }
    const sender = input.between?.sender ?? this.#childNumbered(receiver, input.child);
    if (sender === undefined ? input.child !== undefined : isStopped(sender)) return false;
    let event = hasReferences(input.event) ? this.#addresses.withActors(input.event) : input.event;
    let ending = receiver !== this.#root && isEndedBy(receiver, event) ? receiver : undefined;
    if (isOutcome(event) && !('actor' in event)) {
      const child = sender ?? this.#addresses.childNamed(receiver, String(event.actorId));
      if (child === undefined || this.isSettled(child)) return false;
      this.#children.noteOutcome(child, 'delivered');
      event = withActorId(event, child.id);
      ending = child;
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
    const root = saveActor(this.#root, this, snapshot);
    // XState can lose track of a child that is still running. Such a child is not saved, so its timers are
    // dropped.
    const timers = (this.#timers?.current ?? []).filter(
      ({ scheduled: { source } }) => this.#addresses.find(this.#addresses.pathOf(source)) === source,
    );
    const saved = {
      snapshot: root,
      timers: timers.map((timer) => this.#saveTimer(timer)),
      lastChild: this.lastChild,
      lastTimer: this.#timers?.last ?? this.#lastTimer,
    };
    this.#unnamedChild = this.#options.logic.toLocations(root);
    if (!hasChildren(this.#root)) return saved;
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
      this.#running.stopDescendantsOf(this.#root);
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
      post: (receiver, event) =>
        this.#options.arrived({ path: this.#addresses.pathOf(receiver), event, between: { receiver } }),
    });
    return this.#attempts;
  }

  get claims(): Claim[] | undefined {
    return this.#attempts?.claims;
  }

  idOf(child: AnyActorRef): string {
    return this.#addresses.idOf(child);
  }

  aliasOf(child: AnyActorRef): ChildAlias | undefined {
    return this.#addresses.aliasOf(child);
  }

  noteEntry(actor: AnyActorRef, state: AnyStateNode, context: unknown): void {
    this.#entriesOf(actor).note(state, this.#options.timeMs(), context);
  }

  entriesOf(actor: AnyActorRef, snapshot: AnyMachineSnapshot): SavedEntries {
    return this.#entriesOf(actor).save(snapshot);
  }

  isSettled(child: AnyActorRef): boolean {
    return this.#children.isSettled(child);
  }

  unsettledState(child: AnyActorRef): SavedMachine | undefined {
    return this.#children.unsettledState(child);
  }

  noteChild(child: AnyActorRef): void {
    if (!this.#children.add(child) || this.#mode === 'format4') return;
    const number = this.#children.numberOf(child);
    this.#options.noteChild?.(child, number);
    if (this.#mode !== 'early' || child._parent !== this.#root) return;
    this.#held ??= [];
    this.#held.push([child, child.start]);
    child.start = () => child;
  }

  admits(receiver: AnyActorRef, event: EventObject): boolean {
    if (this.#isInStep) {
      if (isSnapshotOfChild(event) && this.#restoredSnapshots?.has(event.snapshot)) return false;
      this.#hasChanged = true;
      return true;
    }
    // XState publishes a child machine's snapshot even if the gate deferred the event, so ignore that
    // snapshot.
    if (isSnapshotOfChild(event) && 'children' in event.snapshot) return false;
    const sender = this.#lastSender;
    const isFromChild = sender?._parent === receiver;
    const outcome =
      sender !== undefined && isOutcome(event)
        ? withActorId(event, this.#addresses.nameOf(sender))
        : undefined;
    if (outcome !== undefined) this.#children.noteOutcome(sender!, 'queued');
    this.#options.arrived({
      path: this.#addresses.pathOf(receiver),
      event: outcome ?? event,
      child: isFromChild ? this.#children.numberOf(sender) : undefined,
      between: { sender, receiver },
    });
    return false;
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

  #entriesOf(actor: AnyActorRef): StateEntries {
    if (actor._parent === undefined) return this.#rootEntries;
    this.#childEntries ??= new WeakMap();
    const { logic } = actor as AnyActor;
    const entries =
      this.#childEntries.get(actor) ??
      new StateEntries(this.#options.timeMs(), {
        version: logic.version,
        exportedAs: this.#options.exportNameOf?.(logic),
      });
    this.#childEntries.set(actor, entries);
    return entries;
  }

  #step(mode: StepMode, run: () => void): void {
    this.#mode = mode;
    this.#isInStep = true;
    try {
      run();
    } finally {
      this.#isInStep = false;
    }
    this.#noteChildren();
  }

  #restore(stored: SavedMachine, numbers: NonNullable<SavedInstance['children']>): void {
    forEachRestored(this.#root, { snapshot: stored }, (actor, { snapshot: saved }) => {
      const snapshot = actor.getSnapshot();
      if (snapshot.status === 'error' && saved.status !== 'error') throw snapshot.error;
      if (saved.entered !== undefined && 'machine' in snapshot)
        this.#entriesOf(actor).restore(snapshot, saved);
    });
    this.#addresses.restoreAliases(stored);
    completeActor(this.#root, stored, (reference) => this.#addresses.actorOf(reference));
    this.#restoredSnapshots = new WeakSet(
      Array.from(descendantsOf(this.#root), (descendant) => descendant.getSnapshot()),
    );
    for (const [path, number] of numbers) {
      const child = this.#addresses.find(path);
      if (child !== undefined) this.#children.restoreNumber(child, number);
    }
  }

  #childNumbered(parent: AnyActorRef, number: number | undefined): AnyActorRef | undefined {
    if (number === undefined) return undefined;
    return Object.values(childrenOf(parent)).find((child) => this.#children.numberOf(child) === number);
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

  #noteChildren(): void {
    if (hasChildren(this.#root) === this.#hasChildren) return;
    this.#hasChildren = !this.#hasChildren;
    this.#lastSender = undefined;
    for (const child of descendantsOf(this.#root)) this.#children.numberOf(child);
  }

  #noteInspected(event: InspectionEvent): void {
    if (!this.#hasChildren) return;
    if (event.type === '@xstate.event') this.#lastSender = event.sourceRef as AnyActorRef | undefined;
    else if (event.type === '@xstate.actor') this.#children.numberOf(event.actorRef as AnyActorRef);
  }
}

/** Returns whether an event carries the outcome of the child that receives it. */
function isEndedBy(child: AnyActorRef, event: EventObject): boolean {
  return isLastResult(event) || waitingAddressOf(child) !== undefined;
}
