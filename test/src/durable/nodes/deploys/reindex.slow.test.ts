import { expect } from 'chai';
import type { JournalRequest } from '../../../../../actors/storage/journal.ts';
import { TABLES } from '../../../../../src/durable/data/records.ts';
import type { ActorFilter, WaitOptions } from '../../../../../src/index.ts';
import { rejectionOf } from '../../../../errors.ts';
import { loadingOnDemand } from '../../../../on-demand-journal.ts';
import {
  accountOf,
  allData,
  asOwner,
  type Data,
  idsOf,
  type Snapshot,
} from '../../operating/search-machines.ts';
import { DeployWorld, type DeployWorldOptions } from './deploy-world.ts';

const account = accountOf();
const releaseWith = (compute: (snapshot: Snapshot) => Data) => ({
  account,
  attributes: { account: compute },
});
const idOf = (number: number): string => String(number).padStart(4, '0');

describe('the index of attributes', () => {
  let world: DeployWorld;
  let requests: JournalRequest[] = [];
  const onDemand = () => ({
    instruments: [loadingOnDemand(1, { delayMsMax: 5, onLoad: (loaded) => void requests.push(...loaded) })],
  });
  const list = (attributes: Data, filter: ActorFilter = {}, options?: WaitOptions) =>
    world.system.list({ machine: 'account', attributes, ...filter } as never, options);
  const find = (...args: Parameters<typeof list>) => world.until(idsOf(list(...args)));
  const termRecords = () =>
    [...world.host.diskOf('0').records.from('')].filter(({ key }) => key[0] === TABLES.term).length;

  /** Starts actors that are all in one region, and of which every 500th has the same customer. */
  async function open(count: number, options: DeployWorldOptions = {}): Promise<DeployWorld> {
    world = await DeployWorld.start(releaseWith(allData), { idleMs: 1000, ...options });
    const start = (_: unknown, number: number) =>
      world.system.start('account', { id: idOf(number), input: { region: 'eu', customer: number % 500 } });
    await world.until(Promise.all(Array.from({ length: count }, start)));
    await world.pass(3000);
    return world;
  }

  /** Returns the number of summaries that a search reads. */
  async function costOf(...args: Parameters<typeof list>): Promise<number> {
    await find({ none: 0 });
    requests = [];
    await find(...args);
    for (const request of requests) if ('prefix' in request) expect(request.countMax).to.be.at.most(1024);
    return new Set(requests.flatMap((request) => ('key' in request ? request.key.join() : []))).size;
  }

  it('reads about as many records as a page has actors, whichever condition is selective', async () => {
    await using _ = await open(1050, onDemand());
    await world.until(world.system.get('account', '1040').send({ type: 'finish' }));
    await world.pass(3000);
    expect(await costOf({ region: 'eu' }, { limit: 100 })).to.equal(100);
    expect(await costOf({ customer: 7 })).to.equal(3);
    expect(await costOf({ region: 'eu', customer: 7 })).to.equal(3);
    expect(await costOf({ customer: 7, region: 'eu' })).to.equal(3);
    expect(await costOf({ region: 'eu' }, { status: 'done' })).to.equal(1);
    expect(await find({ region: 'eu' }, { status: 'done' })).to.deep.equal(['1040']);
  });

  it('yields each actor that keeps matching once, while others change between the pages', async () => {
    await using _ = await open(300);
    const listing = list({ region: 'eu' });
    const { value: first } = await world.until(listing.next());
    const set = (id: string, data: Data) =>
      world.until(world.system.get('account', id).send({ type: 'set', data }));
    await set('0050', { region: 'eu', customer: 'other' });
    await set('0100', {});
    await world.until(world.system.get('account', '0200').delete());
    const expected = Array.from({ length: 300 }, (_, number) => idOf(number)).filter(
      (id) => !['0100', '0200'].includes(id),
    );
    expect([first.id, ...(await world.until(idsOf(listing)))]).to.deep.equal(expected);
  });

  it('rejects searches while it is rebuilt, continues after a crash, and is removed with the function', async () => {
    await using _ = await open(600, onDemand());
    let calls = 0;
    const release = releaseWith((snapshot) => {
      calls += 1;
      return asOwner(snapshot);
    });
    await world.deploy(release);
    const error = await rejectionOf(find({ owner: 7 }, {}, { timeoutMs: 20 }));
    expect(error.code).to.equal('SYNOD_INDEX_NOT_READY');
    while (calls < 550) await world.pass(1);
    await world.deploy(release);
    expect(await find({ owner: 7 })).to.deep.equal(['0007', '0507']);
    expect(calls).to.be.within(600, 1000);
    expect(termRecords()).to.equal(600);
    await world.deploy({ account });
    await world.pass(1000);
    expect(termRecords()).to.equal(0);
  });

  it('rejects a search if the shards still run different functions after its timeout', async () => {
    await using _ = await open(10, { nodes: 2 });
    await world.deploy(releaseWith(asOwner), [1]);
    const { code, message } = await rejectionOf(find({ owner: 7 }));
    expect(code).to.equal('SYNOD_INDEX_NOT_READY');
    expect(message).to.include('a deploy is changing');
    await world.deploy(releaseWith(asOwner), [0]);
    expect(await find({ owner: 7 })).to.deep.equal(['0007']);
  });
});
