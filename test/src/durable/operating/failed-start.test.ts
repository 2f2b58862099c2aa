import { expect } from 'chai';
import { assign, createMachine } from 'xstate';
import { rejectionOf } from '../../../errors.ts';
import { describeEachSystem } from './systems.ts';

describeEachSystem('an actor whose initial entry action throws', (open) => {
  it('reports its initial state with the error, and initializes again when it is retried', async () => {
    let isFixed = false;
    const order = createMachine({
      context: ({ input }) => ({ input, entries: 0 }),
      entry: [
        assign({ entries: ({ context }) => context.entries + 1 }),
        () => {
          if (!isFixed) throw new Error('bug');
        },
      ],
      initial: 'open',
      states: { open: {} },
    });
    await using system = await open({ machines: { order } });
    const actor = await system.start('order', { id: 'a', input: 7 });
    const initial = { value: 'open', context: { input: 7, entries: 1 } };
    expect(await actor.getSnapshot()).to.deep.include({ ...initial, status: 'error' });

    await system.crash();
    const failed = await actor.getSnapshot();
    expect(failed).to.deep.include({ ...initial, status: 'error' });
    expect(failed.error).to.have.property('message', 'bug');
    expect(await rejectionOf(actor.retry({ skip: true }))).to.include({ code: 'SYNOD_CANNOT_RETRY' });

    isFixed = true;
    await actor.retry();
    expect(await actor.getSnapshot()).to.deep.include({ ...initial, status: 'active' });
  });
});
