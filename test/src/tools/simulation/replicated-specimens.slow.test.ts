import { expect } from 'chai';
import { createActor } from 'xstate';
import { pause } from '../../../../actors/core/world.ts';
import { SimulatedHost } from '../../../../actors/hosts/simulated/index.ts';
import { derivedRandom } from '../../../../actors/hosts/simulated/seed.ts';
import { Cluster } from '../../../../src/cluster/cluster.ts';
import { PROTOCOLS } from '../../../../src/cluster/protocols.ts';
import { connectActors } from '../../../../src/durable/backends/replicated/connect-actors.ts';
import { driverOf } from '../../../drive.ts';
import { moduleBeside } from '../../../files.ts';
import { seeds } from '../../../seeds.ts';
import { one, type Specimen, setSleepClock, stateOf, WAITS_MS } from '../../durable/nodes/side-by-side.ts';
import { SPECIMENS } from '../../durable/nodes/specimens/index.ts';

const NODES = ['0', '1', '2'];
const STEPS = 12;
const LIMIT_MS = 60_000;
/**
 * Long enough for all effects of an event to happen, and chosen so that no timer fires at the same instant.
 */
const SETTLED_MS = 0.01;

/**
 * Sends the same events to a machine under `createActor` and to a replicated actor, and expects equal states
 * after each step. Transfers leadership at random between steps.
 */
async function expectSame(
  name: string,
  { machine, events, input, takesTime, waitsMs = WAITS_MS }: Specimen,
  seed: number,
) {
  const module = moduleBeside('./support/specimen', import.meta.url).href;
  const applications = [{ name: 'specimen', module, options: name }];
  const host = new SimulatedHost({
    seed,
    nodes: NODES,
    program: PROTOCOLS.raft.program({ nodes: NODES, applications }),
    network: { latencyMsMin: 0, latencyMsMax: 0 },
    disk: { flushMsMin: 0, flushMsMax: 0 },
  });
  setSleepClock(host.clock);
  const drive = driverOf(host, LIMIT_MS);
  const cluster = new Cluster('raft', host);
  await drive(cluster.start());
  const actors = connectActors<{ specimen: typeof machine }>(await drive(cluster.client()), {
    application: 'specimen',
    machines: { specimen: machine },
    clientId: 'test',
    onActorFailed: () => {},
  });
  const random = derivedRandom(seed, 'test');
  const plain = createActor(machine, {
    input,
    id: 'actor',
    logger: () => {},
    clock: {
      setTimeout: (run: () => void, ms: number) => host.clock.after(ms, run),
      clearTimeout: (cancel: () => void) => cancel(),
    },
  } as never);
  plain.subscribe({ error: () => {} });
  const starting = actors.start('specimen', { id: 'actor', input } as never);
  plain.start();
  const replicated = await drive(starting);
  const steps: string[] = [];
  for (let step = 0; step < STEPS; step++) {
    await drive(pause(host.clock, SETTLED_MS));
    const found = await drive(replicated.getSnapshot().catch((error: Error) => ({ status: 'error', error })));
    // A failed actor reports its last good snapshot, including the children that it had then.
    const [actual, expected] = ([{ snapshot: found }, plain].map(stateOf) as { status: string }[]).map(
      (state) => (state.status === 'error' ? { ...state, children: [] } : state),
    );
    expect(actual, `${name}, seed ${seed}: ${steps.join(', ')}`).to.deep.equal(expected);
    if (expected!.status !== 'active') break;
    // A leadership transfer takes time, which would shift pending delays.
    const hasTimers = Object.keys(plain.system.getSnapshot()._scheduledEvents).length > 0;
    if (!takesTime && !hasTimers && random.next() < 0.5) {
      await drive(cluster.transferLeadership());
      steps.push('leadership transfer');
    }
    if (random.next() < 0.4) {
      const ms = one(waitsMs, random);
      steps.push(`${ms} ms`);
      await drive(pause(host.clock, ms));
    } else {
      const event = one(events, random);
      steps.push(JSON.stringify(event));
      plain.send(event);
      await drive(replicated.send(event as never).catch(() => {}));
    }
  }
  await drive(cluster[Symbol.asyncDispose]());
}

describe('a replicated actor behaves as under createActor:', () => {
  // Skip specimens with their own delays: simulating months of heartbeats takes too long.
  const specimens = Object.entries(SPECIMENS).filter(([, { waitsMs }]) => waitsMs === undefined);
  for (const [name, specimen] of specimens)
    it(name, async () => {
      for (const seed of seeds(1, 10)) await expectSame(name, specimen, seed);
    });
});
