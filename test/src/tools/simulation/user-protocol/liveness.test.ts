import assert from 'node:assert/strict';
import { expect } from 'chai';
import { send } from 'synod/runtime';
import { type ClusterState, replayModel } from 'synod/simulation';
import { createMachine } from 'xstate';
import { traceModel } from '../../../../../src/tools/model-checker/explore.ts';
import { rejectionOf } from '../../../../errors.ts';
import type { Any } from '../../../durable/functions/harness.ts';
import { does, store } from './classics.ts';
import { protocolOf } from './given-program.ts';
import {
  counts,
  define,
  every,
  expectBoth,
  expectLoop,
  explore,
  explored,
  go,
  ok,
  simulated,
} from './verdicts.ts';

const on = { go: does((_, event) => ok(event)) };
const setTo = (n: number) => does((self) => Object.assign(self, { n }));
const eventually = { set: (state: ClusterState) => counts(state).every((n) => n === 1) };
const remember = does((self, { from }) => Object.assign(self, { from }));
const respond = does((self) => self.from && ok(self));
const pingPong = {
  entry: does(({ others }) => send(others[0], { type: 'ball' })).actions,
  on: { ...on, ball: does((_, { from }) => send(from, { type: 'ball' })) },
};

describe('eventually', () => {
  for (const [title, config, ending] of [
    ['at a dead end', { on }, 'Nothing more can happen'],
    ['on a loop of messages', pingPong, 'repeat forever'],
    [
      'if the predicate does not stay true',
      {
        on,
        ...every(
          70,
          does((self) => Object.assign(self, { n: 1 - self.n })),
        ),
      },
      'repeat forever',
    ],
  ] as const)
    it(`fails ${title}, with a run that can be replayed and traced`, async () => {
      const protocol = define(config, { eventually });
      await expectBoth(protocol, 'set');
      const result = await explore(protocol);
      const { events, story } = result.found!;
      await expectLoop(protocol, result, ['peer']);
      expect(await replayModel({ protocol }, JSON.parse(JSON.stringify(events)))).to.deep.equal(story);
      expect(Object((await traceModel({ protocol }, events)).outcome).message).to.include(ending);
    });

  it('lets timers fire although messages never stop, and beyond their bound', async () => {
    expect(
      await explored(define({ ...pingPong, ...every(10), after: { 900: setTo(1) } }, { eventually }), {
        timers: 0,
      }),
    ).to.equal('passed');
  });

  it('lets circulating messages restart a timeout', async () => {
    const watching = {
      on: { ball: { target: 'watching', reenter: true, ...pingPong.on.ball } },
      after: { 20: 'lost' },
    };
    const config = {
      ...pingPong,
      initial: 'watching',
      states: { watching, lost: { type: 'final' } },
      after: { 50: setTo(1) },
    };
    await expectBoth(define(config, { eventually, assumes: { timelyMessages: true } }), 'passed', 1);
  });

  it('waits for restarts, flushes, held messages and repeated requests', async () => {
    const config = {
      on: {
        go: does((_, { from }) => [store({}), send('1/peer', { type: 'relay', client: from })]),
        relay: does((_, { client }) => ok({ from: client })),
      },
    };
    const answered = ({ responses, messages }: ClusterState) =>
      responses().every(({ response }) => response) && messages().length === 0;
    const protocol = define(config, {
      faults: undefined as never,
      eventually: { answered, up: (state) => counts(state).length === 2 },
    });
    await expectBoth(protocol, 'passed', 10);
    expect(await explored(protocol, { surprises: undefined })).to.equal('passed');
  });

  it('blames a repeated request only within the bound on retries', async () => {
    const config = {
      on: { go: does((self, { from }) => Object.assign(self, { from, n: self.n + 1 })) },
      ...every(10, respond),
    };
    const protocol = define(config, { eventually: { once: (state) => counts(state)[0]! < 2 } });
    expect([await explored(protocol, { retries: 0 }), await explored(protocol)]).to.deep.equal([
      'passed',
      'once',
    ]);
  });

  for (const [title, action, note] of [
    [
      'a random draw',
      does((self) => self.random.next() > 0.9 && Object.assign(self, { n: 1 })),
      /"set" is undecided.*random draw/,
    ],
    [
      'a counter',
      does((self) => Object.assign(self, { n: self.n + 2 })),
      /stopped after 10 runs.*200 rounds, and "set" still failed/,
    ],
  ] as const)
    it(`only notes a run with ${title}`, async () => {
      const { found, caveats } = await explore(
        define({ on, ...every(10, action) }, { eventually, faults: ['crash'] }),
        { surprises: 1 },
      );
      expect(found).to.equal(undefined);
      expect(caveats.join()).to.match(note);
    });

  it('must hold in the simulator from recoveryMsMax after the last request, for a second', async () => {
    const holding = (fromMs: number, forMs: number) =>
      define(
        {
          initial: 'before',
          on: { go: { target: '.before', ...on.go } },
          states: {
            before: { after: { [fromMs]: 'held' } },
            held: { after: { [forMs]: 'lapsed' } },
            lapsed: { after: { 1: 'again' } },
            again: {},
          },
        },
        {
          sizes: [1],
          eventually: { held: ({ actors }) => /held|again/.test(String(actors('peer')[0]!.value)) },
        },
      );
    expect([
      await simulated(holding(990, 1100)),
      await simulated(holding(1050, 5000)),
      await simulated(holding(990, 900)),
    ]).to.deep.equal(['passed', 'held', 'held']);
  });

  it('takes a failed assertion as false, and rejects faulty code and other results', async () => {
    await expectBoth(define({ on }, { eventually: { asserted: () => assert.fail() } }), 'asserted');
    for (const faulty of [() => undefined, async () => true, (state: Any) => state.no.field])
      for (const run of [explored, simulated])
        expect((await rejectionOf(run(define({ on }, { eventually: { faulty } })))).code).to.equal(
          'SYNOD_BAD_PROTOCOL',
        );
  });
});

describe('deadlockFree', () => {
  for (const [title, config] of [
    ['a heartbeat', every(10)],
    ['messages that never stop', { ...pingPong, on: { ball: pingPong.on.ball } }],
  ] as const)
    it(`finds a deadlock beside ${title}`, async () => {
      const protocol = define(config);
      const result = await explore(protocol);
      expect(result.found!.story.violation!.invariant).to.equal('deadlock');
      await expectLoop(protocol, result, ['peer']);
    });

  it('accepts a delay that each repetition restarts, also after a loss', async () => {
    const server = {
      initial: 'idle',
      on: { go: { target: '.busy', ...remember } },
      states: { idle: {}, busy: { after: { 30: { target: 'idle', ...respond } } } },
    };
    await expectBoth(
      define(
        { type: 'parallel', states: { heart: every(10), server } },
        {
          faults: ['client-loss'],
          eventually: { answered: ({ responses }) => responses().every(({ response }) => response) },
        },
      ),
      'passed',
    );
  });

  it('is undecided if no run has a response, and the fair run cannot tell why', async () => {
    const { caveats, undecided } = await explore(
      define({ on: { go: does(({ random }) => random.integer(0, 1)) } }),
    );
    expect(undecided).to.include('no run had a response to go');
    expect(caveats.join()).to.include('"deadlock" is undecided');
  });

  it('notes a request that repetitions may starve', async () => {
    const server = {
      initial: 'idle',
      on: { go: { target: '.busy', ...remember } },
      states: { idle: {}, busy: { after: { 150: respond } } },
    };
    const { caveats } = await explore(define({ type: 'parallel', states: { heart: every(50), server } }));
    expect(caveats.join()).to.include('only if clients repeat their requests');
  });

  it('reports an exception beyond the bounds', async () => {
    const protocol = define({ after: { 10: does(() => assert.fail()) } });
    expect(await explored(protocol, { timers: 0 })).to.equal('nodes do not fail');
  });

  it('reports an exception that needs more repetitions than their bound, unless that is 0', async () => {
    const go = does((self, { from }) => assert.ok(Object.assign(self, { from, n: self.n + 1 }).n < 4));
    const server = { on: { go }, after: { 100: respond } };
    const protocol = define({ type: 'parallel', states: { heart: every(10), server } });
    expect(await explored(protocol, { timers: 0 })).to.equal('nodes do not fail');
    expect(await explored(protocol, { timers: 0, retries: 0 })).to.equal('passed');
  });

  it('leaves the note about a response that only a fair run has reached', async () => {
    const { caveats } = await explore(define({ on: { go: remember }, after: { 10: respond } }), {
      timers: 0,
    });
    expect(caveats).to.include('no run had a response to go');
  });

  it('accepts a role that takes the clock from its program only when it needs it', async () => {
    const protocol = protocolOf((context) => {
      const stamp = does((self) => Object.assign(self, { atMs: context.clock.now() }));
      const peer = createMachine({
        context: () => ({}),
        ...every(10, stamp),
        on: { go: does((self, event) => self.atMs && ok(event)) },
      });
      return { roles: { peer }, start: [{ role: 'peer', input: {} }] };
    });
    expect(await explored(protocol)).to.equal('passed');
  });

  it('lets leases without timers expire, one after another', async () => {
    const protocol = protocolOf(
      ({ clock }) => {
        const lease = does(
          (self, event) =>
            clock.now() >= self.untilMs && [Object.assign(self, { untilMs: clock.now() + 500 }), ok(event)],
        );
        return {
          roles: { peer: createMachine({ context: () => ({ untilMs: 0 }), on: { go: lease } }) },
          start: [{ role: 'peer', input: {} }],
        };
      },
      { operations: Array(5).fill(go()) },
    );
    expect(await explored(protocol, { surprises: 0 })).to.equal('passed');
  });
});
