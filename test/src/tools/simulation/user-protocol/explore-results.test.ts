import { expect } from 'chai';
import { send, sendEarly } from 'synod/runtime';
import {
  type ExploreOptions,
  experiment,
  exploreProtocol,
  exploreSmallWorld,
  type ProtocolDefinition,
  replayModel,
} from 'synod/simulation';
import { traceModel } from '../../../../../src/tools/model-checker/explore.ts';
import { rejectionOf } from '../../../../errors.ts';
import { moduleBeside } from '../../../../files.ts';
import type { Any } from '../../../durable/functions/harness.ts';
import { does, peers, ricartAgrawala, store } from './classics.ts';

const go = (type = 'go') => ({ to: '0/peer', message: { type } });
const ok = ({ from }: Any) => send(from, { type: 'ok' });
const counts = ({ actors }: Any): number[] => actors('peer').map(({ context }: Any) => context.n);
const define = (config: object, changes: Partial<ProtocolDefinition>) =>
  peers(config, { n: 0 }, { sizes: [2], faults: [], ...changes });
const explore = (
  config: object,
  changes: Partial<ProtocolDefinition>,
  options: Partial<ExploreOptions> = {},
) => exploreSmallWorld({ protocol: define(config, changes), ...options });
const counting = { on: { go: does((self, event) => ++self.n && ok(event)) } };

describe('a counterexample', () => {
  const add = does((self) => ++self.n);
  /** In each protocol, a counter reaches 2 only in the way that the text describes. */
  const cases: Record<string, [config: object, changes: Partial<ProtocolDefinition>, bound?: string]> = {
    'leaves that for its next turn': [
      { on: { go: does(({ n, me }, event) => [ok(event), n === 0 && send(me, { type: 'add' })]), add } },
      { operations: [go(), go()] },
      'batches',
    ],
    'which never receives it': [counting, { faults: ['client-loss'] }, 'retries'],
    'does not yet receive go': [
      {
        on: {
          go: does((self, event) => [Object.assign(self, { n: 2 * self.n }), ok(event)]),
          add: counting.on.go,
        },
      },
      { operations: [go(), go('add')], faults: ['reordering'] },
      'reorders',
    ],
    'crashes before its next flush': [
      {
        on: {
          go: does((self, event) =>
            self.n > 0
              ? ok(event)
              : [store({ n: ++self.n }), sendEarly('1/peer', { type: 'add' }), ok(event)],
          ),
          add,
        },
      },
      { faults: ['crash'] },
      'crashes',
    ],
    'starts; draws': [
      { entry: does((self) => Object.assign(self, { n: self.random.integer(0, 7) === 6 ? 2 : 0 })).actions },
      { deadlockFree: false },
    ],
  };

  for (const [text, [config, changes, bound]] of Object.entries(cases))
    it(`shows a node that "${text}", can be replayed and traced, and needs its bound`, async () => {
      const protocol = define(config, {
        ...changes,
        invariants: { small: (state) => !counts(state).includes(2) },
      });
      for (const surprises of [2, undefined]) {
        const settings = {
          protocol,
          surprises,
          ...(bound === 'reorders' && { retries: 0 }),
          ...(bound === 'retries' && { batches: 0 }),
        };
        const { story, events } = (await exploreSmallWorld(settings)).found!;
        expect(story.lines.join('\n')).to.include(text);
        expect(story.lines.at(-1)).to.match(/peer sets n: \d → 2/);
        expect(await replayModel({ protocol }, JSON.parse(JSON.stringify(events)))).to.deep.equal(story);
        expect((await traceModel({ protocol }, events)).outcome).to.include({ invariant: 'small' });
        if (bound)
          expect(await exploreSmallWorld({ ...settings, [bound]: 0 })).to.include({
            isWhole: true,
            found: undefined,
          });
      }
    });

  it('ends on the node whose timer violates the invariant, although other timers fire with it', async () => {
    const { found } = await explore(
      { after: { 10: add } },
      { sizes: [3], operations: [], invariants: { second: (state) => counts(state)[1] === 0 } },
      { surprises: 0 },
    );
    expect(found!.story.lines.at(-1)).to.equal('1 advances its clock by 10 ms; peer sets n: 0 → 1');
  });
});

describe('an exploration', () => {
  it('tries four small draws of a turn, ends a loop that rejects numbers, and names the other draws', async () => {
    const seen = new Set<number>();
    const toss = does((self, event) => {
      self.n = [1, 2, 4, 8, 16].reduce((sum, bit) => sum + bit * self.random.integer(0, 1), 0);
      while (self.random.integer(0, 20) !== 7);
      return ok(event);
    });
    const { caveats } = await explore(
      { on: { go: toss } },
      { invariants: { collect: (state) => void seen.add(counts(state)[0]! % 16) } },
      { surprises: 0 },
    );
    expect(seen.size).to.equal(16);
    expect(caveats.join()).to.include('other random numbers').and.include('cost 2 surprises');
  });

  it('is undecided unless all runs within the bounds fit', async () => {
    const module = moduleBeside('./lazy-register', import.meta.url);
    const options = { anyOrder: true, operations: 1, timers: 1, crashes: 1 };
    const { passes, undecided } = await exploreProtocol(module, options);
    expect(undecided).to.equal(undefined);
    for (const statesMax of [passes[0]!.states, 1])
      expect(await rejectionOf(exploreProtocol(module, { ...options, statesMax }))).to.include({
        code: 'SYNOD_UNDECIDED',
      });
  });

  it('is undecided if a model has no successful operation to check', async () => {
    const write = (outcome: 'ok' | 'fail') => ({
      ...go(),
      call: { f: 'write', value: 1 },
      result: () => ({ outcome }),
    });
    const undecided = async (outcome: 'ok' | 'fail') =>
      (await explore(counting, { model: 'register', operations: [write(outcome)] })).undecided;
    expect(await undecided('ok')).to.equal(undefined);
    expect(await undecided('fail')).to.include('no operation succeeded');
  });

  it('must reach each situation in `sometimes`', async () => {
    const reaches = (n: number) => (state: Any) => counts(state).includes(n);
    expect((await explore(counting, { sometimes: { one: reaches(1) } })).found).to.equal(undefined);
    const { found } = await explore(counting, { sometimes: { one: reaches(1), nine: reaches(9) } });
    expect(found!.story.violation!.message).to.equal('sometimes: no run within the bounds reaches "nine"');
    expect((await rejectionOf(explore(counting, { sometimes: { list: counts as Any } }))).code).to.equal(
      'SYNOD_BAD_PROTOCOL',
    );
  });
});

describe('a deadlock', () => {
  it('is a violation unless the protocol allows it', async () => {
    const explored = (changes: Partial<ProtocolDefinition>) =>
      exploreSmallWorld({ protocol: ricartAgrawala('both defer', changes), surprises: 1 });
    const { violation } = (await explored({})).found!.story;
    expect(violation!.message).to.match(/^deadlock: .*enter at node 0 and enter at node 1/);
    expect(await explored({ deadlockFree: false })).to.include({ found: undefined, isWhole: true });
  });

  const remember = does((self, { from }) => Object.assign(self, { from }));
  const respond = does((self) => self.from && ok(self));

  it('includes a repetition that causes only ignored messages', async () => {
    const { found } = await explore({ on: { go: does(() => send('1/peer', { type: 'ping' })) } }, {});
    expect(found!.story.violation!.invariant).to.equal('deadlock');
  });

  for (const [title, [config, changes, options]] of Object.entries<
    [object, Partial<ProtocolDefinition>, Partial<ExploreOptions>]
  >({
    'a timer beyond the bound': [{ on: { go: remember }, after: { 10: respond } }, {}, { timers: 0 }],
    'an operation beyond the bound': [
      { on: { go: remember, end: respond } },
      { operations: [go(), go('end')] },
      { operations: 1 },
    ],
    'a repetition beyond the bound': [
      { on: { go: does((self, event) => ++self.n > 1 && ok(event)) } },
      {},
      { retries: 0 },
    ],
    'a repetition with another draw': [
      { on: { go: does(({ random }, event) => random.integer(0, 1) === 0 && ok(event)) } },
      {},
      {},
    ],
    'a message that was lost': [
      {
        on: {
          go: does(
            (self, { from }) =>
              !self.from && Object.assign(self, { from }) && send('1/peer', { type: 'ping' }),
          ),
          ping: does((_, event) => ok(event)),
          ok: respond,
        },
      },
      { faults: ['loss', 'crash', 'client-loss'] },
      {},
    ],
  }))
    it(`is not a wait for ${title}`, async () => {
      expect(await explore(config, changes, options)).to.include({
        isWhole: true,
        found: undefined,
      });
    });
});

describe('the simulator', () => {
  it('restarts nodes only if the protocol lists a kind of crash', async () => {
    for (const fault of ['delay', 'bomb'] as const) {
      const events = new Set<string>();
      await experiment({
        protocol: define(counting, { faults: [fault] }),
        seed: 1,
        faultPhaseMs: 0,
        trace: ({ event }) => void events.add(event),
      });
      expect(events.has('crash')).to.equal(fault === 'bomb');
    }
  });
});

describe('several responses to one request', () => {
  const respond = (client: string, value: unknown) => send(client, { type: 'ok', value });
  const operations = [
    { ...go('write'), call: { f: 'write', value: 1 } },
    { ...go('read'), call: { f: 'read' }, result: ({ value }: Any) => ({ value }) },
  ] as const;

  for (const [other, invariant] of [
    ['1/peer', 'linearizable'],
    ['0/peer', undefined],
  ] as const)
    it(
      invariant
        ? 'race without any fault if they come from different nodes'
        : 'keep their order if they come from one node',
      async () => {
        const on = {
          write: does((self, event) => [Object.assign(self, { n: 1 }), ok(event)]),
          read: does(({ n }, { from }) => [
            respond(from, n || null),
            send(other, { type: 'hedge', client: from }),
          ]),
          hedge: does((_, { client }) => respond(client, null)),
        };
        const { found } = await explore({ on }, { operations, model: 'register' }, { surprises: 2 });
        expect(found?.story.violation?.invariant).to.equal(invariant);
      },
    );
});
