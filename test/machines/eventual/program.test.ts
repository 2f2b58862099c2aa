import { expect } from 'chai';
import type { Starts } from '../../../actors/core/program.ts';
import { seededRandom } from '../../../actors/core/world.ts';
import { pack } from '../../../actors/encoding/codec.ts';
import { VirtualClock } from '../../../actors/hosts/simulated/virtual-clock.ts';
import type { JournalWrite } from '../../../actors/storage/journal.ts';
import type { Memory } from '../../../actors/storage/memory.ts';
import { MemoryJournal } from '../../../actors/storage/memory-journal.ts';
import { program } from '../../../machines/eventual/program.ts';
import { selfRecord, startRecord } from '../../../machines/eventual/replica/records.ts';
import type { ReplicaInput } from '../../../machines/eventual/replica/replica-context.ts';
import { serverOf } from '../../../machines/eventual/versions/origin.ts';
import { TestServer } from './values.ts';

interface Disks {
  readonly journal: MemoryJournal;
  readonly store: MemoryJournal;
}

/** Loads the program of server 1, commits its start records to the journal, and returns the replica's input. */
async function start(
  { journal, store }: Disks,
  memory: Memory = 'kept',
  nodes = ['1', '2'],
  starts?: Starts,
) {
  const [random, clock] = [seededRandom(1), new VirtualClock()];
  const { start: roles } = await program(
    { node: '1', nodes, memory, starts, journal, store, random, clock },
    {},
  );
  const input = roles[0]!.input as ReplicaInput;
  journal.commit([...input.startRecords, ...input.state.takeRedo()] as JournalWrite[], () => {});
  return input;
}

const LEARNING = { isLearning: true };
const LEARNED = { isLearning: false };

/** Returns a server with a legacy journal, which has no recovery record. */
function legacyServer(): TestServer {
  const here = new TestServer(1);
  here.put('k', 1);
  here.journal.commit([selfRecord(1, false, 0)], () => {});
  return here;
}

describe('starting a server of the eventual store', () => {
  it('resumes learning if the server stopped before it had learned', async () => {
    const disks = { journal: new MemoryJournal(), store: new MemoryJournal() };
    expect(await start(disks, 'new')).to.include(LEARNING);
    expect(await start(disks)).to.include(LEARNING);
  });

  it('skips learning if the server is the only member', async () => {
    const disks = { journal: new MemoryJournal(), store: new MemoryJournal() };
    expect(await start(disks, 'new', ['1'])).to.include(LEARNED);
    expect(await start(disks)).to.include(LEARNED);
  });

  it('skips learning for a legacy journal without a recovery record', async () => {
    expect(await start(legacyServer())).to.include(LEARNED);
  });

  it('takes only the first flag from a legacy recovery record', async () => {
    for (const isLearning of [true, false]) {
      const here = legacyServer();
      here.journal.commit([{ key: ['recovery'], value: pack([isLearning, !isLearning]) }], () => {});
      expect(await start(here)).to.include({ isLearning });
    }
  });

  it('learns again after the journal or the store is lost', async () => {
    const here = legacyServer();
    await start(here);
    expect(await start({ journal: new MemoryJournal(), store: here.store }, 'lost')).to.include(LEARNING);
    here.writeBehind();
    expect(await start({ journal: here.journal, store: new MemoryJournal() })).to.include(LEARNING);
  });

  describe('on a host that identifies starts', () => {
    /** Returns a server that has written once under origin 1, and whose last start had the id `first`. */
    function startedOnce(): TestServer {
      const here = legacyServer();
      here.journal.commit([startRecord('first')], () => {});
      return here;
    }

    it("keeps its origin as long as each start follows the one in the server's journal", async () => {
      const here = startedOnce();
      for (const starts of [
        { previous: 'first', current: 'second' },
        { previous: 'second', current: 'third' },
      ]) {
        const { state, isLearning } = await start(here, 'kept', ['1', '2'], starts);
        expect([state.origin, state.counter, isLearning]).to.deep.equal([1, 1, false]);
      }
    });

    for (const [situation, serverFor, previous] of [
      ['the previous start is not the recorded one', startedOnce, 'another'],
      ['the host knows no previous start', startedOnce, undefined],
      ['the journal records no start', legacyServer, 'first'],
      ['neither the host nor the journal knows a start', legacyServer, undefined],
    ] as const) {
      it(`keeps its data under a new origin if ${situation}`, async () => {
        const here = serverFor();
        const { state, isLearning } = await start(here, 'kept', ['1', '2'], { previous, current: 'second' });
        expect(state.origin).not.to.equal(1);
        expect([serverOf(state.origin), state.counter, isLearning]).to.deep.equal([1, 0, true]);
        const next = await start(here, 'kept', ['1', '2'], { previous: 'second', current: 'third' });
        expect(next.state.origin).to.equal(state.origin);
        expect(next.state.held.ranges).to.deep.equal([[1, 1, 1]]);
        expect(next.state.versions.read('k').value).to.equal(1);
      });
    }
  });
});
