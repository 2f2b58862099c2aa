import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { expect } from 'chai';
import { createActor, createMachine } from '../../../actors/xstate/library.ts';

function keptBytes(): number {
  setFlagsFromString('--expose-gc');
  const collect = runInNewContext('gc');
  collect();
  collect();
  return process.memoryUsage().heapUsed;
}

describe("XState's cache of transitions", () => {
  it('keeps no event type that a state does not name, and still prefers the most specific transition', () => {
    const taken: string[] = [];
    const record = (name: string) => ({ actions: () => void taken.push(name) });
    const machine = createMachine({
      on: { '*': record('any'), 'item.*': record('item'), 'item.add': record('add') },
      initial: 'child',
      states: { child: { on: { own: record('own') } } },
    });
    const actor = createActor(machine.provide({})).start();
    for (const type of ['own', 'item.add', 'item.drop', 'other']) actor.send({ type });
    expect(taken).to.deep.equal(['own', 'add', 'item', 'any']);
    const before = keptBytes();
    for (let count = 0; count < 500; count++) actor.send({ type: `${count}`.padEnd(100_000, 'x') });
    expect(keptBytes() - before).to.be.below(20_000_000);
    expect(taken).to.have.length(504);
  });
});
