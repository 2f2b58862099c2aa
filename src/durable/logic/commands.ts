import type { EventObject } from 'xstate';
import { RemoteActor } from './remote-actor.ts';

/**
 * An internal event that a machine sends to a reference. The executor converts it to an operation for the
 * receiver's shard, so no machine receives it. `by` is the sender.
 */
export type Command = { readonly by: RemoteActor } /** See `Watcher` for `isCall`. */ & (
  | {
      readonly type: 'synod.watch' | 'synod.unwatch';
      readonly isCall?: boolean | undefined;
      readonly isProtected?: true | undefined;
      /** Set for a `call` that must not receive the result of another input. */
      readonly expected?: { readonly input: unknown } | undefined;
    }
  | {
      readonly type: 'synod.start';
      readonly input: unknown;
      readonly isCall?: true;
      readonly keepExisting?: boolean | undefined;
    }
  | { readonly type: 'synod.cancelCallee' }
  | { readonly type: 'synod.probe'; readonly dueAt: number }
  | { readonly type: 'synod.request'; readonly event: EventObject }
);

const TYPES: ReadonlySet<string> = new Set<Command['type']>([
  'synod.watch',
  'synod.unwatch',
  'synod.start',
  'synod.cancelCallee',
  'synod.request',
  'synod.probe',
]);

/** An input for `startActor` that has been packed already. */
export class PackedInput {
  readonly bytes: Uint8Array;

  constructor(bytes: Uint8Array) {
    this.bytes = bytes;
  }
}

export function sendCommand(to: RemoteActor, command: Command): void {
  to.send(command);
}

export function isCommand(event: EventObject): event is Command {
  return 'by' in event && event.by instanceof RemoteActor && TYPES.has(event.type);
}
