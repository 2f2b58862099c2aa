import { expect } from 'chai';
import type { AnyStateMachine } from 'xstate';
import { createTestSystem, type TestSystem } from '../../../../src/durable/testing/index.ts';
import type { ActorFilter } from '../../../../src/index.ts';
import { type CodedError, rejectionOf } from '../../../errors.ts';
import { accountOf, allData, asOwner, type Data, effects, idsOf, type Snapshot } from './search-machines.ts';

const NOT_READY = { code: 'SYNOD_INDEX_NOT_READY' };

describe('searching by attribute', () => {
  const account = accountOf();
  let system: TestSystem;
  let warnings: CodedError[];

  async function open(attributes: unknown, actors: Record<string, Data> = {}, options = {}): Promise<void> {
    warnings = [];
    const onWarning = (warning: Error) => void warnings.push(warning as CodedError);
    const machines = { account, attributes } as Record<string, AnyStateMachine>;
    system = await createTestSystem({ machines, onWarning, onActorFailed() {}, idleMs: 1000, ...options });
    await Promise.all(Object.entries(actors).map(([id, input]) => system.start('account', { id, input })));
  }

  const deploy = (machines: object) => system.deploy({ machines });
  const send = (id: string, type: string, data?: Data) => system.get('account', id).send({ type, data });
  const find = (attributes: Data, filter: ActorFilter = {}) =>
    idsOf(system.list({ machine: 'account', attributes, ...filter } as ActorFilter));
  const messagesOf = (code: string) => warnings.filter((one) => one.code === code).map((one) => one.message);

  afterEach(() => system.close());

  it('tests strict equality with a value or any element', async () => {
    const long = 'x'.repeat(5000);
    const values = {
      one: 1,
      text: '1',
      yes: true,
      zero: -0,
      list: [1, 'true', null, 1],
      nan: Number.NaN,
      long,
    };
    const actors = Object.fromEntries(Object.entries(values).map(([id, v]) => [id, { v }]));
    await open({ account: allData }, { ...actors, ['é'.repeat(256)]: { [long]: 1 } }, { threads: 2 });
    const found = await Promise.all([1, '1', true, 'true', 0, 'NaN', long, 'null'].map((v) => find({ v })));
    expect(found).to.deep.equal([['list', 'one'], ['text'], ['yes'], ['list'], ['zero'], [], ['long'], []]);
    expect(await find({ [long]: 1 })).to.deep.equal(['é'.repeat(256)]);
    expect(warnings).to.deep.equal([]);
  });

  it('follows steps, failures and deletions, and combines with other conditions', async () => {
    const input = { customer: 'c-7', region: 'eu' };
    await open({ account: allData }, { a: input, b: input, c: input, d: input, e: input });
    void send('a', 'set', { customer: 'c-8', region: 'eu' });
    void send('b', 'finish');
    void send('c', 'throw');
    void system.get('account', 'd').delete();
    expect(await find({ customer: 'c-7' })).to.deep.equal(['b', 'c', 'e']);
    await system.crash();
    expect(await find({ region: 'eu', customer: 'c-8' })).to.deep.equal(['a']);
    expect(await find(input, { status: 'error' })).to.deep.equal(['c']);
    expect(await find(input, { matches: 'closed' })).to.deep.equal(['b']);
    expect(await find(input, { idPrefix: 'e' })).to.deep.equal(['e']);
    expect(await find(input, { limit: 2 })).to.have.length(2);
    const { byStatus } = await system.count({ machine: 'account', attributes: input });
    expect(byStatus).to.deep.equal({ active: 1, done: 1, error: 1 });
  });

  it('rejects a filter that cannot have the intended result', async () => {
    await open({ account: allData });
    for (const value of [undefined, null, Number.NaN, ['a'], new Date(0)])
      expect((await rejectionOf(find({ customer: value }))).message).to.match(
        /^attributes\.customer: expected one/,
      );
    expect((await rejectionOf(system.count({ attributes: { a: 1 } }))).message).to.match(
      /^machine: expected/,
    );
    await deploy({ account });
    const { code, message } = await rejectionOf(find({ a: 1 }));
    expect(code).to.equal('SYNOD_BAD_OPTION');
    expect(message).to.include("no attributes function for the machine 'account'");
  });

  it('only warns of an unrelated export', async () => {
    for (const unrelated of [['id'], { account: 'id', color: () => 1 }]) {
      await open(unrelated, { a: {} });
      expect(messagesOf('SYNOD_BAD_ATTRIBUTES')).to.have.length(1);
      expect((await system.count()).byStatus.active).to.equal(1);
      await system.close();
    }
  });

  it('keeps an actor running whose attributes cannot be indexed, and rejects searches meanwhile', async () => {
    const compute = ({ context: { data } }: Snapshot) =>
      data.isAsync ? Promise.reject(new Error('late')) : data;
    const many = Array.from({ length: 1001 }, (_, index) => index);
    await open(
      { account: compute },
      { a: { v: 1, at: new Date(0) }, b: { many, v: 1 }, c: { isAsync: true, v: 1 } },
    );
    expect(await rejectionOf(find({ v: 1 }))).to.include(NOT_READY);
    expect(await rejectionOf(system.pause({ machine: 'account', attributes: { v: 1 } }))).to.include(
      NOT_READY,
    );
    expect((await system.count({ isPaused: true })).total).to.equal(0);
    expect(messagesOf('SYNOD_BAD_ATTRIBUTES').join()).to.match(/of Date for 'at'.*1000 values.*a promise/);
    await send('b', 'set', { v: 2 });
    expect((await rejectionOf(find({ v: 2 }))).message).to.include("such as 'c'");
    await send('c', 'set', { v: 2 });
    expect([await find({ v: 1 }), await find({ v: 2 })]).to.deep.equal([['a'], ['b', 'c']]);
  });

  it('warns if a deploy indexes stored actors by their children', async () => {
    await open(undefined, { idle: {} });
    await deploy({
      account,
      attributes: { account: ({ children }: Snapshot) => ({ count: Object.keys(children).length }) },
    });
    await find({ count: 0 });
    expect(messagesOf('SYNOD_BAD_ATTRIBUTES').join()).to.include('reads `children`');
  });

  it('reindexes without running actors, also for a rollback', async () => {
    const input = { customer: 'c-7' };
    await open(undefined, { idle: input, paid: input, done: input, failed: input });
    await Promise.all([send('paid', 'pay'), send('done', 'finish'), send('failed', 'throw')]);
    await system.advance(100);
    effects.length = 0;
    const all = ['done', 'failed', 'idle', 'paid'];
    await deploy({ account, attributes: { account: allData } });
    expect(await find(input)).to.deep.equal(all);
    await deploy({ account, attributes: { account: asOwner } });
    expect([await find(input), await find({ owner: 'c-7' })]).to.deep.equal([[], all]);
    await deploy({ account });
    await send('idle', 'set', {});
    await deploy({ account, attributes: { account: asOwner } });
    expect(await find({ owner: 'c-7' })).to.deep.equal(['done', 'failed', 'paid']);
    expect(effects).to.deep.equal([]);
    expect(messagesOf('SYNOD_UNKNOWN_ATTRIBUTE').join()).to.include(
      "never returned 'customer', only 'owner'",
    );
  });

  it('reindexes for a new version, and applies its migration to failed actors too', async () => {
    await open({ account: allData }, { a: { v: 1 }, b: { v: 1 } });
    await send('b', 'throw');
    await system.advance(100);
    const migrations = { account: (snapshot: object) => ({ ...snapshot, context: { data: { v: 2 } } }) };
    await deploy({ account: accountOf('2'), migrations, attributes: { account: allData } });
    expect(await find({ v: 2 })).to.deep.equal(['a', 'b']);
  });

  it('reindexes actors with the most values over several transactions', async () => {
    const customer = Array.from({ length: 1000 }, (_, index) => index);
    const ids = [...'abcdef'];
    await open(undefined, Object.fromEntries(ids.map((id) => [id, { customer }])));
    await deploy({ account, attributes: { account: asOwner } });
    expect(await find({ owner: 999 })).to.deep.equal(ids);
  });

  it('tries unindexed actors again at the next start', async () => {
    let helper = (_: Snapshot): Data => expect.fail('not written yet');
    await open({ account: (snapshot: Snapshot) => helper(snapshot) }, { a: { v: 1 } });
    expect(await rejectionOf(find({ v: 1 }))).to.include(NOT_READY);
    helper = allData;
    await system.crash();
    await system.advance(100);
    expect(await find({ v: 1 })).to.deep.equal(['a']);
  });

  it('lists stranded actors, and rejects searches that could miss them', async () => {
    const attributes = { account: allData };
    const stranded = (filter = {}) => idsOf(system.list({ isStranded: true, ...filter }));
    await open(attributes, { a: { v: 1 }, b: { v: 1 }, c: { v: 2 } });
    await Promise.all([send('b', 'pay'), send('c', 'pay')]);
    expect(await stranded()).to.deep.equal([]);
    await deploy({ account: accountOf('2', 'settled'), attributes });
    expect(await stranded()).to.deep.equal(['b', 'c']);
    expect(await rejectionOf(find({ v: 1 }))).to.include(NOT_READY);

    await system.advance(5000);
    await system.get('account', 'c').delete();
    await system.start('account', { id: 'c' });
    await system.advance(5000);
    expect(await stranded()).to.deep.equal(['b']);
    await deploy({ other: account });
    expect(await stranded()).to.deep.equal(['a', 'b', 'c']);
    await deploy({ account, attributes });
    expect((await system.count({ isStranded: true })).total).to.equal(0);
    expect(await find({ v: 1 })).to.deep.equal(['a', 'b']);
  });
});
