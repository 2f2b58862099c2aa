import { expect } from 'chai';
import type {
  CoordinatorStatus,
  OpenGroup,
  ParticipantStatus,
  UndecidedGroup,
} from '../../../machines/two-phase-commit/client-messages.ts';
import { QuiescenceCheck, quiescenceOf, replicatedQuiescenceOf } from '../../../src/cluster/quiescence.ts';
import { Topology } from '../../../src/cluster/topology.ts';
import type { TransactionReports } from '../../../src/cluster/transactions/transaction-observer.ts';

const LEADER = '0';
const NODES = [LEADER, '1', '2', '3'];
const FOLLOWERS = NODES.slice(1);
const GROUP = 7;

const open = (state: OpenGroup['state'], ...waitsFor: string[]): OpenGroup => ({
  group: GROUP,
  transactions: 1,
  state,
  waitsFor,
});
const undecided = (state: UndecidedGroup['state'], node: string, rounds = 1): UndecidedGroup => ({
  group: GROUP,
  transactions: 1,
  state,
  rounds,
  others: FOLLOWERS.filter((other) => other !== node),
});

/** Describes how a cluster differs from one in which nothing is pending. */
interface Situation {
  readonly dead?: readonly string[];
  readonly cut?: readonly (readonly [string, string])[];
  readonly silent?: readonly string[];
  readonly coordinator?: Partial<CoordinatorStatus>;
  readonly participants?: Readonly<Record<string, Partial<ParticipantStatus>>>;
}

function reportsOf({
  dead = [],
  silent = [],
  coordinator,
  participants = {},
}: Situation): TransactionReports {
  const answers = (node: string) => !dead.includes(node) && !silent.includes(node);
  const leader: CoordinatorStatus = {
    type: 'coordinatorStatus',
    id: 1,
    incarnation: 1,
    followers: FOLLOWERS,
    learner: undefined,
    open: [],
    pending: 0,
    records: 0,
    mark: 9,
    isTidy: true,
    ...coordinator,
  };
  const statuses = FOLLOWERS.filter(answers).map((node): [string, ParticipantStatus] => [
    node,
    {
      type: 'participantStatus',
      id: 1,
      isMember: true,
      undecided: [],
      records: 0,
      isDurable: true,
      reads: 0,
      mark: 9,
      isTidy: true,
      ...participants[node],
    },
  ]);
  return {
    leader: LEADER,
    coordinator: answers(LEADER) ? leader : undefined,
    participants: new Map(statuses),
  };
}

function classify(situation: Situation) {
  const topology = new Topology(() => NODES);
  for (const node of NODES) topology.setUp(node, !situation.dead?.includes(node));
  for (const [a, b] of situation.cut ?? []) topology.setLink(a, b, false);
  return quiescenceOf(reportsOf(situation), LEADER, topology);
}

/** Classifies a situation with a replicated coordinator. `leads` is the leader, if there is one. */
function classifyReplicated({ leads, ...situation }: Situation & { readonly leads?: string }) {
  const topology = new Topology(() => NODES);
  for (const node of NODES) topology.setUp(node, !situation.dead?.includes(node));
  for (const [a, b] of situation.cut ?? []) topology.setLink(a, b, false);
  const { coordinator, participants } = reportsOf({
    ...situation,
    dead: situation.dead?.filter((node) => node !== '0') ?? [],
  });
  const reports = { leader: leads, coordinator: leads === undefined ? undefined : coordinator, participants };
  return replicatedQuiescenceOf(reports, LEADER, topology);
}

const READY = (...nodes: readonly string[]) =>
  Object.fromEntries(nodes.map((node) => [node, { undecided: [undecided('ready', node)] }]));

describe('quiescence in two-phase commit', () => {
  const situations: readonly (readonly [rest: string, what: string, situation: Situation])[] = [
    ['clear', 'nothing is pending', {}],
    ['clear', 'some nodes are down and nothing is pending', { dead: [LEADER, '2'] }],
    ['busy', 'the leader does not respond', { silent: [LEADER] }],
    ['busy', 'a follower does not respond', { silent: ['2'] }],
    ['busy', 'the leader is collecting votes', { coordinator: { open: [open('voting', '1')] } }],
    [
      'busy',
      'the leader is waiting for the vote of a follower that is down',
      { dead: ['1'], coordinator: { open: [open('voting', '1')] } },
    ],
    [
      'busy',
      'an acknowledgement is in flight',
      { coordinator: { open: [open('committing', '1', '2')] }, dead: ['2'] },
    ],
    [
      'stuck',
      'a follower that is down has not acknowledged',
      { coordinator: { open: [open('aborting', '2')] }, dead: ['2'] },
    ],
    [
      'stuck',
      'a partitioned follower has not acknowledged',
      { coordinator: { open: [open('committing', '2')] }, cut: [[LEADER, '2']] },
    ],
    [
      'busy',
      'a fully acknowledged group has yet to complete, and a follower that lost its state has yet to rejoin',
      {
        coordinator: { followers: ['1', '2'], open: [open('committing')] },
        participants: { 3: { isMember: false } },
      },
    ],
    ['busy', 'a transaction is queued at the leader', { coordinator: { pending: 1 } }],
    ['busy', 'the leader has records to remove', { coordinator: { isTidy: false } }],
    ['busy', 'a follower has records to remove', { participants: { 1: { isTidy: false } } }],
    ['busy', 'a follower has unwritten changes', { participants: { 1: { isDurable: false } } }],
    [
      'busy',
      'a follower with records has an outdated mark',
      { participants: { 1: { mark: 8, records: 1 } } },
    ],
    ['clear', 'a follower without records has an outdated mark', { participants: { 1: { mark: 8 } } }],
    [
      'clear',
      'a partitioned follower has an outdated mark',
      { participants: { 1: { mark: 8, records: 1 } }, cut: [[LEADER, '1']] },
    ],
    [
      'clear',
      'a follower has an outdated mark and the leader is down',
      { participants: { 1: { mark: 8, records: 1 } }, dead: [LEADER] },
    ],
    ['busy', 'a follower has lost its votes', { participants: { 2: { isMember: false } } }],
    ['busy', 'a new node is catching up', { coordinator: { followers: ['1', '2'] } }],
    ['clear', 'a new node is down', { coordinator: { followers: ['1', '2'] }, dead: ['3'] }],
    [
      'stuck',
      'a new node is blocked by a group that waits for a follower that is down',
      { coordinator: { followers: ['1', '2'], open: [open('aborting', '2')] }, dead: ['2'] },
    ],
    [
      'stuck',
      'all followers have lost their state',
      { participants: { 1: { isMember: false }, 2: { isMember: false }, 3: { isMember: false } } },
    ],
    [
      'stuck',
      'a new node is partitioned from the leader',
      { coordinator: { followers: ['1', '2'] }, cut: [[LEADER, '3']] },
    ],
    ['busy', 'an uncertain follower can reach the leader', { participants: READY('1') }],
    [
      'stuck',
      'all followers are uncertain and the leader is down',
      { participants: READY(...FOLLOWERS), dead: [LEADER] },
    ],
    [
      'busy',
      'the leader is down but one follower is not uncertain',
      { participants: READY('1', '2'), dead: [LEADER] },
    ],
    [
      'busy',
      'the leader is down but one follower has not voted',
      {
        participants: { ...READY('1', '2'), 3: { undecided: [undecided('init', '3')] } },
        dead: [LEADER],
      },
    ],
    [
      'stuck',
      'the leader and the only follower that may know the decision are down',
      { participants: READY('1', '2'), dead: [LEADER, '3'] },
    ],
    [
      'stuck',
      'the only follower that may know the decision is partitioned from both uncertain followers',
      {
        participants: READY('1', '2'),
        dead: [LEADER],
        cut: [
          ['1', '3'],
          ['2', '3'],
        ],
      },
    ],
    [
      'busy',
      'the only follower that may know the decision can reach one of two uncertain followers',
      { participants: READY('1', '2'), dead: [LEADER], cut: [['1', '3']] },
    ],
    [
      'stuck',
      'a pending vote waits for keys that a stuck group has locked',
      {
        participants: {
          ...READY('2', '3'),
          1: {
            undecided: [undecided('ready', '1'), { ...undecided('init', '1'), group: GROUP + 1 }],
          },
        },
        dead: [LEADER],
      },
    ],
    [
      'busy',
      'the leader is down and a pending vote is not blocked',
      { participants: { 1: { undecided: [undecided('init', '1')] } }, dead: [LEADER] },
    ],
  ];
  for (const [expected, what, situation] of situations) {
    it(`is ${expected} when ${what}`, () => {
      expect(classify(situation)).to.equal(expected);
    });
  }

  it('is confirmed after two consecutive clear rounds', () => {
    const check = new QuiescenceCheck();
    const clear = reportsOf({});
    expect(check.isQuiescent('clear', clear)).to.equal(false);
    expect(check.isQuiescent('busy', clear)).to.equal(false);
    expect(check.isQuiescent('clear', clear)).to.equal(false);
    expect(check.isQuiescent('clear', clear)).to.equal(true);
  });

  it('is confirmed in a stuck cluster once every uncertain follower has asked again', () => {
    const check = new QuiescenceCheck();
    const stuck = (first: number, second: number) =>
      reportsOf({
        dead: [LEADER, '3'],
        participants: {
          1: { undecided: [undecided('ready', '1', first)] },
          2: { undecided: [undecided('ready', '2', second), { ...undecided('init', '2'), group: 9 }] },
        },
      });
    expect(check.isQuiescent('stuck', stuck(4, 2))).to.equal(false);
    expect(check.isQuiescent('stuck', stuck(5, 2))).to.equal(false);
    expect(check.isQuiescent('stuck', stuck(5, 3))).to.equal(true);
    expect(check.isQuiescent('busy', stuck(5, 3))).to.equal(false);
    expect(check.isQuiescent('stuck', stuck(5, 3)), 'the cluster has made progress in between').to.equal(
      false,
    );
  });

  it('is confirmed immediately if the cluster only waits for nodes that are down', () => {
    expect(new QuiescenceCheck().isQuiescent('stuck', reportsOf({ dead: ['1'] }))).to.equal(true);
  });
});

describe('quiescence in Paxos Commit', () => {
  const situations: readonly (readonly [
    rest: string,
    what: string,
    situation: Situation & { readonly leads?: string },
  ])[] = [
    ['clear', 'nothing is pending', { leads: '1' }],
    ['busy', 'there is no leader but a majority is up', { dead: ['0'] }],
    [
      'busy',
      'there is no leader, followers are uncertain, and a majority is up',
      { dead: ['0'], participants: READY('1', '2', '3') },
    ],
    ['clear', 'no leader can be elected and no follower is uncertain', { dead: ['0', '1'] }],
    [
      'stuck',
      'no leader can be elected and followers are uncertain',
      { dead: ['0', '1'], participants: READY('2', '3') },
    ],
    ['busy', 'the leader can reach an uncertain follower', { leads: '1', participants: READY('2') }],
    ['busy', 'the participant on the leader is uncertain', { leads: '1', participants: READY('1') }],
    [
      'stuck',
      'an uncertain follower is partitioned from the leader',
      { leads: '1', cut: [['1', '2']], participants: READY('2') },
    ],
    [
      'busy',
      'the leader has lost its majority and the other nodes have one',
      {
        leads: '0',
        cut: [
          ['0', '1'],
          ['0', '2'],
          ['0', '3'],
        ],
      },
    ],
    ['busy', 'the leader is collecting votes', { leads: '1', coordinator: { open: [open('voting', '2')] } }],
    [
      'stuck',
      'a follower that is down has not acknowledged',
      { leads: '1', dead: ['2'], coordinator: { open: [open('committing', '2')] } },
    ],
    [
      'busy',
      'a follower with records has an outdated mark',
      { leads: '1', participants: { '2': { mark: 8, records: 1 } } },
    ],
    [
      'clear',
      'a follower without records has an outdated mark',
      { leads: '1', participants: { '2': { mark: 8 } } },
    ],
  ];
  for (const [expected, what, situation] of situations)
    it(`is ${expected} when ${what}`, () => {
      expect(classifyReplicated(situation)).to.equal(expected);
    });
});
