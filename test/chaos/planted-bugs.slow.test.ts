import { expect } from 'chai';
import type { ProtocolName } from '../../src/cluster/protocols.ts';
import { Violation } from '../../src/tools/simulation/violation.ts';
import { rejectionIfAny } from '../errors.ts';
import { isPinning, Pins, pinnedFirst } from '../pinned-seeds.ts';
import { chaos } from './support/chaos.ts';
import { LogSystem } from './support/log-system.ts';

const SEEDS_MAX = 20;
const DURATION_MS = 10_000;

/**
 * Bugs that can be exposed within one process, where a write handed to the disk survives the crash of any
 * thread.
 */
const BUGS: readonly (readonly [ProtocolName, string])[] = [
  ['paxos', 'an acceptor forgets its accepted values when it restarts'],
  ['raft', 'a server forgets entries when it restarts'],
];

describe('chaos testing on threads finds the planted bug', () => {
  const pins = new Pins<number>('chaos');

  for (const [protocol, bug] of BUGS) {
    it(`${protocol}: ${bug}`, async () => {
      const run = (seed: number, planted: { bug?: string } = {}) =>
        chaos((options) => LogSystem.start(protocol, options), { seed, durationMs: DURATION_MS, ...planted });
      for (const seed of pinnedFirst([pins.get(bug) ?? 1], SEEDS_MAX)) {
        const found = await rejectionIfAny(run(seed, { bug }));
        // A server whose replica has saved its state notices the loss itself, before the checker has a chance.
        if (found === undefined || /cannot commit entry \d+: the log ends/.test(found.message)) continue;
        expect(found.cause, found.message).to.be.instanceOf(Violation);
        // Threads race, so one miss does not mean that the pin is outdated.
        if (isPinning) pins.update(bug, seed);
        // The same plan passes without the bug.
        await run(seed);
        return;
      }
      expect.fail(`No seed up to ${SEEDS_MAX} has found the bug.`);
    });
  }
});
