import { expect } from 'chai';
import { CorruptJournalError } from '../../../../actors/support/errors.ts';
import { HostWithRemovedNodes } from '../../../../src/protocols/replicated-log/watched-cluster.ts';
import { ask, pingHostOf } from '../../../actors/hosts/simulated/ping-host.ts';

/** Starts the nodes and runs them for one second. The host keeps removed nodes running. */
async function running(nodes: readonly string[]) {
  const all = pingHostOf((options) => new HostWithRemovedNodes(options, () => true), { nodes });
  await all.host.start(nodes);
  await all.host.run(1000);
  const { host } = all;
  return {
    ...all,
    /** Kills a node and deletes its files. */
    lose: async (node: string) => {
      await host.kill(node);
      host.forget(node);
    },
    /** Starts the nodes. Resolves with the error if the start is rejected, otherwise with undefined. */
    refusal: (...started: readonly string[]): Promise<unknown> =>
      host.start(started).then(
        () => undefined,
        (reason: unknown) => reason,
      ),
  };
}

describe('a removed node that keeps running', () => {
  it('is not a member, but still reaches the other nodes', async () => {
    const { host, ...all } = await running(['a', 'b', 'c']);
    await using _ = host;
    await host.remove('a');
    expect(host.nodes).to.deep.equal(['b', 'c']);
    expect(host.removedNodes).to.deep.equal(['a']);
    expect(host.removed).to.deep.equal(['a']);
    const { pongs } = await ask({ ...all, host }, 'a');
    await host.run(2000);
    expect((await ask({ ...all, host }, 'a')).pongs.length).to.be.greaterThan(pongs.length);
  });

  it('is not counted among the members that have lost their state', async () => {
    const { host, lose, refusal } = await running(['a', 'b', 'c', 'd']);
    await using _ = host;
    await lose('a');
    await host.start(['a']);
    await host.remove('a');
    await lose('b');
    // Two of the three members still have their state.
    expect(await refusal('b')).to.equal(undefined);
    expect(host.memoryOf('b')).to.equal('lost');
  });

  it('is not counted among the members that still have their state', async () => {
    const { host, lose, refusal } = await running(['a', 'b', 'c', 'd', 'e']);
    await using _ = host;
    for (const node of ['d', 'e']) await host.remove(node);
    for (const node of ['a', 'b']) await lose(node);
    for (const started of [['a'], ['b'], ['a', 'b']])
      expect(await refusal(...started)).to.be.instanceOf(CorruptJournalError);
  });

  it('may start without its state, even if no majority of the members has state', async () => {
    const { host, lose, refusal } = await running(['a', 'b', 'c', 'd']);
    await using _ = host;
    await lose('b');
    await host.start(['b']);
    for (const node of ['a', 'd']) await host.remove(node);
    await lose('a');
    // One of the two members has lost its state, which leaves no majority. That does not affect a removed
    // node.
    expect(await refusal('a')).to.equal(undefined);
    expect(host.memoryOf('a')).to.equal('lost');
    await lose('c');
    expect(await refusal('c')).to.be.instanceOf(CorruptJournalError);
  });
});
