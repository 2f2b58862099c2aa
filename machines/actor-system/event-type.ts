import { INIT } from './executor/pure-events.ts';
import { NO_EVENT } from './history.ts';
import type { MachineOperation } from './operations.ts';
import { UserData } from './user-data.ts';

function ignore(): void {}

/** Omits the user's codecs, which must not run on a node's thread. */
const data = new UserData({ codecs: undefined, strictData: false, outgoing: { sent: ignore }, warn: ignore });

/** Decodes the event that an operation delivers, and returns its type. Never throws. */
export function eventTypeOf(operation: MachineOperation | undefined): string {
  if (operation?.[0] === 'start') return INIT;
  try {
    const type: unknown = operation && data.eventOf(operation, true).type;
    return typeof type === 'string' ? type : NO_EVENT;
  } catch {
    return NO_EVENT;
  }
}
