import { expect } from 'chai';
import { send } from 'synod/runtime';
import { type CustomModel, experiment } from 'synod/simulation';
import { assign } from 'xstate';
import { examine } from '../../../../../src/tools/simulation/swarm/examine.ts';
import { describeEvent } from '../../../../../src/traces/show-record.ts';
import { rejectionOf } from '../../../../errors.ts';
import type { Any } from '../../../durable/functions/harness.ts';
import { does } from './classics.ts';
import { changed, counts, define, expectBoth, explore, explored, ok, simulated } from './verdicts.ts';

describe('the verdict on a protocol', () => {
  it('is a violation in both tools if messages multiply', async () => {
    const toOthers = ({ others }: Any) => others.flatMap((to: Any) => send(to, { type: 'rumour' }));
    const flood = define(
      { on: { go: does((context, event) => [...toOthers(context), ok(event)]), rumour: does(toOthers) } },
      { sizes: [3], eventually: { silent: ({ messages }) => messages().length === 0 } },
    );
    await expectBoth(flood, 'messages do not multiply');
    expect((await rejectionOf(experiment({ protocol: flood, seed: 1 }))).message).to.include(
      'mostly "rumour"',
    );
  });

  for (const copies of [1, 2])
    it(`is a violation in both tools if a role responds to itself without end, with ${copies} of each message`, async () => {
      const toItself = () => Array.from({ length: copies }, () => send('0/peer', { type: 'again' }));
      const endless = define({ on: { go: does(toItself), again: does(toItself) } });
      await expectBoth(endless, 'messages do not multiply');
    });

  it('depends on the initial value of a built-in model in both tools', async () => {
    const startingAt = (initial: number) =>
      define(
        { on: { go: does((_context, event) => ok(event)) } },
        {
          model: { name: 'register', initial },
          operations: [
            { to: '0/peer', message: { type: 'go' }, call: { f: 'read' }, result: () => ({ value: 0 }) },
          ],
          async workload({ request, invoke }) {
            const end = invoke({ f: 'read' });
            await request('0/peer', { type: 'go' });
            end('ok', { value: 0 });
          },
        },
      );
    await expectBoth(startingAt(0), 'passed', 1);
    expect([await explored(startingAt(1)), await simulated(startingAt(1))]).to.deep.equal([
      'linearizable',
      'linearizability',
    ]);
  });

  it('counts no injected fault if the protocol allows none', async () => {
    const protocol = define({ on: { go: does((_context, event) => ok(event)) } });
    expect((await experiment({ protocol, seed: 1 })).injected).to.equal(0);
  });

  it('keeps the results so far if the time ends during a long fair run', async () => {
    let hops = 0;
    const pass = ({ others }: Any, { hop = 0 }: Any) => {
      hops = hop;
      return send(others[0], { type: 'token', hop: hop + 1 });
    };
    const ring = define(
      { on: { go: does((context, event) => [pass(context, {}), ok(event)]), token: does(pass) } },
      { eventually: { silent: ({ messages }) => messages().length === 0 } },
    );
    const result = await explore(ring, { isOver: () => hops > 300 });
    expect(result).to.include({ found: undefined, isWhole: false });
    expect(result.states).to.be.above(0);
    expect(result.caveats.join()).to.include('a long run without faults was interrupted');
    expect(hops).to.be.below(9000);
  });

  it('leaves a goal undecided if it may lie behind a draw that was not explored', async () => {
    const rolling = (sides: number) =>
      define(
        {
          on: {
            go: {
              actions: [
                assign({ n: ({ context }: Any) => context.random.integer(1, sides) }),
                ({ event }: Any) => ok(event),
              ],
            },
          },
        },
        { sometimes: { hundred: (state) => counts(state).includes(100) } },
      );
    const undecided = await explore(rolling(100));
    expect(undecided).to.deep.include({ found: undefined, isWhole: true, unreached: ['hundred'] });
    expect(undecided.caveats.join()).to.include('sometimes "hundred" is undecided');
    expect((await explore(rolling(6))).found?.story.violation?.invariant).to.equal('sometimes');
  });

  it('shows the states and the last messages of the protocol if requests never complete', async () => {
    const stuck = define({
      initial: 'idle',
      states: {
        idle: {
          on: { go: { target: 'awaitingVote', actions: () => send('1/peer', { type: 'requestVote' }) } },
        },
        awaitingVote: {},
      },
    });
    const { message, lastSteps } = (await examine({ protocol: stuck, seed: 1 })).failure!;
    expect(message).to.match(/0\/peer has not responded to .*go/);
    expect(message).to.include('0/peer: awaitingVote\n  1/peer: idle');
    expect(lastSteps.map(describeEvent)).to.deep.equal([
      '0 starts, incarnation 1',
      '1 starts, incarnation 1',
      '0 → 1: requestVote',
      'clients → 0: go',
    ]);
  });
});

describe('a model of the user', () => {
  const counter: CustomModel<number> = {
    initial: 0,
    step: (count) => ({ state: count + 1, value: count + 1 }),
  };
  const increment = (node: number) => ({
    to: `${node}/peer`,
    message: { type: 'go' },
    call: { f: 'increment' },
    result: ({ n }: Any) => ({ value: n }),
  });
  /** Each node counts by itself, so only a single one is a counter. */
  const counting = (nodes: readonly number[]) =>
    define(
      {
        on: {
          go: {
            actions: [
              assign({ n: ({ context }: Any) => context.n + 1 }),
              ({ context, event }: Any) => send(event.from, { type: 'ok', n: context.n }),
            ],
          },
        },
      },
      {
        model: counter,
        clients: 2,
        operations: nodes.map(increment),
        async workload({ client, invoke, request }) {
          const end = invoke({ f: 'increment' });
          end('ok', { value: (await request<Any>(`${nodes[client]}/peer`, { type: 'go' })).n });
        },
      },
    );

  it('passes a correct protocol in both tools', async () => {
    expect((await explore(counting([0, 0]), { retries: 0 })).found).to.equal(undefined);
    await experiment({ protocol: counting([0, 0]), seed: 1 });
  });

  it('shows the results that it cannot explain in both tools', async () => {
    const { found } = await explore(counting([0, 1]), { retries: 0 });
    const simulated = await rejectionOf(experiment({ protocol: counting([0, 1]), seed: 1 }));
    for (const { message } of [found!.story.violation!, simulated])
      expect(message).to.match(/^linearizab.*increment → 1.*increment → 1/s);
  });

  it('does not take the argument for a missing result in either tool', async () => {
    const call = { f: 'add', value: 1 };
    const silent = (value: unknown) =>
      define(
        { on: { go: does((_context, event) => ok(event)) } },
        {
          model: { initial: 0, step: (state) => ({ state, value }) },
          operations: [{ to: '0/peer', message: { type: 'go' }, call }],
          async workload({ request, invoke }) {
            const end = invoke(call);
            await request('0/peer', { type: 'go' });
            end('ok');
          },
        },
      );
    expect([await explored(silent(1)), await simulated(silent(1))]).to.deep.equal([
      'linearizable',
      'linearizability',
    ]);
    await expectBoth(silent(undefined), 'passed');
  });

  it('is blamed in both tools if it throws', async () => {
    const faulty = changed(counting([0, 0]), { model: { initial: null, step: (state) => state.missing } });
    for (const run of [() => explore(faulty), () => experiment({ protocol: faulty, seed: 1 })])
      expect(await rejectionOf(run())).to.have.property('code', 'SYNOD_BAD_MODEL');
  });
});
