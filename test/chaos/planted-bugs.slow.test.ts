import { expect } from 'chai';
import type { ProtocolName } from '../../src/cluster/protocols.ts';
import { Violation } from '../../src/tools/simulation/violation.ts';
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
  ['raft', 'a server forgets entries when it restarts'],
];

describe('chaos testing on threads finds the planted bug', () => {
  const pins = new Pins<number>('chaos');

  for (const [protocol, bug] of BUGS) {
    it(`${protocol}: ${bug}`, async function () {
      this.timeout(SEEDS_MAX * (DURATION_MS + 60_000));
      let found: Error | undefined;
      for (const seed of pinnedFirst([pins.get(bug) ?? 1], SEEDS_MAX)) {
        await chaos((options) => LogSystem.start(protocol, options), {
          seed,
          durationMs: DURATION_MS,
          bug,
        }).catch((error: Error) => {
          found = error;
        });
        if (found === undefined) continue;
        // Threads race, so one miss does not mean that the pin is outdated.
        if (isPinning) pins.update(bug, seed);
        break;
      }
      expect(found?.cause, found?.message ?? `in ${SEEDS_MAX} seeds`).to.be.instanceOf(Violation);
    });
  }
});
