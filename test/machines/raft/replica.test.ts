import { expect } from 'chai';
import type { Effect } from '../../../actors/core/effects.ts';
import { LOG_ENTRIES_MAX } from '../../../machines/raft/records.ts';
import { ReplicatedState } from '../../../machines/replication/replicated-state.ts';
import { bytesOf } from '../../../machines/replication/sessions/batch.ts';
import type { SnapshotChunk, SnapshotCursor } from '../../../machines/replication/snapshots/snapshot.ts';
import { counter, openChunk } from '../replication/counter.ts';
import { receivers, sent, spawned } from '../role-driver.ts';
import {
  CLIENT,
  commandAt,
  commandsFrom,
  currentReplica,
  INITIAL_CONFIGURATION,
  replicaOn,
  storeWith,
} from './replica-driver.ts';
import { changeTo, configuration, settings } from './values.ts';

const { retryMs, snapshotIdleMs, writeBehindMs } = settings();
/** The log counts as idle after this long without new entries. */
const QUIET_MS = writeBehindMs / 40;
const SENDER = '1/snapshotSender/0';

function answers(effects: readonly Effect[]) {
  return sent(effects, 'answers').map(([, message]) => message);
}

function answer(id: number, sum: number | undefined) {
  return { type: 'answers', id, first: 0, answers: [[sum === undefined ? [] : [['x', sum]]]] };
}

/**
 * Returns a function that serves the snapshot of a replica with `count` applied entries, in the smallest
 * possible pieces.
 */
function snapshotOf(count: number, applications = [counter]) {
  const source = new ReplicatedState(storeWith(count, applications), applications).openSnapshot();
  return (asked: readonly Effect[]): SnapshotChunk => {
    const [[, request]] = sent(asked, 'snapshotRequest') as unknown as [
      [string, { cursor: SnapshotCursor | null }],
    ];
    return source.read(request.cursor, 1);
  };
}

/** Returns a replica that is installing a snapshot at index 5 and has requested the first piece. */
function installing(driver = replicaOn()) {
  const asked = driver.offer(5);
  expect(driver.role.is('log.installing.asking')).to.equal(true);
  const pieceFor = snapshotOf(5);
  const deliver = (piece: SnapshotChunk, from: typeof SENDER | '2/snapshotSender/0' = SENDER) =>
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

describe('the replica of a Raft node', () => {
  describe('applying committed entries (thesis, section 3.6.3: state machine safety)', () => {
    it('applies each entry once and in order, including no-ops and configurations', () => {
      const { committed, state } = currentReplica();
      committed(1, commandsFrom(1, 2));
      committed(3, [{ term: 2, batch: [] }, changeTo(2, ['0', '1'])]);
      committed(1, commandsFrom(1, 2));
      expect(state.applied).to.equal(4);
      expect(state.query('counter', 'x')).to.deep.equal([['x', 1]]);
    });

    it('applies no entries that follow a gap', () => {
      const { committed, state } = currentReplica();
      committed(3, commandsFrom(3, 2));
      expect(state.applied).to.equal(0);
      committed(1, commandsFrom(1, 4));
      expect(state.applied).to.equal(4);
    });

    it('stores the term and configuration of the last applied entry with its state (figure 5.3)', () => {
      const { committed, state, pass, flush, store } = currentReplica();
      committed(1, [commandAt(1)]);
      expect(state.anchor).to.deep.equal({ term: 1, configuration: INITIAL_CONFIGURATION });
      committed(2, [changeTo(2, ['0', '1']), { term: 3, batch: [] }]);
      const anchor = { term: 3, configuration: configuration(['0', '1']), removed: ['2'] };
      expect(state.anchor).to.deep.equal(anchor);
      pass(writeBehindMs);
      flush();
      const next = replicaOn(store);
      next.committed(4, [{ term: 3, batch: [] }]);
      expect(next.state.anchor, 'also after a restart').to.deep.equal(anchor);
    });

    it("responds to the client only if it is on the leader's node", () => {
      const request = { type: 'request', chunk: openChunk(), key: 'nonce' };
      const onLeader = currentReplica();
      onLeader.leads('0');
      expect(receivers(onLeader.receive(request, CLIENT), 'propose')).to.deep.equal(['0/server']);
      expect(sent(onLeader.committed(1, commandsFrom(1, 1)), 'reply')).to.deep.equal([
        [CLIENT, { type: 'reply', outcome: { kind: 'opened', nonce: 'nonce', session: 1 } }],
      ]);
      const elsewhere = currentReplica();
      elsewhere.leads('2');
      expect(receivers(elsewhere.receive(request, CLIENT), 'request')).to.deep.equal(['2/replica']);
      expect(sent(elsewhere.committed(1, commandsFrom(1, 1)), 'reply')).to.deep.equal([]);
    });
  });

  describe('catching up', () => {
    it('reports its durable index at startup and requests the entries after it', () => {
      const fresh = replicaOn();
      expect(sent(fresh.role.started)).to.deep.equal([['0/server', { type: 'handOver', index: 0 }]]);
      const { role, state } = replicaOn(storeWith(4));
      expect(sent(role.started)).to.deep.equal([
        ['0/server', { type: 'durable', index: 4 }],
        ['0/server', { type: 'handOver', index: 4 }],
      ]);
      expect([state.applied, state.durable]).to.deep.equal([4, 4]);
    });

    it('holds even stale queries until it has caught up', () => {
      const { query, committed, caughtUp } = replicaOn(storeWith(2));
      expect(query(7, false)).to.deep.equal([]);
      expect(answers(committed(3, commandsFrom(3, 1)))).to.deep.equal([]);
      expect(answers(caughtUp())).to.deep.equal([answer(7, 2)]);
      expect(answers(query(8, false))).to.deep.equal([answer(8, 2)]);
    });

    it("responds to a linearizable query once it has applied the leader's read index", () => {
      const { query, committed, leads, receive } = currentReplica();
      leads('1');
      const asked = query(7, true);
      const [[to, message]] = sent(asked, 'confirmRead') as unknown as [[string, { ticket: string }]];
      expect(to).to.equal('1/server');
      const { ticket } = message;
      expect(answers(receive({ type: 'readConfirmed', ticket, index: 2 }, '1/server'))).to.deep.equal([]);
      expect(answers(committed(1, commandsFrom(1, 1)))).to.deep.equal([]);
      expect(answers(committed(2, commandsFrom(2, 1)))).to.deep.equal([answer(7, 1)]);
    });
  });

  describe('write-behind (chapter 5: the state on disk is the snapshot)', () => {
    it('writes the store when the log is idle, then reports the durable index to the server', () => {
      const { committed, pass, flush, behind, state, store } = currentReplica();
      committed(1, commandsFrom(1, 3));
      pass(QUIET_MS - 1);
      expect(behind).to.have.length(0);
      pass(1);
      expect(behind).to.have.length(1);
      expect(state.durable).to.equal(0);
      expect(sent(flush(), 'durable')).to.deep.equal([['0/server', { type: 'durable', index: 3 }]]);
      expect(new ReplicatedState(store, [counter]).applied).to.equal(3);
    });

    it('writes the store within `writeBehindMs` under continuous load', () => {
      const { committed, pass, behind } = currentReplica();
      for (let index = 1; index * (QUIET_MS / 2) < writeBehindMs; index++) {
        committed(index, commandsFrom(index, 1));
        expect(behind, `entry ${index}`).to.have.length(0);
        pass(QUIET_MS / 2);
      }
      expect(behind).to.have.length(0);
      committed(2 * (writeBehindMs / QUIET_MS), commandsFrom(2 * (writeBehindMs / QUIET_MS), 1));
      pass(QUIET_MS / 2);
      expect(behind).to.have.length(1);
    });

    it('writes the store immediately when unwritten changes exceed `writeBehindBytes`', () => {
      const { committed, behind } = currentReplica({ writeBehindBytes: 1 });
      committed(1, commandsFrom(1, 1));
      expect(behind).to.have.length(1);
    });

    it('writes the store immediately when over a quarter of the log is unwritten, in bytes or entries', () => {
      const bytes = currentReplica({ logBytesMax: 4 * 3 * bytesOf(commandAt(2).batch) });
      bytes.committed(1, commandsFrom(1, 3));
      expect(bytes.behind).to.have.length(0);
      bytes.committed(4, commandsFrom(4, 1));
      expect(bytes.behind).to.have.length(1);
      const entries = currentReplica();
      entries.committed(1, commandsFrom(1, LOG_ENTRIES_MAX / 4));
      expect(entries.behind).to.have.length(0);
      entries.committed(LOG_ENTRIES_MAX / 4 + 1, commandsFrom(LOG_ENTRIES_MAX / 4 + 1, 1));
      expect(entries.behind).to.have.length(1);
    });
  });

  describe('sending a snapshot', () => {
    it('spawns one snapshot sender per target node, and reuses it for repeated requests', () => {
      const { receive } = replicaOn(storeWith(5));
      const send = (to: string, applied: number) =>
        receive({ type: 'sendSnapshot', to, applied }, '0/server');
      const [sender] = spawned(send('2', 3), 'snapshotSender');
      expect(sender).to.deep.include({ key: '2' });
      expect(sender!.input).to.deep.include({ to: '2/replica' });
      expect(sent(send('2', 4))).to.deep.equal([['0/snapshotSender/2', { type: 'offerAgain', applied: 4 }]]);
      expect(spawned(send('1', 3), 'snapshotSender')).to.have.length(1);
      receive({ type: 'done', output: undefined }, '0/snapshotSender/2');
      expect(spawned(send('2', 3), 'snapshotSender')).to.have.length(1);
    });
  });

  describe('installing a snapshot', () => {
    it('installs a snapshot piece by piece, activates it with the last write, and notifies the server', () => {
      const driver = installing();
      const { state, flush, role, caughtUp, committed } = driver;
      installAll(driver);
      expect(state.applied, 'not applied before the flush').to.equal(0);
      const effects = flush();
      expect([state.applied, state.durable]).to.deep.equal([5, 5]);
      expect(sent(effects)).to.deep.include.members([
        [
          '0/server',
          { type: 'installed', index: 5, anchor: { term: 2, configuration: INITIAL_CONFIGURATION } },
        ],
        ['0/server', { type: 'handOver', index: 5 }],
      ]);
      expect(state.query('counter', 'x')).to.deep.equal([['x', 4]]);
      caughtUp();
      expect(role.is('log.current')).to.equal(true);
      committed(6, commandsFrom(6, 1, 2));
      expect(state.anchor).to.deep.equal({ term: 2, configuration: INITIAL_CONFIGURATION });
    });

    it('responds to waiting queries after it installs a snapshot that covers their read index', () => {
      const driver = installing(currentReplica());
      driver.leads('1');
      const [[, message]] = sent(driver.query(7, true), 'confirmRead') as unknown as [
        [string, { ticket: string }],
      ];
      driver.receive({ type: 'readConfirmed', ticket: message.ticket, index: 5 }, '1/server');
      installAll(driver);
      expect(answers(driver.flush())).to.deep.equal([answer(7, 4)]);
    });

    it('responds to waiting queries only after it has replayed the deferred operations of a snapshot', () => {
      const driver = { ...installing(currentReplica()), pieceFor: snapshotOf(5, []) };
      driver.leads('1');
      const [[, message]] = sent(driver.query(7, true), 'confirmRead') as unknown as [
        [string, { ticket: string }],
      ];
      driver.receive({ type: 'readConfirmed', ticket: message.ticket, index: 5 }, '1/server');
      installAll(driver);
      expect(answers(driver.flush())).to.deep.equal([]);
      const follow = { type: 'follow', id: 8, application: 'counter', query: 'x', newerThan: -1 };
      expect(driver.receive(follow, CLIENT)).to.deep.equal([]);
      const effects = driver.pass(1);
      expect(answers(effects)).to.deep.equal([answer(7, 4)]);
      expect(sent(effects, 'followed')[0]![1]).to.include({ version: 4 });
    });

    it('replays deferred operations no faster than its store writes them', () => {
      const { state, pass, flush } = replicaOn(storeWith(20, []), { writeBehindBytes: 0 });
      for (let round = 0; round < 50; round++) pass(1);
      expect(state.isReplaying).to.equal(true);
      expect(state.flushing).to.have.length(2);
      for (let round = 0; round < 50; round++) {
        flush();
        pass(1);
      }
      expect(state.query('counter', 'x')).to.deep.equal([['x', 19]]);
    });

    it('replays many small slots in one step, but not all of them', () => {
      const { state, pass } = replicaOn(storeWith(101, []));
      pass(1);
      expect(state.deferred).to.deep.equal([['counter', 36]]);
    });

    it('writes the end of a replay immediately, and reports the replay until that is on disk', () => {
      const { pass, flush, receive } = replicaOn(storeWith(3, []), { writeBehindMs: 1e9 });
      const status = () => sent(receive({ type: 'status', id: 1 }, CLIENT), 'replicaStatus')[0]![1];
      pass(1);
      expect(status()).to.include({ isReplaying: true }).and.not.have.property('deferred');
      flush();
      expect(status()).to.not.have.property('isReplaying');
    });

    it('ignores an offer of a snapshot that is not ahead of its state', () => {
      const { offer, role } = replicaOn(storeWith(5));
      expect(offer(5)).to.deep.equal([]);
      expect(role.is('log.catchingUp')).to.equal(true);
    });

    it('drops entries that arrive during the installation and requests them again afterwards', () => {
      const driver = installing();
      driver.committed(1, commandsFrom(1, 4));
      expect(driver.state.applied).to.equal(0);
      installAll(driver);
      expect(sent(driver.flush(), 'handOver')).to.deep.equal([['0/server', { type: 'handOver', index: 5 }]]);
    });

    it('abandons the snapshot if the log turns out to have all its entries', () => {
      const driver = installing();
      const effects = driver.committed(1, commandsFrom(1, 6));
      expect(driver.state.installing).to.equal(undefined);
      expect(sent(effects, 'handOver')).to.deep.equal([['0/server', { type: 'handOver', index: 0 }]]);
    });

    it('requests a snapshot piece again if it is lost or corrupt', () => {
      const { asked, pass, pieceFor, give: deliver, behind } = installing();
      const request = sent(asked, 'snapshotRequest');
      expect(sent(pass(retryMs), 'snapshotRequest')).to.deep.equal(request);
      const again = deliver({ ...pieceFor(asked), checksum: 1 });
      expect(behind[0]!.writes).to.deep.equal([]);
      expect(sent(again, 'snapshotRequest')).to.deep.equal(request);
    });

    it('ignores pieces from another snapshot or another sender', () => {
      const { asked, pieceFor, give: deliver, behind } = installing();
      const piece = pieceFor(asked);
      deliver({ ...piece, index: 6 });
      deliver(piece, '2/snapshotSender/0');
      expect(behind).to.have.length(0);
    });

    it('ignores pieces from another variant of the snapshot', () => {
      const { asked, pieceFor, receive } = installing();
      expect(receive({ type: 'snapshotPiece', piece: pieceFor(asked), variant: 'a' }, SENDER)).to.deep.equal(
        [],
      );
    });

    it('abandons a stalled snapshot and requests entries from the server again', () => {
      const { pass, role, offer, state } = installing();
      const effects = pass(Math.ceil(snapshotIdleMs / retryMs) * retryMs);
      expect(role.is('log.catchingUp')).to.equal(true);
      expect(state.installing).to.equal(undefined);
      expect(sent(effects, 'handOver')).to.deep.equal([['0/server', { type: 'handOver', index: 0 }]]);
      offer(5, '2/snapshotSender/0');
      expect(role.is('log.installing')).to.equal(true);
    });
  });

  it('reports its applied index, and that it is not current while it installs a snapshot', () => {
    const report = (driver: Pick<ReturnType<typeof replicaOn>, 'receive'>) =>
      sent(driver.receive({ type: 'status', id: 5 }, CLIENT), 'replicaStatus');
    const progress = { applied: 4, durable: 4, current: true, isCatchingUp: true };
    const status = { type: 'replicaStatus', id: 5, leader: undefined, ...progress };
    const driver = replicaOn(storeWith(4));
    expect(report(driver)).to.deep.equal([[CLIENT, status]]);
    driver.offer(9);
    expect(report(driver)).to.deep.equal([[CLIENT, { ...status, current: false }]]);
  });
});
