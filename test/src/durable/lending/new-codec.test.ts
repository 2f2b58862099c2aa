import { expect } from 'chai';
import { fromJob, type Job } from 'synod/actor';
import { createTestSystem } from 'synod/testing';

describe('a job whose input cannot be decoded', () => {
  it('is stranded until a deploy', async () => {
    class Money {}
    const build = (decode: () => Money) => ({
      codecs: { money: { test: (value: unknown) => value instanceof Money, encode: () => 1, decode } },
      job: fromJob(({ input }: Job) => input instanceof Money),
    });
    await using system = await createTestSystem({ machines: build(() => JSON.parse('')), onWarning() {} });
    const job = await system.start('job', { id: 'j', input: new Money() });
    expect(await job.describe()).to.include({ status: 'active', isStranded: true });
    await system.deploy({ machines: build(() => new Money()) });
    expect(await job.output()).to.equal(true);
  });
});
