import { expect } from 'chai';
import { createTestSystem } from 'synod/testing';
import { createMachine, fromCallback } from 'xstate';

describe('a child machine with provided implementations', () => {
  it('keeps its provided delay and invocation across a crash', async () => {
    const child = createMachine({
      initial: 'waiting',
      states: { waiting: { invoke: { src: 'lease' }, after: { pause: 'done' } }, done: { type: 'final' } },
    }).provide({ delays: { pause: 1 } });
    const parent = createMachine({
      initial: 'waiting',
      states: { waiting: { invoke: { src: child, onDone: 'done' } }, done: {} },
    });
    let starts = 0;
    const lease = fromCallback(() => void starts++);
    await using system = await createTestSystem({
      machines: { parent, child },
      provide: { child: { actors: { lease }, delays: { pause: 60_000 } } },
    });
    const actor = await system.start('parent', { id: 'a' });
    await system.crash();
    await system.advance(30_000);
    expect([(await actor.getSnapshot()).value, starts]).to.deep.equal(['waiting', 2]);
    await system.advance(30_000);
    expect((await actor.getSnapshot()).value).to.equal('done');
  });
});
