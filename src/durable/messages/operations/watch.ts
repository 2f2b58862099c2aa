import { WATCHER, type Watcher } from '../addresses.ts';
import { ADDRESSED, type Addressed, type Definition, TRACE_AFTER_4 } from './definition.ts';

export interface WatchOperation extends Addressed {
  readonly kind: 'watch' | 'unwatch';
  readonly watcher: Watcher;
}

export const WATCH: Definition<WatchOperation, 'observer'> = {
  layout: { ...ADDRESSED, watcher: WATCHER, ...TRACE_AFTER_4 },
  writes: true,
  role: 'observer',
};
