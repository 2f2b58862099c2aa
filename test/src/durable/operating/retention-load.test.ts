import { expect } from 'chai';
import { createMachine } from 'xstate';
import { openWithDisk, tableSizesOf } from './disks.ts';

const job = createMachine({
  initial: 'open',
  on: {
    throw: {
      actions: () => {
        throw new Error('bug');
      },
    },
  },
  states: { open: { after: { 60000: 'ended' }, on: { touch: {}, end: 'ended' } }, ended: { type: 'final' } },
});
const machines = { job };

describe('retention under load', () => {
  it('leaves no record of an actor in any table', async () => {
    const { system, disk } = await openWithDisk({ machines, retention: { doneMs: 1000, failedMs: 1000 } });
    await using _ = system;
    const sizes: Record<string, number>[] = [];
    for (let round = 0; round < 4; round++) {
      for (const last of ['end', 'throw']) {
        const actor = await system.start('job', { id: `${last}-${round}` });
        // Enough events to move a chunk of the history out of the actor's record.
        for (let event = 0; event < 10; event++) await actor.send({ type: 'touch' });
        await actor.send({ type: last });
      }
      await system.advance(0);
      expect(tableSizesOf(disk)).to.include.keys('actor', 'is', 'in', 'group', 'log', 'err');
      await system.advance(5000);
      // Notices have their own limit.
      const { notice: _notices, ...others } = tableSizesOf(disk);
      sizes.push(others);
    }
    expect(sizes.at(-1)).to.deep.equal(sizes[1]);
    expect(sizes.at(-1)).not.to.have.any.keys('actor', 'is', 'in', 'group', 'log', 'err', 'due', 'mailbox');
  });
});
