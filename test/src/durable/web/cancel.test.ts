import { expect } from 'chai';
import { fromSteps, type Steps } from 'synod/actor';
import { connectActor } from 'synod/browser';
import { createHandler } from 'synod/http';
import { createTestSystem } from 'synod/testing';
import { BASE, outcomeOf, post } from './served.ts';

const job = fromSteps(({ receive }: Steps) => receive('end', { type: 'end' }));

describe('a page', () => {
  it('cancels an actor only if the handler lists its machine, and authorize allows it', async () => {
    await using system = await createTestSystem({ machines: { job } });
    const [mine, other] = [
      await system.start('job', { id: 'mine' }),
      await system.start('job', { id: 'other' }),
    ];
    const basePath = '/api/actors';
    const closed = createHandler(system, { basePath, authorize: () => true });
    const open = createHandler(system, {
      basePath,
      cancellable: ['job'],
      authorize: ({ action, id }) => action !== 'cancel' || id === 'mine',
    });
    const refused = [
      closed(post('job/other/cancel', {})),
      open(post('job/other/cancel', {})),
      open(post('job/other/send', { type: 'synod.cancel' })),
      open(post('job/mine/cancel', '{}', { 'content-type': 'text/plain' })),
    ];
    expect((await Promise.all(refused.map(outcomeOf))).map(Number.parseFloat)).to.deep.equal([
      403, 403, 400, 415,
    ]);
    const page = connectActor({
      url: BASE,
      machine: 'job',
      id: 'mine',
      fetch: (url, init) => open(new Request(url, init)),
    });
    await page.cancel().finally(() => page.stop());
    expect([(await mine.getSnapshot()).value, (await other.getSnapshot()).value]).to.deep.equal([
      'cancelled',
      'end',
    ]);
  });
});
