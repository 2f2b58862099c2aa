import { expect } from 'chai';
import { realClock } from '../../../../../actors/platform/real-time.ts';
import { testRaces } from '../../../../../src/durable/testing/index.ts';
import { WAIT_MS_MAX } from '../../../../timeouts.ts';
import { patch } from '../../../tools/simulation/support/actor-bugs.ts';
import { CLASSIC_RACES, saidBy } from './classic.ts';

describe('testRaces', () => {
  it('shows the progress of a long search', async () => {
    const machines = CLASSIC_RACES[0]![1].fixed;
    let nowMs = 0;
    using _ = patch(realClock, { now: () => nowMs });
    const lines = await saidBy(() =>
      testRaces({ machines, runs: 3, runMsMax: WAIT_MS_MAX }, () => {
        nowMs += 2600;
      }),
    );
    expect(lines[0]).to.match(/^testRaces: 2 of 3 runs, distinct orders: 1\n$/);
  });
});
