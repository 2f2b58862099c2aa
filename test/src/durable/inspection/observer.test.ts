import { createInspector } from '@statelyai/inspect';
import { expect } from 'chai';
import { type AnyStateMachine, createActor, createMachine } from 'xstate';
import { type Chart, type ChartState, chartOf } from '../../../../actors/core/inspection/chart.ts';
import type { InspectionEvent } from '../../../../actors/core/inspection/inspection.ts';
import { isMachine } from '../../../../actors/xstate/machines.ts';
import * as roles from '../../../../machines/index.ts';
import { server } from '../../../../machines/raft/server.ts';
import { lessor } from '../../../../machines/replication/primary/leases/lessor.ts';
import { primary } from '../../../../machines/replication/primary/primary.ts';
import { DataCopier } from '../../../../src/durable/data/data-copier.ts';
import { ObserverAdapter } from '../../../../src/durable/inspection/observer.ts';
import { InspectionReceiver } from '../../../../src/durable/inspection/receiver.ts';
import { InspectionSender, inspectedActorOf } from '../../../../src/durable/messages/inspection-channel.ts';
import { shardMachine as shard } from '../../../../src/durable/shard/shard-machine.ts';
import { catchWarnings } from '../../../printed-warnings.ts';

function snapshotEvent(id: string, value: unknown, context?: unknown): InspectionEvent {
  const actorRef = inspectedActorOf(['machine', id], '');
  const snapshot = { status: 'active', value, context };
  return { type: '@xstate.snapshot', rootId: actorRef.sessionId, actorRef, event: { type: 'go' }, snapshot };
}

/** Sends a chart and a state value through Stately's serializer with its default options. */
async function received(chart: Chart, value?: unknown): Promise<{ machine: AnyStateMachine; value: never }> {
  const { definition, snapshot } = await new Promise<{ definition?: string; snapshot: object }>((resolve) => {
    const { inspect } = createInspector({
      send: (event) => event.type === '@xstate.actor' && resolve(event as never),
    });
    new ObserverAdapter(inspect, () => chart).listener(snapshotEvent('a', value));
  });
  expect(definition).not.to.match(/"\[(Array|Object)\]"/);
  return {
    machine: createMachine(JSON.parse(definition!)),
    value: JSON.parse(JSON.stringify(snapshot)).value,
  };
}

/** The states by id, each with its actions and transitions. The serializer sorts keys. */
function contentOf({ id, entry, exit, invoke, transitions, states, description }: ChartState): object {
  const reentering = /Re-enters on: (.*)\.$/.exec(description ?? '')?.[1]?.split(', ') ?? [];
  const sorted = transitions
    .map((one) => ({ ...one, actions: one.actions.flatMap((name) => name.split(', ')) }))
    .map((one) => (reentering.includes(one.label) ? { ...one, reenter: true } : one))
    .sort((a, b) => a.on.localeCompare(b.on));
  return Object.assign({ [id]: { entry, exit, invoke, sorted } }, ...states.map(contentOf));
}

function nestingOf({ type, initial, states }: ChartState): object {
  return { type, initial, states: Object.fromEntries(states.map((state) => [state.key, nestingOf(state)])) };
}

function levelsOf({ states }: ChartState): number {
  return Math.max(0, ...states.map((state) => 1 + levelsOf(state)));
}

function nested(levels: number, parallelAt: number): object {
  const on = { up: [{ target: '#top', guard: 'may', actions: ['a', 'b'] }, { actions: 'c' }] };
  if (levels === 0) return { on };
  if (levels === parallelAt)
    return { type: 'parallel', states: { l: nested(levels - 1, -1), m: nested(levels - 1, -1), r: {} } };
  const inner = nested(levels - 1, parallelAt);
  return { initial: 'in', on, states: { in: inner, out: { after: { 10: 'in' } } } };
}

describe('a chart that passes through the serializer of @statelyai/inspect', () => {
  for (const role of new Set<AnyStateMachine>([
    server,
    shard,
    lessor,
    primary,
    ...Object.values<unknown>(roles).filter(isMachine),
  ]))
    it(`has all states and transitions of ${role.id}`, async () => {
      const chart = chartOf(role);
      const rebuilt = chartOf((await received(chart)).machine);
      expect(contentOf(rebuilt)).to.deep.equal(contentOf(chart));
      if (levelsOf(chart) <= 4) expect(nestingOf(rebuilt)).to.deep.equal(nestingOf(chart));
    });

  it('has all states and transitions of a deeply nested machine, and shows its active states', async () => {
    for (let levels = 1; levels <= 8; levels++)
      for (let parallelAt = 0; parallelAt <= levels; parallelAt++) {
        const original = createMachine({ id: 'top', ...nested(levels, parallelAt) });
        const snapshot = createActor(original).getSnapshot();
        const { machine, value } = await received(chartOf(original), snapshot.value);
        expect(contentOf(chartOf(machine))).to.deep.equal(contentOf(chartOf(original)));
        const active = machine.resolveState({ value, context: {} })._nodes.map(({ id }) => id);
        expect(snapshot._nodes.map(({ id }) => id)).to.include.members(active);
        const required = snapshot._nodes.filter(({ type }) => type !== 'compound').map(({ id }) => id);
        expect(active).to.include.members(required);
        expect(createActor(machine).getSnapshot().value).to.deep.equal(value);
      }
  });

  it('shows the first region of a parallel state that is too deep inside another', async () => {
    const region = { initial: 'u', states: { u: {} } };
    const inner = { type: 'parallel', states: { a: region, b: region } } as const;
    const outer = {
      type: 'parallel',
      states: { l: { initial: 'q', states: { q: inner } }, r: region },
    } as const;
    const original = createMachine({ id: 'top', initial: 'p', states: { p: outer } });
    const { machine, value } = await received(chartOf(original), createActor(original).getSnapshot().value);
    expect(contentOf(chartOf(machine))).to.deep.equal(contentOf(chartOf(original)));
    expect(value).to.deep.equal({ p: { l: { q: 'a/u' }, r: 'u' } });
  });
});

describe('the path from actors to an observer', () => {
  it('drops events beyond a limit while the observer lags, warns once, and then resumes', () => {
    const warnings: unknown[] = [];
    let count = 0;
    const receiver = new InspectionReceiver((warning) => warnings.push((warning as { code?: string }).code));
    const sender = new InspectionSender(receiver.channel);
    expect(sender.isOn).to.equal(false);
    for (const expected of [32, 64]) {
      receiver.listen('option', () => count++);
      for (let index = 0; index < 100; index++)
        sender.send(1, () => ({ events: [snapshotEvent('a', 'idle')], bytes: 2 ** 20 }));
      receiver.close();
      expect(count).to.equal(expected);
    }
    expect(warnings).to.deep.equal(['SYNOD_INSPECTION_DROPPED']);
  });

  it('forgets the least recently active actors', () => {
    const registered: string[] = [];
    const { listener } = new ObserverAdapter(
      ({ type, actorRef }) => type === '@xstate.actor' && registered.push(actorRef.id),
      () => undefined,
    );
    const context = 'x'.repeat(2 ** 20);
    const ids = Array.from({ length: 100 }, (_, id) => String(id));
    for (const id of [...ids, '0'])
      for (const one of ['busy', id]) listener(snapshotEvent(one, 'idle', context));
    expect(registered).to.deep.equal(['busy', ...ids, '0']);
  });

  it('turns an error of the observer into a warning, and continues', () => {
    const types: string[] = [];
    const observer = ({ type }: { readonly type: string }) => {
      types.push(type);
      throw new Error('the observer failed');
    };
    using warnings = catchWarnings();
    new ObserverAdapter(observer, () => undefined).listener(snapshotEvent('a', 'idle'));
    expect(types).to.deep.equal(['@xstate.actor', '@xstate.snapshot']);
    expect(warnings).to.have.length(1).and.nested.property('0.code', 'SYNOD_CALLBACK_FAILED');
  });

  it('announces a role with its first state', () => {
    const values: unknown[] = [];
    const { listener } = new ObserverAdapter(
      ({ type, actorRef }) => type === '@xstate.actor' && values.push(actorRef.getSnapshot().value),
      () => undefined,
    );
    const role = { rootId: '0', actorRef: { sessionId: '0/server', id: 'server', src: 'server', node: '0' } };
    listener({ type: '@xstate.actor', ...role });
    listener({ ...snapshotEvent('a', 'follower'), ...role });
    expect(values).to.deep.equal(['follower']);
  });

  it('copies a regular expression as its source text', () => {
    expect(new DataCopier().copy({ pattern: /a+/i })).to.deep.equal({ pattern: '/a+/i' });
  });

  it('limits the size of a copy, and keeps the type of an event', () => {
    const copy = new DataCopier().copy({ items: Array(100_000).fill('0123456789'), type: 'big' });
    expect(JSON.stringify(copy).length).to.be.below(256 * 1024);
    expect(copy.type).to.equal('big');
  });
});

describe('an observer that removes secrets in place', () => {
  it('keeps them out of the JSON of events and snapshots', () => {
    const messages: string[] = [];
    const { listener } = new ObserverAdapter(
      ({ event, snapshot }) => {
        if (event === undefined) return;
        delete event.card;
        if (snapshot !== undefined) {
          snapshot.context = {};
          snapshot.error.message = 'declined';
          delete snapshot.error.stack;
        }
        messages.push(JSON.stringify({ event, snapshot }));
      },
      () => undefined,
    );
    const { rootId, actorRef } = snapshotEvent('a', 'paying');
    const event = { type: 'pay', card: '4242' };
    const error = { name: 'Error', message: '4242', stack: '4242' };
    const snapshot = { status: 'error', value: 'paying', context: { card: '4242' }, error };
    listener({ type: '@xstate.event', rootId, actorRef, event } as InspectionEvent);
    listener({ type: '@xstate.snapshot', rootId, actorRef, event, snapshot } as InspectionEvent);
    expect(messages).to.have.length(2);
    expect(messages.join()).to.include('declined').and.not.include('4242');
  });
});
