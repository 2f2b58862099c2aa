import { type Addressed, BARE, type Definition } from './definition.ts';

/** Stands for an operation whose kind is not defined, such as one in a mailbox that was rewritten after a rollback. */
export interface UnknownOperation extends Addressed {
  readonly kind: 'unknown';
}

export const UNKNOWN: Definition<UnknownOperation, 'observer'> = {
  layout: BARE,
  writes: false,
  role: 'observer',
};
