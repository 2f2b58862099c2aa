// Reads and controls single XState actors.
import type {
  AnyActor,
  AnyActorLogic,
  AnyActorRef,
  AnyActorScope,
  AnyEventObject,
  AnyMachineSnapshot,
  EventObject,
  InspectionEvent,
} from 'xstate';

/** An actor with its private members. `compatibility.ts` says why each is needed. */
export interface PrivateActor extends AnyActorRef {
  readonly logic: AnyActorLogic;
  readonly options?: ChildOptions;
  readonly system: AnyActorRef['system'] & {
    _sendInspectionEvent(event: InspectionEvent): void;
    _relay(source: AnyActorRef, target: AnyActorRef, event: AnyEventObject): void;
    _unregister(actor: AnyActorRef): void;
  };
  readonly _actorScope: AnyActorScope;
  readonly _syncSnapshot: boolean | undefined;
  readonly _processingStatus: number;
  readonly _deferred?: (() => unknown)[];
  /** Undefined while the actor initializes. */
  _snapshot: { readonly status: string } | undefined;
  _send(event: EventObject): void;
  _stop(): unknown;
}

interface ChildOptions {
  readonly systemId?: string | undefined;
  readonly syncSnapshot?: boolean | undefined;
}

const NOT_STARTED = 0;

/** The method through which XState's `sendTo` delivers an event. A target needs no other. */
export const RECEIVE = '_send';

/** Returns whether a value is an XState actor. Works across copies of XState. */
export function isActor(value: object): value is AnyActorRef {
  return 'sessionId' in value && 'send' in value && 'ref' in value && 'system' in value;
}

export function parentOf(actor: AnyActorRef): AnyActorRef | undefined {
  return actor._parent;
}

export function rootOf(actor: AnyActorRef): AnyActorRef {
  return actor._parent === undefined ? actor : rootOf(actor._parent);
}

/** Returns undefined for a reference that only imitates an actor. */
export function logicOf(actor: AnyActorRef): AnyActorLogic | undefined {
  return (actor as Partial<PrivateActor>).logic;
}

/** Returns the options that XState needs to restore a child. */
export function childOptionsOf(child: AnyActorRef): ChildOptions {
  return (child as PrivateActor).options ?? {};
}

export function hasStarted(actor: AnyActorRef): boolean {
  return (actor as PrivateActor)._processingStatus !== NOT_STARTED;
}

/** Unlike `getSnapshot`, this works while the actor initializes. */
export function hasFinalStatus(actor: AnyActorRef): boolean {
  const snapshot = (actor as PrivateActor)._snapshot;
  return snapshot !== undefined && snapshot.status !== 'active';
}

/** Stops a child on behalf of its parent. */
export function stopActor(child: AnyActorRef): void {
  (child as PrivateActor)._stop();
}

/** Replaces the ids of an actor that has not started. */
export function setIds(actor: AnyActorRef, ids: { readonly id?: string; readonly sessionId?: string }): void {
  Object.assign(actor, ids);
  Object.assign((actor as PrivateActor)._actorScope, ids);
}

/** Replaces the snapshot of an actor without notifying its observers. */
export function replaceSnapshot(actor: AnyActorRef, snapshot: { readonly status: string }): void {
  (actor as PrivateActor)._snapshot = snapshot;
}

/** Returns what an actor's logic persists, even if the actor has children whose logic has no name. */
export function persistedSnapshotOf(actor: AnyActorRef): unknown {
  const snapshot = actor.getSnapshot();
  const { logic } = actor as PrivateActor;
  return logic.getPersistedSnapshot?.(snapshot, { __unsafeAllowInlineActors: true }) ?? snapshot;
}

/** Returns whether a part of a persisted snapshot is the marker that XState leaves in place of an actor. */
export function isPersistedReference(part: object): boolean {
  return 'xstate$$type' in part;
}

/** Returns that marker. */
export function persistedReferenceTo(id: string): object {
  return { xstate$$type: 1, id };
}

/** Calls `run` when an actor starts, in order with the actions of its initial transition. */
export function whenStarting(actor: AnyActorRef, run: () => void): void {
  (actor as PrivateActor)._actorScope.defer(run);
}

/** Calls `run` after the actions that the parent of an actor has yet to execute in this macrostep. */
export function afterParentActions({ _parent: parent }: AnyActorRef, run: () => unknown): void {
  const pending = (parent as PrivateActor | undefined)?._deferred ?? [];
  if (pending.length === 0) run();
  // A deferred `sendTo` defers its delivery once more when it runs.
  else pending.push(() => pending.push(run));
}

/** An action with its resolved parameters. `exec` is its implementation. */
export type PlannedAction = Parameters<AnyActorScope['actionExecutor']>[0];

/** Passes each action of an actor to `executeAction`, which decides whether and how XState executes it. */
export function interceptActions(
  actor: AnyActorRef,
  executeAction: (action: PlannedAction, execute: (action: PlannedAction) => void) => void,
): void {
  const scope = (actor as PrivateActor)._actorScope;
  const { actionExecutor } = scope;
  scope.actionExecutor = (action) => executeAction(action, actionExecutor);
}

/** Calls `observe` before the listeners of an actor that has not started. Unlike theirs, its errors reach the emitter. */
export function observeEmits(actor: AnyActorRef, observe: (event: EventObject) => void): void {
  const scope = (actor as PrivateActor)._actorScope;
  const { emit } = scope;
  scope.emit = (event: EventObject) => {
    observe(event);
    emit(event);
  };
}

/**
 * Makes a restored machine that has not started take a targetless transition with these actions. As with an initial
 * transition, XState defers all side effects until the actor starts.
 * @throws Error if a guard, an `assign` or an `input` throws.
 */
export function stepBeforeStart(actor: AnyActorRef, event: EventObject, actions: readonly unknown[]): void {
  const { logic, _actorScope: scope, _snapshot: snapshot } = actor as PrivateActor;
  const { machine } = snapshot as AnyMachineSnapshot;
  // XState asks this method for the transitions of an event, and does the rest of the macrostep as usual.
  machine.getTransitionData = () => {
    Reflect.deleteProperty(machine, 'getTransitionData');
    return [
      { source: machine.root, target: undefined, reenter: false, eventType: event.type, actions },
    ] as never;
  };
  try {
    replaceSnapshot(actor, logic.transition(snapshot, event, scope));
  } finally {
    Reflect.deleteProperty(machine, 'getTransitionData');
  }
}

/** Shows an action to XState's inspectors. XState has no public API for custom logic to do so. */
export function announceAction(
  { self, system }: Pick<AnyActorScope, 'self' | 'system'>,
  action: { readonly type: string; readonly params: unknown },
): void {
  const event = { type: '@xstate.action', actorRef: self, action };
  (system as PrivateActor['system'])._sendInspectionEvent(event as never);
}

/** A delayed event in XState's scheduler. */
export type ScheduledEvent = ReturnType<AnyActor['system']['getSnapshot']>['_scheduledEvents'][string];

/** Returns the delayed events of an actor's whole system that XState can still cancel. */
export function scheduledEventsOf({ system }: AnyActorRef): ScheduledEvent[] {
  return Object.values(system.getSnapshot()._scheduledEvents);
}

/** All copies of this module share the symbol. */
const SCHEDULING = Symbol.for('synod.scheduling');
type Scheduling = AnyActorRef['system'] & {
  [SCHEDULING]?: string | undefined;
  readonly _snapshot?: ReturnType<AnyActor['system']['getSnapshot']>;
};

/** Schedules an event as a delayed `sendTo` of `source` does. */
export function scheduleTimer(
  source: AnyActorRef,
  target: AnyActorRef,
  event: EventObject,
  delayMs: number,
  id: string | undefined,
): void {
  const system: Scheduling = source.system;
  system[SCHEDULING] = `${source.sessionId}.${id}`;
  source.system.scheduler.schedule(source, target, event, delayMs, id);
  system[SCHEDULING] = undefined;
}

/** Returns the event for which XState is calling `setTimeout`. Only after {@link scheduleTimer} does that take constant time. */
export function newScheduledEventOf(
  root: AnyActorRef,
  isNew: (event: ScheduledEvent) => boolean,
): ScheduledEvent {
  const system: Scheduling = root.system;
  const named = system._snapshot!._scheduledEvents[system[SCHEDULING] as never];
  return named !== undefined && isNew(named) ? named : scheduledEventsOf(root).findLast(isNew)!;
}

export function cancelTimer(source: AnyActorRef, id: string): void {
  source.system.scheduler.cancel(source, id);
}

/** Calls `resume` as the first thing when a root actor starts, in place of XState's own resumption of timers. */
export function resumeTimersWith(root: AnyActorRef, resume: () => void): void {
  root.system.start = resume;
}

/** Returns the `clock` option of an actor's root. */
export function clockOf({ system }: AnyActorRef): AnyActor['clock'] {
  return system._clock;
}
