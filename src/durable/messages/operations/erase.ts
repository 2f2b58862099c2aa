import { type Addressed, BARE, type Definition } from './definition.ts';

/** Deletes an actor and erases its data. It is queued as a `stop` with `erases`. */
export interface EraseOperation extends Addressed {
  readonly kind: 'erase';
}

export const ERASE: Definition<EraseOperation, 'none'> = {
  layout: BARE,
  writes: true,
  role: 'none',
};
