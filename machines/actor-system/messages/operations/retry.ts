import { PLAIN } from '../format.ts';
import { ADDRESSED, type Addressed, type Definition, TRACE_AFTER_4 } from './definition.ts';

export interface RetryOperation extends Addressed {
  readonly kind: 'retry';
  readonly isSkipping: boolean;
}

export const RETRY: Definition<RetryOperation, 'barrier'> = {
  layout: { ...ADDRESSED, isSkipping: PLAIN, ...TRACE_AFTER_4 },
  writes: true,
  role: 'barrier',
};
