import { once } from 'node:events';
import { Worker } from 'node:worker_threads';
import { expect } from 'chai';
import { limitLoading } from '../../../../../actors/hosts/threads/nodes/loading-limit.ts';

const countTimers = () => process.getActiveResourcesInfo().filter((type) => type === 'Timeout').length;

describe('the limit for loading a thread', () => {
  it('leaves no timer if it starts after the thread has exited', async () => {
    const thread = new Worker('', { eval: true });
    await once(thread, 'exit');
    const before = countTimers();
    limitLoading(thread, 1, () => expect.fail('the thread was reported as overdue'));
    expect(countTimers()).to.equal(before + 1);
    while (countTimers() > before) await new Promise(setImmediate);
  });
});
