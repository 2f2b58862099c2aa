import { expect } from 'chai';
import { TABLES } from '../../../../../src/durable/data/records.ts';
import { rejectionOf } from '../../../../errors.ts';
import { ShardWorld } from '../shard-world.ts';

const ITEMS = ['x'.repeat(8000), 1, 2, 3];
const DAMAGES: readonly [string, number, (value: Uint8Array) => Uint8Array | undefined][] = [
  ['its whole snapshot is missing', 0, () => undefined],
  ['its whole snapshot is truncated', 0, (value) => value.slice(0, -1)],
  ['its first patch is missing', 1, () => undefined],
  ['its first patch is truncated', 1, (value) => value.slice(0, -1)],
  ['its last patch is missing', -1, () => undefined],
  ['its last patch is overwritten', -1, (value) => value.map(() => 7)],
];

describe('an actor whose snapshot has a damaged record', () => {
  for (const [damage, position, change] of DAMAGES)
    it(`is stranded alone, and can be deleted, if ${damage}`, async () => {
      await using world = await ShardWorld.start({ onWarning() {} });
      const [damaged, intact] = await world.until(
        Promise.all(['damaged', 'intact'].map((id) => world.system.start('list', { id }))),
      );
      for (const actor of [intact!, damaged!])
        for (const item of ITEMS) await world.until(actor.ask({ type: 'add', item }));
      await world.until(world.system.crash(0));
      const disk = world.host.diskOf('0');
      const recordsOf = (id: string) =>
        [...disk.records.from('')].filter(({ key }) => key[0] === TABLES.snapshot && key[2] === id);
      expect(recordsOf('damaged')).to.have.length(ITEMS.length);
      const { key, value } = recordsOf('damaged').at(position)!;
      disk.write({ key, value: change(value) });
      const remaining = recordsOf('damaged');
      await world.until(world.system.restart(0));

      const { code, message } = await world.until(rejectionOf(damaged!.ask({ type: 'add', item: 4 })));
      expect(code).to.equal('SYNOD_ACTOR_UNREADABLE');
      expect(message).to.equal(
        'list/damaged cannot be loaded: a record of its snapshot is missing or corrupt. ' +
          'Restore a backup, or delete the actor; the stored data is unchanged',
      );
      expect((await world.until(intact!.getSnapshot())).context.items).to.deep.equal(ITEMS);
      expect(recordsOf('damaged')).to.deep.equal(remaining);

      await world.until(damaged!.delete());
      await world.pass(100);
      expect(recordsOf('damaged')).to.deep.equal([]);
      expect(recordsOf('intact')).to.have.length(ITEMS.length);
    });
});
