import { expect } from 'chai';
import { type Address, type LoadProgram, send } from 'synod/runtime';
import {
  defineProtocol,
  type ExploreOptions,
  exploreProtocol,
  exploreSmallWorld,
  type ProtocolDefinition,
} from 'synod/simulation';
import { type AnyStateMachine, assign, createMachine, raise } from 'xstate';
import { rejectionOf } from '../../../../errors.ts';
import { moduleBeside } from '../../../../files.ts';
import { protocolOf } from './given-program.ts';
import { definition as lazy } from './lazy-register.ts';

const only =
  (peer: AnyStateMachine, input?: unknown): LoadProgram =>
  () => ({ roles: { peer }, start: [{ role: 'peer', input }] });

function explore(
  load: LoadProgram,
  changes: Partial<ProtocolDefinition> = {},
  options: Partial<ExploreOptions> = {},
) {
  return exploreSmallWorld({ protocol: protocolOf(load, { deadlockFree: false, ...changes }), ...options });
}

/** An invariant that fails if the context of any peer matches. */
// biome-ignore lint/suspicious/noExplicitAny: each test has its own context.
function never(matches: (context: any) => boolean): Partial<ProtocolDefinition> {
  return { invariants: { never: ({ actors }) => !actors('peer').some(({ context }) => matches(context)) } };
}

describe("exploring a user's protocol", () => {
  describe('that floods two numbers through three nodes', () => {
    const NODES = [0, 1, 2];
    const OPERATIONS = [
      { to: 0, value: 1 },
      { to: 2, value: 2 },
    ];
    const peersOf = (node: number) => NODES.filter((peer) => peer !== node);
    const flood: LoadProgram = (context) =>
      only(
        createMachine({
          context: () => ({ heard: [] as number[] }),
          on: {
            go: {
              actions: ({ context: { heard }, event: { value } }) => {
                const isNew = !heard.includes(value);
                // Repetitions leave a trace too, so that duplicates lead to states of their own.
                if (isNew || heard.length < 3) heard.push(value);
                const receivers = isNew && heard.length === 1 ? peersOf(Number(context.node)) : [];
                return receivers.map((peer) => send(`${peer}/peer`, { type: 'go', value }));
              },
            },
          },
        }),
      )(context, undefined);

    interface State {
      heard: number[][];
      links: Record<string, number[]>;
      held: string[];
      asked: number;
      used: { crashes: number[]; cuts: number; reorders: number };
    }
    type Bounds = Record<'crashes' | 'cuts' | 'reorders', number>;

    /** Visits every state depth first, without any of the model checker's code. */
    function naiveSearch(bounds: Bounds): { states: number; contexts: Set<string> } {
      const [seen, contexts] = [new Set<string>(), new Set<string>()];
      const receive = ({ heard, links }: State, node: number, value: number) => {
        if (heard[node]!.length === 0) for (const peer of peersOf(node)) links[`${node}${peer}`]!.push(value);
        if (!heard[node]!.includes(value) || heard[node]!.length < 3) heard[node]!.push(value);
      };
      const hold = (state: State, link: string, value: number) => {
        state.held = [...state.held, `${link}${value}`].sort();
        state.used.reorders += 1;
      };
      const visit = (state: State): void => {
        const key = JSON.stringify(state);
        if (seen.has(key)) return;
        seen.add(key);
        contexts.add(JSON.stringify(state.heard));
        const branch = (change: (next: State) => unknown) => {
          const next: State = JSON.parse(key);
          change(next);
          visit(next);
        };
        const mayHold = state.used.reorders < bounds.reorders;
        const operation = OPERATIONS[state.asked];
        for (const isRepeated of operation === undefined ? [] : [false, ...(mayHold ? [true] : [])])
          branch((next) => {
            if (isRepeated) hold(next, `c${operation!.to}`, operation!.value);
            next.asked += 1;
            receive(next, operation!.to, operation!.value);
          });
        for (const [link, [head]] of Object.entries(state.links)) {
          if (head === undefined) continue;
          branch((next) => receive(next, Number(link[1]), next.links[link]!.shift()!));
          if (mayHold) branch((next) => hold(next, link, head));
          if (mayHold) branch((next) => hold(next, link, next.links[link]!.shift()!));
          if (state.used.cuts < bounds.cuts)
            branch((next) => {
              next.links[link] = [];
              next.used.cuts += 1;
            });
        }
        for (const [index, frame] of state.held.entries())
          branch((next) => {
            next.held.splice(index, 1);
            receive(next, Number(frame[1]), Number(frame[2]));
          });
        for (const node of state.used.crashes.length < bounds.crashes ? NODES : [])
          branch((next) => {
            next.heard[node] = [];
            next.used.crashes = [...next.used.crashes, node].sort();
          });
      };
      const links = NODES.flatMap((node) => peersOf(node).map((peer) => [`${node}${peer}`, []]));
      visit({
        heard: [[], [], []],
        links: Object.fromEntries(links),
        held: [],
        asked: 0,
        used: { crashes: [], cuts: 0, reorders: 0 },
      });
      return { states: seen.size, contexts };
    }

    for (const bound of ['crashes', 'cuts', 'reorders'] as const) {
      it(`reaches the same basic states as a naive search with ${bound}`, async () => {
        const bounds = { crashes: 0, cuts: 0, reorders: 0, [bound]: 1 };
        const contexts = new Set<string>();
        const { passes } = await explore(
          flood,
          {
            sizes: [3],
            operations: OPERATIONS.map(({ to, value }) => ({
              to: `${to}/peer`,
              message: { type: 'go', value },
            })),
            invariants: {
              collect: ({ actors }) =>
                void contexts.add(
                  JSON.stringify(actors<{ heard: number[] }>('peer').map(({ context }) => context.heard)),
                ),
            },
          },
          { ...bounds, timers: 0, batches: 0, retries: 0 },
        );
        const naive = naiveSearch(bounds);
        expect(passes[0]).to.include({ states: naive.states, isWhole: true, isBasic: true });
        // The basic runs come first.
        expect([...contexts].slice(0, naive.contexts.size).sort()).to.deep.equal([...naive.contexts].sort());
        expect(contexts.size).to.be.above(20);
      });
    }
  });

  it('rejects with the operations at fault, the steps and a command', async () => {
    const module = moduleBeside('./lazy-register', import.meta.url);
    const error = await rejectionOf(exploreProtocol(module));
    expect(error).to.include({ invariant: 'linearizable' });
    for (const part of [
      '├─ write 41',
      '├─ read nil',
      '0 is asked to write { value: 41 }; register enters holding',
    ])
      expect(error.message).to.include(part);
    expect(error.message).to.include(`synod explore --protocol ${module.href} --surprises 2`);
  });

  it('resolves with the bounds, which follow from the declared faults', async () => {
    const { bounds, isWhole } = await exploreProtocol(moduleBeside('./lazy-register', import.meta.url), {
      surprises: 0,
    });
    expect({ ...bounds, isWhole }).to.deep.equal({
      nodes: 3,
      operations: 2,
      timers: 8,
      crashes: 0,
      cuts: 1,
      reorders: 0,
      batches: 1,
      overlaps: 1,
      retries: 1,
      isWhole: true,
    });
  });

  it('checks each key separately, and lets an operation of unknown outcome take effect or not', async () => {
    const [write, read] = lazy.operations as readonly [{ to: string; message: { type: string } }, object];
    const run = async (key: string, outcome: 'ok' | 'info' | 'fail') => {
      const operations = [
        { ...write, call: { f: 'put', key: 'a', value: 41 }, result: () => ({ outcome }) },
        { ...write, ...read, call: { f: 'get', key } },
      ];
      const protocol = defineProtocol({ ...lazy, model: 'kv', operations });
      return (await exploreSmallWorld({ protocol })).found?.story.violation?.invariant;
    };
    expect(await run('a', 'info')).to.equal(undefined);
    expect([await run('b', 'info'), await run('a', 'ok'), await run('a', 'fail')]).to.deep.equal(
      Array(3).fill('linearizable'),
    );
  });

  it('compares fields with any name, and counts timers that change only a context', async () => {
    const ticking = createMachine({
      context: () => ({ clock: 0 }),
      entry: raise({ type: 'tick' }, { delay: 10 }),
      on: {
        tick: {
          actions: [
            assign({ clock: ({ context }) => context.clock + 1 }),
            raise({ type: 'tick' }, { delay: 10 }),
          ],
        },
      },
    });
    const run = (timers: number) =>
      explore(
        only(ticking),
        never(({ clock }) => clock === 3),
        { timers, nodes: 1 },
      );
    expect((await run(2)).found).to.equal(undefined);
    expect((await run(3)).found?.events).to.have.length(3);
  });

  it('tells states apart by their history states', async () => {
    const machine = createMachine({
      context: () => ({ wasInB: false }),
      initial: 'on',
      states: {
        on: {
          initial: 'a',
          on: { go: 'off' },
          states: {
            a: { after: { 10: 'b' } },
            b: { on: { back: { actions: assign({ wasInB: true }) } } },
            last: { type: 'history' },
          },
        },
        off: { on: { back: { target: 'on.last', actions: raise({ type: 'back' }) } } },
      },
    });
    const operations = ['go', 'back'].map((type) => ({ to: '0/peer', message: { type } }));
    const { found } = await explore(
      only(machine),
      { ...never(({ wasInB }) => wasInB), operations },
      { nodes: 1 },
    );
    expect(found?.events.map(({ kind }) => kind)).to.deep.equal(['time', 'ask', 'ask']);
  });

  it('tells states apart by which fields share an object', async () => {
    const machine = createMachine({
      context: () => ({ a: [] as number[], b: [] as number[] }),
      after: { 10: { actions: assign({ b: ({ context }) => context.a }) } },
      on: { go: { actions: ({ context }) => void context.a.push(1) } },
    });
    const operations = [{ to: '0/peer', message: { type: 'go' } }];
    const { states } = (await explore(only(machine), { operations }, { nodes: 1, timers: 1 })).passes[0]!;
    const copying = createMachine({
      ...machine.config,
      after: { 10: { actions: assign({ b: ({ context }) => (context.a.length > 0 ? [1] : context.a) }) } },
    });
    expect(
      (await explore(only(copying), { operations }, { nodes: 1, timers: 1 })).passes[0]!.states,
    ).to.equal(states + 1);
  });

  it('checks invariants that remember along every order of events', async () => {
    const blinking = createMachine({
      initial: 'off',
      states: { off: { after: { 10: 'on' } }, on: { after: { 10: 'done' } }, done: {} },
    });
    const invariants: ProtocolDefinition['invariants'] = () => {
      let wasSecondFirst = false;
      return {
        'the first node leads'({ actors }) {
          const values = actors('peer')
            .map(({ value }) => value)
            .join();
          wasSecondFirst ||= values === 'off,done';
          return !(wasSecondFirst && values === 'done,done');
        },
      };
    };
    expect((await explore(only(blinking), { invariants, operations: [] })).found?.events).to.have.length(4);
  });

  describe('whose role reads the clock', () => {
    const stamping: LoadProgram = ({ clock }) => ({
      roles: {
        peer: createMachine({
          context: () => ({ clock, sinceMs: Number.NEGATIVE_INFINITY }),
          initial: 'idle',
          states: { idle: { after: { 10: { target: 'idle', reenter: true } } } },
          on: { go: { actions: assign({ sinceMs: () => clock.now() }) } },
        }),
      },
      start: [{ role: 'peer', input: {} }],
    });

    it('tells states apart by their time unless the times are named', async () => {
      const { found } = await explore(
        stamping,
        never(({ sinceMs }) => sinceMs === 30),
        { nodes: 1 },
      );
      expect(found?.story.lines.join()).to.match(
        /^(0 advances its clock by 10 ms,){3}0 is asked to go; peer sets sinceMs: -Infinity → 30$/,
      );
      const [absolute, relative] = [
        await explore(stamping, {}, { batches: 0, retries: 0 }),
        await explore(stamping, { times: ['sinceMs'] }, { batches: 0, retries: 0 }),
      ];
      expect(relative.nodeStates).to.be.below(absolute.nodeStates / 3);
    });

    it('lets a message arrive just before a timer', async () => {
      const { found } = await explore(
        stamping,
        never(({ sinceMs }) => sinceMs % 10 === 9),
        { nodes: 1, surprises: 1 },
      );
      expect(found?.story.lines).to.deep.equal([
        'every node advances its clock by 9 ms',
        '0 is asked to go; peer sets sinceMs: -Infinity → 9',
      ]);
    });

    it('lets time pass without any timer, and shows the clock to invariants', async () => {
      const load: LoadProgram = (context) =>
        only(
          createMachine({ context: () => ({ clock: context.clock, untilMs: context.clock.now() + 100 }) }),
        )(context, undefined);
      for (const times of [{}, { times: ['untilMs'] }])
        expect(
          (await explore(load, { ...never(({ clock, untilMs }) => clock.now() > untilMs), ...times })).found
            ?.events,
        ).to.deep.equal([{ kind: 'idle' }]);
    });

    it('rejects a field that holds a time but is not named', async () => {
      expect((await rejectionOf(explore(stamping, { times: [] }))).message).to.include(
        'List every field that holds a time',
      );
    });

    it('notes what the exploration could not show', async () => {
      const { caveats } = await explore(stamping, { times: ['sinceMs', 'sinceMS'] }, { nodes: 1 });
      expect(caveats.join('\n')).to.match(
        /neither invariants.*\nno run had a response to go\ntimes: .* sinceMS\nroles read the clock/,
      );
    });
  });

  describe('fails with SYNOD_BAD_PROTOCOL', () => {
    class Log {}
    const circular: { list: unknown[] } = { list: [] };
    circular.list.push(circular);
    const reacting = (action: () => unknown) => only(createMachine({ on: { go: { actions: action } } }));
    const holding = (value: unknown) => only(createMachine({ context: () => ({ a: [{ b: value }] }) }));
    let outside = 0;
    const cases: Record<string, [LoadProgram, RegExp]> = {
      'an instance of a class': [holding(new Log()), /^0\/peer: context\.a\[0\]\.b is an instance of Log/],
      'a function': [holding(() => 1), /context\.a\[0\]\.b is a function/],
      'a symbol as a key': [holding({ [Symbol('c')]: 1 }), /context\.a\[0\]\.b has a symbol as a key/],
      'a circular reference': [holding(circular), /context\.a\[0\]\.b\.list\[0\] is a circular/],
      'Math.random': [
        reacting(() => Math.random()),
        /explore-protocol\.test\.\w+:\d+:\d+: Math\.random is not/,
      ],
      Date: [reacting(() => new Date()), /explore-protocol\.test\.\w+:\d+:\d+: Date is not/],
      'an unknown role': [
        reacting(() => send('1/pear', { type: 'go' })),
        /\.test\.\w+:\d+:\d+: .*"1\/pear".*0\/peer, 1\/peer$/,
      ],
      'a reserved type': [
        reacting(() => send('clients/0', { type: 'done' })),
        /\.test\.\w+:\d+:\d+: .*"done" is reserved/,
      ],
      'an unknown node': [reacting(() => send('7/peer', { type: 'go' })), /"7\/peer"/],
      'an address without a node': [reacting(() => send('peer' as Address, { type: 'go' })), /"peer"/],
      'state outside the context': [
        only(createMachine({ context: () => ({ id: outside++ }), after: { 10: {} }, on: { go: {} } })),
        /node \d is not deterministic/,
      ],
    };
    for (const [name, [load, message]] of Object.entries(cases)) {
      it(`for ${name}`, async () => {
        const error = await rejectionOf(
          explore(load, { deadlockFree: name !== 'state outside the context' }),
        );
        expect(error).to.include({ code: 'SYNOD_BAD_PROTOCOL' });
        expect(error.message).to.match(message);
      });
    }

    it('for a read whose result has no value', async () => {
      const operations = [
        { to: 'register', message: { type: 'read' }, call: { f: 'read' }, result: () => ({}) },
      ];
      const error = await rejectionOf(
        exploreSmallWorld({ protocol: defineProtocol({ ...lazy, operations }) }),
      );
      expect(error.message).to.match(/operations\[0\] has a mistake: the value of value \{ value: null \}/);
    });
  });

  it('names the operation that is missing or incomplete', async () => {
    const read = { to: 'register', message: { type: 'read' } };
    for (const [operations, name] of [
      [undefined, 'operations'],
      [[read], 'operations[0].call'],
      [[{ ...read, call: null }], 'model'],
      [[{ ...read, call: { f: 'read' } }], 'operations[0].result'],
      [[{ to: 'register' }], 'operations[0].message'],
    ] as const) {
      const protocol = defineProtocol({ ...lazy, operations } as ProtocolDefinition);
      expect((await rejectionOf(exploreSmallWorld({ protocol }))).message).to.contain(`${name}: expected`);
    }
  });
});
