import { expect } from 'chai';
import { createActorSystem } from 'synod';
import { moduleBeside } from '../../../files.ts';
import type * as Machines from './machines.ts';
import { TestSdk } from './sdk.ts';

describe('a tracer provider that chooses its own span ids', () => {
  it("gets spans and requests from executor threads that refer to the caller's span", async () => {
    using sdk = new TestSdk({ copiesContexts: true });
    const machines = moduleBeside('./machines', import.meta.url);
    const system = await createActorSystem<typeof Machines>({ machines, threads: 1 });
    {
      await using _ = system;
      const order = await system.start('order', { id: 'o' });
      await sdk.inSpan('call', () => order.send({ type: 'pay' }));
      const { headers } = (await order.waitFor((snapshot) => snapshot.matches('paid'))).context;
      expect(JSON.stringify(headers)).to.include(sdk.named('call').spanContext().spanId);
    }
    expect(sdk.paths).to.include.members(['call > order pay', 'call > order invoke charge', 'call > POST']);
  });
});
