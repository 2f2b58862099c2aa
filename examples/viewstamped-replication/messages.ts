import type { Address } from 'synod/runtime';

/** What a client asks of the register. */
export type Operation = { type: 'read' } | { type: 'write'; value: number };

/** An entry of the log. Each request of a client has an address of its own, which also identifies its repetitions. */
export type Entry = { client: Address; operation: Operation };

/** What a replica contributes to a view change. */
export type Candidate = { lastNormalView: number; log: Entry[]; commitNumber: number };

export type ReplicaMessage =
  | Operation
  // Normal operation (section 4.1).
  | { type: 'request'; entry: Entry }
  | { type: 'prepare'; view: number; entry: Entry; opNumber: number; commitNumber: number }
  | { type: 'prepareOk'; view: number; opNumber: number }
  | { type: 'commit'; view: number; opNumber: number; commitNumber: number }
  // View changes (section 4.2).
  | { type: 'startViewChange'; view: number }
  | { type: 'doViewChange'; view: number; candidate: Candidate }
  | { type: 'startView'; view: number; log: Entry[]; commitNumber: number }
  // State transfer (section 5.2). The sender of `getState` keeps its first `after` entries.
  | { type: 'getState'; view: number; after: number }
  | { type: 'newState'; view: number; after: number; entries: Entry[]; commitNumber: number };
