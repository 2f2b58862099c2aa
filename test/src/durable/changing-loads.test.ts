import { expect } from 'chai';
import { createMachine } from 'xstate';
import { createTestSystem } from '../../../src/durable/testing/index.ts';
import { codeOf } from '../../errors.ts';
import { type Any, never, started } from './functions/harness.ts';

const FOREVER = { timeoutMs: Number.POSITIVE_INFINITY };

async function historyOf(actor: Any): Promise<string[]> {
  return (await Array.fromAsync<Any>(actor.history())).map(({ event, value }) => `${event.type} ${value}`);
}

describe('a change that a load makes', () => {
  const orderOf = (version: string) =>
    createMachine({ version, context: { cents: 1 }, initial: 'open', states: { open: {}, paid: {} } });

  for (const [part, change, value, cents] of [
    ['state', { value: 'paid' }, 'paid', 1],
    ['context', { context: { cents: 100 } }, 'open', 100],
  ] as const)
    it(`reaches subscribers and the history once, if a migration has changed the ${part}`, async () => {
      await using system = await createTestSystem({ machines: { order: orderOf('1') } });
      const actor = await system.start('order', { id: '1' });
      const seen: string[] = [];
      actor.subscribe((snapshot) => seen.push(`${snapshot.value} ${snapshot.context.cents}`));
      await system.advance(0);
      const migrations = { order: (snapshot: object) => ({ ...snapshot, ...change }) };
      await system.deploy({ machines: { order: orderOf('2'), migrations } });
      await system.advance(2000);
      await system.crash();
      await system.advance(2000);
      expect(seen).to.deep.equal(['open 1', `${value} ${cents}`]);
      expect(await historyOf(actor)).to.deep.equal(['xstate.init open', `synod.load ${value}`]);
    });

  it('ends the waits for a cancelled function whose step a crash has interrupted', async () => {
    const { system, actor } = await started(({ step }) => step('render', never));
    const output = codeOf(actor.output(FOREVER));
    const end = actor.waitFor(({ status }: Any) => status === 'done', FOREVER);
    await actor.cancel();
    await system.crash();
    expect([await output, (await end).value]).to.deep.equal(['SYNOD_CANCELLED', 'cancelled']);
    expect((await historyOf(actor)).at(-1)).to.equal('synod.load cancelled');
  });

  it('is recorded if new code adds a step, but not if the function only keeps waiting', async () => {
    const { actor, deploy } = await started(({ receive }) => receive('go', { type: 'go' }));
    await deploy(({ receive }) => receive('go', { type: 'go' }));
    expect(await historyOf(actor)).to.deep.equal(['xstate.init go']);
    await deploy(({ receive, sleep }) =>
      Promise.race([receive('go', { type: 'go' }), sleep('patience', 1000)]),
    );
    expect(await historyOf(actor)).to.deep.equal(['xstate.init go', 'synod.load go']);
  });
});
