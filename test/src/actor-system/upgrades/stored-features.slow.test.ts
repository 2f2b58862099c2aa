import { expect } from 'chai';
import { SimulatedHost } from '../../../../actors/hosts/simulated/simulated-host.ts';
import { RAISED_FORMATS } from '../../../../actors/storage/folder/cluster-file.ts';
import type { JournalView } from '../../../../actors/storage/journal.ts';
import { MemoryJournal } from '../../../../actors/storage/memory-journal.ts';
import { ACTORS, replicatedSystem } from '../../../../machines/actor-system/backends/replicated.ts';
import { neededLevelWrite, readNeededLevel } from '../../../../machines/actor-system/data/needed-level.ts';
import {
  FEATURE_LEVEL,
  FEATURES,
  OPEN_LEVEL,
  STORED_FEATURES,
  STORED_LEVEL,
  type StoredFeature,
} from '../../../../machines/actor-system/messages/features.ts';
import { readMachineRecords } from '../../../../machines/actor-system/shard/storage/machine-records.ts';
import { FORMAT, formatOf } from '../../../../machines/replication/primary/journal-operations.ts';
import type { ProgramRunOptions } from '../../../../machines/replication/primary/program-run.ts';
import { programRoleOf } from '../../../../machines/replication/primary/replicated-program.ts';
import { openReplicated } from '../../../../src/actor-system/backends/replicated/replicated-backend.ts';
import { Cluster } from '../../../../src/cluster/cluster.ts';
import { PROTOCOLS, type ProtocolName } from '../../../../src/cluster/protocols.ts';
import {
  type Instrument,
  instrumentedProgram,
} from '../../../../src/tools/simulation/watch/instrumented-program.ts';
import { driverOf } from '../../../drive.ts';
import { moduleBeside } from '../../../files.ts';
import * as machines from './stored-features-machines.ts';

const ROLE = programRoleOf(ACTORS);
const NODES = ['0', '1', '2'];
const MODULE = moduleBeside('./stored-features-machines', import.meta.url).href;
const { adding, patching, edits, effects } = machines;

/** Opens a cluster in virtual time, whose last node announces the previous release until it is upgraded. */
async function open(protocol: ProtocolName) {
  let lastLevel = OPEN_LEVEL;
  let leader: { readonly journal: JournalView; readonly state: ProgramRunOptions['state'] };
  const instrument: Instrument = (opened) => {
    const options: ProgramRunOptions = Reflect.get(opened.inputs, ROLE);
    const program: ProgramRunOptions['program'] = (context, isUpgraded) => {
      leader = { journal: context.journal, state: options.state };
      return options.program(context, isUpgraded);
    };
    const journalVersion = opened.node === '2' ? lastLevel : FEATURE_LEVEL;
    Reflect.set(opened.inputs, ROLE, { ...options, program, journalVersion });
  };
  const applications = [replicatedSystem({ machines: MODULE, idleMs: 500 })];
  const reference = PROTOCOLS[protocol].program({ nodes: NODES, applications });
  const program = instrumentedProgram(reference, [instrument], { isComplete: true });
  const host = new SimulatedHost({ nodes: NODES, seed: 1, program: program.reference });
  const run = driverOf(host);
  const cluster = new Cluster(protocol, host, {});
  await run(cluster.start());
  const options = { machines: { adding, patching }, clientId: 'client' };
  const system = await run(openReplicated<typeof options.machines>(cluster, options));
  const wait = () => host.run(host.clock.now() + 3000);
  return {
    system,
    run,
    wait,
    /** Returns the level in the shard's journal, and the format that the replicas must have. */
    levels: () => [readNeededLevel(leader.journal), formatOf(leader.state().get(FORMAT))],
    async restart(node: number, level = lastLevel): Promise<void> {
      await run(cluster.crash(node));
      lastLevel = level;
      await run(cluster.restart(node));
      await wait();
    },
    async [Symbol.asyncDispose]() {
      await run(cluster[Symbol.asyncDispose]());
      program[Symbol.dispose]();
    },
  };
}

describe('data that the previous release would misread', () => {
  const UNMARKED = [OPEN_LEVEL, 0];
  const MARKED = [FEATURES.patched, FEATURES.patched];

  beforeEach(() => {
    effects.length = 0;
    edits.hasAudit = false;
  });

  for (const protocol of ['raft', 'paxos'] as const)
    it(`keeps a call of patched waiting on ${protocol} until the last member is upgraded, and rejects no caller`, async () => {
      await using world = await open(protocol);
      const { system, run } = world;
      const actor = await run(system.start('patching', { id: 'a' }));
      const output = actor.output({ timeoutMs: 60_000 });
      await run(actor.send({ type: 'begin' }));
      // It is evicted meanwhile.
      await world.wait();
      await run(actor.send({ type: 'other' }));
      const asked = actor.ask({ type: 'end' }, { timeoutMs: 60_000 });
      await world.wait();
      expect((await run(actor.getSnapshot())).context.patches).to.equal(undefined);
      expect([effects, world.levels()]).to.deep.equal([[], UNMARKED]);
      await world.restart(2, FEATURE_LEVEL);
      await run(Promise.all([output, asked]));
      expect([effects, world.levels()]).to.deep.equal([['audit'], MARKED]);
      expect((await run(system.count({ isStranded: true }))).total).to.equal(0);
    });

  it('keeps an added step waiting, also under a new leader, and continues it without an event', async () => {
    await using world = await open('raft');
    await world.run(world.system.start('adding', { id: 'a' }));
    await world.wait();
    edits.hasAudit = true;
    await world.run(world.system.get('adding', 'a').getSnapshot());
    await world.restart(0);
    expect([effects, world.levels()]).to.deep.equal([[], UNMARKED]);
    await world.restart(2, FEATURE_LEVEL);
    expect([effects, world.levels()]).to.deep.equal([['audit'], MARKED]);
  });

  it('does not include an added step that a run reaches in its turn', async () => {
    await using world = await open('raft');
    edits.hasAudit = true;
    await world.run(world.system.start('adding', { id: 'a' }));
    await world.wait();
    expect([effects, world.levels()]).to.deep.equal([['audit'], UNMARKED]);
  });

  it('keeps further events in the mailbox of a function that has 1,000 unreceived ones', async () => {
    await using world = await open('raft');
    const actor = await world.run(world.system.start('adding', { id: 'a' }));
    const count = async () => (await world.run(actor.getSnapshot())).context.events.length;
    await world.run(Promise.all(Array.from({ length: 1002 }, () => actor.send({ type: 'other' }))));
    expect([await count(), world.levels()]).to.deep.equal([1000, UNMARKED]);
    await world.restart(2, FEATURE_LEVEL);
    expect([await count(), world.levels()]).to.deep.equal([1002, MARKED]);
  });

  it('has a level that a data folder accepts as its format', () => {
    for (const feature of Object.keys(STORED_FEATURES) as StoredFeature[])
      expect(RAISED_FORMATS).to.contain(FEATURES[feature]);
  });

  it('is rejected by this release if a later one has stored it', () => {
    const journal = new MemoryJournal();
    journal.disk.write(neededLevelWrite(STORED_LEVEL + 1));
    expect(() => readMachineRecords(journal)).to.throw('Upgrade Synod');
  });
});
