import { expect } from 'chai';
import { type AnyStateMachine, type AnyStateNode, and, not, setup } from 'xstate';
import { type ChartState, type ChartTransition, chartOf } from '../../../../actors/core/inspection/chart.ts';
import * as machines from '../../../../machines/index.ts';
import { lessor } from '../../../../machines/replication/primary/leases/lessor.ts';
import { primary } from '../../../../machines/replication/primary/primary.ts';
import { shardMachine as shard } from '../../../../src/durable/shard/shard-machine.ts';

const example = setup({
  types: { context: {} as { total: number } },
  guards: { isPaid: () => true, isOpen: () => true },
  delays: { patienceMs: 100 },
  actors: { payment: setup({}).createMachine({}) },
  actions: { greet: () => {}, leave: () => {} },
}).createMachine({
  id: 'order',
  initial: 'open',
  context: { total: 0 },
  states: {
    open: {
      entry: 'greet',
      exit: 'leave',
      invoke: { src: 'payment', onDone: 'done' },
      after: { patienceMs: { guard: and(['isOpen', not('isPaid')]), target: 'done' } },
      always: { guard: ({ context }) => context.total > 100, target: 'done' },
      on: { look: { actions: 'greet' }, again: { target: 'open', reenter: true } },
    },
    done: { type: 'final' },
  },
});

function statesOf(chart: ChartState): ChartState[] {
  return [chart, ...chart.states.flatMap(statesOf)];
}

function nodesOf(node: AnyStateNode): AnyStateNode[] {
  return [node, ...Object.values<AnyStateNode>(node.states).flatMap(nodesOf)];
}

const isMachine = (value: unknown): value is AnyStateMachine =>
  typeof value === 'object' && value !== null && 'getStateNodeById' in value;

describe('chartOf', () => {
  const [, open] = statesOf(chartOf(example));
  const by = (label: string): ChartTransition | undefined =>
    open?.transitions.find((transition) => transition.label === label);

  it("lists a state's entry and exit actions, without its timer actions", () => {
    expect(open).to.deep.include({ id: 'order.open', key: 'open', type: 'atomic', invoke: ['payment'] });
    expect(open).to.deep.include({ entry: ['greet'], exit: ['leave'] });
  });

  it('labels each transition with its trigger', () => {
    expect(by('patienceMs')).to.deep.include({ trigger: 'after', guard: 'isOpen and not isPaid' });
    expect(by('payment')).to.deep.include({ trigger: 'done', target: ['order.done'] });
    expect(by('look')).to.deep.equal({ trigger: 'event', on: 'look', label: 'look', actions: ['greet'] });
    expect(by('again')).to.deep.include({ target: ['order.open'], reenter: true });
  });

  it('labels a short anonymous guard with its source code', () => {
    const { trigger, guard } = by('')!;
    expect([trigger, guard?.replaceAll(' ', '')]).to.deep.equal(['always', 'context.total>100']);
  });

  it('returns plain data that survives cloning and JSON', () => {
    const chart = chartOf(example);
    expect(structuredClone(chart)).to.deep.equal(chart);
    expect(JSON.parse(JSON.stringify(chart))).to.deep.equal(chart);
  });

  for (const [name, machine] of Object.entries({ ...machines, shard, lessor, primary })) {
    if (!isMachine(machine)) continue;
    it(`includes every state and transition of ${name}`, () => {
      const nodes = nodesOf(machine.root);
      const states = statesOf(chartOf(machine));
      expect(states.map(({ id }) => id)).to.deep.equal(nodes.map(({ id }) => id));
      for (const [index, { always = [], transitions }] of nodes.entries()) {
        const all = [...always, ...[...transitions.values()].flat()];
        expect(states[index]!.transitions.map(({ on }) => on)).to.deep.equal(
          all.map(({ eventType }) => eventType),
        );
      }
    });
  }
});
