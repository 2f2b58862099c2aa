import { WATCHER, type Watcher } from '../addresses.ts';
import { PLAIN } from '../format.ts';
import { ADDRESSED, type Addressed, type Definition, TRACE_AFTER_4 } from './definition.ts';

export interface WatchOperation extends Addressed {
  readonly kind: 'watch' | 'unwatch';
  readonly watcher: Watcher;
  /** Set for a `call` that must not receive the result of another input. */
  readonly inputDigest?: string | undefined;
}

export const WATCH: Definition<WatchOperation, 'observer'> = {
  layout: { ...ADDRESSED, watcher: WATCHER, ...TRACE_AFTER_4, inputDigest: PLAIN },
  writes: true,
  role: 'observer',
};
