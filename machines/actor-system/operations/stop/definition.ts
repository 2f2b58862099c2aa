import { type Addressed, BARE, type Definition } from '../definition.ts';

/** Deletes an actor. */
export interface StopOperation extends Addressed {
  readonly kind: 'stop';
}

export const STOP: Definition<StopOperation, 'barrier'> = {
  layout: BARE,
  writes: true,
  role: 'barrier',
};
