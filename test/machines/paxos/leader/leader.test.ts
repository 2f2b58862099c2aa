import { expect } from 'chai';
import type { Address, Message } from '../../../../actors/core/address.ts';
import type { Effect } from '../../../../actors/core/effects.ts';
import { type Ballot, LOWEST_BALLOT, type Pvalue, type Slot } from '../../../../machines/paxos/ballot.ts';
import type { CommanderInput } from '../../../../machines/paxos/leader/commander.ts';
import { leader } from '../../../../machines/paxos/leader/leader.ts';
import type { LeaderInput } from '../../../../machines/paxos/leader/leader-context.ts';
import type { ScoutInput } from '../../../../machines/paxos/leader/scout.ts';
import { bytesOf, NO_OP } from '../../../../machines/replication/sessions/batch.ts';
import { early, RoleDriver, receivers, sent, spawned, stopped } from '../../role-driver.ts';
import { ballot, batch, NODES, pvalue, settings } from '../values.ts';

const SETTINGS = settings();
const { electionTimeoutMs, electionSpreadMs, heartbeatMs, retryMs } = SETTINGS;
const CLIENT = 'clients/one';

/** Returns a driver for the leader of node a. Its random source always returns 0.5. */
function leading(overrides: Partial<LeaderInput> = {}) {
  const role = new RoleDriver(leader, 'a/leader', {
    node: 'a',
    nodes: NODES,
    settings: SETTINGS,
    random: { next: () => 0.5, integer: (min: number) => min },
    promised: LOWEST_BALLOT,
    applied: 0,
    floor: 1,
    isFirstLeader: false,
    hasLostJournal: false,
    incarnation: 0,
    ...overrides,
  } satisfies LeaderInput);
  const receive = (message: Message & Record<string, unknown>, from: Address) => role.receive(message, from);
  const driver = {
    role,
    receive,
    heartbeat: (number: Ballot) => receive({ type: 'heartbeat', ballot: number }, `${number.leader}/leader`),
    canvass: (node: string, round = 1) =>
      receive({ type: 'canvass', round, leaderApplied: 0 }, `${node}/leader`),
    agree: (node: string, round = 1, number = LOWEST_BALLOT) =>
      receive({ type: 'canvassReply', round, ballot: number }, `${node}/leader`),
    object: (node: string, number: Ballot) =>
      receive({ type: 'objection', ballot: number }, `${node}/leader`),
    adopted: (number: Ballot, accepted: readonly Pvalue[] = [], floor: Slot = 1) =>
      receive(
        {
          type: 'done',
          output: {
            kind: 'adopted',
            ballot: number,
            accepted: new Map(accepted.map((value) => [value.slot, value])),
            floor,
          },
        },
        `a/scout/${number.round}.a`,
      ),
    preempted: (by: Ballot) =>
      receive({ type: 'done', output: { kind: 'preempted', ballot: by } }, 'a/scout/x'),
    decided: (slot: Slot) =>
      receive({ type: 'done', output: { kind: 'decided', slot } }, `a/commander/1.a.${slot}`),
    /** Proposes one-byte commands and ends the turn, which opens the slots. */
    propose: (...bytes: number[]) => {
      const effects = bytes.flatMap((byte) =>
        receive({ type: 'propose', chunk: new Uint8Array([byte]), client: CLIENT }, 'a/replica'),
      );
      return [...effects, ...driver.openSlots(effects)];
    },
    openSlots: (effects: readonly Effect[]) =>
      sent(effects, 'openSlots').flatMap(([to, message]) => [...receive({ ...message }, to)]),
    confirmRead: (ticket: string, from: Address = 'b/replica') =>
      receive({ type: 'confirmRead', ticket }, from),
    ack: (node: string, effects: readonly Effect[], number?: Ballot) => {
      const [check] = sent(effects, 'readCheck') as unknown as [[Address, { round: number; ballot: Ballot }]];
      return receive(
        { type: 'readAck', round: check[1].round, ballot: number ?? check[1].ballot },
        `${node}/acceptor`,
      );
    },
    status: () => sent(receive({ type: 'status', id: 1 }, CLIENT))[0]![1],
  };
  return driver;
}

/** Returns an active leader with ballot 1.a. */
function active(overrides: Partial<LeaderInput> = {}, accepted: readonly Pvalue[] = [], floor: Slot = 1) {
  const driver = leading({ isFirstLeader: true, ...overrides });
  const effects = driver.adopted(ballot(1, 'a'), accepted, floor);
  expect(driver.role.is('active')).to.equal(true);
  return { ...driver, entered: effects };
}

/** Returns a node that suspects the leader and has just started a pre-vote. */
function preVote(overrides: Partial<LeaderInput> = {}) {
  const driver = leading({ promised: ballot(3, 'b'), ...overrides });
  const effects = driver.role.pass(electionSpreadMs / 2);
  expect(driver.role.is('preVote')).to.equal(true);
  return { ...driver, entered: effects };
}

function scoutOf(effects: readonly Effect[]): ScoutInput | undefined {
  return spawned(effects, 'scout')[0]?.input as ScoutInput | undefined;
}

function proposedBy(effects: readonly Effect[]): Pvalue[] {
  return spawned(effects, 'commander').map(({ input }) => (input as CommanderInput).pvalue);
}

describe('the leader (PMMC, figure 7)', () => {
  describe('in a new cluster', () => {
    it('starts phase 1 immediately on the node designated as the first leader', () => {
      const { role } = leading({ isFirstLeader: true });
      expect(role.is('scouting')).to.equal(true);
      expect(scoutOf(role.started)).to.deep.equal({
        ballot: ballot(1, 'a'),
        nodes: NODES,
        fromSlot: 1,
        retryMs,
        leader: 'a/leader',
      });
    });

    it('waits ten election timeouts for the first leader on all other nodes', () => {
      const { role } = leading();
      expect(role.state).to.deep.equal({ preempted: 'awaitingFirstLeader' });
      role.pass(electionTimeoutMs * 9);
      expect(role.state).to.deep.equal({ preempted: 'awaitingFirstLeader' });
      role.pass(electionTimeoutMs);
      expect(role.state).to.deep.equal({ preempted: 'suspecting' });
    });
  });

  describe('after a restart', () => {
    it('suspects the leader immediately, because it may have been the leader itself', () => {
      expect(leading({ promised: ballot(3, 'b') }).role.state).to.deep.equal({ preempted: 'suspecting' });
    });

    it('never reuses a ballot of a previous incarnation', () => {
      const { agree } = preVote({ promised: ballot(7, 'a') });
      expect(scoutOf(agree('b'))?.ballot).to.deep.equal(ballot(8, 'a'));
    });
  });

  describe('after its acceptor has lost the journal', () => {
    const recovered = (driver: ReturnType<typeof leading>, number: Ballot, floor: Slot = 1) =>
      driver.receive({ type: 'recovered', ballot: number, floor, incarnation: 1 }, 'a/acceptor');

    it('marks its ballots with the new incarnation, because it may have tried the same round before', () => {
      const driver = leading({ hasLostJournal: true });
      recovered(driver, ballot(4, 'b'));
      driver.role.pass(SETTINGS.electionSpreadMs);
      expect(scoutOf(driver.agree('b'))?.ballot).to.deep.equal({ ...ballot(5, 'a'), incarnation: 1 });
    });

    it('starts no pre-vote until the acceptor has recovered', () => {
      const { role } = leading({ hasLostJournal: true });
      expect(role.state).to.deep.equal({ preempted: 'suspecting' });
      const effects = role.pass(electionTimeoutMs * 50);
      expect(sent(effects, 'canvass')).to.deep.equal([]);
      expect(spawned(effects, 'scout')).to.deep.equal([]);
    });

    it('reports that it has no vote until the acceptor has recovered', () => {
      const driver = leading({ hasLostJournal: true });
      expect(driver.status()).to.deep.include({ hasVote: false });
      recovered(driver, ballot(4, 'b'));
      expect(driver.status()).to.deep.include({ hasVote: true });
    });

    it('grants pre-votes immediately', () => {
      const { canvass } = leading({ hasLostJournal: true });
      expect(receivers(canvass('b'), 'canvassReply')).to.deep.equal(['b/leader']);
    });

    it('starts a ballot above the recovered ballot and requests pvalues from the recovered floor', () => {
      for (const number of [ballot(4, 'a'), ballot(4, 'b')]) {
        const driver = leading({ hasLostJournal: true });
        recovered(driver, number, 9);
        const asked = driver.role.pass(electionSpreadMs);
        expect(receivers(asked, 'canvass')).to.not.deep.equal([]);
        const { round } = sent(asked, 'canvass')[0]![1] as unknown as { readonly round: number };
        const scout = scoutOf(driver.agree('b', round));
        expect(scout).to.deep.include({ ballot: { ...ballot(5, 'a'), incarnation: 1 }, fromSlot: 9 });
      }
    });

    it('remembers a higher ballot that it saw during the recovery', () => {
      const driver = leading({ hasLostJournal: true });
      driver.heartbeat(ballot(8, 'c'));
      recovered(driver, ballot(4, 'b'));
      const asked = driver.role.pass(electionTimeoutMs + electionSpreadMs);
      const { round } = sent(asked, 'canvass')[0]![1] as unknown as { readonly round: number };
      expect(scoutOf(driver.agree('b', round))?.ballot).to.deep.equal({ ...ballot(9, 'a'), incarnation: 1 });
    });
  });

  describe('as a follower', () => {
    it('suspects the leader when the connection to it is lost', () => {
      const { role, heartbeat, receive } = leading();
      heartbeat(ballot(1, 'b'));
      receive({ type: 'peerDown', peer: 'c' }, 'a/leader');
      expect(role.state).to.deep.equal({ preempted: 'trusting' });
      receive({ type: 'peerDown', peer: 'b' }, 'a/leader');
      expect(role.state).to.deep.equal({ preempted: 'suspecting' });
    });

    it('follows the sender of a current heartbeat and notifies the local replica once per leader', () => {
      const { role, heartbeat } = leading();
      const effects = heartbeat(ballot(1, 'b'));
      expect(sent(effects)).to.deep.equal([['a/replica', { type: 'leadership', leader: 'b' }]]);
      expect(role.state).to.deep.equal({ preempted: 'trusting' });
      expect(heartbeat(ballot(1, 'b'))).to.deep.equal([]);
      expect(sent(heartbeat(ballot(2, 'c')))).to.deep.equal([
        ['a/replica', { type: 'leadership', leader: 'c' }],
      ]);
    });

    it('notifies the replica when the same leader starts a new ballot', () => {
      const { heartbeat } = leading();
      heartbeat(ballot(1, 'b'));
      expect(sent(heartbeat(ballot(4, 'b')))).to.deep.equal([
        ['a/replica', { type: 'leadership', leader: 'b' }],
      ]);
    });

    it('suspects the leader when heartbeats stop, and notifies the replica that there is no leader', () => {
      const { role, heartbeat } = leading();
      heartbeat(ballot(1, 'b'));
      role.pass(electionTimeoutMs - 1);
      heartbeat(ballot(1, 'b'));
      expect(role.pass(electionTimeoutMs - 1)).to.deep.equal([]);
      expect(role.state).to.deep.equal({ preempted: 'trusting' });
      expect(sent(role.pass(1))).to.deep.equal([['a/replica', { type: 'leadership', leader: undefined }]]);
      expect(role.state).to.deep.equal({ preempted: 'suspecting' });
    });

    it('objects to a heartbeat with an outdated ballot while it has no leader', () => {
      const { role, heartbeat } = leading({ promised: ballot(5, 'c') });
      expect(sent(heartbeat(ballot(2, 'b')))).to.deep.equal([
        ['b/leader', { type: 'objection', ballot: ballot(5, 'c') }],
      ]);
      expect(role.state).to.deep.equal({ preempted: 'suspecting' });
    });

    it('follows a current heartbeat during a pre-vote or phase 1', () => {
      const asking = preVote();
      asking.heartbeat(ballot(3, 'b'));
      expect(asking.role.state).to.deep.equal({ preempted: 'trusting' });
      const scouting = leading({ isFirstLeader: true });
      const effects = scouting.heartbeat(ballot(2, 'b'));
      expect(scouting.role.state).to.deep.equal({ preempted: 'trusting' });
      expect(stopped(effects, 'scout')).to.deep.equal(['1.a']);
    });
  });

  describe('pre-vote', () => {
    it('starts phase 1 once a majority also suspects the leader', () => {
      const { role, entered, agree } = preVote();
      expect(sent(entered)).to.deep.equal([
        ['b/leader', { type: 'canvass', round: 1, leaderApplied: 0 }],
        ['c/leader', { type: 'canvass', round: 1, leaderApplied: 0 }],
      ]);
      const effects = agree('c');
      expect(role.is('scouting')).to.equal(true);
      expect(scoutOf(effects)?.ballot).to.deep.equal(ballot(4, 'a'));
    });

    it('picks a ballot above every ballot reported in the pre-vote replies', () => {
      const { agree } = preVote();
      expect(scoutOf(agree('c', 1, ballot(9, 'c')))?.ballot).to.deep.equal(ballot(10, 'a'));
    });

    it('ignores duplicate pre-vote replies and replies to an earlier round', () => {
      const { role, agree } = preVote({ nodes: ['a', 'b', 'c', 'd', 'e'] });
      agree('b', 0);
      agree('c');
      agree('c');
      expect(role.is('preVote')).to.equal(true);
      agree('b');
      expect(role.is('scouting')).to.equal(true);
    });

    it('never raises its ballot while it is partitioned', () => {
      const { role, status } = preVote();
      const effects = role.pass(60_000);
      expect(spawned(effects, 'scout')).to.deep.equal([]);
      expect(receivers(effects, 'canvass').length).to.be.above(100);
      expect(status()).to.deep.include({ leads: false, term: 3 });
    });

    it('grants a pre-vote only while it suspects the leader itself', () => {
      const { role, canvass, heartbeat } = leading({ promised: ballot(3, 'b') });
      const reply = { type: 'canvassReply', round: 1, ballot: ballot(3, 'b') };
      expect(sent(canvass('c'))).to.deep.equal([['c/leader', reply]]);
      role.pass(electionSpreadMs / 2);
      expect(sent(canvass('c')), 'during its own pre-vote').to.deep.equal([['c/leader', reply]]);
      heartbeat(ballot(3, 'b'));
      expect(canvass('c'), 'while it trusts a leader').to.deep.equal([]);
    });

    it('replies to a pre-vote with a heartbeat while it is the active leader', () => {
      expect(sent(active().canvass('c'))).to.deep.equal([
        ['c/leader', { type: 'heartbeat', ballot: ballot(1, 'a') }],
      ]);
    });

    it('passes the pre-vote by itself in a single-node cluster', () => {
      const { role } = leading({ nodes: ['a'], promised: ballot(3, 'a') });
      role.pass(electionSpreadMs / 2);
      expect(role.is('scouting')).to.equal(true);
    });
  });

  describe('once its ballot is adopted', () => {
    it('notifies the local replica and sends periodic heartbeats without waiting for the flush', () => {
      const { role, entered } = active();
      expect(receivers(entered, 'leadership')).to.deep.equal(['a/replica']);
      expect(receivers(entered, 'heartbeat')).to.deep.equal(['b/leader', 'c/leader']);
      const later = role.pass(heartbeatMs);
      expect(receivers(later, 'heartbeat')).to.deep.equal(['b/leader', 'c/leader']);
      expect(early(later)).to.deep.equal(['heartbeat', 'heartbeat']);
    });

    it('re-proposes previously accepted values and fills the gaps with no-ops (pmax)', () => {
      const { entered } = active({}, [pvalue(ballot(0, 'b'), 2, 7)]);
      expect(proposedBy(entered)).to.deep.equal([
        { ballot: ballot(1, 'a'), slot: 1, batch: NO_OP },
        { ballot: ballot(1, 'a'), slot: 2, batch: batch(7) },
      ]);
    });

    it('requests no pvalues for slots that are applied locally or below the floor', () => {
      expect(scoutOf(leading({ isFirstLeader: true, applied: 9, floor: 4 }).role.started)?.fromSlot).to.equal(
        10,
      );
      expect(scoutOf(leading({ isFirstLeader: true, applied: 2, floor: 4 }).role.started)?.fromSlot).to.equal(
        4,
      );
      const { receive, agree } = preVote();
      receive({ type: 'applied', slot: 12, activePeers: 2 }, 'a/replica');
      expect(scoutOf(agree('b'))?.fromSlot).to.equal(13);
    });

    it('steps down after five consecutive rounds without contact with a majority', () => {
      const { role, receive } = active();
      const report = (peers: number) =>
        receive({ type: 'applied', slot: 0, activePeers: peers }, 'a/replica');
      for (let times = 0; times < 4; times++) report(0);
      report(1);
      for (let times = 0; times < 4; times++) report(0);
      expect(role.is('active')).to.equal(true);
      report(0);
      expect(role.is('preempted')).to.equal(true);
    });

    it('does not count rounds without a majority from before it became the leader', () => {
      const driver = leading({ isFirstLeader: true });
      const report = (peers: number) =>
        driver.receive({ type: 'applied', slot: 0, activePeers: peers }, 'a/replica');
      for (let times = 0; times < 20; times++) report(0);
      driver.adopted(ballot(1, 'a'));
      for (let times = 0; times < 4; times++) report(0);
      expect(driver.role.is('active')).to.equal(true);
    });

    describe('when it receives from a majority but decides nothing', () => {
      const BEATS = heartbeatMs * 2;

      /** Returns a leader whose proposal has stayed undecided for the given number of rounds. */
      function stalled(times: number) {
        const driver = active();
        driver.propose(1);
        const report = () => driver.receive({ type: 'applied', slot: 0, activePeers: 1 }, 'a/replica');
        for (let time = 0; time < times; time++) report();
        return { ...driver, report };
      }

      it('pauses its heartbeats and grants pre-votes for a while, so that another node can take over', () => {
        const { role, canvass, report } = stalled(24);
        expect(receivers(role.pass(BEATS), 'heartbeat')).not.to.deep.equal([]);
        expect(sent(canvass('b'), 'heartbeat')).to.have.length(1);
        report();
        expect(receivers(role.pass(BEATS), 'heartbeat')).to.deep.equal([]);
        expect(sent(canvass('b')).map(([, { type }]) => type)).to.deep.equal(['canvassReply']);
        for (let time = 0; time < 15; time++) report();
        expect(
          receivers(role.pass(BEATS), 'heartbeat'),
          'heartbeats resume if no node took over',
        ).not.to.deep.equal([]);
      });

      it('resumes heartbeats as soon as a slot is decided', () => {
        const { role, decided, report } = stalled(25);
        decided(1);
        report();
        expect(receivers(role.pass(BEATS), 'heartbeat')).not.to.deep.equal([]);
      });

      it('never pauses its heartbeats while it is idle', () => {
        const { role, receive } = active();
        for (let time = 0; time < 30; time++)
          receive({ type: 'applied', slot: 0, activePeers: 1 }, 'a/replica');
        expect(receivers(role.pass(BEATS), 'heartbeat')).not.to.deep.equal([]);
      });
    });

    it('ignores the adoption of one of its older ballots', () => {
      const { role, adopted } = leading({ isFirstLeader: true });
      adopted(ballot(0, 'a'));
      expect(role.is('scouting')).to.equal(true);
    });
  });

  describe('proposals', () => {
    it('proposes all commands of one turn in a single slot, with one commander', () => {
      const { propose } = active();
      const effects = propose(1, 2, 3);
      expect(proposedBy(effects)).to.deep.equal([{ ballot: ballot(1, 'a'), slot: 1, batch: batch(1, 2, 3) }]);
      expect(spawned(effects, 'commander')[0]!.key).to.equal('1.a.1');
      expect(receivers(effects, 'openSlots')).to.deep.equal(['a/leader']);
    });

    it('holds commands while the window is full and proposes them after a decision', () => {
      const { propose, decided, openSlots, status } = active({ settings: settings({ windowSlots: 2 }) });
      propose(1);
      propose(2);
      expect(proposedBy(propose(3, 4))).to.deep.equal([]);
      expect(status()).to.deep.include({ leads: true, open: 2, pending: 2 });
      expect(proposedBy(openSlots(decided(1)))).to.deep.equal([
        { ballot: ballot(1, 'a'), slot: 3, batch: batch(3, 4) },
      ]);
    });

    it('holds commands while the acceptors are full and proposes them after garbage collection', () => {
      const room = bytesOf(batch(1));
      const { propose, decided, openSlots, receive } = active({
        settings: settings({ acceptedBytesMax: room }),
      });
      propose(1);
      expect(proposedBy(openSlots([...decided(1), ...propose(2)]))).to.deep.equal([]);
      const collected = receive({ type: 'collect', floor: 2 }, 'a/replica');
      expect(proposedBy(openSlots(collected))).to.have.length(1);
    });

    it('does not count slots against its room if the floor has passed them during phase 1', () => {
      const driver = leading({ isFirstLeader: true, settings: settings({ acceptedBytesMax: 1 }) });
      driver.receive({ type: 'collect', floor: 2 }, 'a/replica');
      driver.adopted(ballot(1, 'a'), [pvalue(ballot(0, 'b'), 1, 1)]);
      expect(proposedBy(driver.propose(7))).to.deep.equal([pvalue(ballot(1, 'a'), 2, 7)]);
    });

    it('rejects commands beyond `pendingBytesMax`', () => {
      const { propose } = active({ settings: settings({ windowSlots: 0, pendingBytesMax: 1 }) });
      expect(receivers(propose(1), 'proposalRefused')).to.deep.equal([]);
      expect(receivers(propose(2), 'proposalRefused'), 'the reserve').to.deep.equal([]);
      expect(receivers(propose(3), 'proposalRefused')).to.deep.equal(['a/replica']);
    });

    it('rejects commands while it is not the active leader', () => {
      for (const driver of [leading(), preVote(), leading({ isFirstLeader: true })]) {
        expect(sent(driver.propose(1))).to.deep.equal([
          ['a/replica', { type: 'proposalRefused', client: CLIENT, chunk: new Uint8Array([1]) }],
        ]);
      }
    });
  });

  describe('linearizable reads (PMMC, section 4.5)', () => {
    it('sends read checks before the flush and confirms the read once a majority still follows its ballot', () => {
      const { confirmRead, ack, decided } = active({}, [pvalue(ballot(0, 'b'), 2, 7)]);
      decided(2);
      const asked = confirmRead('t1');
      expect(receivers(asked, 'readCheck')).to.deep.equal(['a/acceptor', 'b/acceptor', 'c/acceptor']);
      expect(early(asked)).to.have.length(3);
      expect(ack('a', asked)).to.deep.equal([]);
      expect(ack('a', asked), 'twice').to.deep.equal([]);
      // The read index covers the adopted slots, because they may have been decided and reported to a client.
      expect(sent(ack('c', asked))).to.deep.equal([
        ['b/replica', { type: 'readConfirmed', ticket: 't1', index: 2 }],
      ]);
    });

    it('confirms no read with an inherited slot that may never be decided', () => {
      const { confirmRead, decided } = active({}, [pvalue(ballot(0, 'b'), 2, 7)]);
      expect(sent([...confirmRead('t1'), ...decided(1)], 'readCheck')).to.deep.equal([]);
      expect(receivers(decided(2), 'readCheck')).to.have.length(3);
    });

    it('batches all reads that arrive during a round into one following round', () => {
      const { confirmRead, ack } = active();
      const first = confirmRead('t1');
      expect(confirmRead('t2', 'c/replica')).to.deep.equal([]);
      expect(confirmRead('t3', 'a/replica')).to.deep.equal([]);
      ack('a', first);
      const second = ack('b', first);
      expect(sent(second, 'readConfirmed').map(([, message]) => message)).to.deep.equal([
        { type: 'readConfirmed', ticket: 't1', index: 0 },
      ]);
      expect(receivers(second, 'readCheck'), 'only the fastest acceptors').to.deep.equal([
        'a/acceptor',
        'b/acceptor',
      ]);
      ack('a', first);
      expect(ack('b', first), 'late replies to the previous round').to.deep.equal([]);
      ack('a', second);
      expect(receivers(ack('c', second), 'readConfirmed')).to.deep.equal(['c/replica', 'a/replica']);
    });

    it('uses the last slot decided at the time of confirmation as the read index', () => {
      const { confirmRead, ack, propose, decided } = active();
      propose(1);
      const asked = confirmRead('t1');
      decided(1);
      ack('b', asked);
      expect(sent(ack('c', asked))[0]![1]).to.deep.include({ index: 1 });
    });

    it('steps down instead of confirming a read if an acceptor has promised a higher ballot', () => {
      const { role, confirmRead, ack } = active();
      const asked = confirmRead('t1');
      ack('a', asked);
      expect(receivers(ack('b', asked, ballot(2, 'c')), 'readConfirmed')).to.deep.equal([]);
      expect(role.state).to.deep.equal({ preempted: 'trusting' });
    });

    it('resends the read check to the acceptors that have not replied', () => {
      const { role, confirmRead, ack } = active();
      ack('b', confirmRead('t1'));
      for (const ms of [heartbeatMs, retryMs])
        expect(receivers(role.pass(ms), 'readCheck')).to.deep.equal(['a/acceptor', 'c/acceptor']);
    });

    it('contacts the fastest majority first, and the other acceptors after one heartbeat interval', () => {
      const { role, confirmRead, ack } = active();
      const first = confirmRead('t1');
      ack('c', first);
      ack('a', first);
      const second = confirmRead('t2');
      expect(receivers(second, 'readCheck')).to.have.members(['a/acceptor', 'c/acceptor']);
      ack('a', second);
      expect(receivers(role.pass(heartbeatMs), 'readCheck')).to.deep.equal(['b/acceptor', 'c/acceptor']);
      expect(receivers(ack('b', second), 'readConfirmed')).to.deep.equal(['b/replica']);
    });

    it('ignores read acknowledgements from another ballot, including a ballot of its previous incarnation', () => {
      const before = active();
      const stale = before.confirmRead('t1');
      const after = preVote({ promised: ballot(1, 'a') });
      after.agree('b');
      after.adopted(ballot(2, 'a'));
      const asked = after.confirmRead('t1');
      after.ack('a', asked);
      expect(after.ack('b', stale)).to.deep.equal([]);
      expect(receivers(after.ack('b', asked), 'readConfirmed')).to.deep.equal(['b/replica']);
    });
  });

  describe('preemption', () => {
    it('abandons its ballot and stops all commanders when one commander is preempted', () => {
      const { role, propose, preempted, status } = active();
      propose(1);
      propose(2);
      const effects = preempted(ballot(2, 'b'));
      expect(stopped(effects, 'commander')).to.deep.equal(['1.a.1', '1.a.2']);
      expect(sent(effects)).to.deep.equal([['a/replica', { type: 'leadership', leader: undefined }]]);
      expect(role.state).to.deep.equal({ preempted: 'trusting' });
      expect(status()).to.deep.include({ leads: false, open: 0, pending: 0 });
      expect(receivers(role.pass(heartbeatMs * 2), 'heartbeat')).to.deep.equal([]);
    });

    it('abandons its ballot and follows a leader that sends a heartbeat with a higher ballot', () => {
      const { role, heartbeat } = active();
      expect(sent(heartbeat(ballot(2, 'b')), 'leadership').map(([, message]) => message)).to.deep.equal([
        { type: 'leadership', leader: undefined },
        { type: 'leadership', leader: 'b' },
      ]);
      expect(role.state).to.deep.equal({ preempted: 'trusting' });
    });

    it('keeps its ballot on a heartbeat, preemption or objection with a lower ballot', () => {
      const { role, heartbeat, preempted, object } = active();
      heartbeat(ballot(0, 'b'));
      preempted(ballot(0, 'c'));
      object('b', ballot(0, 'b'));
      expect(role.is('active')).to.equal(true);
    });

    it('starts a higher ballot when another node objects to its heartbeat', () => {
      const { role, object, propose } = active();
      propose(1);
      const effects = object('c', ballot(6, 'c'));
      expect(role.is('scouting')).to.equal(true);
      expect(stopped(effects, 'commander')).to.deep.equal(['1.a.1']);
      expect(scoutOf(effects)?.ballot).to.deep.equal(ballot(7, 'a'));
    });
  });

  describe('back-off (PMMC, section 3)', () => {
    it('doubles its delay after each preemption, up to a limit, and resets it when it follows a leader', () => {
      const { role, receive, heartbeat, agree, preempted } = leading({ promised: ballot(1, 'b') });
      const waits: number[] = [];
      for (let attempt = 1; attempt <= 6; attempt++) {
        if (role.is('preempted.trusting')) role.pass(electionTimeoutMs);
        const [waitMs] = role.timersMs;
        waits.push(waitMs!);
        role.pass(waitMs!);
        agree('b', attempt);
        expect(role.is('scouting')).to.equal(true);
        preempted(ballot(attempt * 10, 'b'));
      }
      const unit = electionSpreadMs / 2;
      expect(waits).to.deep.equal([unit, unit * 2, unit * 4, unit * 8, unit * 8, unit * 8]);
      heartbeat(ballot(60, 'b'));
      role.pass(electionTimeoutMs);
      expect(role.timersMs).to.deep.equal([unit]);
      receive({ type: 'heartbeat', ballot: ballot(61, 'b') }, 'b/leader');
    });

    it('stops a scout that finds no majority and suspects the leader again', () => {
      const { role } = leading({ isFirstLeader: true });
      const effects = role.pass(retryMs * 5);
      expect(stopped(effects, 'scout')).to.deep.equal(['1.a']);
      expect(role.state).to.deep.equal({ preempted: 'suspecting' });
    });

    it('keeps its scout for as long as pages of pvalues arrive', () => {
      const { role, receive } = leading({ isFirstLeader: true });
      for (let page = 0; page < 10; page++) {
        role.pass(retryMs * 4);
        receive({ type: 'scouted' }, 'a/scout/1.a');
      }
      expect(role.is('scouting')).to.equal(true);
      role.pass(retryMs * 5);
      expect(role.is('scouting')).to.equal(false);
    });

    it('resets the back-off when it becomes the leader', () => {
      const { role, preempted, adopted, agree } = leading({ isFirstLeader: true });
      preempted(ballot(1, 'b'));
      role.pass(electionTimeoutMs + electionSpreadMs);
      agree('b');
      adopted(ballot(2, 'a'));
      preempted(ballot(3, 'b'));
      role.pass(electionTimeoutMs);
      expect(role.timersMs).to.deep.equal([electionSpreadMs]);
    });
  });
});
