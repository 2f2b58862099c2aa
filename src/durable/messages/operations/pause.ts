import { type Addressed, BARE, type Definition } from './definition.ts';

/** Makes an actor stop or continue processing its mailbox. */
export interface PauseOperation extends Addressed {
  readonly kind: 'pause' | 'resume';
}

export const PAUSE: Definition<PauseOperation, 'control'> = {
  layout: BARE,
  writes: true,
  role: 'control',
};
