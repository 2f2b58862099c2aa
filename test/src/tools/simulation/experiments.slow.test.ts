import { expect } from 'chai';
import { SIMULATED_PROTOCOLS } from '../../../../src/protocols/index.ts';
import {
  SIMULATED_PROTOCOL_NAMES,
  type SimulatedProtocolName,
} from '../../../../src/tools/built-in-protocols.ts';
import { inspectCommandFor } from '../../../../src/tools/simulation/swarm/commands.ts';
import { examine } from '../../../../src/tools/simulation/swarm/examine.ts';
import type { SwarmSettings } from '../../../../src/tools/simulation/swarm/swarm.ts';
import { isLong } from '../../../long.ts';
import { seeds } from '../../../seeds.ts';

/** To run more seeds: npx synod simulate --protocol raft --seeds 10000 */
const SEEDS = isLong ? 500 : 20;
const SEEDS_PER_MIX = isLong ? 50 : 2;

type Settings = SwarmSettings & { readonly protocol: SimulatedProtocolName };

/** Combinations of faults that random seeds rarely draw. */
const MIXES: Readonly<Record<string, Settings>> = {
  'paxos with in-memory nodes': { protocol: 'paxos', faults: { volatile: 1 } },
  'raft with in-memory nodes': { protocol: 'raft', faults: { volatile: 1, members: 0 } },
  'paxos with lost disks, torn writes and bit rot': {
    protocol: 'paxos',
    faults: { amnesia: 2, torn: 2, rot: 2, volatile: 0 },
  },
  'raft with lost disks, torn writes and bit rot': {
    protocol: 'raft',
    faults: { amnesia: 2, torn: 2, rot: 2, volatile: 0, members: 0 },
  },
  'raft with membership changes and lost disks': {
    protocol: 'raft',
    faults: { members: 1, amnesia: 2, volatile: 0 },
  },
  'raft with membership changes and in-memory nodes': {
    protocol: 'raft',
    faults: { members: 1, volatile: 1 },
  },
  'the eventually consistent store with in-memory servers': {
    protocol: 'eventual',
    faults: { volatile: 1 },
  },
  'the eventually consistent store with joining servers, lost disks, torn writes and bit rot': {
    protocol: 'eventual',
    faults: { amnesia: 2, torn: 2, rot: 2, members: 1, volatile: 0 },
  },
  'two-phase commit with joining followers and in-memory nodes that crash': {
    protocol: '2pc',
    faults: { members: 1, volatile: 1, crash: 3 },
  },
  'raft with lease reads, clock drift and node pauses': {
    protocol: 'raft',
    faults: { drift: 0.15, pause: 400, members: 0 },
    settings: { reads: 'lease' },
  },
};

/** Runs the seeds on this thread, because a new thread takes longer to warm up than to run a few seeds. */
async function expectNoFailure(settings: Settings, count: number): Promise<void> {
  for (const seed of seeds(count)) {
    const { failure } = await examine({
      ...settings,
      protocol: SIMULATED_PROTOCOLS[settings.protocol],
      seed,
    });
    if (failure !== undefined)
      expect.fail(`${failure.message}\nto inspect: ${inspectCommandFor(settings, seed)}`);
  }
}

describe('simulated runs with injected faults keep all invariants and recover', () => {
  for (const protocol of SIMULATED_PROTOCOL_NAMES.filter((name) => name !== 'actors'))
    it(`in the protocol ${protocol}`, () => expectNoFailure({ protocol }, SEEDS));

  // postgres.slow.test.ts runs as many seeds of the remaining mode.
  for (const mode of ['durable', 'raft', 'paxos'])
    it(`in ${mode} actor systems`, () => expectNoFailure({ protocol: 'actors', settings: { mode } }, SEEDS));

  for (const [mix, settings] of Object.entries(MIXES))
    it(`in ${mix}`, () => expectNoFailure(settings, SEEDS_PER_MIX));
});
