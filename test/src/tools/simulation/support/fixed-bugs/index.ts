import { SIMULATED_PROTOCOLS } from '../../../../../../src/protocols/index.ts';
import type { PlantedBug } from '../planted-bugs.ts';
import { FIXED_EVENTUAL_BUGS } from './eventual.ts';
import type { FixedBug } from './fixed-bug.ts';
import { FIXED_PAXOS_BUGS } from './paxos.ts';
import { FIXED_RAFT_BUGS } from './raft.ts';
import { FIXED_REPLICATION_BUGS } from './replication.ts';
import { FIXED_TRANSACTION_BUGS } from './transactions.ts';

export const FIXED_BUGS: readonly FixedBug[] = [
  ...FIXED_RAFT_BUGS,
  ...FIXED_PAXOS_BUGS,
  ...FIXED_REPLICATION_BUGS,
  ...FIXED_TRANSACTION_BUGS,
  ...FIXED_EVENTUAL_BUGS,
];

/** Returns the bug in an experiment that draws everything from its seed. */
export function untuned({ what, protocol, instrument, patch }: FixedBug): PlantedBug {
  const instruments = instrument === undefined ? [] : [instrument];
  return { what, patch, experiment: { protocol: SIMULATED_PROTOCOLS[protocol], instruments } };
}

export function tuned(bug: FixedBug): PlantedBug {
  const planted = untuned(bug);
  return { ...planted, experiment: { ...planted.experiment, ...bug.tuning } };
}
