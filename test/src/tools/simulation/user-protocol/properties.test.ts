import assert from 'node:assert/strict';
import { expect } from 'chai';
import { send, sendEarly, sendLazily, spawn } from 'synod/runtime';
import { type ClusterState, checkProtocol, experiment } from 'synod/simulation';
import { createMachine, raise } from 'xstate';
import { rejectionOf } from '../../../../errors.ts';
import { moduleBeside } from '../../../../files.ts';
import { catchWarnings } from '../../../../printed-warnings.ts';
import type { Any } from '../../../durable/functions/harness.ts';
import { does, store } from './classics.ts';
import { protocolOf } from './given-program.ts';
import {
  changed,
  counts,
  define,
  every,
  expectBoth,
  explore,
  explored,
  go,
  ok,
  simulated,
} from './verdicts.ts';

const responding = { on: { go: does((_, event) => ok(event)) } };

describe('a property', () => {
  it('sees a finished spawned actor only with keepsDone, and otherwise gets a note', async () => {
    const child = createMachine({ initial: 'over', states: { over: { type: 'final' } } });
    const peer = createMachine({
      on: { go: does((_, event) => [spawn('child', 'a', {}), spawn('other', 'a', {}), ok(event)]) },
    });
    const protocol = protocolOf(
      () => ({ roles: { peer, child, other: child }, start: [{ role: 'peer', input: {} }] }),
      {
        invariants: { none: ({ actors }) => actors('child').length === 0 },
      },
    );
    for (const notes of [(await explore(protocol)).caveats, (await experiment({ protocol, seed: 1 })).notes!])
      expect(notes.join()).to.include("add 'child' to keepsDone").and.not.include("'other'");
    await expectBoth(changed(protocol, { keepsDone: ['child'] }), 'none');
    await expectBoth(
      changed(protocol, {
        keepsDone: ['child'],
        invariants: { one: ({ actors }) => actors('child').length < 2 },
      }),
      'passed',
    );
    for (const run of [explored, simulated])
      expect((await rejectionOf(run(changed(protocol, { keepsDone: ['chlid'] })))).code).to.equal(
        'SYNOD_BAD_PROTOCOL',
      );
  });

  it('has its note emitted once by checkProtocol', async () => {
    using warnings = catchWarnings();
    await checkProtocol(moduleBeside('./unkept-commit', import.meta.url), { seeds: 2 });
    expect(warnings.map(({ code }: Any) => code)).to.deep.equal(['SYNOD_PROTOCOL_NOTE']);
  });

  it('sees only running nodes on request, and otherwise gets a note from the model checker', async () => {
    const seeing = (options?: Any) =>
      define(responding, {
        faults: ['crash'],
        invariants: { both: ({ actors }) => actors('peer', options).length === 2 },
      });
    await expectBoth(seeing({ nodes: 'up' }), 'both');
    expect((await explore(seeing())).caveats.join()).to.include('was down as restarted');
    expect((await explore(seeing(), { crashes: 0 })).caveats.join()).not.to.include('restarted');
    expect((await rejectionOf(explore(seeing({ nodes: 'running' })))).code).to.equal('SYNOD_BAD_PROTOCOL');
  });

  it('sees a slow response among the messages, also if it remembers earlier states', async () => {
    const isUnderWay = ({ messages, responses }: ClusterState) =>
      responses().every(({ response }) => response !== undefined) || messages().length > 0;
    const protocol = define(responding, {
      model: 'register',
      operations: [{ ...go(), call: { f: 'write', value: 1 } }],
      invariants: () => ({ isUnderWay }),
    });
    // A request that waits for a later turn is not among the messages.
    expect(await explored(protocol, { batches: 0 })).to.equal('passed');
  });

  for (const sender of [send, sendEarly, sendLazily])
    it(`sees each message of ${sender.name} exactly once, wherever it waits`, async () => {
      const on = {
        go: does((self, event) => [
          Object.assign(self, { n: self.n - 2 }),
          store({}),
          ...[self.me, ...self.others].map((to) => sender(to, { type: 'coin' })),
          ok(event),
        ]),
        coin: does((self) => ++self.n),
      };
      const total = (state: ClusterState) =>
        counts(state).reduce((sum, n) => sum + n) +
        state.messages().filter(({ message }) => message.type === 'coin').length;
      const protocol = define(
        { on },
        {
          operations: [go(), go(1)],
          invariants: { kept: (state) => total(state) >= 0, single: (state) => total(state) <= 0 },
        },
      );
      await expectBoth(
        changed(protocol, { faults: ['slow-node', 'slow-disk', 'pause', 'reordering'] }),
        'passed',
        8,
      );
      await expectBoth(changed(protocol, { faults: ['loss'] }), 'kept', 20);
      await expectBoth(changed(protocol, { faults: ['duplication'] }), 'single', 20);
    });

  it('sees each response either on its way or at its client', async () => {
    const accounted = (state: ClusterState) =>
      !counts(state)[0] || state.messages().length > 0 || state.responses()[0]!.response !== undefined;
    const operations = [{ ...go(), call: { f: 'write', value: 1 } }];
    await expectBoth(
      define(
        { on: { go: does((self, event) => ++self.n && ok(event)) } },
        { model: 'register', operations, invariants: { accounted } },
      ),
      'passed',
    );
  });

  it('distinguishes states by their responses only if it reads them, however late', async () => {
    const toss = {
      on: {
        go: does(({ random }, { from }) => send(from, { type: 'side', side: random.integer(0, 1) })),
        end: does((self) => ++self.n),
      },
    };
    const protocol = define(toss, { operations: [go(), { ...go(), message: { type: 'end' } }] });
    for (const side of [0, 1]) {
      const other = (state: ClusterState) =>
        !counts(state)[0] || state.responses()[0]!.response?.side !== side;
      expect(await explored(changed(protocol, { invariants: { other } }), { surprises: 0 })).to.equal(
        'other',
      );
    }
    const reading = changed(protocol, { invariants: { read: ({ responses }) => void responses() } });
    expect((await explore(protocol)).states).to.be.below((await explore(reading)).states);
  });

  it('sees a request before and after its response', async () => {
    for (const run of [explored, simulated]) {
      const seen = new Set<string>();
      await run(
        define(responding, {
          invariants: { look: ({ responses }) => void seen.add(JSON.stringify(responses().slice(0, 1))) },
        }),
      );
      const open = { to: '0/peer', request: { type: 'go' } };
      expect([...seen].map((text) => JSON.parse(text))).to.have.deep.members([
        [],
        [open],
        [{ ...open, response: { type: 'ok' } }],
      ]);
    }
  });
});

describe('a protocol that assumes', () => {
  const asking = {
    initial: 'idle',
    on: { ping: does((_, event) => [store({}), ok(event)]), go: responding.on.go },
    states: {
      idle: {
        on: {
          go: { target: 'waiting', ...does((_, event) => [ok(event), send('1/peer', { type: 'ping' })]) },
        },
      },
      waiting: { on: { ok: 'idle' }, after: { 5: 'suspecting' } },
      suspecting: {},
    },
  };
  const invariants = { trusting: ({ actors }: ClusterState) => actors('peer')[0]!.value !== 'suspecting' };
  const timely = { assumes: { timelyMessages: true } };

  it('nothing has the overtaken message named', async () => {
    const { found, caveats } = await explore(define(asking, { invariants }));
    expect(found!.story.lines.at(-1)).to.include('by 5 ms, overtaking the delayed ping from 0 to 1;');
    expect(caveats.join()).to.include('timelyMessages');
  });

  it('timely messages has a timeout only after a loss', async () => {
    const protocol = define(asking, { invariants, faults: ['duplication'], ...timely });
    await expectBoth(protocol, 'passed', 10);
    const { found, caveats } = await explore(protocol, { surprises: undefined });
    expect([found, caveats.join().includes('races between messages and timers')]).to.deep.equal([
      undefined,
      true,
    ]);
    // Shortening must not replace the loss with a delay.
    expect((await explore(changed(protocol, { faults: ['loss'] }))).found!.story.lines.join()).to.include(
      'never receives',
    );
  });

  it('timely messages has no fault that delays', () => {
    const { faults } = define(asking, { faults: undefined as never, ...timely });
    for (const fault of [
      'delay',
      'reordering',
      'late',
      'slow-node',
      'slow-disk',
      'pause',
      'drift',
    ] as const) {
      expect(faults).not.to.include(fault);
      expect(() => define(asking, { faults: [fault], ...timely })).to.throw(`without ${fault}`);
    }
  });

  for (const crashStop of [0, 1, 2])
    it(`${crashStop} lasting crashes has that many, and no restart`, async () => {
      const config = { ...responding, entry: does((self) => store({ n: ++self.n })).actions };
      for (const run of [
        explored,
        (protocol: Any) => explored(protocol, { surprises: undefined, crashes: 3 }),
        (protocol: Any) => simulated(protocol, 15),
      ]) {
        let downMax = 0;
        const once = (state: ClusterState): boolean => {
          downMax = Math.max(downMax, 3 - counts(state).length);
          return counts(state).every((n) => n === 1);
        };
        const protocol = define(config, {
          sizes: [3],
          faults: ['crash', 'bomb', 'mid-turn'],
          assumes: { crashStop },
          invariants: { once },
          eventually: { once },
        });
        expect([await run(protocol), downMax]).to.deep.equal(['passed', crashStop]);
      }
    });

  it('a lasting crash has the operations that wait for it end as info', async () => {
    const on = {
      write: does((self, { from, value }) => [
        Object.assign(self, { n: value }),
        send('1/peer', { type: 'confirm', client: from }),
      ]),
      confirm: does((_, { client }) => ok({ from: client })),
      read: does(({ n }, { from }) => send(from, { type: 'value', value: n || null })),
    };
    const protocol = define(
      { on },
      {
        clients: 2,
        model: 'register',
        faults: ['crash'],
        assumes: { crashStop: 1 },
        async workload({ client, request, invoke, random }) {
          const call = client === 0 ? { f: 'write', value: random.integer(1, 999) } : { f: 'read' };
          const end = invoke(call);
          const { value }: Any = await request(
            '0/peer',
            { type: call.f, value: call.value },
            { retryMs: Number.POSITIVE_INFINITY },
          );
          end('ok', client === 0 ? {} : { value });
        },
      },
    );
    const notes: string[] = [];
    for (let seed = 1; seed <= 12; seed++)
      notes.push(...((await experiment({ protocol, seed })).notes ?? []));
    expect(notes.join()).to.include('ended as `info`');
    expect(await simulated(define({}, { assumes: { crashStop: 1 } }))).to.equal('liveness');
  });

  it('ordered links gets the first copy of each message in order', async () => {
    const on = {
      go: does((self, event) => [ok(event), send('1/peer', { type: 'next', n: ++self.n })]),
      next: does((self, { n }) => Object.assign(self, { n: n > self.n + 1 ? -1 : Math.max(n, self.n) })),
    };
    const protocol = define(
      { on },
      {
        clients: 6,
        operations: [go(), go()],
        invariants: { ordered: (state) => !counts(state).includes(-1) },
      },
    );
    await expectBoth(changed(protocol, { faults: ['duplication', 'delay'] }), 'passed', 30);
    await expectBoth(changed(protocol, { faults: ['duplication', 'reordering'] }), 'ordered', 30);
  });
});

describe('a complete exploration', () => {
  it('names the states and delays that it has not reached, but no transient state', async () => {
    const { neverEntered, neverFired, caveats } = await explore(
      define(
        {
          initial: 'first',
          entry: raise({ type: 'late' }, { delay: 99 }),
          states: {
            first: {
              initial: 'inner',
              states: { inner: {}, unused: {}, last: { type: 'history' } },
              always: 'idle',
            },
            idle: { on: { go: 'passing' }, after: { 50: 'expired' } },
            passing: { type: 'parallel', states: { a: {}, b: {} }, always: 'end' },
            expired: {},
            end: { type: 'final' },
          },
        },
        { eventually: { anything: () => true }, deadlockFree: false },
      ),
      { timers: 0 },
    );
    expect([neverEntered, neverFired]).to.deep.equal([
      { peer: ['first.unused', 'expired'] },
      { peer: ['after 50 in idle', 'the delayed event late'] },
    ]);
    expect(caveats).to.include('peer never entered: first.unused, expired');
  });

  it('adds timers for a delay behind heartbeats, unless their number was given', async () => {
    const expiring = (ms: number) =>
      define(
        { ...every(10), after: { [ms]: does((self) => ++self.n) } },
        { operations: [], invariants: { early: (state) => !counts(state)[0] } },
      );
    for (const options of [{}, { surprises: Number.POSITIVE_INFINITY, alternates: true }]) {
      const { found, bounds } = await explore(expiring(300), options);
      expect([found!.story.violation!.invariant, bounds.timers]).to.deep.equal(['early', 32]);
    }
    expect(await explored(expiring(300), { timers: 8 })).to.equal('passed');
    expect(await explore(expiring(400))).to.deep.include({
      isWhole: true,
      neverFired: { peer: ['after 400'] },
    });
  });

  it('notes a role that calls setTimeout', async () => {
    const { caveats } = await explore(define({ on: { go: does(() => void setTimeout(assert.fail, 1)) } }));
    expect(caveats.join()).to.match(/properties\.test\.\w+:\d+:\d+: a role calls setTimeout/);
  });

  it('draws ids that differ by node, start and draw, even if no state holds them', async () => {
    const drawing = (max: number) =>
      define(
        {
          on: {
            go: does(({ random }, { from }) =>
              send(from, { type: 'ids', ids: Array.from({ length: 50 }, () => random.integer(1, max)) }),
            ),
          },
        },
        {
          faults: ['crash'],
          operations: [go(), go(), go(1)],
          invariants: {
            distinct({ responses }) {
              const ids = responses().flatMap(({ response }) => response?.ids ?? []);
              return new Set(ids).size === ids.length && ids.every((id) => id >= 1 && id <= max);
            },
          },
        },
      );
    for (const max of [2 ** 20, Number.MAX_SAFE_INTEGER])
      expect(await explored(drawing(max))).to.equal('passed');
    expect(await explored(drawing(2 ** 20 - 1))).to.equal('distinct');
  });
});
