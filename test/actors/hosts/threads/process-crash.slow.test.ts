import { join } from 'node:path';
import { expect } from 'chai';
import { tableFilesIn } from '../../../../actors/storage/tables/manifest.ts';
import { Child } from '../../../child.ts';
import { isLong } from '../../../long.ts';
import { useTemporaryFolder } from '../../../temporary-folder.ts';

describe('kill -9 of the whole process under load', () => {
  const folder = useTemporaryFolder();

  it('loses no acknowledged write across repeated kills when disk threads flush', () => loseNothing(false));

  it('loses no acknowledged write across repeated kills when nodes flush on their own threads', () =>
    loseNothing(true));

  for (const protocol of ['paxos', 'raft']) {
    it(`loses no acknowledged write on any ${protocol} node with a long log and table files`, async () => {
      let acknowledged = 0;
      for (const rounds of isLong ? [5, 30, 9, 0] : [5, 0]) {
        const child = new Child('put-until-killed', folder(), protocol);
        let lines = 0;
        try {
          for await (const line of child.lines()) {
            const [what, round, newest] = line.split(' ');
            expect(what, line).to.equal(lines === 0 ? 'found' : 'written');
            if (what === 'written') acknowledged = Number(round);
            else
              for (const found of [round, newest])
                expect(Number(found)).to.be.within(acknowledged, acknowledged + 1);
            if (lines++ === rounds) await child.kill();
          }
        } finally {
          await child.kill();
        }
        expect(lines).to.be.above(rounds);
      }
      expect(
        ['0', '1', '2'].flatMap((node) => tableFilesIn(join(folder(), node, 'store'))),
      ).not.to.deep.equal([]);
    });
  }

  async function loseNothing(flushesItself: boolean): Promise<void> {
    const acknowledged = new Map<string, number>();
    for (const lines of [40, 200, 1000]) {
      const child = new Child('add-until-killed', folder(), String(flushesItself));
      let added = 0;
      for await (const line of child.lines()) {
        const [node, what, count] = line.split(' ');
        if (what === 'recalls') {
          expect(count, line).to.equal(acknowledged.has(node!) ? 'kept' : 'new');
          continue;
        }
        if (what === 'found') expect(Number(count), line).to.be.at.least(acknowledged.get(node!) ?? 0);
        else added += 1;
        acknowledged.set(node!, Math.max(acknowledged.get(node!) ?? 0, Number(count)));
        if (added === lines) await child.kill();
      }
      expect(added).to.be.at.least(lines);
    }
    expect([...acknowledged.keys()]).to.have.members(['a', 'b', 'c']);
  }
});

describe('process.exit() while LMDB is in use', () => {
  const folder = useTemporaryFolder();

  it('exits in the middle of a transaction without hanging', async () => {
    const child = new Child('exit-while-writing', folder());
    expect(await child.exitCode()).to.equal(3);
  });
});
