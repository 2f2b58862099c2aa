import { PLAIN } from '../format.ts';
import { ADDRESSED, type Addressed, type Definition, TRACE_AFTER_4 } from './definition.ts';

export interface StartOperation extends Addressed {
  readonly kind: 'start';
  /** The input. */
  readonly data: Uint8Array;
}

export const START: Definition<StartOperation, 'machine'> = {
  layout: { ...ADDRESSED, data: PLAIN, ...TRACE_AFTER_4 },
  writes: true,
  role: 'machine',
};
