import { type Address, type Effect, type Received, send } from 'synod/runtime';
import type { Candidate, Entry, ReplicaMessage } from './messages.ts';

/** The state that survives a crash. */
export type Stored = {
  view: number;
  /** The last view in which the status was normal. While it is below `view`, a view change is under way. */
  lastNormalView: number;
  /** The paper's op-number is its length. */
  log: Entry[];
  /** The number of entries that are known to be committed. It is at most the length of the log. */
  commitNumber: number;
};

export type ReplicaInput = Stored & { self: Address; replicas: Address[] };

export type Replica = ReplicaInput & {
  /** On the primary: how many entries each backup has acknowledged in this view. */
  acknowledged: Record<Address, number>;
  /** The other replicas that have announced the current view change. */
  announcers: Address[];
  /** On the next primary: the contributions to the current view change. */
  candidates: Record<Address, Candidate>;
};

/** The argument of every guard and action. */
export type Step = { context: Replica; event: Received<ReplicaMessage> };

/** What a replica forgets when its view changes. */
export function noVotes(): Pick<Replica, 'acknowledged' | 'announcers' | 'candidates'> {
  return { acknowledged: {}, announcers: [], candidates: {} };
}

/** The replicas take turns as the primary. */
export function primaryOf({ replicas, view }: Replica): Address {
  return replicas[view % replicas.length]!;
}

/** The paper's f + 1. */
export function majorityOf({ replicas }: Replica): number {
  return Math.floor(replicas.length / 2) + 1;
}

export function toOthers({ replicas, self }: Replica, message: ReplicaMessage): Effect[] {
  return replicas.filter((replica) => replica !== self).map((replica) => send(replica, message));
}
