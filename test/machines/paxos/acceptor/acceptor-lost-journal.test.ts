import { expect } from 'chai';
import type { Address, Message } from '../../../../actors/core/address.ts';
import { MemoryJournal } from '../../../../actors/storage/memory-journal.ts';
import { acceptor } from '../../../../machines/paxos/acceptor/acceptor.ts';
import type { AcceptorInput } from '../../../../machines/paxos/acceptor/acceptor-context.ts';
import { loadAcceptorRecords } from '../../../../machines/paxos/acceptor/acceptor-records.ts';
import { FIRST_PAGE } from '../../../../machines/paxos/acceptor/pvalue-pages.ts';
import { type Ballot, LOWEST_BALLOT, type Slot } from '../../../../machines/paxos/ballot.ts';
import type {
  CompareIncarnations,
  IncarnationsReport,
  Recollection,
} from '../../../../machines/paxos/messages.ts';
import { early, persisted, RoleDriver, receivers, sent } from '../../role-driver.ts';
import { ballot, NODES, pvalue, settings } from '../values.ts';

const SETTINGS = settings();
const { retryMs } = SETTINGS;
const FIVE = ['a', 'b', 'c', 'd', 'e'];
const OLD = ballot(1, 'b');
const NEW = ballot(2, 'c');
const NONCE = 7;
const TICKET = `recovery ${NONCE}`;

interface Setting {
  readonly nodes?: readonly string[];
  /** Whether the host reports a lost journal. A loss recorded in the journal counts too. */
  readonly hasLostJournal?: boolean;
  readonly journal?: MemoryJournal;
  readonly nonce?: number;
}

/** Returns a driver for the acceptor of node a, with a journal that stores what the acceptor persists. */
function acceptorOn({
  nodes = NODES,
  hasLostJournal = false,
  journal = new MemoryJournal(),
  nonce = NONCE,
}: Setting = {}) {
  const records = loadAcceptorRecords(journal);
  const role = new RoleDriver(acceptor, 'a/acceptor', {
    node: 'a',
    nodes,
    settings: SETTINGS,
    records,
    hasLostJournal: hasLostJournal || records.hasLostJournal,
    nonce,
  } satisfies AcceptorInput);
  const keep = (writes: ReturnType<typeof persisted>) => {
    if (writes.length > 0) journal.commit(writes, () => {});
  };
  keep(persisted(role.started));
  const receive = <M extends Message>(message: M, from: Address) => {
    const effects = role.receive(message, from);
    keep(persisted(effects));
    return effects;
  };
  return {
    role,
    journal,
    receive,
    knownIncarnation: (node: string, incarnation: number, of = nonce) =>
      receive({ type: 'knownIncarnation', nonce: of, incarnation }, `${node}/acceptor`),
    recollection: (node: string, fields: Partial<Omit<Recollection, 'type'>> = {}) =>
      receive(
        {
          type: 'recollection',
          cursor: FIRST_PAGE,
          nonce,
          ballot: LOWEST_BALLOT,
          accepted: [],
          floor: 1,
          ...fields,
        },
        `${node}/acceptor`,
      ),
    confirmed: (index: Slot, ticket = TICKET) =>
      receive({ type: 'readConfirmed', ticket, index }, 'b/leader'),
    repaired: (durable: Slot) =>
      receive({ type: 'applied', slot: durable, durable, activePeers: 2 }, 'a/replica'),
    p1a: (number: Ballot) =>
      receive({ type: 'p1a', cursor: FIRST_PAGE, ballot: number, fromSlot: 1 }, 'b/scout/x'),
    p2a: (number: Ballot, slot: Slot, byte = slot) =>
      receive({ type: 'p2a', ...pvalue(number, slot, byte) }, 'b/commander/x'),
    records: () => loadAcceptorRecords(journal),
  };
}

/** Returns an acceptor that has started incarnation 1 and is requesting the state of the others. */
function recollecting(setting: Setting = {}) {
  const driver = acceptorOn({ hasLostJournal: true, ...setting });
  const others = (setting.nodes ?? NODES).filter((node) => node !== 'a');
  for (const node of others) driver.knownIncarnation(node, 0);
  expect(driver.role.is('lostJournal.recollecting')).to.equal(true);
  return driver;
}

/** Returns an acceptor that has the state of both others and is waiting for the local replica to catch up. */
function repairing(fields: Partial<Omit<Recollection, 'type'>> = {}) {
  const driver = recollecting();
  driver.recollection('b', fields);
  const effects = driver.recollection('c');
  expect(driver.role.is('lostJournal.repairing')).to.equal(true);
  return { ...driver, entered: effects };
}

describe('an acceptor that has lost its journal', () => {
  it('persists the loss first, then asks the other acceptors for its latest known incarnation', () => {
    const { role, records } = acceptorOn({ hasLostJournal: true });
    expect(records().hasLostJournal).to.equal(true);
    const asked = [
      ['b/acceptor', { type: 'askIncarnation', nonce: NONCE }],
      ['c/acceptor', { type: 'askIncarnation', nonce: NONCE }],
    ];
    expect(sent(role.started)).to.deep.equal(asked);
    expect(sent(role.pass(retryMs))).to.deep.equal(asked);
  });

  it('replies to no request until it has recovered', () => {
    const before = acceptorOn({ hasLostJournal: true });
    const between = recollecting();
    const { entered: _, ...after } = repairing();
    for (const { receive, p1a, p2a } of [before, between, after]) {
      expect(p1a(NEW)).to.deep.equal([]);
      expect(p2a(NEW, 1)).to.deep.equal([]);
      for (const message of [
        { type: 'readCheck', ballot: NEW, round: 1 },
        { type: 'askIncarnation', nonce: 9 },
        { type: 'readmit', nonce: 9, incarnation: 1 },
      ]) {
        expect(receive(message, 'b/acceptor'), message.type).to.deep.equal([]);
      }
    }
  });

  it('starts the incarnation after the latest one known to a majority that excludes itself', () => {
    const { knownIncarnation, role } = acceptorOn({ hasLostJournal: true, nodes: FIVE });
    expect(receivers(knownIncarnation('b', 2), 'readmit')).to.deep.equal([]);
    knownIncarnation('b', 2);
    expect(
      receivers(knownIncarnation('c', 0), 'readmit'),
      'only two of the four others have replied',
    ).to.deep.equal([]);
    expect(
      receivers(role.pass(retryMs), 'askIncarnation'),
      'retries the acceptors that have not replied',
    ).to.deep.equal(['d/acceptor', 'e/acceptor']);
    expect(sent(knownIncarnation('e', 1), 'readmit')).to.deep.equal(
      ['b', 'c', 'd', 'e'].map((node) => [
        `${node}/acceptor`,
        { type: 'readmit', cursor: FIRST_PAGE, nonce: NONCE, incarnation: 3 },
      ]),
    );
  });

  it('ignores replies to the requests of a previous incarnation', () => {
    const { knownIncarnation, role } = acceptorOn({ hasLostJournal: true });
    for (const node of ['b', 'c']) knownIncarnation(node, 0, NONCE - 1);
    expect(role.is('lostJournal.beginning')).to.equal(true);
    const { recollection, role: later } = recollecting();
    for (const node of ['b', 'c']) recollection(node, { nonce: NONCE - 1 });
    expect(later.is('lostJournal.recollecting')).to.equal(true);
  });

  it('never recovers if the other acceptors are too few for a majority', () => {
    const { knownIncarnation, role } = acceptorOn({ hasLostJournal: true, nodes: ['a', 'b'] });
    knownIncarnation('b', 0);
    expect(role.is('lostJournal.beginning')).to.equal(true);
    expect(acceptorOn({ hasLostJournal: true, nodes: ['a'] }).role.is('lostJournal.beginning')).to.equal(
      true,
    );
  });

  it('adopts the highest promise, the highest floor, and the highest-ballot pvalue of each slot', () => {
    const { recollection, confirmed, repaired, p1a, records } = recollecting();
    recollection('b', { ballot: NEW, accepted: [pvalue(OLD, 4, 40), pvalue(NEW, 5, 5)], floor: 3 });
    recollection('c', { ballot: OLD, accepted: [pvalue(OLD, 2, 2), pvalue(NEW, 4, 4)], floor: 1 });
    confirmed(2);
    repaired(2);
    const accepted = [pvalue(NEW, 4, 4), pvalue(NEW, 5, 5)];
    expect(records()).to.deep.include({ ballot: NEW, floor: 3, incarnation: 1, hasLostJournal: false });
    expect(sent(p1a(NEW))[0]![1]).to.deep.include({ ballot: NEW, floor: 3, incarnation: 1 });
    expect(records().accepted.map(({ slot, ballot: number }) => [slot, number])).to.deep.equal(
      accepted.map(({ slot, ballot: number }) => [slot, number]),
    );
  });

  it('keeps a known pvalue when another helper reports one with a lower ballot', () => {
    const { recollection, confirmed, repaired, p1a } = recollecting();
    recollection('b', { ballot: NEW, accepted: [pvalue(NEW, 1, 1)] });
    recollection('c', { ballot: OLD, accepted: [pvalue(OLD, 1, 9)] });
    confirmed(0);
    repaired(0);
    expect(sent(p1a(ballot(3, 'b')))[0]![1]).to.deep.include({ accepted: [pvalue(NEW, 1, 1)] });
  });

  it('asks a helper again if the helper has lost its own journal since it replied', () => {
    // Node d lost its journal after replying. It may since have accepted a pvalue that forms a majority with
    // a's previous incarnation.
    const { recollection, role } = recollecting({ nodes: FIVE });
    recollection('d');
    recollection('b', { incarnations: { a: 1, d: 1 } });
    expect(receivers(role.pass(retryMs), 'readmit')).to.deep.equal([
      'c/acceptor',
      'd/acceptor',
      'e/acceptor',
    ]);
    recollection('c', { incarnations: { a: 1 } });
    expect(role.is('lostJournal.recollecting'), 'only b and c count').to.equal(true);
    recollection('d', { incarnation: 1, incarnations: { a: 1 } });
    expect(role.is('lostJournal.repairing')).to.equal(true);
  });

  it('learns the incarnations of other nodes, including those of its helpers', () => {
    const { recollection, confirmed, repaired, p2a, records } = recollecting({ nodes: FIVE });
    recollection('b', { incarnation: 2, incarnations: { a: 1 } });
    recollection('c', { incarnations: { a: 1, d: 1 } });
    recollection('e', { incarnations: { a: 1 } });
    confirmed(0);
    repaired(0);
    expect(Object.fromEntries(records().incarnations)).to.deep.include({ b: 2, d: 1 });
    expect(sent(p2a(NEW, 1), 'p2b')[0]![1]).to.deep.include({
      incarnation: 1,
      incarnations: { a: 1, b: 2, d: 1 },
    });
  });

  it('waits until the local replica has durably applied the last slot that a leader reports as decided', () => {
    const { role, entered, confirmed, repaired } = repairing();
    const asked = [
      ['b/leader', { type: 'confirmRead', ticket: TICKET }],
      ['c/leader', { type: 'confirmRead', ticket: TICKET }],
    ];
    expect(sent(entered)).to.deep.equal(asked);
    repaired(9);
    expect(sent(role.pass(retryMs))).to.deep.equal(asked);
    confirmed(3, 'another');
    expect(role.is('lostJournal.repairing'), 'no leader has confirmed the slot yet').to.equal(true);
    confirmed(12);
    expect(role.is('lostJournal.repairing')).to.equal(true);
    expect(
      sent(role.pass(retryMs)),
      'the replica is asked to write without waiting for its timer',
    ).to.deep.equal([['a/replica', { type: 'writeStore' }]]);
    confirmed(20);
    repaired(11);
    expect(role.is('lostJournal.repairing')).to.equal(true);
    repaired(12);
    expect(role.state).to.equal('promised');
  });

  it('waits until the local replica reaches the floor, even if the floor rises during recovery', () => {
    const { role, confirmed, repaired, receive, records } = repairing({ floor: 5 });
    confirmed(2);
    repaired(3);
    expect(role.is('lostJournal.repairing')).to.equal(true);
    receive({ type: 'collect', floor: 6 }, 'a/replica');
    repaired(4);
    expect(role.is('lostJournal.repairing')).to.equal(true);
    repaired(5);
    expect(role.state).to.equal('promised');
    expect(records().floor).to.equal(6);
  });

  it('persists the recovered state in one transition and notifies the local leader', () => {
    const { confirmed, repaired, p2a } = repairing({ ballot: NEW, accepted: [pvalue(NEW, 2, 2)] });
    confirmed(1);
    const effects = repaired(1);
    expect(persisted(effects)).to.have.length(4);
    expect(sent(effects)).to.deep.equal([
      ['a/leader', { type: 'recovered', ballot: NEW, floor: 1, incarnation: 1 }],
    ]);
    expect(early(effects)).to.deep.equal([]);
    expect(sent(p2a(OLD, 1))[0]![1], 'it keeps the recovered promise').to.deep.include({ ballot: NEW });
  });

  it('restarts the recovery if it stops before completing it, with or without its journal', () => {
    for (const isLost of [false, true]) {
      const { journal, role } = recollecting();
      expect(role.is('lostJournal')).to.equal(true);
      const next = acceptorOn({
        journal: isLost ? new MemoryJournal() : journal,
        hasLostJournal: isLost,
        nonce: 8,
      });
      expect(receivers(next.role.started, 'askIncarnation')).to.have.length(2);
      expect(next.p1a(NEW)).to.deep.equal([]);
      expect(next.records().hasLostJournal).to.equal(true);
    }
  });

  it('acts as a normal acceptor after recovery, including after a restart', () => {
    const { confirmed, repaired, journal } = repairing({ ballot: OLD, accepted: [pvalue(OLD, 1, 1)] });
    confirmed(0);
    repaired(0);
    const next = acceptorOn({ journal });
    expect(next.role.state).to.equal('promised');
    expect(sent(next.p1a(NEW))[0]![1]).to.deep.include({ accepted: [pvalue(OLD, 1, 1)], incarnation: 1 });
  });
});

describe('an acceptor that helps another to recover', () => {
  it('reports the latest incarnation of the sender that it knows', () => {
    const { receive } = acceptorOn();
    const ask = () => sent(receive({ type: 'askIncarnation', nonce: 3 }, 'b/acceptor'));
    expect(ask()).to.deep.equal([['b/acceptor', { type: 'knownIncarnation', nonce: 3, incarnation: 0 }]]);
    receive({ type: 'readmit', cursor: FIRST_PAGE, nonce: 3, incarnation: 4 }, 'b/acceptor');
    expect(ask()).to.deep.equal([['b/acceptor', { type: 'knownIncarnation', nonce: 3, incarnation: 4 }]]);
  });

  it("persists the sender's new incarnation before it sends its state", () => {
    const { receive, p2a, records } = acceptorOn();
    p2a(OLD, 1);
    const effects = receive({ type: 'readmit', cursor: FIRST_PAGE, nonce: 3, incarnation: 1 }, 'b/acceptor');
    expect([...records().incarnations]).to.deep.equal([['b', 1]]);
    expect(early(effects)).to.deep.equal([]);
    expect(sent(effects)).to.deep.equal([
      [
        'b/acceptor',
        {
          type: 'recollection',
          cursor: FIRST_PAGE,
          nonce: 3,
          ballot: OLD,
          accepted: [pvalue(OLD, 1, 1)],
          floor: 1,
          incarnations: { b: 1 },
        },
      ],
    ]);
  });

  it('includes the new incarnation in every later p1b and p2b, including after a restart', () => {
    const { receive, p1a, p2a, journal } = acceptorOn();
    expect(sent(p1a(OLD))[0]![1], 'before').to.not.have.property('incarnations');
    receive({ type: 'readmit', cursor: FIRST_PAGE, nonce: 3, incarnation: 2 }, 'b/acceptor');
    const next = acceptorOn({ journal });
    const answers = [
      sent(p1a(OLD), 'p1b'),
      sent(p2a(OLD, 1), 'p2b'),
      sent(next.p1a(OLD), 'p1b'),
      sent(next.p2a(OLD, 2), 'p2b'),
    ];
    for (const [[, answer] = []] of answers) expect(answer).to.deep.include({ incarnations: { b: 2 } });
  });

  it('never reverts to an earlier incarnation of the sender', () => {
    const { receive, records } = acceptorOn();
    for (const incarnation of [2, 1])
      receive({ type: 'readmit', cursor: FIRST_PAGE, nonce: 3, incarnation }, 'b/acceptor');
    expect([...records().incarnations]).to.deep.equal([['b', 2]]);
  });
});

describe('an acceptor that receives the state of a helper in pages', () => {
  const next = { slot: 5, incarnation: 0 };

  it('does not count a last page that answers another request', () => {
    const { role, recollection } = recollecting();
    recollection('c');
    recollection('b', { cursor: next });
    expect(role.is('lostJournal.recollecting')).to.equal(true);
    recollection('b', { next });
    recollection('b', { cursor: next });
    expect(role.is('lostJournal.repairing')).to.equal(true);
  });

  it('requests a later page again only after a probe has shown that it is lost', () => {
    const { role, recollection, receive } = recollecting();
    recollection('c');
    recollection('b', { next });
    const [[to, probe]] = sent(role.pass(retryMs)) as [[Address, Message]];
    expect([to, probe.type]).to.deep.equal(['b/acceptor', 'probe']);
    const answer = () => sent(receive({ ...probe, type: 'probeReply' }, to), 'readmit');
    expect(answer()[0]![1]).to.deep.include({ cursor: next });
    expect(answer(), 'the same probe again').to.deep.equal([]);
  });
});

describe('an acceptor for which another has recorded a higher incarnation', () => {
  function renumbering() {
    const driver = acceptorOn({ nodes: FIVE });
    return {
      ...driver,
      report: (node: string, fields: Partial<IncarnationsReport> = {}) =>
        driver.receive({ type: 'incarnations', incarnations: { a: 2 }, ...fields }, `${node}/acceptor`),
      /** Sends the next requests, and returns the field that their replies echo. */
      ask: () => ({
        recorders: (sent(driver.repaired(0), 'compareIncarnations')[0]![1] as CompareIncarnations).recorders!,
      }),
    };
  }

  it('does not count a recorder that has lost its journal before it replies again', () => {
    const { report, ask, records } = renumbering();
    report('b');
    report('c');
    const echo = ask();
    report('b', echo);
    report('c', { ...echo, incarnation: 1 });
    for (const node of ['b', 'c']) report(node, echo);
    expect(records().incarnation).to.equal(0);
  });

  it('adopts that number once a majority has recorded it and has replied again', () => {
    const { report, ask, repaired, records, p2a } = renumbering();
    report('b');
    expect(receivers(repaired(0), 'compareIncarnations')).to.have.length(4);
    report('c');
    const echo = ask();
    report('b', echo);
    expect(records().incarnation).to.equal(0);
    report('c', echo);
    expect(records().incarnation).to.equal(2);
    expect(sent(p2a(OLD, 1), 'p2b')[0]![1]).to.include({ incarnation: 2 });
    expect(sent(repaired(0), 'compareIncarnations')).to.deep.equal([]);
  });

  it('is told so by the other acceptor until it has adopted the number', () => {
    const { receive, repaired } = acceptorOn();
    receive({ type: 'readmit', cursor: FIRST_PAGE, nonce: 3, incarnation: 2 }, 'b/acceptor');
    receive({ type: 'incarnations', incarnation: 1, incarnations: { b: 2 } }, 'b/acceptor');
    expect(receivers(repaired(0), 'compareIncarnations')).to.deep.equal(['b/acceptor']);
    receive({ type: 'incarnations', incarnation: 2, incarnations: { b: 2 } }, 'b/acceptor');
    expect(receivers(repaired(0), 'compareIncarnations')).to.deep.equal([]);
  });
});
