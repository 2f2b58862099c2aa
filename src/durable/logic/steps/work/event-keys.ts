import type { EventObject } from 'xstate';
import { isObjectLiteral } from '../../../../../actors/support/realms.ts';

/**
 * The property of an unreceived event that holds the address of its idempotency key, so that a dead letter can free the
 * key. It is part of the event because a migration may reorder or remove events. The name is stored.
 */
const KEY = 'synod.key';

type KeyedEvent = EventObject & { readonly [KEY]?: string };

/** Returns an event in the form in which a function keeps it. An instance keeps its class, and so gets no address. */
export function withKeyAddress(event: EventObject, address: string | undefined): EventObject {
  // A sender may have copied the event from a snapshot.
  if (address === undefined) return withoutKeyAddress(event);
  return isObjectLiteral(event) ? ({ ...event, [KEY]: address } as KeyedEvent) : event;
}

/** Returns an unreceived event as it was sent. */
export function withoutKeyAddress(event: KeyedEvent): EventObject {
  if (keyAddressOf(event) === undefined) return event;
  const { [KEY]: _, ...sent } = event;
  return sent;
}

export function keyAddressOf(event: KeyedEvent): string | undefined {
  return event[KEY];
}
