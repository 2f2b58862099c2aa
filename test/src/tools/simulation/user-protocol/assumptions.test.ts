import { expect } from 'chai';
import { send } from 'synod/runtime';
import { type DefinedProtocol, experiment, type ProtocolDefinition } from 'synod/simulation';
import { assign } from 'xstate';
import { rejectionOf } from '../../../../errors.ts';
import type { Any } from '../../../durable/functions/harness.ts';
import { does } from './classics.ts';
import { changed, counts, define, every, explore, explored, ok, simulated } from './verdicts.ts';

const responding = { on: { go: does((_, event) => ok(event)) } };

/** Returns which nodes have been down together in some long and short runs, each set as a string of names. */
async function downTogether(protocol: DefinedProtocol): Promise<string[]> {
  const seen = new Set<string>();
  for (let seed = 1; seed <= 12; seed++) {
    const down = new Set<string>();
    await experiment({
      protocol,
      seed,
      ...(seed % 2 === 0 && { rounds: seed }),
      trace(record) {
        if (record.event === 'start') down.delete(record.node);
        if (record.event === 'crash') seen.add([...down.add(record.node)].sort().join(''));
      },
    });
  }
  return [...seen].sort();
}

describe('the assumptions about crashes', () => {
  const crashing = (assumes: ProtocolDefinition['assumes'] = {}) =>
    define({ ...responding, ...every(20) }, { sizes: [3], faults: ['crash', 'bomb', 'mid-turn'], assumes });

  for (const [assumes, expected] of [
    [{}, ['0', '01', '012', '02', '1', '12', '2']],
    [{ downMax: 1 }, ['0', '1', '2']],
    [{ reliable: ['0'] }, ['1', '12', '2']],
    [{ downMax: 1, reliable: ['0'] }, ['1', '2']],
  ] as const) {
    it(`limit the simulator and the search: ${JSON.stringify(assumes)}`, async () => {
      expect(await downTogether(crashing(assumes))).to.deep.equal(expected);
    });

    it(`limit the model checker: ${JSON.stringify(assumes)}`, async () => {
      const seen = new Set<string>();
      const look = ({ actors }: Any): void => {
        const up = actors('peer', { nodes: 'up' }).map(({ node }: Any) => node);
        seen.add(['0', '1', '2'].filter((node) => !up.includes(node)).join(''));
      };
      const protocol = changed(crashing(assumes), { invariants: { look } });
      await explore(protocol, {
        surprises: undefined,
        crashes: 3,
        timers: 0,
        batches: 0,
        overlaps: 0,
        retries: 0,
      });
      expect([...seen].sort()).to.deep.equal(['', ...expected]);
    });
  }

  for (const reliable of [[0], ['3'], '0'])
    it(`reject the reliable nodes ${JSON.stringify(reliable)}`, () => {
      expect(() => crashing({ reliable } as Any)).to.throw('assumes.reliable: expected');
    });
});

describe('a constraint', () => {
  /** Each peer counts without end, and responds only once it has reached 3. */
  const counting = define(
    {
      ...every(10, { actions: assign({ n: ({ context }: Any) => context.n + 1 }) }),
      on: { go: does(({ n }, event) => (n >= 3 ? ok(event) : undefined)) },
    },
    { eventually: { counted: (state) => counts(state).every((n) => n >= 3) } },
  );
  const below = (limit: number) => (state: Any) => counts(state).every((n) => n < limit);

  it('ends the runs that leave it, which are then neither deadlocks nor failures of eventually', async () => {
    const result = await explore(changed(counting, { constraint: below(2) }), {
      timers: Number.POSITIVE_INFINITY,
    });
    expect(result).to.include({ isWhole: true, isConstrained: true, found: undefined });
    expect(result.caveats.join()).to.include('the constraint has cut runs short');
  });

  it('lets the invariants see the first state beyond it, and no later one', async () => {
    const withInvariant = (limit: number) =>
      changed(counting, { constraint: below(2), invariants: { small: below(limit) } });
    expect([await explored(withInvariant(2)), await explored(withInvariant(3))]).to.deep.equal([
      'small',
      'passed',
    ]);
  });

  it('is a mistake if it excludes the initial state', async () => {
    const error = await rejectionOf(explore(changed(counting, { constraint: below(0) })));
    expect(error).to.include({ code: 'SYNOD_BAD_PROTOCOL' });
  });

  it('is not mentioned if it cuts nothing', async () => {
    const result = await explore(define(responding, { constraint: () => true }));
    expect(result.isConstrained).to.equal(false);
    expect(result.caveats.join()).not.to.include('constraint');
  });
});

describe('faults at the start', () => {
  /** Node 0 tells node 1 something once, as soon as it starts. */
  const tellingOnce = (faults: ProtocolDefinition['faults']) =>
    define(
      {
        entry: ({ self }: Any) => (self.id.startsWith('0') ? send('1/peer', { type: 'told' }) : undefined),
        on: { ...responding.on, told: { actions: assign({ n: 1 }) } },
      },
      { faults: faults!, recoveryMsMax: 200, eventually: { told: (state) => counts(state)[1] === 1 } },
    );

  it('reach the first message, and only if the protocol lists them', async () => {
    expect(await simulated(tellingOnce(['cut']), 40)).to.equal('told');
    expect(await simulated(tellingOnce(['delay']), 10)).to.equal('passed');
  });
});
