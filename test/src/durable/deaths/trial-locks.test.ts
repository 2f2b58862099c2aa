import { expect } from 'chai';
import { TrialLocks, trialMemory } from '../../../../src/durable/shard/probation/trial-locks.ts';

function threeShards(): [TrialLocks, TrialLocks, TrialLocks] {
  const memory = trialMemory(3);
  return [new TrialLocks(memory, 0), new TrialLocks(memory, 1), new TrialLocks(memory, 2)];
}

describe('the step lock of a process', () => {
  it('lets a suspect run once all batches have ended, and admits no batch meanwhile', () => {
    const [first, second, suspect] = threeShards();
    expect([first.share(), second.share(), suspect.takeAlone()]).to.deep.equal([true, true, false]);
    second.leave();
    expect([first.share(), second.share(), suspect.takeAlone()]).to.deep.equal([false, false, false]);
    first.unshare();
    expect([second.takeAlone(), suspect.takeAlone()]).to.deep.equal([false, true]);
  });

  it('cannot be held by a run that has ended', () => {
    const [ended, batch] = threeShards();
    ended.close();
    ended.takeAlone();
    expect(batch.share()).to.equal(true);
  });

  it('serves a waiting batch before the next suspect', () => {
    const [batch, first, second] = threeShards();
    expect([first.takeAlone(), batch.share()]).to.deep.equal([true, false]);
    batch.setWaiting(true);
    first.release('step');
    expect([second.takeAlone(), batch.share()]).to.deep.equal([false, true]);
  });
});
