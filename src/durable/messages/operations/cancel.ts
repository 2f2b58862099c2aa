import { WATCHER, type Watcher } from '../addresses.ts';
import { PLAIN } from '../format.ts';
import { type Addressed, BARE, type Definition } from './definition.ts';

/** Queues the event that cancels an actor. */
export interface CancelOperation extends Addressed {
  readonly kind: 'cancel';
  /** The invocation of a `call`. The operation then concerns only an actor that this caller has created. */
  readonly caller?: Watcher | undefined;
  /** Whether that invocation waits for the end of the actor, and must be notified if none is going to follow. */
  readonly isAwaited?: true | undefined;
  /** Makes a caller, a callee or a cancelled actor respond with its {@link Lineage} instead, so that a filter can order and count them. */
  readonly sparesCallee?: true | undefined;
}

/** The incarnations of an actor and of its caller, which may be empty. */
export type Lineage = readonly [own: string, owner: string, wasCancelled?: boolean];

export const CANCEL_ACTOR: Definition<CancelOperation, 'none'> = {
  layout: { ...BARE, caller: WATCHER, isAwaited: PLAIN, sparesCallee: PLAIN },
  writes: true,
  role: 'none',
};
