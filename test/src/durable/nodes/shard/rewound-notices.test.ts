import { expect } from 'chai';
import { moduleBeside } from '../../../../files.ts';
import { ShardWorld } from '../shard-world.ts';

describe('dead letters and failures after the journal has gone back in time', () => {
  let world: ShardWorld;
  let reports: string[];

  const expected = (...ids: string[]) => ids.flatMap((id) => [`letter ${id}`, `failure ${id}`]);

  async function fail(...ids: string[]): Promise<void> {
    for (const id of ids) {
      const actor = await world.until(world.system.start('list', { id }));
      await world.until(actor.send({ type: 'throw' }));
    }
    await world.pass(100);
  }

  /** Loses two reported failures, and keeps the client from polling. */
  async function rewind(): Promise<ShardWorld> {
    reports = [];
    world = await ShardWorld.start({
      module: moduleBeside('./rewindable-program', import.meta.url).href,
      onDeadLetter: ({ id }) => void reports.push(`letter ${id}`),
      onActorFailed: ({ id }) => void reports.push(`failure ${id}`),
    });
    await fail('kept');
    const disk = world.host.diskOf('0');
    const copy = Array.from(disk.records.from(''), ({ key, value }) => ({ key, value }));
    await fail('lost 1', 'lost 2');
    expect(reports.splice(0)).to.deep.equal(expected('kept', 'lost 1', 'lost 2'));
    world.drops = ({ message }) => message.type === 'poll';
    await world.until(world.system.crash(0));
    // The session keeps its position, so that the next calls succeed.
    const isRewound = ({ key }: { key: readonly unknown[] }) =>
      ['notice', 'reported'].includes(key[0] as string);
    for (const { key } of [...disk.records.from('')].filter(isRewound)) disk.write({ key, value: undefined });
    for (const record of copy.filter(isRewound)) disk.write(record);
    await world.until(world.system.restart(0));
    return world;
  }

  async function poll(): Promise<string[]> {
    world.drops = () => false;
    await world.pass(10_000);
    return reports;
  }

  it('are each reported once, although they reuse the numbers of reported ones', async () => {
    await using _ = await rewind();
    await fail('a', 'b', 'c');
    expect(await poll()).to.deep.equal(expected('a', 'b', 'c'));
  });

  it('are reported although the shard has restarted again before the client polls', async () => {
    await using _ = await rewind();
    await fail('a');
    await world.restart();
    await fail('b');
    await world.restart();
    expect(await poll()).to.deep.equal(expected('a', 'b'));
  });

  it('are not repeated after a later restart that has lost nothing', async () => {
    await using _ = await rewind();
    await fail('a');
    await poll();
    await world.restart();
    await fail('b');
    expect(await poll()).to.deep.equal(expected('a', 'b'));
  });
});
