import type { EventObject } from 'xstate';
import { isObjectLiteral } from '../../../../../actors/support/realms.ts';

/**
 * The property of an unreceived event that holds the address of its idempotency key, so that a dead letter can free the
 * key. It is part of the event because a migration may reorder or remove events. The name is stored.
 */
const KEY = 'synod.key';
/** The property that holds the time at which an event has arrived, if a `receive` was overdue then. The name is stored. */
const LATE_AT = 'synod.lateAt';

type KeyedEvent = EventObject & { readonly [KEY]?: string; readonly [LATE_AT]?: number };

/** Returns an event in the form in which a function keeps it. An instance keeps its class, and so gets no address. */
export function withKeyAddress(event: EventObject, address: string | undefined): EventObject {
  // A sender may have copied the event from a snapshot.
  if (address === undefined) return asSent(event);
  return isObjectLiteral(event) ? ({ ...event, [KEY]: address } as KeyedEvent) : event;
}

/** Returns an unreceived event as it was sent. */
export function asSent(event: KeyedEvent): EventObject {
  if (event[KEY] === undefined && event[LATE_AT] === undefined) return event;
  const { [KEY]: _key, [LATE_AT]: _lateAt, ...sent } = event;
  return sent;
}

/** Marks an event as too late for each `receive` that is due by `nowMs`. */
export function asLate(event: EventObject, nowMs: number): EventObject {
  return isObjectLiteral(event) ? ({ ...event, [LATE_AT]: nowMs } as KeyedEvent) : event;
}

export function isTooLate(event: KeyedEvent, dueAt: number | undefined): boolean {
  const lateAt = event[LATE_AT];
  return lateAt !== undefined && dueAt !== undefined && dueAt <= lateAt;
}

export function keyAddressOf(event: KeyedEvent): string | undefined {
  return event[KEY];
}
