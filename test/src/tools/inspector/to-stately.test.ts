import { createBrowserReceiver, createInspector, type StatelyInspectionEvent } from '@statelyai/inspect';
import { expect } from 'chai';
import { createMachine } from 'xstate';
import { chartOf } from '../../../../actors/core/inspection/chart.ts';
import { coordinator, replica } from '../../../../machines/index.ts';
import { server } from '../../../../machines/raft/server.ts';
import { kv } from '../../../../src/applications/key-value-store/application.ts';
import { configOf } from '../../../../src/durable/inspection/machine-config.ts';
import { StatelyLink } from '../../../../src/tools/inspector/page/stately/stately-link.ts';
import { toStately } from '../../../../src/tools/inspector/to-stately.ts';
import { createSimulatedCluster } from '../../../../src/tools/simulation/simulated-cluster.ts';

/** Creates Stately's own receiver, attached to a fake window. */
function receiver(): {
  readonly send: (event: unknown) => void;
  readonly received: StatelyInspectionEvent[];
} {
  let onMessage = (_event: { readonly data: unknown }) => {};
  const opened = {
    addEventListener: (_type: string, listener: typeof onMessage) => {
      onMessage = listener;
    },
  };
  const received: StatelyInspectionEvent[] = [];
  const window = { ...opened, self: 1, top: 1 } as unknown as Window;
  createBrowserReceiver({ window }).subscribe((event) => received.push(event));
  return { send: (event) => onMessage({ data: JSON.parse(JSON.stringify(event)) }), received };
}

describe('toStately', () => {
  it('forwards actors with their definitions and parents, their events and their snapshots', async () => {
    const { send, received } = receiver();
    const { inspect } = createInspector({ send });
    const { cluster, world } = createSimulatedCluster({
      protocol: 'paxos',
      nodes: 3,
      application: kv,
      seed: 7,
    });
    await world.runWhile(cluster.start(), 10_000);
    cluster.inspect(toStately(inspect, await cluster.charts()));
    await world.runWhile(cluster.crash(0), 100);
    await world.run(1000);
    // The inspector processes events asynchronously.
    while (!received.some(({ type }) => type === '@xstate.snapshot'))
      await new Promise((next) => setTimeout(next, 5));
    await new Promise((next) => setTimeout(next, 20));
    const of = <Type extends StatelyInspectionEvent['type']>(type: Type) =>
      received.filter(
        (event): event is Extract<StatelyInspectionEvent, { type: Type }> => event.type === type,
      );
    const actors = of('@xstate.actor');
    expect(actors.map(({ name }) => name)).to.include.members(['acceptor 0', 'leader 1', 'replica 2']);
    const scout = actors.find(({ name }) => name.startsWith('scout'));
    expect(scout?.parentId).to.match(/^[12]\/leader$/);
    const definition = JSON.parse(actors.find(({ name }) => name === 'leader 1')?.definition ?? '');
    expect(definition.states.preempted.states.suspecting.after.electionSpreadMs[0]).to.deep.equal({
      target: ['#preVote'],
      guard: 'mayBeCandidate',
    });
    expect(of('@xstate.event').some(({ sourceId }) => sourceId === '2/leader')).to.equal(true);
    const stopped = of('@xstate.snapshot').filter(
      ({ snapshot }) => (snapshot as { status: string }).status === 'stopped',
    );
    expect(stopped.map(({ sessionId }) => sessionId)).to.include.members([
      '0/acceptor',
      '0/leader',
      '0/replica',
    ]);
    expect(
      of('@xstate.snapshot').some(({ snapshot }) => JSON.stringify(snapshot).includes('"active"')),
    ).to.equal(true);
    await cluster[Symbol.asyncDispose]();
  });

  it('keeps the announcement of every role among the last 200 events', async () => {
    const events: { type: string; actorRef: { sessionId: string } }[] = [];
    const { cluster, world } = createSimulatedCluster({
      protocol: 'paxos',
      nodes: 5,
      application: kv,
      seed: 7,
    });
    await using _ = cluster;
    await world.runWhile(cluster.start(), 10_000);
    cluster.inspect(toStately((event) => events.push(event), await cluster.charts()));
    await world.run(400);
    expect(events.length).to.be.above(600);
    for (let end = 200; end <= events.length; end++) {
      const announced = events.slice(end - 200, end).filter(({ type }) => type === '@xstate.actor');
      expect(new Set(announced.map(({ actorRef }) => actorRef.sessionId)).size).to.be.at.least(15);
    }
  });

  for (const machine of [server, replica, coordinator])
    it(`converts the chart of ${machine.id} to a config that produces the same chart`, () => {
      const chart = chartOf(machine);
      const plain = (value: unknown) => JSON.parse(JSON.stringify(value));
      expect(plain(chartOf(createMachine(configOf(chart))))).to.deep.equal(plain(chart));
    });
});

describe('StatelyLink', () => {
  it("keeps the id of a child out of an event's type, unless the chart names it", () => {
    const sent: unknown[] = [];
    const link = new StatelyLink({ postMessage: (event: unknown) => sent.push(event) } as never, '');
    const chart = chartOf(createMachine({ on: { 'xstate.done.actor.charge': {} } }));
    for (const id of ['secret', 'charge'])
      link.show('a', { name: 'order', chart, value: `${sent.length}`, on: `xstate.done.actor.${id}` });
    expect(JSON.stringify(sent)).not.to.include('secret');
    expect(sent.at(-1)).to.deep.include({ event: { type: 'xstate.done.actor.charge' } });
  });
});
