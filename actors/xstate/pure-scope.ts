import type { AnyActorScope, AnyMachineSnapshot, EventObject } from 'xstate';

/** An action as XState passes it to an actor scope. `exec` is its implementation. */
export interface ResolvedAction {
  readonly type: string;
  readonly info: object;
  readonly params: unknown;
  readonly exec: ((info: unknown, params: unknown) => unknown) | undefined;
}

export interface MicrostepTransition {
  readonly eventType: string;
  readonly source: { readonly id: string };
  readonly target?: readonly { readonly id: string }[];
}

interface InspectedMicrostep {
  readonly type: string;
  readonly event: EventObject;
  readonly snapshot: AnyMachineSnapshot;
  readonly _transitions: readonly MicrostepTransition[];
}

/** Receives what a machine does while XState computes a transition without an actor. */
export interface TransitionHost {
  executeAction(action: ResolvedAction): void;
  /** Called before XState creates a child, which needs a real actor as its parent. */
  rejectChild(): never;
  microstep(
    event: EventObject,
    snapshot: AnyMachineSnapshot,
    transitions: readonly MicrostepTransition[],
  ): void;
}

/**
 * Creates a scope for `machine.transition` and `machine.getInitialSnapshot`. XState's public `transition` function
 * would create an actor for every call.
 */
export function createPureScope(host: TransitionHost): AnyActorScope {
  const scope = {
    self: undefined,
    id: '',
    sessionId: '',
    logger: (...values: unknown[]) => console.log(...values),
    defer: (run: () => void) => run(),
    emit: () => {},
    stopChild: () => {},
    system: {
      // Only child actors can have a `systemId`.
      get: () => undefined,
      getAll: () => ({}),
      _bookId: host.rejectChild,
      _sendInspectionEvent(inspected: InspectedMicrostep): void {
        if (inspected.type === '@xstate.microstep')
          host.microstep(inspected.event, inspected.snapshot, inspected._transitions);
      },
    },
    actionExecutor: host.executeAction,
  };
  // XState's scope type includes a whole actor system, but `transition` uses only the members above.
  return scope as unknown as AnyActorScope;
}
