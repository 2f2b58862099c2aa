import type { AnyActorRef, EventObject, Subscription } from 'xstate';
import { hasStarted, logicOf, parentOf, setIds } from '../../../../actors/xstate/actors.ts';
import { ActorHooks, type ActorHost } from '../../../../actors/xstate/host.ts';
import { isMachine } from '../../../../actors/xstate/machines.ts';
import { postponeStart, preventStart, wrapStart } from '../../../../actors/xstate/overrides.ts';
import { routePromise } from '../../../../actors/xstate/promises.ts';
import { hasReferences } from '../../data/codec/data-codec.ts';
import { fixed } from '../../data/patches/shadow.ts';
import { isRunning, type SavedInstance, type SavedMachine } from '../../data/saved-machine.ts';
import type { UserData } from '../../data/user-data.ts';
import { gateMachine } from '../../logic/gated-machine.ts';
import { type Outgoing, RemoteActor } from '../../logic/remote-actor.ts';
import { waitingAddressOf } from '../../logic/responses.ts';
import { describeError, isLastResult, outcomeOfAttempt } from '../../logic/retry/attempt.ts';
import type { PromiseCreator } from '../../logic/retry/attempt-host.ts';
import { ATTEMPT_ENDED } from '../../logic/retry/attempt-host.ts';
import { scope } from '../../logic/scope.ts';
import { functionOf } from '../../logic/steps/definition.ts';
import type { ServiceUse } from '../../logic/steps/work/service-use.ts';
import {
  type ActorKey,
  type ChildPath,
  invocationNumberOf,
  isInvocationPath,
} from '../../messages/addresses.ts';
import {
  endingOf,
  isChildError,
  isOutcome,
  isOwnProgress,
  isSnapshotOfChild,
  withActorId,
  withSnapshotId,
} from '../../messages/child-events.ts';
import type { Load, StoredResult } from '../../messages/executor-messages.ts';
import { outcomeCause } from '../../messages/executor-messages.ts';
import type { HandledError } from '../../messages/history.ts';
import {
  isIdle,
  isMachineSnapshot,
  isPromise,
  isTask,
  runsOnStart,
  stepOf,
} from '../definitions/logic-kinds.ts';
import { redirect } from '../module/provided-children.ts';
import { Addresses } from './addresses.ts';
import type { CancelHold } from './cancel-hold.ts';
import { ChildNumbers } from './child-numbers.ts';
import { ChildTable } from './child-table.ts';
import {
  adopt,
  childrenOf,
  descendantsOf,
  forgetUnreachable,
  hasEnded,
  isStopped,
  markChanged,
  markStopped,
  remove,
  someRunning,
  stopDescendantsOf,
} from './children.ts';
import type { EmitRecorder } from './emit-recorder.ts';
import type { Interception } from './interception.ts';
import { completeActors, endAgain, type Restored, startInOrder } from './restore.ts';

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

/** An input, or the `input` with which the machine starts. */
export type Delivery =
  /** `rejection` is the packed error of an event that the schemas have rejected. Such a delivery has no receiver. */
  (Input & { readonly rejection?: Uint8Array }) | { readonly input: unknown };

/**
 * How a macrostep treats the children that it creates.
 *
 * - `normal`: children start immediately, as in XState.
 * - `early`: the input is not on disk yet, so children wait for {@link Family.startHeld}.
 * - `format4`: children are numbered when they first request their idempotency key, as they were before the
 *   upgrade from format 4.
 */
export type MacrostepMode = 'normal' | 'early' | 'format4';

export interface FamilyOptions {
  readonly key: ActorKey;
  /**
   * Distinguishes successive actors with the same id. Empty for actors started in format 4, whose idempotency
   * keys must not change.
   */
  readonly incarnation: string;
  readonly outgoing: Outgoing;
  readonly data?: UserData;
  /** Undefined unless the system keeps emitted events. */
  readonly recorder?: EmitRecorder | undefined;
  readonly interception?: Interception | undefined;
  /** Set if `provide` uses the services of the system. */
  readonly serviceUse?: ServiceUse | undefined;
  readonly cancelHold?: CancelHold | undefined;
  /**
   * Called with an input that occurs between macrosteps. The instance ignores the input until it is passed to
   * `deliver`.
   */
  arrived(input: Input): void;
  /** Called if the machine fails between macrosteps, as when one of its children has sent a malformed event. */
  failed(error: unknown): void;
  /** Called before a new or restored child starts. */
  noteChild?(child: AnyActorRef, number: number): void;
  /** Called with the promise that an action has returned. */
  actionPending?(promise: Promise<unknown>): void;
  /** Called if asynchronous code adds a listener, which cannot be saved. */
  listenerAdded?(): void;
}

export interface FamilyStart extends Pick<Load, 'reservations' | 'keyGeneration' | 'senders' | 'settled'> {
  readonly saved: SavedInstance;
}

/** A function that user code has passed to `on`, `subscribe` or `inspect`. It cannot be saved. */
interface Listener {
  /** The actor whose end removes the listener. */
  readonly target: AnyActorRef;
  /** Whether the code that added the listener is known not to run again after a restart. */
  readonly isLost: boolean;
}

/**
 * The XState actors of an instance. Gives each child an identity that survives restarts, and decides whether an
 * event is processed in the current macrostep or passes through the mailbox.
 */
export class Family implements ActorHost {
  readonly addresses: Addresses;
  readonly numbers: ChildNumbers;
  /** Creating or restoring the actors is part of the first macrostep. */
  isInMacrostep = true;
  /** Whether any actor has processed an event. */
  hasChanged = false;
  /** The last error of a child that a statechart has received. */
  childError: HandledError | undefined;
  readonly #options: FamilyOptions;
  readonly #hooks = new ActorHooks(this);
  /** Created on demand, because most actors have no children. */
  #childTable: ChildTable | undefined;
  /** Undefined after a child was created, which may have renamed a sibling. */
  #numbered: Map<AnyActorRef, readonly [ChildPath, number]> | undefined;
  #numberedList: SavedInstance['children'];
  #listeners: Set<Listener> | undefined;
  #held: { readonly child: AnyActorRef; readonly allowStart: () => void }[] | undefined;
  /** The children that are being resumed, with their stored snapshots. Their parents have already seen these. */
  #resuming: Map<AnyActorRef, object> | undefined;
  /** The inputs that the current macrostep has put behind the mailbox. */
  #queuedInMacrostep: Input[] | undefined;
  #isRestoring: boolean;
  #mode: MacrostepMode;
  /** Whether new children get their numbers only when they need them. See {@link MacrostepMode}. */
  #numbersLazily: boolean;

  constructor(options: FamilyOptions, mode: MacrostepMode, start: FamilyStart | undefined) {
    this.#options = options;
    this.#mode = mode;
    this.#numbersLazily = mode === 'format4';
    this.#isRestoring = start !== undefined;
    this.addresses = new Addresses(options.key, options.outgoing);
    this.numbers = new ChildNumbers(start?.saved, start?.reservations, start?.keyGeneration);
    if (start?.senders !== undefined) this.#childTable = new ChildTable(this.numbers, start.senders);
  }

  get listeners(): Listener[] {
    for (const listener of this.#listeners ?? [])
      if (hasEnded(listener.target)) this.#listeners!.delete(listener);
    return [...(this.#listeners ?? [])];
  }

  /**
   * The kind of children that an early macrostep has held back. Unlike promises, other logic can affect its parent
   * synchronously when it starts.
   */
  get held(): 'none' | 'promises' | 'others' {
    if (this.#held === undefined) return 'none';
    return this.#held.every(({ child }) => isPromise(child) || isStopped(child)) ? 'promises' : 'others';
  }

  /** Whether the actor can change only in response to an event or a timer. */
  get isIdle(): boolean {
    return !someRunning(this.addresses.root!, (child) => !isIdle(child));
  }

  /** The path and the number of each descendant, parents first. */
  get numbered(): NonNullable<SavedInstance['children']> {
    if (this.#numbered === undefined) {
      this.#numbered = new Map();
      for (const child of descendantsOf(this.addresses.root!))
        this.#numbered.set(child, fixed([fixed(this.addresses.pathOf(child)), this.numberOf(child)]));
      this.#numberedList = undefined;
    }
    // Children are only ever removed from an existing map.
    if (this.#numberedList?.length !== this.#numbered.size)
      this.#numberedList = fixed([...this.#numbered.values()]);
    return this.#numberedList;
  }

  get customActions(): number {
    return this.#hooks.customActions;
  }

  numberOf(child: AnyActorRef): number {
    return this.#children.numberOf(child);
  }

  knownNumberOf(child: AnyActorRef): number | undefined {
    return this.#childTable?.knownNumberOf(child);
  }

  childNumbered(number: number): AnyActorRef | undefined {
    return this.#childTable?.childNumbered(number);
  }

  hasResult(child: AnyActorRef): boolean {
    return this.#childTable?.hasResult(child) === true;
  }

  unsettledState(child: AnyActorRef): SavedMachine | undefined {
    return this.#children.unsettledState(child);
  }

  /**
   * Completes the actors that XState has created or restored, before they start. Returns the restored ones.
   * @throws Error if XState could not restore an actor.
   */
  complete(saved: SavedInstance | undefined, settled: readonly StoredResult[] = []): Restored[] {
    this.#hooks.acting = undefined;
    this.#isRestoring = false;
    if (saved?.snapshot === undefined) return [];
    const restored = completeActors(this.addresses, saved.snapshot as SavedMachine);
    for (const { actor, entry } of restored) {
      const { status, error } = actor.getSnapshot();
      if (status === 'error' && entry.snapshot.status !== 'error') throw error;
    }
    if (restored.length > 1) this.#resumeChildren(restored.slice(1), saved, settled);
    return restored;
  }

  macrostep(mode: MacrostepMode, run: () => void, holders: () => unknown): void {
    const root = this.addresses.root!;
    this.#mode = mode;
    if (!this.isInMacrostep) this.#numbersLazily = mode === 'format4' && childrenOf(root).size === 0;
    this.isInMacrostep = true;
    try {
      run();
    } finally {
      this.isInMacrostep = false;
      this.#resuming = undefined;
    }
    if (!this.#numbersLazily) return;
    this.forgetUnreachable(holders);
    for (const child of descendantsOf(root)) this.numberOf(child);
  }

  /**
   * Removes the children that have ended, and to which nothing refers.
   * @param holders Returns the values outside the snapshots that may refer to children.
   */
  forgetUnreachable(holders: () => unknown): void {
    const root = this.addresses.root!;
    if (childrenOf(root).size === 0) return;
    const forgotten = forgetUnreachable(
      root,
      (child) => this.#children.isAwaited(child),
      () => [holders(), this.#queuedInMacrostep],
    );
    if (forgotten.size > 0) this.addresses.forgetNames();
    for (const child of forgotten) this.#forget(child);
  }

  dropped(child: AnyActorRef): void {
    remove(child);
    this.#forget(child);
  }

  #forget(child: AnyActorRef): void {
    this.#numbered?.delete(child);
    this.#children.forget(child);
  }

  /** Returns the actor at a path, or the invocation that is waiting for a response there. */
  receiverAt(path: ChildPath): AnyActorRef | undefined {
    if (!isInvocationPath(path)) return this.addresses.find(path);
    const child = this.#children.childNumbered(invocationNumberOf(path));
    return child && waitingAddressOf(child) === path[0] ? child : undefined;
  }

  /**
   * Prepares the macrostep for an event from the mailbox. Returns undefined if the receiver no longer exists, or if the
   * sender was stopped.
   */
  accept(
    input: Extract<Input, { event: unknown }>,
  ): { receiver: AnyActorRef; event: EventObject } | undefined {
    if (input.child !== undefined) this.#children.countQueued(input.child, -1);
    const receiver = this.#receiverOf(input);
    if (receiver === undefined) return undefined;
    if (isLastResult(input.event) && isPromise(receiver)) {
      const event = outcomeOfAttempt(input.event, receiver.id);
      return this.accept({ path: input.path.slice(0, -1), event, child: this.numberOf(receiver) });
    }
    const sender = input.between?.sender ?? this.#childNumbered(receiver, input.child);
    const hasLostSender = sender === undefined ? input.child !== undefined : isStopped(sender);
    if (hasLostSender) return undefined;
    let event = hasReferences(input.event) ? this.addresses.withActors(input.event) : input.event;
    if (event.type === ATTEMPT_ENDED) this.#children.noteResult(receiver, false);
    if (isOutcome(event) && !('actor' in event)) {
      const child = sender ?? this.addresses.childNamed(receiver, String(event.actorId));
      if (child === undefined || this.#children.isSettled(child)) return undefined;
      return { receiver, event: this.#acceptOutcome(event, child, child === input.between?.sender) };
    }
    const endsReceiver = receiver !== this.addresses.root && isEndedBy(receiver, event);
    if (isChildOf(sender, receiver) && isSnapshotOfChild(event)) event = withSnapshotId(event, sender.id);
    this.numbers.beginMacrostep(endsReceiver ? outcomeCause(this.numberOf(receiver)) : undefined);
    return { receiver, event };
  }

  /** Returns undefined if the receiver has ended, even if another child has its address by now. */
  #receiverOf({
    between,
    receiver: number,
    path,
  }: Extract<Input, { event: unknown }>): AnyActorRef | undefined {
    const receiver = between?.receiver ?? this.#stepNumbered(number) ?? this.receiverAt(path);
    if (receiver === undefined || hasEnded(receiver)) return undefined;
    const isReplaced = number !== undefined && number !== this.knownNumberOf(receiver);
    return isReplaced ? undefined : receiver;
  }

  /**
   * Prepares the macrostep in which a parent learns that its child has ended, and returns the event for it.
   * @param hasEndedHere False if the child has run again after a restart, or if its outcome is being retried.
   */
  #acceptOutcome(
    outcome: Parameters<typeof withActorId>[0],
    child: AnyActorRef,
    hasEndedHere: boolean,
  ): EventObject {
    this.#children.noteOutcome(child, 'delivered');
    const event = withActorId(outcome, child.id);
    if (!hasEndedHere) endAgain(child, endingOf(event));
    this.numbers.beginMacrostep(outcomeCause(this.numberOf(child)));
    return event;
  }

  /** Starts the children that an early macrostep held back, unless they have been stopped since. */
  startHeld(): void {
    const held = this.#held ?? [];
    this.#held = undefined;
    for (const { child, allowStart } of held) {
      allowStart();
      if (!isStopped(child)) child.start();
    }
  }

  /** Keeps an input until the current macrostep has succeeded. */
  queue(input: Input): void {
    this.#queuedInMacrostep ??= [];
    this.#queuedInMacrostep.push(input);
  }

  /** Reports the inputs that the last macrostep has queued. Call it only if the macrostep is not rolled back. */
  postQueued(): void {
    const inputs = this.#queuedInMacrostep;
    this.#queuedInMacrostep = undefined;
    for (const input of inputs ?? []) this.#options.arrived(input);
  }

  attach(root: AnyActorRef): void {
    this.addresses.root = root;
    setIds(root, { sessionId: this.#sessionIdOf(0) });
    this.#hooks.attach(root);
    this.#options.recorder?.attach(root, this);
    this.#options.interception?.noteRoot(this.#options.key, root);
  }

  created(child: AnyActorRef): void {
    adopt(child);
    this.#options.recorder?.attach(child, this);
    this.#numbered = undefined;
    const { id, sessionId } = child;
    const logic = logicOf(child);
    if (isMachine(logic)) redirect(gateMachine(logic));
    else if (isPromise(child))
      wrapStart(child, (start) =>
        scope.run(
          {
            key: this.#options.key,
            step: child.id,
            attempt: 1,
            child,
            failActor: (error) => this.#failFor(child, error),
          },
          start,
        ),
      );
    if (this.#isRestoring) return;
    // XState takes both ids from a counter of the thread, so they would change when a macrostep is repeated.
    if (id === sessionId) setIds(child, { id: this.#sessionIdOf(this.numberOf(child)) });
    this.addresses.name(child, (renamed) => this.numberOf(renamed));
    if (this.#numbersLazily) return;
    this.#identify(child);
    if (this.#mode !== 'early' || parentOf(child) !== this.addresses.root) return;
    this.#held ??= [];
    this.#held.push({ child, allowStart: postponeStart(child) });
  }

  starting(child: AnyActorRef): void {
    const snapshot = child.getSnapshot();
    if (isMachineSnapshot(snapshot)) gateMachine(snapshot.machine);
    this.#children.noteStart(child);
    const { key, interception, cancelHold, serviceUse } = this.#options;
    if ((interception ?? cancelHold ?? serviceUse) === undefined) return;
    if (!isPromise(child) || hasStarted(child)) return;
    routePromise(child, (create, args) => {
      const run: PromiseCreator = interception ? () => interception.runPromise(key, create, args) : create;
      const start = (): unknown => (cancelHold?.wrap(run) ?? run)(args);
      return serviceUse === undefined ? start() : serviceUse.guard(start);
    });
  }

  running(actor: AnyActorRef): void {
    markChanged(actor);
  }

  stopping(child: AnyActorRef): void {
    markStopped(child);
  }

  /** XState leaves the children that it has lost track of running, and all children of an actor that throws. */
  ended(child: AnyActorRef): void {
    stopDescendantsOf(child);
  }

  admits(receiver: AnyActorRef, event: EventObject, source: AnyActorRef | undefined): boolean {
    const { acting } = this.#hooks;
    // XState knows no source if a callback calls `send` on its parent instead of `sendBack`.
    const sender = source ?? (isChildOf(acting, receiver) && runsOnStart(acting) ? acting : undefined);
    if (isSnapshotOfChild(event) && sender && this.#resuming?.get(sender) === event.snapshot) return false;
    const isDue = this.isInMacrostep && !this.#wouldOvertake(receiver, sender);
    if (isDue) {
      this.hasChanged = true;
      // A function keeps the errors of its steps itself.
      if (isChildError(event.type) && !functionOf(logicOf(receiver))) {
        const error: unknown = Reflect.get(event, 'error');
        this.childError = describeError(this.#options.data?.redactThrown(error) ?? error);
      }
      return true;
    }
    // No saved state depends on the remaining events.
    if (hasEnded(receiver) || isTask(receiver)) return true;
    if (sender === receiver && isOwnProgress(event)) return true;
    const input = this.inputOf(receiver, event, sender);
    if (this.isInMacrostep) this.queue(input);
    else this.#options.arrived(input);
    return false;
  }

  actionPending(promise: Promise<unknown>): void {
    this.#options.actionPending?.(promise);
  }

  isGone(target: unknown): boolean {
    return target instanceof RemoteActor && this.addresses.isOwn(target);
  }

  subscribed(target: AnyActorRef, subscription: Subscription): Subscription {
    const { acting } = this.#hooks;
    // An actor that initializes has no snapshot yet.
    const listener = {
      target,
      isLost: acting !== undefined && (!hasStarted(acting) || !runsOnStart(acting)),
    };
    this.#listeners = (this.#listeners ?? new Set()).add(listener);
    if (!this.isInMacrostep) this.#options.listenerAdded?.();
    const unsubscribe = (): void => {
      this.#listeners!.delete(listener);
      subscription.unsubscribe();
    };
    return { ...subscription, unsubscribe };
  }

  /**
   * Returns whether an event within a macrostep must wait behind earlier events of the same child or of its
   * last run.
   */
  #wouldOvertake(receiver: AnyActorRef, sender: AnyActorRef | undefined): boolean {
    const { acting } = this.#hooks;
    const isRestarting = acting !== undefined && this.#resuming?.has(acting) && runsOnStart(acting);
    if (isRestarting && acting !== receiver) return true;
    return isChildOf(sender, receiver) && this.#children.hasQueuedEvents(sender);
  }

  /** Returns the input with which an event passes through the mailbox. */
  inputOf(receiver: AnyActorRef, event: EventObject, sender: AnyActorRef | undefined): Input {
    const path = this.addresses.pathOf(receiver);
    const between = { sender, receiver };
    if (event.type === ATTEMPT_ENDED) this.#children.noteResult(receiver, true);
    if (!isChildOf(sender, receiver))
      return {
        path,
        event,
        between,
        receiver: receiver === this.addresses.root ? undefined : this.numberOf(receiver),
      };
    const child = this.numberOf(sender);
    this.#children.countQueued(child, 1);
    if (!isOutcome(event)) return { path, event, between, child };
    this.#children.noteOutcome(sender, 'queued');
    return { path, event: withActorId(event, this.addresses.nameOf(sender)), between, child };
  }

  #failFor(child: AnyActorRef, error: Error): boolean {
    if (hasEnded(child)) return false;
    this.#options.failed(error);
    return true;
  }

  #identify(child: AnyActorRef): void {
    const number = this.numberOf(child);
    setIds(child, { sessionId: this.#sessionIdOf(number) });
    if (this.#mode !== 'format4') this.#options.noteChild?.(child, number);
  }

  #sessionIdOf(number: number): string {
    return `x:${number}.${this.#options.incarnation}`;
  }

  get #children(): ChildTable {
    this.#childTable ??= new ChildTable(this.numbers);
    return this.#childTable;
  }

  #resumeChildren(
    children: readonly Restored[],
    saved: SavedInstance,
    settled: readonly StoredResult[],
  ): void {
    for (const [path, number] of saved.children ?? []) {
      const child = this.addresses.find(path);
      if (child !== undefined) this.#children.restoreNumber(child, number);
    }
    this.#resuming = new Map();
    for (const child of descendantsOf(this.addresses.root!)) {
      this.#identify(child);
      this.#resuming.set(child, child.getSnapshot());
    }
    const results = new Map(settled.map((result) => [result.child, result]));
    const running = children
      .filter(({ entry }) => isRunning(entry))
      .map(({ actor }) => actor)
      .filter((child) => this.#mustStart(child, results.get(this.numberOf(child))));
    startInOrder(running.sort((one, other) => this.numberOf(one) - this.numberOf(other)));
    for (const { actor: child, entry } of children) {
      const { snapshot } = entry;
      if (isRunning(entry)) continue;
      if (snapshot.hasResult) {
        preventStart(child);
      } else {
        this.#children.noteOutcome(child, 'delivered');
        endAgain(child, snapshot);
      }
    }
  }

  /** Keeps a restored child from running its code again if its result is stored, even if a deploy has added or removed `withRetry`. */
  #mustStart(child: AnyActorRef, result: StoredResult | undefined): boolean {
    if (result === undefined || !runsOnStart(child)) return true;
    if (result.attempt === undefined || (result.isLast && isPromise(child))) {
      this.#children.noteResult(child, true);
      preventStart(child);
      return false;
    }
    // `withRetry` receives its own result, so it has to start.
    this.#children.noteResult(
      child,
      !isPromise(child) && child.getSnapshot().retry?.attempt === result.attempt,
    );
    return true;
  }

  /** The result of a remote attempt may have a path from before several deploys. */
  #stepNumbered(number: number | undefined): AnyActorRef | undefined {
    const child = number === undefined ? undefined : this.childNumbered(number);
    return child && stepOf(child)?.ref;
  }

  #childNumbered(parent: AnyActorRef, number: number | undefined): AnyActorRef | undefined {
    const child = number === undefined ? undefined : this.#children.childNumbered(number);
    return isChildOf(child, parent) ? child : undefined;
  }
}

function isChildOf(actor: AnyActorRef | undefined, parent: AnyActorRef): actor is AnyActorRef {
  return actor !== undefined && parentOf(actor) === parent;
}

/** Returns whether an event carries the outcome of the child that receives it. */
function isEndedBy(child: AnyActorRef, event: EventObject): boolean {
  return isLastResult(event) || waitingAddressOf(child) !== undefined;
}
