import type { AnyActorRef, InspectionEvent } from 'xstate';

/** The part of XState that has no public API. */
interface Inspectable {
  _sendInspectionEvent(event: InspectionEvent): void;
}

/**
 * Calls `listener` with the inspection events of an actor's system, which lack `rootId`. With `system.inspect`,
 * XState would copy each event, which costs more than processing most events.
 */
export function tapInspection({ system }: AnyActorRef, listener: (event: InspectionEvent) => void): void {
  const inspectable = system as unknown as Inspectable;
  const { _sendInspectionEvent: send } = inspectable;
  inspectable._sendInspectionEvent = (event) => {
    send(event);
    listener(event);
  };
}
