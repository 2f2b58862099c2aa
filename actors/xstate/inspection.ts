import type { AnyTransitionDefinition, InspectionEvent } from 'xstate';

// XState's inspectors read two private members of inspection events, so the events that Synod creates have them too.

/** Links an inspected actor to the actor that spawned it. */
export interface ParentLink<Parent> {
  readonly _parent?: Parent;
}

export function linkTo<Parent>(parent: Parent): ParentLink<Parent> {
  return { _parent: parent };
}

export function linkedParentOf<Parent>(actor: ParentLink<Parent>): Parent | undefined {
  return actor._parent;
}

/** The transitions of a microstep. */
export interface TakenTransitions {
  readonly _transitions: readonly {
    readonly eventType: string;
    /** The id of the source state. */
    readonly source: string;
    readonly target: readonly string[];
  }[];
}

export function takenTransitions(transitions: TakenTransitions['_transitions']): TakenTransitions {
  return { _transitions: transitions };
}

/** The oldest supported XState does not export `InspectedMicrostepEvent`. */
type MicrostepEvent = Extract<InspectionEvent, { type: '@xstate.microstep' }>;

export function transitionsOf({ _transitions }: MicrostepEvent): readonly AnyTransitionDefinition[] {
  return _transitions;
}
