import { expect } from 'chai';
import type { Effect } from '../../../../actors/core/effects.ts';
import { MemoryJournal } from '../../../../actors/storage/memory-journal.ts';
import { acceptedRecord, floorRecords } from '../../../../machines/paxos/acceptor/acceptor-records.ts';
import { ReplicatedState } from '../../../../machines/replication/replicated-state.ts';
import { bytesOf } from '../../../../machines/replication/sessions/batch.ts';
import type { SnapshotChunk, SnapshotCursor } from '../../../../machines/replication/snapshots/snapshot.ts';
import { counter } from '../../replication/counter.ts';
import { receivers, sent, spawned } from '../../role-driver.ts';
import { ballot, settings } from '../values.ts';
import { chunkOf, currentReplica, replicaOn } from './replica-driver.ts';

const { lagMs, retryMs, snapshotIdleMs, progressMs, writeBehindMs } = settings();
const quietMs = writeBehindMs / 40;
const SENDER = 'b/snapshotSender/a';

/** Returns a store in which the first `slots` slots are applied. */
function diskWith(slots: number): MemoryJournal {
  const journal = new MemoryJournal();
  const state = new ReplicatedState(journal, [counter]);
  for (let slot = 1; slot <= slots; slot++) state.apply(slot, [chunkOf(slot)]);
  journal.commit(state.takeDirty()!, () => state.persisted());
  return journal;
}

/**
 * Returns a function that serves, in small pieces, the snapshot of a replica that has applied `slots` slots.
 */
function snapshotOf(slots: number) {
  const source = new ReplicatedState(diskWith(slots), [counter]).openSnapshot();
  return (effects: readonly Effect[]): SnapshotChunk => {
    const [asked] = sent(effects, 'snapshotRequest') as unknown as [
      [string, { cursor: SnapshotCursor | null }],
    ];
    return source.read(asked[1].cursor, 1);
  };
}

/** Returns a replica that is installing a snapshot of slot 5 and has requested the first piece. */
function installing() {
  const driver = replicaOn();
  driver.progress('b', 5);
  const asked = driver.receive({ type: 'snapshotOffer', index: 5 }, SENDER);
  expect(driver.role.is('log.installing.asking')).to.equal(true);
  const pieceFor = snapshotOf(5);
  const deliver = (piece: SnapshotChunk, from = SENDER as never) =>
    driver.receive({ type: 'snapshotPiece', piece }, from);
  return { ...driver, asked, pieceFor, give: deliver };
}

function installAll({ asked, pieceFor, give: deliver, flush, role }: ReturnType<typeof installing>): void {
  for (let effects = asked; ;) {
    effects = deliver(pieceFor(effects));
    if (role.is('log.installing.switching')) return;
    // The replica requests only a limited number of pieces ahead of the flush.
    if (sent(effects, 'snapshotRequest').length === 0) effects = flush();
  }
}

describe('catch-up of a Multi-Paxos replica', () => {
  describe('after startup', () => {
    it('polls the progress of the other replicas and becomes current once a majority is not ahead of it', () => {
      const { role, pass, progress } = replicaOn();
      expect(receivers(role.started, 'askProgress')).to.deep.equal(['b/replica', 'c/replica']);
      expect(receivers(pass(lagMs), 'askProgress')).to.deep.equal(['b/replica', 'c/replica']);
      progress('c', 0);
      expect(role.is('log.current')).to.equal(true);
    });

    it('resumes from the state in its store', () => {
      const { state, progress, role } = replicaOn(diskWith(4));
      expect([state.applied, state.durable]).to.deep.equal([4, 4]);
      progress('b', 4);
      expect(role.is('log.current')).to.equal(true);
    });

    it('keeps catching up while another replica is ahead', () => {
      const { role, progress } = replicaOn();
      progress('b', 7);
      expect(role.is('log.catchingUp')).to.equal(true);
    });
  });

  describe('from decisions', () => {
    it('requests decisions from a replica that is ahead, starting at its first missing slot', () => {
      const { progress, pass } = replicaOn(diskWith(4));
      progress('b', 4);
      progress('c', 9);
      const asked = pass(lagMs);
      expect(sent(asked, 'catchUp')).to.deep.equal([['c/replica', { type: 'catchUp', fromSlot: 5 }]]);
    });

    it('tries another replica if the first one does not reply', () => {
      const { progress, pass } = replicaOn();
      progress('b', 9);
      progress('c', 9);
      expect(receivers(pass(6 * lagMs), 'catchUp')).to.have.members(['b/replica', 'c/replica']);
    });

    it('also tries replicas that are ahead of it but not the furthest', () => {
      const { progress, pass } = replicaOn();
      progress('b', 9);
      progress('c', 8);
      expect(receivers(pass(6 * lagMs), 'catchUp')).to.have.members(['b/replica', 'c/replica']);
    });

    it('applies received decisions and keeps requesting from the same replica until it has caught up', () => {
      const { progress, receive, state, role } = replicaOn();
      progress('b', 3);
      progress('c', 3);
      const batches = [[chunkOf(1)], [chunkOf(2)]];
      const effects = receive({ type: 'decisions', firstSlot: 1, batches }, 'c/replica');
      expect(state.applied).to.equal(2);
      expect(sent(effects, 'catchUp')).to.deep.equal([['c/replica', { type: 'catchUp', fromSlot: 3 }]]);
      receive({ type: 'decisions', firstSlot: 2, batches: [[chunkOf(2)], [chunkOf(3)]] }, 'c/replica');
      expect(state.applied).to.equal(3);
      expect(role.is('log.current')).to.equal(true);
    });

    it('lags when it learns of a gap, and requests the missing decision after `lagMs`', () => {
      const { decide, role, pass, progress } = currentReplica();
      decide(2);
      expect(role.is('log.lagging')).to.equal(true);
      progress('b', 2);
      expect(receivers(pass(lagMs), 'catchUp')).to.deep.equal(['b/replica']);
      decide(1);
      expect(role.is('log.current')).to.equal(true);
      expect(receivers(pass(lagMs * 3), 'catchUp')).to.deep.equal([]);
    });

    it('lags when another replica has applied more slots', () => {
      const { role, progress } = currentReplica();
      progress('c', 1);
      expect(role.is('log.lagging')).to.equal(true);
    });

    it('serves its decisions to a replica that requests them', () => {
      const { decide, catchUp } = currentReplica();
      for (const slot of [1, 2, 3]) decide(slot);
      expect(sent(catchUp('c', 2))).to.deep.equal([
        [
          'c/replica',
          { type: 'decisions', firstSlot: 2, batches: [[chunkOf(2)], [chunkOf(3)]], ballot: ballot(1, 'b') },
        ],
      ]);
      expect(catchUp('c', 4), 'no reply if it has no further decisions').to.deep.equal([]);
    });
  });

  describe('from a snapshot', () => {
    it('offers a snapshot if it no longer has the decisions, with one sender per lagging replica', () => {
      const { catchUp, receive } = replicaOn(diskWith(5));
      const effects = catchUp('c', 3);
      expect(spawned(effects, 'snapshotSender').map(({ key }) => key)).to.deep.equal(['c']);
      const again = catchUp('c', 3);
      expect(spawned(again, 'snapshotSender')).to.deep.equal([]);
      expect(sent(again)).to.deep.equal([['a/snapshotSender/c', { type: 'offerAgain', applied: 2 }]]);
      receive({ type: 'done', output: undefined }, 'a/snapshotSender/c');
      expect(spawned(catchUp('c', 3), 'snapshotSender')).to.have.length(1);
    });

    it('offers no snapshot for slots that are not on disk yet', () => {
      const { decide, catchUp } = currentReplica({ decisionBytesMax: 0 });
      decide(1);
      expect(catchUp('c', 1)).to.deep.equal([]);
    });

    it('installs a snapshot piece by piece and resumes from it', () => {
      const driver = installing();
      const { state, flush, role, progress, decide } = driver;
      installAll(driver);
      expect(state.applied, 'not applied before the last write is on disk').to.equal(0);
      flush();
      expect([state.applied, state.durable]).to.deep.equal([5, 5]);
      expect(state.query('counter', 'x')).to.deep.equal([['x', 4]]);
      progress('b', 5);
      expect(role.is('log.current')).to.equal(true);
      decide(6);
      expect(state.query('counter', 'x')).to.deep.equal([['x', 5]]);
    });

    it('applies the decisions that arrived during the installation afterwards', () => {
      const driver = installing();
      driver.decide(6);
      expect(driver.state.applied).to.equal(0);
      installAll(driver);
      driver.flush();
      expect(driver.state.applied).to.equal(6);
    });

    it('ignores an offer of a snapshot that is not ahead of its state', () => {
      const { receive, progress, role } = replicaOn(diskWith(5));
      progress('b', 9);
      receive({ type: 'snapshotOffer', index: 5 }, SENDER);
      expect(role.is('log.catchingUp')).to.equal(true);
    });

    it('requests a snapshot piece again if it does not arrive', () => {
      const { asked, pass } = installing();
      expect(sent(pass(retryMs))).to.deep.include(sent(asked, 'snapshotRequest')[0]!);
    });

    it('discards a corrupt snapshot piece and requests it again', () => {
      const { asked, pieceFor, give: deliver, behind } = installing();
      const again = deliver({ ...pieceFor(asked), checksum: 1 });
      expect(behind[0]!.writes).to.deep.equal([]);
      expect(sent(again, 'snapshotRequest')).to.deep.equal(sent(asked, 'snapshotRequest'));
    });

    it('ignores duplicate pieces and pieces from another snapshot or sender', () => {
      const { asked, pieceFor, give: deliver, flush, behind } = installing();
      const piece = pieceFor(asked);
      deliver({ ...piece, index: 6 });
      deliver(piece, 'c/snapshotSender/a' as never);
      expect(behind).to.have.length(0);
      deliver(piece);
      flush();
      deliver(piece);
      expect(behind).to.have.length(0);
    });

    it('abandons a stalled snapshot and accepts another offer', () => {
      const { pass, role, receive, state } = installing();
      pass(Math.ceil(snapshotIdleMs / retryMs) * retryMs);
      expect(role.is('log.catchingUp')).to.equal(true);
      expect(state.installing).to.equal(undefined);
      receive({ type: 'snapshotOffer', index: 5 }, 'c/snapshotSender/a');
      expect(role.is('log.installing')).to.equal(true);
    });

    it('holds queries until the snapshot is installed', () => {
      const driver = installing();
      expect(sent(driver.query(1, false))).to.deep.equal([]);
      installAll(driver);
      expect(sent(driver.flush(), 'answers')).to.have.length(1);
    });
  });

  describe('write-behind', () => {
    it('writes the applied state and its slot in one transaction when the log is idle', () => {
      const { decide, pass, flush, behind, role, state, journal } = currentReplica();
      decide(1);
      decide(2);
      expect(role.is('writeBehind.dirty')).to.equal(true);
      expect(pass(2 * quietMs - 1).filter(({ effect }) => effect === 'persistBehind')).to.deep.equal([]);
      pass(1);
      expect(role.is('writeBehind.clean')).to.equal(true);
      expect(behind).to.have.length(1);
      expect(state.durable).to.equal(0);
      flush();
      expect(state.durable).to.equal(2);
      expect(new ReplicatedState(journal, [counter]).applied).to.equal(2);
    });

    it('writes immediately when unwritten changes exceed `writeBehindBytes`', () => {
      const { decide, behind } = currentReplica({ writeBehindBytes: 1 });
      decide(1);
      expect(behind).to.have.length(1);
    });

    it('writes immediately when over a quarter of the log is unwritten, even if only one key changed', () => {
      const { decide, behind } = currentReplica({ acceptedBytesMax: 4 * 3 * bytesOf([chunkOf(2)]) });
      for (let slot = 1; slot <= 3; slot++) decide(slot);
      expect(behind).to.have.length(0);
      decide(4);
      expect(behind).to.have.length(1);
      for (let slot = 5; slot <= 7; slot++) decide(slot);
      expect(behind, 'slots whose write is in flight no longer count').to.have.length(1);
    });

    it('writes immediately on a `writeStore` request', () => {
      const { decide, receive, behind } = currentReplica();
      decide(1);
      receive({ type: 'writeStore' }, 'a/acceptor');
      expect(behind).to.have.length(1);
      receive({ type: 'writeStore' }, 'a/acceptor');
      expect(behind, 'nothing new to write').to.have.length(1);
    });

    it('starts a new write while earlier writes are in flight', () => {
      const { decide, pass, flush, state, behind } = currentReplica();
      decide(1);
      pass(writeBehindMs);
      decide(2);
      pass(writeBehindMs);
      expect(behind).to.have.length(2);
      expect(state.durable).to.equal(0);
      flush();
      expect(state.durable).to.equal(2);
    });

    it('pauses while a snapshot is being activated, and is clean afterwards', () => {
      const driver = replicaOn();
      driver.decide(1);
      driver.progress('b', 5);
      const asked = driver.receive({ type: 'snapshotOffer', index: 5 }, SENDER);
      const pieceFor = snapshotOf(5);
      installAll({
        ...driver,
        asked,
        pieceFor,
        give: (piece) => driver.receive({ type: 'snapshotPiece', piece }, SENDER),
      });
      driver.pass(writeBehindMs * 3);
      expect(driver.role.is('writeBehind.dirty')).to.equal(true);
      expect(
        driver.behind.at(-1)!.writes,
        'the switch to the snapshot is the last write, in its own transaction',
      ).to.have.length(1);
      driver.flush();
      expect(driver.role.is('writeBehind.clean')).to.equal(true);
      // Write-behind resumes: the next decision is written.
      driver.decide(6);
      driver.pass(writeBehindMs);
      driver.flush();
      expect(driver.state.durable).to.equal(6);
    });
  });

  describe('gossip', () => {
    it('reports its progress to the other replicas and to the local leader and acceptor', () => {
      const { decide, pass, state } = currentReplica();
      decide(1);
      const effects = pass(progressMs);
      const progress = { type: 'progress', applied: 1, durable: 0, floor: 1, changes: state.digests.report };
      expect(sent(effects, 'progress')).to.deep.equal([
        ['b/replica', progress],
        ['c/replica', progress],
      ]);
      const applied = { type: 'applied', slot: 1, durable: 0, activePeers: 1 };
      expect(sent(effects, 'applied')).to.deep.equal([
        ['a/leader', applied],
        ['a/acceptor', applied],
      ]);
    });

    it('replies to `askProgress` with its progress', () => {
      const { receive } = replicaOn(diskWith(3));
      const answers = sent(receive({ type: 'askProgress' }, 'c/replica'));
      expect(answers.map(([to]) => to)).to.deep.equal(['c/replica']);
      expect(answers[0]![1]).to.include({ type: 'progress', applied: 3, durable: 3 });
      expect(answers[0]![1]).to.have.nested.property('changes.index', 3);
    });

    it('raises the floor only as far as a majority has applied durably (PMMC, section 4.2)', () => {
      const { progress, pass } = replicaOn(diskWith(3));
      progress('b', 9, 0);
      expect(receivers(pass(progressMs), 'collect')).to.deep.equal([]);
      progress('c', 9, 7);
      expect(sent(pass(progressMs), 'collect')).to.deep.equal([
        ['a/acceptor', { type: 'collect', floor: 4 }],
        ['a/leader', { type: 'collect', floor: 4 }],
      ]);
      expect(receivers(pass(progressMs), 'collect'), 'once').to.deep.equal([]);
      progress('b', 9, 5);
      expect(sent(pass(progressMs), 'collect')[0]![1]).to.deep.equal({ type: 'collect', floor: 6 });
      progress('b', 2, 2);
      expect(
        receivers(pass(progressMs), 'collect'),
        'a delayed report does not lower the floor',
      ).to.deep.equal([]);
    });
  });

  it('never prunes a decision before applying it', () => {
    const { decide, state } = currentReplica({ decisionBytesMax: 1 });
    for (let slot = 2; slot <= 100; slot++) decide(slot);
    decide(1);
    expect(state.applied).to.equal(100);
  });
});

describe('a decision that the acceptor has unloaded to the journal', () => {
  const decided = { ballot: ballot(2, 'b'), slot: 1, batch: [chunkOf(1)] };
  const other = { ...decided, ballot: ballot(1, 'c'), batch: [chunkOf(2)] };

  function answerWith(unloaded: typeof decided, onDisk: typeof decided): readonly Effect[] {
    const { receive, journal, catchUp } = currentReplica();
    receive({ type: 'decision', ...decided }, 'b/commander/x');
    receive({ type: 'unloading', pvalues: [unloaded], keptFrom: 1 }, 'a/acceptor');
    journal.commit([acceptedRecord(onDisk)], () => {});
    return catchUp('c', 1);
  }

  it('is served from the journal, or from memory if the acceptor accepted a different batch', () => {
    for (const pvalue of [decided, other])
      expect(sent(answerWith(pvalue, pvalue), 'decisions')[0]![1]).to.deep.include({
        batches: [decided.batch],
      });
  });

  it('triggers a store write for a snapshot if the journal record belongs to another ballot', () => {
    const effects = answerWith(decided, other);
    expect([receivers(effects, 'decisions'), receivers(effects, 'writeStore')]).to.deep.equal([
      [],
      ['a/replica'],
    ]);
  });
});

describe('a request that was repeated because its reply was slow', () => {
  it('triggers only one follow-up request when both replies with decisions arrive', () => {
    const { progress, receive } = currentReplica();
    progress('b', 5);
    const asked = () =>
      receivers(
        receive({ type: 'decisions', firstSlot: 1, batches: [[chunkOf(1)]] }, 'b/replica'),
        'catchUp',
      );
    expect([asked(), asked()]).to.deep.equal([['b/replica'], []]);
  });

  it('requests decisions from the same replica again only after a probe has shown that they are lost', () => {
    const { progress, pass, receive } = currentReplica();
    progress('b', 5);
    expect(sent(pass(lagMs), 'catchUp')).to.have.length(1);
    const waiting = pass(lagMs * 10);
    expect(sent(waiting, 'catchUp')).to.deep.equal([]);
    receive({ ...sent(waiting, 'probe')[0]![1], type: 'probeReply' }, 'b/replica');
    expect(sent(pass(lagMs), 'catchUp')).to.have.length(1);
  });
});

describe('a replica that has lost its store, but not the journal', () => {
  it('is not current until it has regained the slots that its acceptor has discarded', () => {
    const journal = new MemoryJournal();
    journal.commit(floorRecords(3, []), () => {});
    const { role, decide } = currentReplica({}, journal);
    decide(1);
    expect(role.is('log.catchingUp')).to.equal(true);
    decide(2);
    expect(role.is('log.current')).to.equal(true);
  });
});
