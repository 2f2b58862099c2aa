import { createInspector, type StatelyInspectionEvent } from '@statelyai/inspect';
import { expect } from 'chai';
import { kv } from 'synod';
import { toStately } from 'synod/inspector';
import { createSimulatedCluster } from 'synod/simulation';
import { createActor, createMachine } from 'xstate';
import { chartOf } from '../../../actors/core/inspection/chart.ts';
import { WatchdogReports } from '../../../src/cluster/watchdog-reports.ts';
import { until } from '../../until.ts';

describe('the watchdog of a node', () => {
  it("appears in Stately's inspector while it restarts the node, and ends with an explicit crash", async () => {
    const { cluster, world } = createSimulatedCluster({
      protocol: 'raft',
      nodes: 3,
      application: kv,
      seed: 1,
      restartsMax: 3,
    });
    const events: StatelyInspectionEvent[] = [];
    await world.runWhile(cluster.start(), 10_000);
    cluster.inspect(
      toStately(
        createInspector({ send: (event) => void (event.sessionId === '1/watchdog' && events.push(event)) })
          .inspect,
        await cluster.charts(),
      ),
    );
    world.killAfter('1', 0, ['heartbeatReply']);
    await world.runUntil(() => !cluster.isUp(1), 10_000);
    expect((await cluster.actors({ address: '1/watchdog' }))[1]![0]!.value).to.equal('waiting');
    expect(await cluster.actors()).to.have.keys('0', '2');
    await world.run(world.clock.now() + 500);
    await world.runWhile(cluster.crash(1), 100);
    const snapshots = () =>
      events.flatMap((event) => (event.type === '@xstate.snapshot' ? [Object(event.snapshot)] : []));
    await until(() => snapshots().at(-1)?.status === 'stopped');
    expect(
      snapshots()
        .slice(-5)
        .map(({ value }) => value),
    ).to.deep.equal(['running', 'waiting', 'starting', 'running', 'running']);
    expect(JSON.parse(Object(events[0]).definition).id).to.equal('watchdog');
  });

  it("leaves its name to a user's role", () => {
    const [reports, machine] = [new WatchdogReports(), createMachine({})];
    reports.noteStep('0', { type: 'xstate.init' }, createActor(machine).getSnapshot());
    expect(reports.addTo({ watchdog: chartOf(machine) })).to.have.keys('watchdog', 'synod.watchdog');
  });
});
