import { expect } from 'chai';
import { SimulatedHost } from '../../../../actors/hosts/simulated/simulated-host.ts';
import type { JournalView } from '../../../../actors/storage/journal.ts';
import { ACTORS, replicatedSystem } from '../../../../machines/actor-system/backends/replicated.ts';
import { TABLES } from '../../../../machines/actor-system/data/records.ts';
import { FEATURES } from '../../../../machines/actor-system/messages/features.ts';
import type { ProgramRunOptions } from '../../../../machines/replication/primary/program-run.ts';
import { programRoleOf } from '../../../../machines/replication/primary/replicated-program.ts';
import { openReplicated } from '../../../../src/actor-system/backends/replicated/replicated-backend.ts';
import { Cluster } from '../../../../src/cluster/cluster.ts';
import { PROTOCOL_NAMES, PROTOCOLS, type ProtocolName } from '../../../../src/cluster/protocols.ts';
import {
  type Instrument,
  instrumentedProgram,
  replaceAction,
} from '../../../../src/tools/simulation/watch/instrumented-program.ts';
import { driverOf } from '../../../drive.ts';
import { codeOf } from '../../../errors.ts';
import { moduleBeside } from '../../../files.ts';
import * as machines from './large-actor-machines.ts';

const ROLE = programRoleOf(ACTORS);
const NODES = ['0', '1', '2'];
/** The number of messages that makes a conversation large enough for patches. */
const LARGE_COUNT = 50;
const MODULE = moduleBeside('./large-actor-machines', import.meta.url).href;

/**
 * Opens a system in virtual time. When they start, the nodes in `earlier` act like a release with data format 7, and those
 * in `levels` announce an earlier level of features.
 */
async function open(protocol: ProtocolName, earlier: Set<string>, levels = new Map<string, number>()) {
  let leader: { readonly isUpgraded: () => boolean; readonly journal: JournalView };
  const instrument: Instrument = (opened) => {
    const isEarlier = earlier.has(opened.node);
    const options: ProgramRunOptions = Reflect.get(opened.inputs, ROLE);
    const program: ProgramRunOptions['program'] = (context, actual) => {
      const isUpgraded = isEarlier ? () => false : actual;
      leader = { isUpgraded: () => isUpgraded(FEATURES.format8) === true, journal: context.journal };
      return options.program(context, isUpgraded);
    };
    const journalVersion = levels.get(opened.node) ?? options.journalVersion;
    Reflect.set(opened.inputs, ROLE, { ...options, program, journalVersion });
    if (isEarlier)
      for (const action of ['askVersions', 'reportVersion']) replaceAction(opened, ROLE, action, () => []);
  };
  const applications = [replicatedSystem({ machines: MODULE })];
  const program = instrumentedProgram(
    PROTOCOLS[protocol].program({ nodes: NODES, applications }),
    [instrument],
    {
      isComplete: true,
    },
  );
  const host = new SimulatedHost({ nodes: NODES, seed: 1, program: program.reference });
  const run = driverOf(host);
  const cluster = new Cluster(protocol, host, {});
  await run(cluster.start());
  const system = await run(
    openReplicated<typeof machines>(cluster, {
      machines: { conversation: machines.conversation },
      clientId: 'client',
    }),
  );
  const actor = await run(system.start('conversation', { id: 'a' }));
  let count = 0;
  while (count < LARGE_COUNT) void actor.send({ type: 'say', number: count++ });
  return {
    host,
    cluster,
    run,
    /** Calls the actor after a second, and returns whether the leader considers the upgrade complete. */
    async isUpgraded(): Promise<boolean> {
      await host.run(host.clock.now() + 1000);
      const { context } = await run(actor.ask({ type: 'say', number: count++ }));
      expect(context).to.deep.equal(machines.conversationOf(count));
      const hasNewRecords = [...leader.journal.range([TABLES.snapshot])].length > 0;
      expect(hasNewRecords).to.equal(leader.isUpgraded());
      const filter = { machine: 'conversation', attributes: { author: 'author 3' } } as const;
      const counted = system.count(filter, { timeoutMs: 500 }).then(
        ({ total }) => total,
        ({ code }) => code,
      );
      expect(await run(counted)).to.equal(hasNewRecords ? 1 : 'SYNOD_INDEX_NOT_READY');
      expect([...leader.journal.range([TABLES.term])]).to.have.length(hasNewRecords ? 7 : 0);
      return leader.isUpgraded();
    },
    /** Returns the code with which a request with an idempotency key is rejected. The machine handles no such event. */
    keyedRequest: () => run(codeOf(actor.request({ type: 'unknown' } as never, { idempotencyKey: 'key' }))),
    /** Pauses and resumes the actor after a second, and returns the code of the rejection, if any. */
    async pause(): Promise<string | undefined> {
      await host.run(host.clock.now() + 1000);
      return run(
        actor
          .pause()
          .then(() => actor.resume())
          .catch(({ code }) => code),
      );
    },
    erase: () => run(actor.erase().catch(({ code }) => code)),
    async upgrade(node: number): Promise<void> {
      await run(cluster.crash(node));
      earlier.delete(String(node));
      await run(cluster.restart(node));
    },
    async [Symbol.asyncDispose]() {
      await run(cluster[Symbol.asyncDispose]());
      program[Symbol.dispose]();
    },
  };
}

for (const protocol of PROTOCOL_NAMES)
  describe(`the upgrade of actors that ${protocol} replicates`, () => {
    it('is complete in a new cluster, and stays so under a new leader while a member is down', async () => {
      await using world = await open(protocol, new Set());
      expect(await world.isUpgraded()).to.equal(true);
      await world.run(world.cluster.crash((await world.run(world.cluster.status())).leader!));
      expect(await world.isUpgraded()).to.equal(true);
    });

    it('waits for the last member, even while that is down, and lets the cluster become idle', async () => {
      await using world = await open(protocol, new Set(NODES));
      for (const node of [0, 1]) {
        await world.upgrade(node);
        expect(await world.isUpgraded()).to.equal(false);
      }
      await world.run(world.cluster.crash(2));
      expect(await world.isUpgraded()).to.equal(false);
      await world.run(world.cluster.restart(2));
      expect(await world.isUpgraded()).to.equal(false);
      expect(await world.keyedRequest()).to.equal('SYNOD_UNSUPPORTED');
      // Idle time is skipped. Otherwise, the heartbeats alone would be many thousands of messages.
      const { messages } = (await world.host.tally('0'))!;
      await world.host.run(world.host.clock.now() + 600_000);
      expect((await world.host.tally('0'))!.messages - messages).to.be.below(2000);
      // The leader stays, and its requests so far have had no response.
      await world.upgrade(2);
      expect(await world.isUpgraded()).to.equal(true);
      expect(await world.keyedRequest()).to.equal('SYNOD_UNHANDLED_REQUEST');
    });

    it('rejects a pause while a member lacks that feature, also after a rollback and while that member is down', async () => {
      const withoutPause = new Map([['2', FEATURES.format8]]);
      await using world = await open(protocol, new Set(), withoutPause);
      expect([await world.isUpgraded(), await world.pause()]).to.deep.equal([true, 'SYNOD_UNSUPPORTED']);
      withoutPause.clear();
      await world.upgrade(2);
      expect(await world.pause()).to.equal(undefined);
      const { leader } = await world.run(world.cluster.status());
      await world.run(world.cluster.crash(leader!));
      expect(await world.pause()).to.equal(undefined);
      withoutPause.set(String(leader), FEATURES.format8);
      await world.run(world.cluster.restart(leader!));
      expect(await world.pause()).to.equal('SYNOD_UNSUPPORTED');
      await world.run(world.cluster.crash(leader!));
      expect([await world.isUpgraded(), await world.pause()]).to.deep.equal([true, 'SYNOD_UNSUPPORTED']);
    });

    it('rejects an erasure, and keeps the actor, while a member lacks that feature', async () => {
      const levels = new Map([['2', FEATURES.pause]]);
      await using world = await open(protocol, new Set(), levels);
      expect([await world.pause(), await world.erase()]).to.deep.equal([undefined, 'SYNOD_UNSUPPORTED']);
      levels.clear();
      await world.upgrade(2);
      expect([await world.isUpgraded(), await world.erase()]).to.deep.equal([true, undefined]);
      expect(await world.pause()).to.equal('SYNOD_NO_SUCH_ACTOR');
    });

    if (protocol === 'raft')
      it('waits for a member that was added, and is complete once that has been removed', async () => {
        await using world = await open(protocol, new Set(['2', '3']));
        await world.run(world.cluster.replaceNode(2));
        expect(await world.isUpgraded()).to.equal(false);
        await world.run(world.cluster.removeNode(3));
        expect(await world.isUpgraded()).to.equal(true);
      });
  });
