import { expect } from 'chai';
import { assign, createMachine, fromPromise, setup } from 'xstate';
import { SimulatedHost } from '../../../actors/hosts/simulated/simulated-host.ts';
import { Cluster } from '../../../src/cluster/cluster.ts';
import { PROTOCOL_NAMES, PROTOCOLS, type ProtocolName } from '../../../src/cluster/protocols.ts';
import { openReplicated } from '../../../src/durable/backends/replicated/replicated-backend.ts';
import { settingsInProcess } from '../../../src/durable/backends/replicated/start-replicated.ts';
import { Executor, type ExecutorSettings } from '../../../src/durable/executor/executor.ts';
import { userCodeOf } from '../../../src/durable/executor/module/machines-module.ts';
import { replicatedSystem } from '../../../src/durable/programs/replicated.ts';
import { driverOf } from '../../drive.ts';

const LATENCY_MS = 4;
const FLUSH_MS = 3;
const CALLS = 10;

const step = (target: string) => ({ invoke: { src: 'step' as const, onDone: target } });
const machines = {
  counter: createMachine({
    context: { count: 0 },
    on: { add: { actions: assign({ count: ({ context }) => context.count + 1 }) } },
  }),
  workflow: setup({ actors: { step: fromPromise(async () => 1) } }).createMachine({
    initial: 'one',
    states: { one: step('two'), two: step('three'), three: step('done'), done: { type: 'final' } },
  }),
};

/** Opens a system on three nodes whose messages and flushes take a fixed virtual time. */
async function open(protocol: ProtocolName) {
  const nodes = ['0', '1', '2'];
  const applications = [replicatedSystem({ machines: '' })];
  const settings = settingsInProcess({ protocol, nodes: nodes.length });
  const host = new SimulatedHost({
    nodes,
    seed: 1,
    network: { latencyMsMin: LATENCY_MS, latencyMsMax: LATENCY_MS },
    disk: { flushMsMin: FLUSH_MS, flushMsMax: FLUSH_MS },
    program: PROTOCOLS[protocol].program({ nodes, applications, settings }),
    loadWorker: async ({ options }, context) =>
      new Executor(context, userCodeOf(machines), options as ExecutorSettings),
  });
  const run = driverOf(host);
  const cluster = new Cluster(protocol, host, {});
  await run(cluster.start());
  const system = await run(openReplicated<typeof machines>(cluster, { machines, clientId: 'client' }));
  const applied = async () => {
    await run(cluster.settled());
    return (await run(cluster.report(0)))!.replica.applied;
  };
  return {
    system,
    run,
    /** Returns the log entries and the virtual time per call. The first call is not counted. */
    async measure(call: () => Promise<unknown>) {
      await run(call());
      const [first, startMs] = [await applied(), host.clock.now()];
      for (let calls = 0; calls < CALLS; calls++) await run(call());
      const ms = (host.clock.now() - startMs) / CALLS;
      return { ms, entries: ((await applied()) - first) / CALLS };
    },
    [Symbol.asyncDispose]: () => run(cluster[Symbol.asyncDispose]()),
  };
}

for (const protocol of PROTOCOL_NAMES)
  describe(`the cost of a call to an actor that ${protocol} replicates`, () => {
    it('is one log entry and one round of the log for an ask', async () => {
      await using opened = await open(protocol);
      const counter = await opened.run(opened.system.start('counter', { id: 'one' }));
      const { entries, ms } = await opened.measure(() => counter.ask({ type: 'add' }));
      expect(entries).to.equal(1);
      // To the leader, to a follower, its flush, and back. Another message or flush would exceed the margin.
      expect(ms - (4 * LATENCY_MS + FLUSH_MS)).to.be.within(-0.001, FLUSH_MS / 2);
    });

    it('is four log entries for a workflow of three steps', async () => {
      await using opened = await open(protocol);
      let next = 0;
      const start = () => opened.system.start('workflow', { id: `w${next++}` });
      const { entries } = await opened.measure(async () => (await start()).output());
      expect(entries).to.equal(4);
    });
  });
