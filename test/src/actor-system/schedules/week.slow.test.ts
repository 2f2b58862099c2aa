import { statSync } from 'node:fs';
import { expect } from 'chai';
import { fromJob } from 'synod/actor';
import { createTestSystem } from 'synod/testing';
import { temporaryPaths } from '../harness.ts';

describe('a schedule of every minute', () => {
  const newPath = temporaryPaths();

  it('runs for a week in constant space', async () => {
    let runs = 0;
    await using system = await createTestSystem({
      machines: { tick: fromJob(() => ++runs) },
      retention: { doneMs: 600_000 },
    });
    await system.schedule('s').set({ machine: 'tick', cron: '* * * * *' });
    const sizes: number[] = [];
    for (let day = 0; day < 7; day++) {
      const file = newPath();
      await system.advance(86_400_000);
      await system.backUp(file);
      sizes.push(statSync(file).size);
    }
    expect(runs).to.equal(7 * 1440);
    expect(Math.max(...sizes)).to.be.below(1.25 * sizes[0]!);
  });
});
