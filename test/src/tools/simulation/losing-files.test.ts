import { expect } from 'chai';
import { raft } from '../../../../src/protocols/raft/simulation.ts';

const LIMIT_MS = 2000;

/** Starts three Raft nodes as an experiment does, but injects no faults. */
async function startRaftSystem() {
  const seed = 1;
  const system = raft.create({
    seed,
    nodes: ['0', '1', '2'],
    faults: { amnesia: 1 },
    world: { seed },
    markedForCrash: new Set(),
    settings: {},
    instruments: [],
  });
  await system.host.runWhile(system.start(), LIMIT_MS);
  return system;
}

describe('mayLoseFiles', () => {
  it('allows any node, running or not, while all nodes have their files', async () => {
    await using system = await startRaftSystem();
    await system.host.kill('1');
    for (const node of system.nodes) expect(system.mayLoseFiles?.(node), node).to.equal(true);
  });

  it('allows no other node from the moment one node loses its files until it may vote again', async () => {
    await using system = await startRaftSystem();
    const { host } = system;
    const othersMay = () => ['0', '2'].map((node) => system.mayLoseFiles?.(node));
    await host.runWhile(system.crash('1'), LIMIT_MS);
    host.forget('1');
    expect(othersMay()).to.deep.equal([false, false]);
    expect(system.mayLoseFiles?.('1')).to.equal(true);
    const restarted = system.restart('1');
    expect(othersMay()).to.deep.equal([false, false]);
    await host.runWhile(restarted, LIMIT_MS);
    await host.runWhile(system.recovered(), LIMIT_MS);
    expect(othersMay()).to.deep.equal([true, true]);
  });
});
