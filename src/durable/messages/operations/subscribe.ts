import { GAP, PLAIN } from '../format.ts';
import { ADDRESSED, type Addressed, type Definition, TRACE_AFTER_6 } from './definition.ts';

export interface SubscribeOperation extends Addressed {
  readonly kind: 'subscribe' | 'unsubscribe';
  readonly subscription: number;
  /** Whether the subscriber needs no macrostep but the last. */
  readonly skipsActive?: boolean;
  /** Set if the subscriber must not receive the result of another input. */
  readonly inputDigest?: string | undefined;
}

export const SUBSCRIBE: Definition<SubscribeOperation, 'observer'> = {
  layout: {
    ...ADDRESSED,
    subscription: PLAIN,
    skipsActive: PLAIN,
    unused5: GAP,
    ...TRACE_AFTER_6,
    inputDigest: PLAIN,
  },
  writes: false,
  role: 'observer',
};

export const UNSUBSCRIBE: Definition<SubscribeOperation, 'none'> = { ...SUBSCRIBE, role: 'none' };
