import { GAP, PLAIN } from '../format.ts';
import { ADDRESSED, type Addressed, type Definition, TRACE_AFTER_6 } from './definition.ts';

export interface SubscribeOperation extends Addressed {
  readonly kind: 'subscribe' | 'unsubscribe';
  readonly subscription: number;
  /** Whether the subscriber needs no macrostep but the last. */
  readonly skipsActive?: boolean;
}

export const SUBSCRIBE: Definition<SubscribeOperation, 'observer'> = {
  layout: { ...ADDRESSED, subscription: PLAIN, skipsActive: PLAIN, unused5: GAP, ...TRACE_AFTER_6 },
  writes: false,
  role: 'observer',
};

export const UNSUBSCRIBE: Definition<SubscribeOperation, 'none'> = { ...SUBSCRIBE, role: 'none' };
