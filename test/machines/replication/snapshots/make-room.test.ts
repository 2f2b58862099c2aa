import { expect } from 'chai';
import { keyBytes } from '../../../../actors/encoding/key-bytes.ts';
import type { JournalWrite } from '../../../../actors/storage/journal.ts';
import type { MemoryJournal } from '../../../../actors/storage/memory-journal.ts';
import { ReplicatedState } from '../../../../machines/replication/replicated-state.ts';
import { makeRoom } from '../../../../machines/replication/snapshots/make-room.ts';
import { generationsIn } from '../../../../machines/replication/snapshots/snapshot-install.ts';
import { storeWith } from '../../raft/replica-driver.ts';
import { counter } from '../counter.ts';

const OLD_INDEX = 3;
const NEW_INDEX = 5;

/** Returns the transactions that install a snapshot, of which the last one is the switch. */
function installation(): JournalWrite[][] {
  using source = new ReplicatedState(storeWith(NEW_INDEX), [counter]).openSnapshot();
  const state = new ReplicatedState(oldStore(0), [counter]);
  const transactions = [state.beginInstall(NEW_INDEX)];
  while (state.installCursor !== undefined)
    transactions.push(state.install(source.read(state.installCursor, 1)));
  return [...transactions, state.finishInstall()];
}

function oldStore(roomBytes: number): MemoryJournal {
  return Object.assign(storeWith(OLD_INDEX), { roomBytes: () => roomBytes });
}

/** Starts a replica that has crashed after the given transactions. */
async function restartAfter(transactions: readonly JournalWrite[][], roomBytes: number) {
  const store = oldStore(roomBytes);
  for (const writes of transactions) store.commit(writes, () => {});
  await makeRoom(store, { catchUpBytesMax: 1024 });
  const state = new ReplicatedState(store, [counter]);
  return { applied: state.applied, data: state.query('counter', ''), generations: generationsIn(store).size };
}

describe('makeRoom', () => {
  it('keeps the state of a full store that was offered no snapshot', async () => {
    expect(await restartAfter([], 0)).to.deep.equal({ applied: OLD_INDEX, data: [['x', 2]], generations: 1 });
  });

  it('keeps the old state after a crash at any piece, if the store has room', async () => {
    for (let count = 1; count < installation().length; count++) {
      const restarted = await restartAfter(installation().slice(0, count), 2 ** 30);
      expect(restarted).to.deep.include({ applied: OLD_INDEX, data: [['x', 2]] });
    }
  });

  it('empties a full store after a crash at any piece, or before the first', async () => {
    for (let count = 1; count < installation().length; count++) {
      const restarted = await restartAfter(installation().slice(0, count), 0);
      expect(restarted).to.deep.equal({ applied: 0, data: [], generations: 0 });
    }
  });

  it('deletes only the old state of a full store after the switch', async () => {
    const restarted = await restartAfter(installation(), 0);
    expect(restarted).to.deep.equal({ applied: NEW_INDEX, data: [['x', 4]], generations: 1 });
  });
});

describe('the installation of a snapshot', () => {
  it('writes its records in key order, in which they take the least space', () => {
    const keys = installation()
      .flat()
      .flatMap((write) => ('key' in write ? [keyBytes(write.key)] : []));
    expect(keys).to.have.length(4).and.deep.equal(keys.toSorted(Buffer.compare));
  });
});
