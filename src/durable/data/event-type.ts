import type { EventObject } from 'xstate';
import { CANCEL } from '../../../actors/xstate/machines.ts';
import { INIT } from '../messages/child-events.ts';
import { NO_EVENT } from '../messages/history.ts';
import type { StartOperation } from '../messages/operations/start.ts';
import { isEnd, isEvent, type MachineOperation, type Operation } from '../messages/operations.ts';
import { UserData } from './user-data.ts';

function ignore(): void {}

/** Omits the user's codecs, which must not run on a node's thread. */
const data = new UserData({ codecs: undefined, outgoing: { sent: ignore } });

/** Decodes the event that an operation delivers, and returns its type. Never throws. */
export function eventTypeOf(operation: MachineOperation | undefined): string {
  if (operation?.kind === 'start') return INIT;
  const type: unknown = operation && eventOfOperation(operation)?.type;
  return typeof type === 'string' ? type : NO_EVENT;
}

/** The packed event that cancels an actor. */
export const CANCEL_DATA: Uint8Array = new Uint8Array(data.tryPack({ type: CANCEL })!);

const CANCEL_TEXT = Buffer.from(CANCEL);

/** Returns whether an operation cancels its actor, whichever way it was sent. Decodes only the events that contain the type. */
export function isCancel(operation: Operation): boolean {
  if (!isEvent(operation) || isEnd(operation)) return false;
  if (operation.path.length > 0 || !ArrayBuffer.isView(operation.data)) return false;
  const { buffer, byteOffset, byteLength } = operation.data;
  return (
    Buffer.from(buffer, byteOffset, byteLength).includes(CANCEL_TEXT) && eventTypeOf(operation) === CANCEL
  );
}

/** Decodes the event that an operation delivers. Returns undefined if that fails. */
export function eventOfOperation(
  operation: Exclude<MachineOperation, StartOperation>,
): EventObject | undefined {
  try {
    return data.eventOf(operation, true);
  } catch {
    return undefined;
  }
}
