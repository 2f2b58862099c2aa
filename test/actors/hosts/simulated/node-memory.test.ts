import { expect } from 'chai';
import { BadSimulationError, type SimulatedHostOptions } from '../../../../actors/hosts/simulated/index.ts';
import { CorruptJournalError, FilesMissingError, SetAsideError } from '../../../../actors/support/errors.ts';
import { rejectionIfAny, rejectionOf } from '../../../errors.ts';
import { ask, pingHost } from './ping-host.ts';

type World = ReturnType<typeof pingHost>;

/** Returns a simulation whose nodes have run for a second and were then killed. */
async function afterOneRun(options: Partial<SimulatedHostOptions> = {}): Promise<World> {
  const all = pingHost(options);
  await all.host.start(all.nodes);
  await all.host.run(1000);
  for (const node of all.nodes) await all.host.kill(node);
  return all;
}

const memoryOf = async (all: World, node: string) => (await ask(all, node)).memory;

/** Ways in which a node can lose its data, and the warnings that each causes. */
const LOSSES: Readonly<
  Record<string, readonly [lose: (all: World, node: string) => void, warnings: readonly unknown[]]>
> = {
  'after a disk loss': [({ host }, node) => host.forget(node), [FilesMissingError, FilesMissingError]],
  'after record corruption': [({ host }, node) => host.diskOf(node).rot(['ping', 1]), [SetAsideError]],
};

describe('data status (memory) of a simulated node', () => {
  it('reports "new" on a node\'s first start and "kept" after a restart', async () => {
    const all = pingHost();
    await using host = all.host;
    await host.start(['a']);
    expect(await memoryOf(all, 'a')).to.equal('new');
    await host.kill('a');
    await host.start(all.nodes);
    expect(await memoryOf(all, 'a')).to.equal('kept');
    expect(await memoryOf(all, 'b')).to.equal('new');
    await host.remove('a');
    await host.add('a');
    expect(await memoryOf(all, 'a')).to.equal('new');
  });

  for (const [how, [lose, warnings]] of Object.entries(LOSSES)) {
    it(`reports "lost" ${how}, until the node has written again`, async () => {
      const all = await afterOneRun();
      await using host = all.host;
      lose(all, 'b');
      await host.start(['b']);
      expect(await memoryOf(all, 'b')).to.equal('lost');
      expect(all.warnings.map((warning) => warning.constructor)).to.deep.equal(warnings);
      await host.kill('b');
      await host.start(all.nodes);
      expect(await memoryOf(all, 'b')).to.equal('lost');
      expect(await memoryOf(all, 'a')).to.equal('kept');
      await host.run(2000);
      await host.kill('b');
      await host.start(['b']);
      expect(await memoryOf(all, 'b')).to.equal('kept');
      expect(all.warnings).to.have.length(warnings.length);
    });

    for (let bits = 0; bits < 8; bits++) {
      const lost = ['a', 'b', 'c'].filter((_, index) => bits & (1 << index));
      const enough = lost.length < 2;
      it(`${enough ? 'starts' : 'does not start'} three nodes ${how} on ${lost.join(', ') || 'none of them'}`, async () => {
        const all = await afterOneRun();
        await using host = all.host;
        for (const node of lost) lose(all, node);
        const outcome = await rejectionIfAny(host.start(all.nodes));
        if (enough) {
          expect(outcome).to.equal(undefined);
          expect(all.warnings).to.have.length(lost.length * warnings.length);
        } else {
          expect(outcome).to.be.instanceOf(CorruptJournalError);
          for (const node of lost) {
            expect(await rejectionOf(host.start([node]))).to.be.instanceOf(CorruptJournalError);
          }
          expect(all.warnings).to.deep.equal([]);
        }
      });
    }
  }

  for (const [how, [lose]] of Object.entries(LOSSES)) {
    it(`does not start a node ${how} when the damage policy is "refuse"`, async () => {
      const all = await afterOneRun({ damaged: 'refuse' });
      await using host = all.host;
      lose(all, 'b');
      await host.start(['a', 'c']);
      expect(await rejectionOf(host.start(['b']))).to.be.instanceOf(CorruptJournalError);
      expect(all.warnings).to.deep.equal([]);
    });
  }

  it('requires a majority of the current members with data, counting running nodes by their status at startup', async () => {
    const all = await afterOneRun({ nodes: ['a', 'b', 'c', 'd', 'e'] });
    await using host = all.host;
    for (const node of ['a', 'd']) host.forget(node);
    await host.start(all.nodes);
    await host.run(2000);
    await host.kill('e');
    host.forget('e');
    expect(await rejectionOf(host.start(['e']))).to.be.instanceOf(CorruptJournalError);
    await host.remove('a');
    // Two of four members have their data, which is still no majority. After one more removal it is two of
    // three.
    expect(await rejectionOf(host.start(['e']))).to.be.instanceOf(CorruptJournalError);
    await host.remove('d');
    await host.start(['e']);
    expect(await memoryOf(all, 'e')).to.equal('lost');
  });

  it('reports "kept" when only the store is corrupt', async () => {
    const all = await afterOneRun();
    await using host = all.host;
    host.storeDiskOf('b').write({ key: ['text'], value: new Uint8Array(1) });
    host.storeDiskOf('b').rot(['text']);
    await host.start(all.nodes);
    expect(await memoryOf(all, 'b')).to.equal('kept');
    expect(host.storeDiskOf('b').size).to.equal(0);
    expect(all.warnings).to.have.length(1);
  });

  it('rejects deleting the files of a running node', async () => {
    const all = pingHost();
    await using host = all.host;
    await host.start(['a']);
    expect(() => host.forget('a')).to.throw(BadSimulationError);
  });

  it('reports "lost" after every restart when journals are in memory', async () => {
    const all = await afterOneRun({ journal: 'memory' });
    await using host = all.host;
    expect(host.diskOf('a').size).to.equal(0);
    await host.start(all.nodes);
    for (const node of all.nodes) expect(await memoryOf(all, node)).to.equal('lost');
    await host.run(3000);
    expect((await ask(all, 'a')).logged).to.be.greaterThan(20);
    await host.kill('a');
    await host.start(['a']);
    expect(await memoryOf(all, 'a')).to.equal('lost');
    expect(all.warnings).to.deep.equal([]);
  });

  it('gives a restarted program a clock that shows virtual time', async () => {
    const all = await afterOneRun();
    await using host = all.host;
    await host.run(5000);
    await host.start(['a']);
    expect((await ask(all, 'a')).startedMs).to.equal(5000);
  });
});

describe('corrupt records', () => {
  it('fails a node that reads a corrupt record, instead of returning the record', async () => {
    const all = pingHost();
    await using host = all.host;
    await host.start(all.nodes);
    await host.run(1000);
    host.diskOf('b').rot(['ping', 1]);
    expect(() => host.diskOf('b').rot(['ping', 99_999])).to.throw(RangeError);
    host.send('b', [{ to: 'b/pinger', from: 'clients/test', message: { type: 'readBack' } }]);
    await host.runUntil(() => all.ended.length > 0, 1000);
    expect(all.ended[0]?.node).to.equal('b');
    expect(all.ended[0]?.error)
      .to.have.property('message')
      .that.matches(/fails its checksum/);
    await host.start(['b']);
    expect(await memoryOf(all, 'b')).to.equal('lost');
  });
});
