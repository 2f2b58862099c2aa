import { expect } from 'chai';
import { seededRandom } from '../../../../../actors/core/world.ts';
import { seeds } from '../../../../seeds.ts';
import { DeployWorld } from './deploy-world.ts';
import { type AccountContext, migrating } from './releases.ts';

const STEPS = 60;
const DELAY_MS = 8000;
/** The names sort against the order of the releases, so that only the recorded order can be right. */
const VERSIONS = ['d', 'c', 'b', 'a'];
/** The third release cannot read the actors of the others, and they cannot read those that it starts. */
const RELEASES = VERSIONS.map((version) =>
  migrating(version, { delayMs: DELAY_MS, state: version === 'b' ? 'active' : 'open' }),
);

/** Deploys random releases to random nodes while events flow, and ends with a release that fits all actors. */
async function runSeed(seed: number): Promise<void> {
  const random = seededRandom(seed);
  const isReplicated = seed % 2 === 0;
  const nodes = isReplicated ? 3 : 2;
  await using world = await DeployWorld.start(RELEASES[0]!, { seed, nodes, isReplicated, idleMs: 500 });
  const ids = await world.startAccounts(4);
  const teller = await world.until(world.system.start('teller', { id: 't' }));
  const expected = new Map(ids.map((id) => [id, { sent: [] as number[], paid: [] as number[] }]));
  const calls: Promise<unknown>[] = [];
  const patient = { timeoutMs: Number.POSITIVE_INFINITY };
  for (let item = 1; item <= STEPS; item++) {
    const id = ids[random.integer(0, ids.length - 1)]!;
    const to = world.system.get('account', id);
    const { sent, paid } = expected.get(id)!;
    const choice = random.integer(0, 9);
    if (choice < 3) {
      await world.deploy(RELEASES[random.integer(0, Math.min(2, item >> 3))]!, [
        random.integer(0, nodes - 1),
      ]);
    } else if (choice < 6) {
      paid.push(-item);
      calls.push(teller.send({ type: 'pay', to, item: -item }, patient));
    } else {
      const sending = to.send({ type: 'credit', item }, patient);
      calls.push(
        sending.then(
          () => sent.push(item),
          ({ code }) => expect(code).to.equal('SYNOD_ACTOR_UNREADABLE'),
        ),
      );
    }
    await world.pass([0, 1, 5, 1500][random.integer(0, 3)]!);
  }
  await world.deploy(RELEASES[3]!);
  await world.until(Promise.all(calls));
  await world.pass(DELAY_MS);
  for (const [id, { sent, paid }] of expected) {
    const { items, migrated } = (await world.contextOf(id)) as unknown as AccountContext;
    expect(items.filter((item) => Number(item) > 0)).to.deep.equal(sent.sort((a, b) => a - b));
    expect(items.filter((item) => Number(item) < 0)).to.deep.equal(paid);
    expect(items.filter((item) => item === 'due')).to.have.length(1);
    expect([['a'], ['c', 'a']]).to.deep.include(migrated);
  }
  expect([world.deadLetters, world.failures]).to.deep.equal([[], []]);
}

describe('random deploys and rollbacks', () => {
  for (const seed of seeds(6, 200))
    it(`lose no event or delay, and run each migration once: seed ${seed}`, () => runSeed(seed));
});
