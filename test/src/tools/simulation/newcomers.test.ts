import { expect } from 'chai';
import { Newcomers } from '../../../../src/protocols/eventual/watched-servers.ts';

describe('the servers that join a simulated store late', () => {
  it('retry only as virtual time passes, so that they do not block the thread once a run has ended', async () => {
    const timers: (() => void)[] = [];
    let attempts = 0;
    const world = {
      host: { clock: { after: (_ms: number, run: () => void) => timers.push(run) } },
      violations: { watch: (work: unknown) => work },
      join: async () => ++attempts === 2,
    };
    const finished = new Newcomers(world as never, ['2']).finish();
    await new Promise(setImmediate);
    expect(attempts).to.equal(1);
    timers.pop()!();
    await finished;
    expect(attempts).to.equal(2);
  });
});
