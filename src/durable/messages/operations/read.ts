import { type Addressed, BARE, type Definition } from './definition.ts';

/** Returns an actor's snapshot. */
export interface ReadOperation extends Addressed {
  readonly kind: 'read';
}

export const READ: Definition<ReadOperation, 'observer'> = {
  layout: BARE,
  writes: false,
  role: 'observer',
};
