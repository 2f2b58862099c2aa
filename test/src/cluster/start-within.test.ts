import { expect } from 'chai';
import { deferred } from '../../../actors/platform/worker-threads.ts';
import { startWithin } from '../../../src/cluster/start-within.ts';

describe('the wait for a cluster to start', () => {
  it('closes the cluster if the signal was aborted before the wait', async () => {
    const started = deferred();
    const closed = new Error('closed');
    const cluster = {
      start: () => started.promise,
      [Symbol.asyncDispose]: async () => started.reject(closed),
    };
    const outcome = await startWithin(cluster, 10_000, AbortSignal.abort()).catch((error: unknown) => error);
    expect(outcome).to.equal(closed);
  });
});
