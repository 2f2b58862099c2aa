import { expect } from 'chai';
import type { Cluster } from '../../../../../src/cluster/cluster.ts';
import { ageOf, type VersionHistory } from '../../../../../src/durable/messages/versions.ts';
import { rejectionOf } from '../../../../errors.ts';
import { DeployWorld } from './deploy-world.ts';
import { migrating, releaseOf } from './releases.ts';

describe('the order of versions', () => {
  it('follows the numbers of numbered versions, and otherwise the history', () => {
    const history: VersionHistory = [undefined, 'v1.10', 'v1.9', '9000000', '1000000'].map((version) => ({
      version,
      hasMigration: false,
    }));
    expect(ageOf(history, 'v1.10', 'v1.9')).to.equal('newer');
    expect(ageOf(history, 'v1.9', 'v1.10')).to.equal('older');
    expect(ageOf(history, '9000000', '1000000')).to.equal('older');
    expect(ageOf(history, '1000000', undefined)).to.equal('newer');
    expect(ageOf(history, 'unknown', undefined)).to.equal('older');
  });
});

describe('old code', () => {
  it('rejects calls to actors that a newer version has migrated or started, while leadership moves', async () => {
    await using world = await DeployWorld.start(migrating('c'), { nodes: 3, isReplicated: true });
    const lead = async (node: number) => {
      await world.until((world.group as Cluster).transferLeadership(node));
      await world.pass(500);
    };
    await world.startAccounts(1);
    await world.deploy(migrating('b'), [1]);
    await world.deploy(migrating('a'), [2]);
    await lead(1);
    await world.until(world.system.start('account', { id: 'new' }));
    await world.contextOf('new');
    for (const node of [0, 2, 1, 0]) {
      await lead(node);
      if (node === 2) continue;
      for (const id of ['0', 'new'])
        expect((await rejectionOf(world.contextOf(id))).message).to.match(
          /version [ab] is newer than version [bc]/,
        );
    }
    await lead(2);
    expect((await world.contextOf('0')).migrated).to.deep.equal(['b', 'a']);
    expect((await world.contextOf('new')).migrated).to.deep.equal(['a']);
  });

  it('runs an actor of a newer version without a migration, and keeps that version', async () => {
    const seen: unknown[] = [];
    await using world = await DeployWorld.start(migrating('1'));
    await world.deploy(releaseOf({ version: '2' }));
    await world.startAccounts(1);
    await world.deploy(migrating('1'));
    const { context } = await world.until(world.system.get('account', '0').ask({ type: 'credit', item: 1 }));
    expect(context).to.deep.equal({ items: [1], migrated: [] });
    await world.deploy(
      releaseOf({ version: '3', migrate: (snapshot, version) => seen.push(version) && snapshot }),
    );
    await world.pass(100);
    expect(seen).to.deep.equal(['2']);
  });

  it('takes over migrated actors if it is deployed under a new version', async () => {
    await using world = await DeployWorld.start(releaseOf({ version: '1' }));
    await world.startAccounts(1);
    for (const version of ['2', '1-again']) {
      await world.deploy(migrating(version));
      await world.pass(100);
    }
    expect((await world.contextOf('0')).migrated).to.deep.equal(['2', '1-again']);
  });
});
