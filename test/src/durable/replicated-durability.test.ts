import { expect } from 'chai';
import { createMachine } from 'xstate';
import { PROTOCOL_NAMES } from '../../../src/cluster/protocols.ts';
import { TestWorld } from '../../../src/durable/testing/test-world.ts';
import type { TestSystem } from '../../../src/durable/testing/types.ts';

for (const protocol of PROTOCOL_NAMES)
  describe(`an actor that ${protocol} replicates`, () => {
    it("runs an action only after the leader's own journal has the event, if the quorum includes it", async () => {
      const order: string[] = [];
      const machine = createMachine({ on: { go: { actions: () => order.push('action') } } });
      const world = new TestWorld({ machines: { machine }, replicate: { protocol, nodes: 1 } });
      await using system = (await world.open()) as TestSystem;
      const actor = await system.start('machine', { id: 'a' });
      world.host.trace(({ event }) => void (event === 'flush' && order.push(event)));
      await actor.send({ type: 'go' });
      expect(order.slice(0, 2)).to.deep.equal(['flush', 'action']);
    });
  });
