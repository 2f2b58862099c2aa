import { expect } from 'chai';
import { send } from 'synod/runtime';
import {
  type DefinedProtocol,
  type ExploreOptions,
  exploreSmallWorld,
  type ProtocolDefinition,
  replayModel,
} from 'synod/simulation';
import { createMachine } from 'xstate';
import { traceModel } from '../../../../../src/tools/model-checker/explore.ts';
import { rejectionOf } from '../../../../errors.ts';
import type { Any } from '../../../durable/functions/harness.ts';
import { does, store } from './classics.ts';
import { protocolOf } from './given-program.ts';
import { counts, define, every, explore, go, ok } from './verdicts.ts';

const EVENTS_MAX = 30_000;

const walk = (protocol: DefinedProtocol, options: Partial<ExploreOptions> = {}) =>
  exploreSmallWorld({
    protocol,
    onlyWalks: true,
    isOver: ({ walks }) => walks!.events > EVENTS_MAX,
    ...options,
  });
const isViolated = async (protocol: DefinedProtocol) => (await walk(protocol)).found !== undefined;
const below = (max: number): Partial<ProtocolDefinition> => ({
  invariants: { small: (state) => counts(state).every((n) => n < max) },
});
const responding = { go: does((_, event) => ok(event)) };

/** Each peer counts its starts. */
const restarting = (changes: Partial<ProtocolDefinition>) =>
  define(
    { entry: does((self) => store({ n: ++self.n })).actions, on: responding },
    { faults: ['crash'], ...below(4), ...changes },
  );

/** Node 0 sends the numbers 1 and 2 to node 1, in separate frames. Node 1 notes any that does not follow the last. */
const numbering = (
  isWrong: (last: number, number: number) => boolean,
  faults: ProtocolDefinition['faults'],
) =>
  define(
    {
      on: {
        go: does((self, event) => {
          self.clients ??= [];
          if (self.clients.includes(event.from)) return ok(event);
          return [ok(event), send('1/peer', { type: 'number', number: self.clients.push(event.from) })];
        }),
        number: does((self, { number }) =>
          Object.assign(self, { n: Number(isWrong(self.last ?? 0, number)), last: number }),
        ),
      },
    },
    { operations: [go(), go()], faults: faults!, ...below(1) },
  );

describe('random walks', () => {
  it('find a bug beyond the bounds of the default exploration, in a short run that can be replayed and traced', async () => {
    const protocol = restarting({});
    expect(await explore(protocol, { surprises: Infinity })).to.include({ found: undefined, isWhole: true });
    const { found, walks } = await explore(protocol, { surprises: Infinity, alternates: true });
    expect(walks!.hasFound).to.equal(true);
    expect(found!.events.map(({ kind }) => kind)).to.deep.equal(['crash', 'crash', 'crash']);
    expect(await replayModel({ protocol }, JSON.parse(JSON.stringify(found!.events)))).to.deep.equal(
      found!.story,
    );
    expect((await traceModel({ protocol }, found!.events)).outcome).to.include({ invariant: 'small' });
  });

  it('depend only on their seed, and end once they reach nothing new', async () => {
    const protocol = numbering(() => false, ['reordering', 'crash']);
    const extentOf = async (seed: number) =>
      (await exploreSmallWorld({ protocol, onlyWalks: true, seed })).walks;
    expect(await extentOf(1))
      .to.deep.equal(await extentOf(1))
      .and.not.deep.equal(await extentOf(2));
  });

  it('draw numbers that no search tries', async () => {
    const toss = does((self, event) => [Object.assign(self, { n: self.random.integer(0, 99) }), ok(event)]);
    const protocol = define({ on: { go: toss } }, below(90));
    expect((await explore(protocol)).found).to.equal(undefined);
    expect((await walk(protocol)).found!.story.lines.at(-1)).to.match(/peer sets n: \d+ → 9\d/);
  });

  it('accept a context that holds either a constant or a copy of it', async () => {
    const EMPTY = {};
    const set = (field: string, value: () => object) =>
      does((self) => Object.assign(self, { [field]: value(), n: self.random.integer(0, 300) }));
    const on = {
      go: set('a', () => EMPTY),
      copy: set('a', () => ({})),
      other: set('b', () => EMPTY),
      drop: set('b', () => []),
    };
    const operations = Object.keys(on).map((type) => ({ to: '0/peer', message: { type } }));
    for (const seed of [1, 2, 3])
      expect(await walk(define({ on }, { operations }), { seed })).to.include({ undecided: undefined });
  });

  it('draw different nonces in different events', async () => {
    const draw = does((self, event) => {
      const nonces = [self.random.next(), self.random.integer(0, 999_999)];
      return [
        Object.assign(self, { n: Number(nonces.some((nonce) => self.nonces?.includes(nonce))), nonces }),
        ok(event),
      ];
    });
    expect(
      await isViolated(define({ on: { go: draw } }, { operations: [go(), go()], ...below(1) })),
    ).to.equal(false);
  });

  for (const [title, use] of Object.entries({
    'read the clock': (clock: Any) => clock.now(),
    'set callbacks': (clock: Any) => clock.after(10, () => {}),
  }))
    it(`leave roles that ${title} to the simulations of a search`, async () => {
      const protocol = protocolOf((context) => ({
        roles: { peer: createMachine({ on: { go: does(() => void use(context.clock)) } }) },
        start: [{ role: 'peer' }],
      }));
      const { found, undecided } = await walk(protocol);
      expect([found, typeof undecided]).to.deep.equal([undefined, 'string']);
    });

  it('leave a protocol without operations to the simulations of a search', async () => {
    const { undecided } = await walk(define({ on: responding }, { operations: undefined as never }));
    expect(undecided).to.match(/^operations: /);
  });

  it('reject a mistake in the protocol', async () => {
    const protocol = define({ on: { go: does(() => send('9/peer', { type: 'go' })) } }, below(1));
    expect(await rejectionOf(walk(protocol))).to.include({ code: 'SYNOD_BAD_PROTOCOL' });
  });

  it('are not shortened to a run in which a timer overtakes a message that cannot be delayed', async () => {
    const go = does(() => send('1/peer', { type: 'ping' }));
    const states = {
      idle: { on: { go: { target: 'asked', ...go } } },
      asked: { after: { 100: does((self) => ++self.n) } },
    };
    const { found } = await walk(define({ initial: 'idle', states }, below(1)));
    expect(found!.events.map(({ kind }) => kind)).to.deep.equal(['ask', 'deliver', 'pass']);
  });

  for (const [title, changes] of Object.entries<Partial<ProtocolDefinition>>({
    'without a fault that crashes them': { faults: ['loss'] },
    'that are reliable': { assumes: { reliable: ['0', '1'] } },
    'that stop for good': { assumes: { crashStop: 1 } },
    'beyond the constraint': { constraint: (state) => counts(state).every((n) => n < 3) },
  }))
    it(`restart no nodes ${title}`, async () => {
      expect(await isViolated(restarting(changes))).to.equal(false);
    });

  for (const [verb, fault, isWrong] of [
    ['reorder', 'reordering', (last: number, number: number) => number < last],
    ['repeat', 'duplication', (last: number, number: number) => number === last],
    ['lose', 'loss', (last: number, number: number) => number > last + 1],
  ] as const)
    it(`${verb} messages only with the fault ${fault}`, async () => {
      expect(await isViolated(numbering(isWrong, [fault]))).to.equal(true);
      const others = {
        reordering: ['duplication', 'loss'],
        duplication: ['reordering', 'loss'],
        loss: ['duplication'],
      } as const;
      expect(await isViolated(numbering(isWrong, others[fault]))).to.equal(false);
    });

  it('let a timer overtake a message only with a fault that delays messages', async () => {
    const asking = (faults: ProtocolDefinition['faults']) =>
      define(
        {
          initial: 'idle',
          on: { ping: does((_, event) => ok(event)) },
          states: {
            idle: { on: { go: { target: 'waiting', ...does(() => send('1/peer', { type: 'ping' })) } } },
            waiting: { on: { ok: 'answered' }, after: { 100: does((self) => ++self.n) } },
            answered: {},
          },
        },
        { faults: faults!, ...below(1) },
      );
    expect([await isViolated(asking([])), await isViolated(asking(['delay']))]).to.deep.equal([false, true]);
  });

  describe('with paused nodes', () => {
    /** Node 0 holds a lease for 100 ms from its request. Node 1 announces the end of the lease after `grantedMs`. */
    const leasing = (grantedMs: number, heart: object) =>
      define(
        {
          type: 'parallel',
          states: {
            heart,
            lease: {
              initial: 'idle',
              states: {
                idle: {
                  on: {
                    go: {
                      target: 'holding',
                      ...does(() => [send('1/peer', { type: 'noise' }), send('1/peer', { type: 'take' })]),
                    },
                    take: { target: 'granted', ...does(() => send('0/peer', { type: 'noise' })) },
                  },
                },
                holding: { after: { 100: 'over' }, on: { ended: does((self: Any) => ++self.n) } },
                granted: {
                  after: {
                    [grantedMs]: { target: 'over', ...does(() => send('0/peer', { type: 'ended' })) },
                  },
                },
                over: {},
              },
            },
          },
        },
        { faults: ['pause', 'reordering'], ...below(1) },
      );

    for (const [title, heart] of Object.entries({ 'as its only timer': {}, 'beside a heartbeat': every(70) }))
      it(`accept a lease ${title} unless it is a millisecond too short`, async () => {
        expect([await isViolated(leasing(100, heart)), await isViolated(leasing(99, heart))]).to.deep.equal([
          false,
          true,
        ]);
      });
  });
});
