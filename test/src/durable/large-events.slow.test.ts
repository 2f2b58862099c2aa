import { expect } from 'chai';
import { assign, createMachine, fromCallback } from 'xstate';
import { pause } from '../../../actors/core/world.ts';
import { SimulatedHost } from '../../../actors/hosts/simulated/simulated-host.ts';
import { OPERATION_BYTES_MAX } from '../../../machines/shared/limits.ts';
import { Cluster } from '../../../src/cluster/cluster.ts';
import { settingsBetweenHosts } from '../../../src/cluster/network/multi-host-settings.ts';
import { PROTOCOL_NAMES, PROTOCOLS, type ProtocolName } from '../../../src/cluster/protocols.ts';
import { openReplicated } from '../../../src/durable/backends/replicated/replicated-backend.ts';
import { settingsInProcess } from '../../../src/durable/backends/replicated/start-replicated.ts';
import { Executor, type ExecutorSettings } from '../../../src/durable/executor/executor.ts';
import { userCodeOf } from '../../../src/durable/executor/module/machines-module.ts';
import { replicatedSystem } from '../../../src/durable/programs/replicated.ts';
import { driverOf } from '../../drive.ts';

const NODES = ['0', '1', '2'];
const [LEADER, ...FOLLOWERS] = NODES as [string, ...string[]];
const DATA = new Uint8Array(OPERATION_BYTES_MAX - 1000);
/** Longer than every default timeout. */
const STEP_MS = 1400;

const DEFAULTS = {
  'in one process': (protocol: ProtocolName) => settingsInProcess({ protocol, nodes: NODES.length }),
  'between processes': (protocol: ProtocolName) => settingsBetweenHosts(protocol, {}),
};

/** Opens a system with one actor, which counts how often it is started. Each election restarts it. */
async function open(protocol: ProtocolName, settings: object) {
  const counts = { starts: 0, largeFrames: 0 };
  const machines = {
    upload: createMachine({
      context: { bytes: 0 },
      invoke: { src: fromCallback(() => void counts.starts++) },
      on: { put: { actions: assign({ bytes: ({ event }) => event.data.length }) } },
    }),
  };
  const applications = [replicatedSystem({ machines: '' })];
  const host = new SimulatedHost({
    nodes: NODES,
    seed: 1,
    program: PROTOCOLS[protocol].program({ nodes: NODES, applications, settings }),
    loadWorker: async ({ options }, context) =>
      new Executor(context, userCodeOf(machines), options as ExecutorSettings),
  });
  const run = driverOf(host);
  const cluster = new Cluster(protocol, host, {});
  await run(cluster.start());
  const system = await run(openReplicated<typeof machines>(cluster, { machines, clientId: 'client' }));
  const upload = await run(system.start('upload', { id: 'one' }));
  return {
    host,
    counts,
    pass: (ms: number) => run(pause(host.clock, ms)),
    put: async (data: Uint8Array) => (await run(upload.ask({ type: 'put', data }))).context.bytes,
    /** Makes each large frame between nodes, and the frames behind it, arrive after {@link STEP_MS}. */
    slowLinks: () =>
      host.trace((record) => {
        if (record.event !== 'send' || !NODES.includes(record.from) || !NODES.includes(record.to)) return;
        const isLarge = record.bytes > DATA.length;
        if (isLarge) counts.largeFrames += 1;
        void host.changeLink(record.from, record.to, { delayMs: isLarge ? STEP_MS : 0 });
      }),
    [Symbol.asyncDispose]: () => run(cluster[Symbol.asyncDispose]()),
  };
}

for (const protocol of PROTOCOL_NAMES)
  describe(`an actor system that ${protocol} replicates`, () => {
    for (const [where, defaults] of Object.entries(DEFAULTS))
      it(`keeps its leader and sends the largest event once over slow links, with the defaults ${where}`, async () => {
        await using opened = await open(protocol, defaults(protocol));
        opened.slowLinks();
        expect(await opened.put(DATA)).to.equal(DATA.length);
        await opened.pass(3000);
        expect(opened.counts).to.deep.equal({ starts: 1, largeFrames: FOLLOWERS.length });
      });

    it('keeps its leader while the followers stall for less than the election timeout', async () => {
      await using opened = await open(protocol, DEFAULTS['in one process'](protocol));
      for (const follower of FOLLOWERS) opened.host.pause(follower, 400);
      await opened.pass(2000);
      await opened.put(Uint8Array.of(1));
      expect(opened.counts.starts).to.equal(1);
    });

    it('replaces a leader that hangs after the largest event', async () => {
      await using opened = await open(protocol, DEFAULTS['in one process'](protocol));
      await opened.put(DATA);
      opened.host.pause(LEADER, 4000);
      await opened.pass(2500);
      expect(opened.counts.starts).to.equal(2);
    });
  });
