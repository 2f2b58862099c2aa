import { expect } from 'chai';
import { createActor, fromPromise, toPromise } from 'xstate';
import { idempotencyKey } from '../../../../src/durable/logic/index.ts';

describe('idempotencyKey under createActor', () => {
  it('is stable within an invocation and differs between invocations', async () => {
    const logic = fromPromise<string[]>(async ({ self }) => [idempotencyKey(self), idempotencyKey(self)]);
    const run = (): Promise<string[]> => toPromise(createActor(logic, { id: 'pay' }).start());
    const [[first, again], [second]] = [await run(), await run()];
    expect(first).to.be.a('string').that.equals(again).and.does.not.equal(second);
  });
});
