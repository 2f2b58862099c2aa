import { majorityOf } from '../../../machines/replication/sessions/batch.ts';

/** The numbers of acceptors that the two phases of Paxos need. Paxos is safe if their sum exceeds the number of nodes. */
export interface Quorums {
  /** The promises that make a node the leader. */
  readonly phase1: number;
  /** The acceptances that choose a value. The same number of acceptors confirms a read. */
  readonly phase2: number;
}

export function majoritiesOf(nodes: number): Quorums {
  return { phase1: majorityOf(nodes), phase2: majorityOf(nodes) };
}
