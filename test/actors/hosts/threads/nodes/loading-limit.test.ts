import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { Worker } from 'node:worker_threads';
import { expect } from 'chai';
import { limitLoading } from '../../../../../actors/hosts/threads/nodes/loading-limit.ts';

const countTimers = () => process.getActiveResourcesInfo().filter((type) => type === 'Timeout').length;

describe('the limit for loading a thread', () => {
  it('does not count the time in which the parent thread is blocked', async () => {
    const code = "require('node:worker_threads').parentPort.once('message', () => {})";
    const thread = new Worker(code, { eval: true });
    await once(thread, 'online');
    let isOverdue = false;
    const cancel = limitLoading(thread, 500, () => {
      isOverdue = true;
    });
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1000);
    // The late sample runs before a timer that starts now.
    await sleep(1);
    cancel();
    await thread.terminate();
    expect(isOverdue).to.equal(false);
  });

  it('leaves no timer if it starts after the thread has exited', async () => {
    const thread = new Worker('', { eval: true });
    await once(thread, 'exit');
    const before = countTimers();
    limitLoading(thread, 1, () => expect.fail('the thread was reported as overdue'));
    expect(countTimers()).to.equal(before + 1);
    while (countTimers() > before) await new Promise(setImmediate);
  });
});
