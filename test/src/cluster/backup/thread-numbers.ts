import { threadId } from 'node:worker_threads';
import type { Application } from 'synod';

/** Stores the id of the node's thread, so that all replicas differ. */
export const threadNumbers: Application<null, number, null, unknown> = {
  name: 'threadNumbers',
  module: import.meta.url,
  apply(_, state) {
    state.put('thread', threadId);
    return threadId;
  },
  query: (_, state) => state.get('thread'),
};
