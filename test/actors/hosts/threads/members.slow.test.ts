import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { SynodError } from '../../../../actors/support/errors.ts';
import { Child } from '../../../child.ts';
import { rejectionIfAny, rejectionOf } from '../../../errors.ts';
import { isLong } from '../../../long.ts';
import { useTemporaryFolder } from '../../../temporary-folder.ts';
import { WORKBENCH, Workbench } from './workbench.ts';

const NODES = ['a', 'b', 'c'];
const ping = (text: string) => ({ type: 'ping', text }) as never;
const add = { type: 'add', bytes: 10 } as never;
const count = { type: 'count' } as never;

describe('ThreadHost membership', () => {
  const folder = useTemporaryFolder();

  /**
   * Sends a string from one node to another, and resolves with the string that the receiver reports to the
   * client.
   */
  const forward = async (bench: Workbench, from: string, to: string, text: string): Promise<unknown> => {
    const message = { type: 'forward', to: `${to}/bench`, text, times: 1 } as never;
    return (await bench.listen(from, message, 1)[0])?.text;
  };

  it('connects an added node to all other nodes in both directions', async () => {
    await using bench = new Workbench(folder());
    await bench.host.start(['a', 'b']);
    await bench.host.add('d');
    expect(bench.host.nodes).to.deep.equal(['a', 'b', 'c', 'd']);
    expect(await bench.ask('d', add)).to.include({ count: 1 });
    for (const other of ['a', 'b']) {
      expect(await forward(bench, other, 'd', 'to')).to.equal('to0');
      expect(await forward(bench, 'd', other, 'from')).to.equal('from0');
    }
    await bench.host.start(['c']);
    expect(await forward(bench, 'c', 'd', 'late')).to.equal('late0');
    await bench.host.kill('d');
    await bench.host.start(['d']);
    expect(await bench.ask('d', count)).to.include({ count: 1 });
    expect(await forward(bench, 'a', 'd', 'again')).to.equal('again0');
  });

  it("deletes a removed node's files and drops messages sent to it", async () => {
    await using bench = new Workbench(folder());
    await bench.host.start(NODES);
    await bench.ask('b', add);
    await bench.host.remove('b');
    expect(bench.host.nodes).to.deep.equal(['a', 'c']);
    expect(bench.host.removedNodes).to.deep.equal(['b']);
    expect(existsSync(join(folder(), 'b'))).to.equal(false);
    bench.send('b', ping('lost'));
    bench.send('a', { type: 'forward', to: 'b/bench', text: 'lost', times: 1 } as never);
    expect(await forward(bench, 'a', 'c', 'well')).to.equal('well0');
    expect(await rejectionOf(bench.host.start(['b']))).to.be.instanceOf(SynodError);
    await bench.host.remove('b');
    await bench.host.kill('b');
    expect(bench.ended).to.deep.equal([]);
  });

  it('starts a removed and re-added node with no data and healthy links', async () => {
    await using bench = new Workbench(folder());
    await bench.host.start(NODES);
    await bench.ask('b', add);
    await bench.host.link('a', 'b', false);
    await bench.host.remove('b');
    await bench.host.add('b');
    expect(await bench.ask('b', count)).to.include({ count: 0 });
    expect(await forward(bench, 'a', 'b', 'to')).to.equal('to0');
    expect(await forward(bench, 'b', 'a', 'from')).to.equal('from0');
  });

  it('disconnects and reconnects the links of an added node', async () => {
    await using bench = new Workbench(folder());
    await bench.host.start(NODES);
    await bench.host.add('d');
    await bench.host.link('a', 'd', false);
    await bench.host.kill('d');
    await bench.host.start(['d']);
    const lost = [forward(bench, 'a', 'd', 'lost'), forward(bench, 'd', 'a', 'lost')];
    expect(await forward(bench, 'a', 'b', 'well')).to.equal('well0');
    expect(await forward(bench, 'd', 'b', 'well')).to.equal('well0');
    await bench.host.link('d', 'a', true);
    expect(await forward(bench, 'a', 'd', 'mended')).to.equal('mended0');
    expect(await Promise.race([...lost, 'lost'])).to.equal('lost');
  });

  it('restores the current members when the folder is reopened, but still requires the initial members in the options', async () => {
    {
      await using bench = new Workbench(folder());
      await bench.host.start(NODES);
      await bench.host.add('d');
      await bench.ask('d', add);
      await bench.host.remove('a');
    }
    await using bench = new Workbench(folder());
    expect(bench.host.nodes).to.deep.equal(NODES);
    await bench.host.open();
    expect(bench.host.nodes).to.deep.equal(['b', 'c', 'd']);
    expect(bench.host.removedNodes).to.deep.equal(['a']);
    await bench.host.start(bench.host.nodes);
    expect(await bench.ask('d', count)).to.include({ count: 1 });
    expect(await forward(bench, 'b', 'd', 'there')).to.equal('there0');
    await using other = new Workbench(folder(), { nodes: ['b', 'c', 'd'] });
    await bench[Symbol.asyncDispose]();
    expect(await rejectionOf(other.host.open())).to.have.property('code', 'SYNOD_WRONG_FOLDER');
  });

  it('rejects adding a used or invalid name, or a node that cannot start', async () => {
    await using bench = new Workbench(folder(), {
      program: { module: WORKBENCH, options: 'refuse to load' },
    });
    for (const name of ['a', '', 'x/y', 'clients']) {
      expect(await rejectionOf(bench.host.add(name)), name).to.be.instanceOf(SynodError);
    }
    expect(String(await rejectionOf(bench.host.add('d')))).to.match(
      /d did not start: this program does not load/,
    );
    expect(bench.host.nodes).to.deep.equal(NODES);
    expect(readdirSync(folder()).filter((name) => !name.startsWith('in-use'))).to.deep.equal([
      'cluster.json',
    ]);
  });

  it('rejects removing the last node, even with concurrent removals', async () => {
    await using bench = new Workbench(folder(), { nodes: ['a', 'b'] });
    await bench.host.start(['a']);
    const outcomes = await Promise.all([
      rejectionIfAny(bench.host.remove('a')),
      rejectionIfAny(bench.host.remove('b')),
    ]);
    expect(outcomes.filter((outcome) => outcome instanceof SynodError)).to.have.length(1);
    expect(bench.host.nodes).to.have.length(1);
  });

  it('removes a node that is in an endless loop or is still being added', async () => {
    await using bench = new Workbench(folder());
    await bench.host.start(NODES);
    bench.send('b', { type: 'misbehave', how: 'loop' } as never);
    await bench.host.remove('b');
    const added = rejectionIfAny(bench.host.add('d'));
    while (!bench.host.nodes.includes('d')) await new Promise((resolve) => setImmediate(resolve));
    await bench.host.remove('d');
    await added;
    expect(bench.host.nodes).to.deep.equal(['a', 'c']);
    expect(existsSync(join(folder(), 'd'))).to.equal(false);
  });

  it('reopens with the old or the new members after the process is killed during a change', async () => {
    const moments = [
      ['adding', 1],
      ['added', 1],
      ['removing', 2],
      ['adding', 2],
      ['removed', 3],
    ] as const;
    for (const [state, times] of isLong ? [...moments, ...moments, ...moments] : moments.slice(0, 3)) {
      const child = new Child('change-members-until-killed', folder());
      let seen = 0;
      for await (const line of child.lines()) {
        if (line === state) seen += 1;
        if (seen === times) await child.kill();
      }
      await using bench = new Workbench(folder());
      await bench.host.open();
      expect([NODES, [...NODES, 'd']]).to.deep.include([...bench.host.nodes]);
      if (state === 'added') expect(bench.host.nodes, 'the acknowledged addition').to.include('d');
      await bench.host.start(bench.host.nodes);
      await bench.host.remove('d');
      await bench.host.add('d');
      expect(await bench.ask('d', count)).to.include({ count: 0 });
      await bench.host.remove('d');
    }
  });
});
