import { mapOf, PLAIN } from '../format.ts';
import type { QueueLimits } from '../queues.ts';
import { type Addressed, BARE, type Definition } from './definition.ts';

/** Changes a declared queue. Its `machine` is empty and its `id` is from `semaphoreOfQueue`, so it reaches the queue's coordinator. */
export interface SteerOperation extends Addressed {
  readonly kind: 'steer';
  readonly action: 'pause' | 'resume' | 'set' | 'reset';
  readonly limits?: QueueLimits | undefined;
  /** Set if the caller has found a declaration that may not have reached the coordinator yet. */
  readonly isDeclared?: boolean | undefined;
}

export const STEER: Definition<SteerOperation, 'none'> = {
  layout: { ...BARE, action: PLAIN, limits: mapOf(), isDeclared: PLAIN },
  writes: true,
  role: 'none',
};
