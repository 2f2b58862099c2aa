import { expect } from 'chai';
import { SimulatedHost } from '../../../../actors/hosts/simulated/simulated-host.ts';
import { RAISED_FORMATS } from '../../../../actors/storage/folder/cluster-file.ts';
import { MemoryJournal } from '../../../../actors/storage/memory-journal.ts';
import { ACTORS, replicatedSystem } from '../../../../machines/actor-system/backends/replicated.ts';
import { neededLevelWrite } from '../../../../machines/actor-system/data/needed-level.ts';
import {
  FEATURE_LEVEL,
  OLDEST_PEER,
  STORED_LEVEL,
} from '../../../../machines/actor-system/messages/features.ts';
import { raiseLevel } from '../../../../machines/actor-system/shard/recovery.ts';
import { FORMAT, formatOf } from '../../../../machines/replication/primary/journal-operations.ts';
import type { ProgramRunOptions } from '../../../../machines/replication/primary/program-run.ts';
import { programRoleOf } from '../../../../machines/replication/primary/replicated-program.ts';
import { openReplicated } from '../../../../src/actor-system/backends/replicated/replicated-backend.ts';
import { Cluster } from '../../../../src/cluster/cluster.ts';
import { PROTOCOL_NAMES, PROTOCOLS, type ProtocolName } from '../../../../src/cluster/protocols.ts';
import {
  type Instrument,
  instrumentedProgram,
} from '../../../../src/tools/simulation/watch/instrumented-program.ts';
import { driverOf } from '../../../drive.ts';
import { rejectionOf } from '../../../errors.ts';
import { moduleBeside } from '../../../files.ts';
import * as machines from './large-actor-machines.ts';

const ROLE = programRoleOf(ACTORS);
const NODES = ['0', '1', '2'];
const MODULE = moduleBeside('./large-actor-machines', import.meta.url).href;

const OLD = OLDEST_PEER.level - 1;
const NEXT = FEATURE_LEVEL + 1;
/** The lease of a worker, and the time for a few requests. */
const LEASE_MS = 2000 + 500;

/** Opens a system in virtual time. When they start, the nodes in `levels` announce another feature level. */
async function open(protocol: ProtocolName, levels: Record<string, number>, seed = 1) {
  let isUpgraded: ((level: number) => boolean | undefined) | undefined;
  const states = new Map<string, ProgramRunOptions['state']>();
  const instrument: Instrument = (opened) => {
    const options: ProgramRunOptions = Reflect.get(opened.inputs, ROLE);
    const program: ProgramRunOptions['program'] = (context, actual) => {
      isUpgraded = actual;
      return options.program(context, actual);
    };
    states.set(opened.node, options.state);
    Reflect.set(opened.inputs, ROLE, {
      ...options,
      program,
      journalVersion: levels[opened.node] ?? FEATURE_LEVEL,
    });
  };
  const applications = [replicatedSystem({ machines: MODULE })];
  const reference = PROTOCOLS[protocol].program({ nodes: NODES, applications });
  const program = instrumentedProgram(reference, [instrument], { isComplete: true });
  const host = new SimulatedHost({ nodes: NODES, seed, program: program.reference });
  const run = driverOf(host);
  const warnings: Record<'leader' | 'client', string[]> = { leader: [], client: [] };
  const cluster = new Cluster(protocol, host, {
    onWarning: ({ message }) => void warnings.leader.push(message),
  });
  await run(cluster.start());
  const system = await run(
    openReplicated<typeof machines>(cluster, {
      machines: { conversation: machines.conversation },
      clientId: 'client',
      onWarning: ({ message }) => void warnings.client.push(message),
    }),
  );
  const wait = (ms: number) => host.run(host.clock.now() + ms);
  return {
    host,
    cluster,
    run,
    wait,
    warnings,
    hasRun: () => isUpgraded !== undefined,
    formats: () => host.running.map((node) => formatOf(states.get(node)!().get(FORMAT))),
    leader: async () => (await run(cluster.status())).leader!,
    start: (id: string, timeoutMs: number) => run(system.start('conversation', { id, timeoutMs })),
    async supports(level: number): Promise<boolean | undefined> {
      await wait(1000);
      return isUpgraded!(level);
    },
    async restart(node: number, level: number): Promise<void> {
      await run(cluster.crash(node));
      levels[node] = level;
      await run(cluster.restart(node));
    },
    async [Symbol.asyncDispose]() {
      await run(cluster[Symbol.asyncDispose]());
      program[Symbol.dispose]();
    },
  };
}

for (const protocol of PROTOCOL_NAMES) {
  describe(`a member of a ${protocol} cluster whose release is too old`, () => {
    for (const seed of [1, 2, 3])
      it(`keeps each leader from running actors, until a lease after it is killed: seed ${seed}`, async () => {
        await using world = await open(protocol, { 2: OLD }, seed);
        for (const node of [0, 1]) {
          const error = await rejectionOf(world.start('a', 10_000));
          expect(error).to.nested.include({ code: 'SYNOD_TIMEOUT', 'cause.code': 'SYNOD_OLD_RELEASE' });
          expect(error.message).to.include('Stop node 2');
          await world.restart(node, FEATURE_LEVEL);
        }
        expect([world.hasRun(), world.formats()]).to.deep.equal([false, [0, 0, 0]]);
        expect(world.warnings.client).to.have.length(1);
        expect(world.warnings.leader).to.have.length.within(1, 3).and.to.include(world.warnings.client[0]);
        await world.run(world.cluster.crash(2));
        await world.start('a', LEASE_MS);
        expect(world.formats()).to.deep.equal([15, 15]);
      });

    it('lets the actors start without a wait once it is upgraded', async () => {
      await using world = await open(protocol, { 2: OLD });
      await world.wait(5000);
      await world.restart(2, FEATURE_LEVEL);
      await world.start('a', 1000);
      expect(world.hasRun()).to.equal(true);
    });

    if (protocol === 'paxos')
      it('is never elected once it has returned to a raised format', async () => {
        await using world = await open(protocol, {});
        await world.start('a', 1000);
        await world.restart(2, OLD);
        for (let election = 0; election < 10; election++) {
          await world.wait(2000);
          const leader = await world.leader();
          await world.run(world.cluster.crash(leader));
          await world.wait(2000);
          expect([leader, await world.leader()]).to.have.members([0, 1]);
          await world.run(world.cluster.restart(leader));
        }
      });

    it('lets a majority elect a leader, although only the old member has the last entries', async () => {
      await using world = await open(protocol, {});
      await world.start('a', 1000);
      const leader = await world.leader();
      const [old, behind] = [1, 2].map((offset) => (leader + offset) % NODES.length) as [number, number];
      await world.restart(old, OLD);
      await world.wait(2000);
      await world.run(world.cluster.crash(behind));
      // The leader gets no acknowledgement, so the entries stay uncommitted, and no follower can fetch them.
      await world.run(world.cluster.disconnect(old, leader, { oneWay: true }));
      await rejectionOf(world.start('b', 100));
      await world.run(world.cluster.crash(leader));
      await world.run(world.cluster.restart(behind));
      await world.wait(5000);
      expect(await world.leader()).to.be.oneOf([old, behind]);
    });

    it('is named, but stops no actor, if it returns after the format has been raised', async () => {
      await using world = await open(protocol, {});
      await world.start('a', 1000);
      const follower = ((await world.leader()) + 1) % NODES.length;
      await world.restart(follower, OLD);
      await world.wait(5000);
      await world.start('b', 1000);
      for (const warnings of Object.values(world.warnings))
        expect(warnings.map((message) => message.split(' runs')[0])).to.deep.equal([`node ${follower}`]);
    });
  });

  describe(`a new feature level in a ${protocol} cluster`, () => {
    it('is supported only while no member has last announced a lower one, even a member that is down', async () => {
      await using world = await open(protocol, { 0: NEXT, 1: NEXT });
      expect([await world.supports(FEATURE_LEVEL), await world.supports(NEXT)]).to.deep.equal([true, false]);
      // Idle time is skipped. Otherwise, the heartbeats alone would be many thousands of messages.
      const { messages } = (await world.host.tally('0'))!;
      await world.wait(600_000);
      expect((await world.host.tally('0'))!.messages - messages).to.be.below(2000);
      await world.restart(2, NEXT);
      expect(await world.supports(NEXT)).to.equal(true);
      const leader = await world.leader();
      await world.run(world.cluster.crash(leader));
      await world.start('a', 1000);
      expect(await world.supports(NEXT)).to.equal(true);
      await world.run(world.cluster.restart(leader));
      await world.restart(leader, FEATURE_LEVEL);
      expect(await world.supports(NEXT)).to.equal(false);
      await world.run(world.cluster.crash(leader));
      expect(await world.supports(NEXT)).to.not.equal(true);
    });

    if (protocol === 'raft')
      it('waits for a member that was added, and is supported once that has been removed', async () => {
        await using world = await open(protocol, { 0: NEXT, 1: NEXT });
        await world.run(world.cluster.replaceNode(2));
        expect(await world.supports(NEXT)).to.equal(false);
        await world.run(world.cluster.removeNode(3));
        expect(await world.supports(NEXT)).to.equal(true);
      });
  });
}

describe('the format that actor systems write', () => {
  it('is the last that a data folder accepts, and one that the previous release reads', () => {
    expect([RAISED_FORMATS.at(-1), OLDEST_PEER.format]).to.deep.equal([STORED_LEVEL, STORED_LEVEL]);
  });

  it('does not replace that of a later release', () => {
    const journal = new MemoryJournal();
    journal.disk.write(neededLevelWrite(STORED_LEVEL + 1));
    expect(() => raiseLevel(journal, () => expect.fail())).to.throw('Upgrade Synod');
  });
});
