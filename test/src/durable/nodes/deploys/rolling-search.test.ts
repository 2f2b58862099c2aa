import { expect } from 'chai';
import type { ActorFilter } from '../../../../../src/index.ts';
import { rejectionOf } from '../../../../errors.ts';
import { accountOf, idsOf, type Snapshot } from '../../operating/search-machines.ts';
import { DeployWorld } from './deploy-world.ts';

const account = accountOf();
const BY_SIZE = {
  account,
  attributes: { account: ({ context }: Snapshot) => ({ due: context.data.isLarge }) },
};
const BY_AGE = { account, attributes: { account: ({ context }: Snapshot) => ({ due: context.data.isOld }) } };
const DUE = { machine: 'account', attributes: { due: true } } as ActorFilter as never;
const PATIENT = { timeoutMs: 60_000 };

describe('a search during a rolling deploy that reindexes', () => {
  let world: DeployWorld;
  /** The ids of the old actors. */
  let old: string[];

  /** Every third actor is not old, and every fourth is not large. */
  async function open(release: object, count: number): Promise<DeployWorld> {
    world = await DeployWorld.start(release, { nodes: 2 });
    const inputs = Array.from({ length: count }, (_, id) => ({ isOld: id % 3 > 0, isLarge: id % 4 > 0 }));
    await world.until(
      Promise.all(inputs.map((input, id) => world.system.start('account', { id: String(id), input }))),
    );
    old = inputs.flatMap(({ isOld }, id) => (isOld ? [String(id)] : [])).sort();
    return world;
  }

  for (const [change, release] of [
    ['changes', BY_SIZE],
    ['adds', { account }],
  ] as const)
    for (const first of [0, 1])
      it(`waits for a deploy that ${change} the function and begins with shard ${first}`, async () => {
        await using _ = await open(release, 12);
        await world.deploy(BY_AGE, [first]);
        const results = Promise.all([
          idsOf(world.system.list(DUE, PATIENT)),
          world.system.count(DUE, PATIENT),
        ]);
        await world.pass(10_000);
        await world.deploy(BY_AGE, [1 - first]);
        const [ids, { total }] = await world.until(results);
        expect([ids, total]).to.deep.equal([old, old.length]);
      });

  it('is rejected only after its timeout', async () => {
    await using _ = await open(BY_SIZE, 2);
    await world.deploy(BY_AGE, [0]);
    const startMs = world.host.clock.now();
    const { code } = await rejectionOf(world.until(world.system.count(DUE, { timeoutMs: 3000 })));
    expect(code).to.equal('SYNOD_INDEX_NOT_READY');
    expect(world.host.clock.now() - startMs).to.be.within(3000, 3500);
  });

  it('yields each match of the new function once if the deploy falls between two pages', async () => {
    await using _ = await open(BY_SIZE, 300);
    const listing = world.system.list(DUE, PATIENT);
    const { value: first } = await world.until(listing.next());
    await world.deploy(BY_AGE);
    const ids = [first.id, ...(await world.until(idsOf(listing)))];
    expect(ids).to.include.members(old);
    expect(new Set(ids).size).to.equal(ids.length);
  });
});
