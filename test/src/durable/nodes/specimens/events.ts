import type { AnyActorRef } from 'xstate';
import { note } from '../side-by-side.ts';

export const GO = { type: 'go' };
export const BACK = { type: 'back' };
export const STOP = { type: 'stop' };

/** Creates an event with a payload, for machines whose events are untyped. */
export function eventWith(type: string, data: object): { readonly type: string } {
  return { type, ...data };
}

/** Creates an action that records its call and the event that triggered it. */
export function records(text: string): (args: { self: AnyActorRef; event: { type: string } }) => void {
  return ({ self, event }) => note(self, `${text} (${event.type.replace(/x:\d+(\.\w+)?$/, 'x')})`);
}
