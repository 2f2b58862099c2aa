import { expect } from 'chai';
import type { Updates } from '../../../src/durable/messages/client-messages.ts';
import { UPDATE } from '../../../src/durable/messages/client-messages.ts';
import { ShardWorld } from './nodes/shard-world.ts';

describe('the updates for output()', () => {
  it('omit the transitions before the final one', async () => {
    await using world = await ShardWorld.start();
    const kinds: string[] = [];
    world.drops = ({ message }) => {
      if (message.type === 'updates')
        for (const update of (message as Updates).updates) kinds.push(UPDATE.decode(update).change.kind);
      return false;
    };
    await world.until(world.system.start('workflow', { id: 'w' }).then((actor) => actor.output()));
    expect(kinds.filter((kind) => kind === 'step')).to.have.length(1);
  });
});
