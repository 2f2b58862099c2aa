import { type Addressed, BARE, type Definition } from './definition.ts';

/** Stands for an operation of a later release. */
export interface UnknownOperation extends Addressed {
  readonly kind: 'unknown';
}

export const UNKNOWN: Definition<UnknownOperation, 'observer'> = {
  layout: BARE,
  writes: false,
  role: 'observer',
};
