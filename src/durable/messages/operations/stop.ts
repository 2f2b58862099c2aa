import { PLAIN } from '../format.ts';
import { type Addressed, BARE, type Definition } from './definition.ts';

/** Deletes an actor. */
export interface StopOperation extends Addressed {
  readonly kind: 'stop';
  /** Whether to erase the actor's dead letters, replies and idempotency keys too. The actor need not exist then. */
  readonly erases?: true | undefined;
}

export const STOP: Definition<StopOperation, 'barrier'> = {
  layout: { ...BARE, erases: PLAIN },
  writes: true,
  role: 'barrier',
};
