import { expect } from 'chai';
import { descriptionOf } from '../../../../src/durable/operating/decoding.ts';
import { describeEachSystem } from './systems.ts';
import { flow, parent, peer } from './waiting-machines.ts';

const REPLY_OF_A = { machine: 'peer', id: 'a', result: 'reply' };
const OUTPUT_OF_B = { machine: 'peer', id: 'b', result: 'output' };

function awaited(items: readonly { readonly waitsFor?: unknown }[] = []): unknown[] {
  return items.map(({ waitsFor }) => waitsFor);
}

describeEachSystem('the description of a waiting actor', (open) => {
  async function openCycle() {
    const system = await open({ machines: { peer, flow, parent } as never, idleMs: 100 });
    const [a, b] = [await system.start('peer', { id: 'a' }), await system.start('peer', { id: 'b' })];
    await a.send({ type: 'join', id: 'b' });
    await b.send({ type: 'ask', id: 'a' });
    await system.advance(50);
    return system;
  }

  it('names the other actor of a cycle until the wait ends', async () => {
    await using system = await openCycle();
    const [a, b] = [system.get('peer', 'a'), system.get('peer', 'b')];
    expect(awaited((await a.describe()).invocations)).to.deep.equal([OUTPUT_OF_B]);
    expect(awaited((await b.describe()).invocations)).to.deep.equal([REPLY_OF_A]);
    await a.ask({ type: 'cancel' });
    expect((await a.describe()).invocations).to.deep.equal([]);
    await a.ask({ type: 'ask', id: 'a' });
    expect(awaited((await a.describe()).invocations)).to.deep.equal([REPLY_OF_A]);
  });

  it('names the awaited actor after a crash and an eviction, without loading either actor', async () => {
    await using system = await openCycle();
    await system.crash();
    await system.advance(60_000);
    expect(awaited((await system.get('peer', 'a').describe()).invocations)).to.deep.equal([OUTPUT_OF_B]);
    const status = await system.status();
    for (const part of 'threads' in status ? status.threads : [status])
      expect(part).to.include({ inMemory: 0 });
  });

  it('names the actors for which the steps of a function wait', async () => {
    await using system = await openCycle();
    const actor = await system.start('flow', { id: 'f' });
    await system.advance(50);
    const { steps, invocations } = await actor.describe();
    expect(awaited(steps)).to.deep.equal([REPLY_OF_A, OUTPUT_OF_B]);
    expect(awaited(invocations)).to.deep.equal([REPLY_OF_A, OUTPUT_OF_B]);
  });

  it('names the actors for which a child machine and a child function wait', async () => {
    await using system = await openCycle();
    const actor = await system.start('parent', { id: 'p' });
    await actor.send({ type: 'ask', id: 'a' });
    await system.advance(50);
    const { invocations } = await actor.describe();
    const at = (path: string) => invocations.find((invocation) => invocation.path.join('/') === path)!;
    expect(at('inner')).not.to.have.property('waitsFor');
    expect(at('inner/call').waitsFor).to.deep.equal(REPLY_OF_A);
    expect(awaited(at('flow').steps)).to.deep.equal([REPLY_OF_A, OUTPUT_OF_B]);
  });
});

describe('a description without the waits of its actor', () => {
  it('names the awaited actor without the result', () => {
    const call = { snapshot: { status: 'active', target: ['peer', 'b'], 'synod.waitingAt': 'address' } };
    const packed = {
      summary: { status: 'active', state: '"asking"', enteredAt: 0 },
      snapshot: { snapshot: { status: 'active', children: { call } }, timers: [] },
    };
    const data = { unpack: (value: unknown) => value };
    const { invocations } = descriptionOf(data as never, ['peer', 'a'], packed as never);
    expect(awaited(invocations)).to.deep.equal([{ machine: 'peer', id: 'b' }]);
  });
});
