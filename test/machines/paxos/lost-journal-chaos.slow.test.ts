import { expect } from 'chai';
import { type Envelope, nodeOf } from '../../../actors/core/address.ts';
import type { Effect } from '../../../actors/core/effects.ts';
import { seededRandom } from '../../../actors/core/world.ts';
import { acceptor } from '../../../machines/paxos/acceptor/acceptor.ts';
import type { Arguments } from '../../../machines/paxos/acceptor/acceptor-context.ts';
import { actions } from '../../../machines/paxos/acceptor/acceptor-lost-journal.ts';
import { Stage, type StageBug } from './stage.ts';

/** A set of nodes, written as their letters: `acd`. */
type Nodes = string;

/** A {@link Stage} that delivers messages by type, sender and receiver. */
class Scenario extends Stage {
  /** Returns the in-flight messages of a type between the given nodes, oldest first. */
  sentFrom(from: Nodes, type: string, to: Nodes): Envelope[] {
    return this.inFlight.filter(
      (envelope) =>
        envelope.message.type === type &&
        from.includes(nodeOf(envelope.from)) &&
        to.includes(nodeOf(envelope.to)),
    );
  }

  /** Delivers the matching messages. With `copies`, duplicates stay in flight. */
  deliver(type: string, from: Nodes, to: Nodes, { copies = false } = {}): void {
    const some = this.sentFrom(from, type, to);
    expect(some, `${type} from ${from} to ${to}`).to.not.deep.equal([]);
    if (!copies) this.lose(type, from, to);
    for (const envelope of some) this.arrive(envelope);
  }

  lose(type: string, from: Nodes, to: Nodes): void {
    for (const envelope of this.sentFrom(from, type, to))
      this.inFlight.splice(this.inFlight.indexOf(envelope), 1);
  }

  /**
   * Starts a ballot on `node` that its own acceptor and `others` adopt. Its own acceptor also accepts the
   * resulting proposal.
   */
  adopt(node: string, others: Nodes): void {
    this.stand(node);
    this.deliver('p1a', node, others);
    this.deliver('p1b', others, node);
  }

  accept(node: string, others: Nodes): void {
    this.deliver('p2a', node, others);
    this.deliver('p2b', others, node);
  }

  beginIncarnation(node: string, others: Nodes, { copies = false } = {}): void {
    this.deliver('askIncarnation', node, others);
    this.deliver('knownIncarnation', others, node, { copies });
  }

  transferState(node: string, others: Nodes): void {
    this.deliver('readmit', node, others);
    this.deliver('recollection', others, node);
  }

  /** Delivers a leader's read confirmation, which completes the recovery of `node`. */
  recover(node: string): void {
    this.deliver('readConfirmed', this.nodes.join(''), node);
    expect(this.hasLostJournal(node), `${node} has not recovered`).to.equal(false);
  }
}

/**
 * Nodes a and b accept a batch. Node a loses its journal and recovers from c, d and e, which do not have the
 * batch. Then d accepts it too. If b, d and the previous incarnation of a could decide the batch, then a, c
 * and e could decide a different one.
 */
function countsPreviousIncarnation(scenario: Scenario): void {
  scenario.adopt('b', 'ac');
  scenario.accept('b', 'a');
  scenario.forget('a');
  scenario.beginIncarnation('a', 'cde');
  scenario.transferState('a', 'cde');
  scenario.recover('a');
  scenario.accept('b', 'd');
  scenario.adopt('e', 'ac');
  scenario.accept('e', 'ac');
}

/**
 * Nodes a and e accept a batch, and a loses its journal. Node b reports to a that it has accepted nothing,
 * then loses its journal too. It recovers from c, d and e, none of which knows a's new incarnation, and
 * accepts the batch. The batch is now decided by b, e and the previous incarnation of a. Then c and d report
 * to a that they have accepted nothing.
 */
function trustsStaleHelper(scenario: Scenario): void {
  scenario.adopt('e', 'ac');
  scenario.accept('e', 'a');
  scenario.forget('a');
  scenario.beginIncarnation('a', 'bcd');
  scenario.transferState('a', 'b');
  scenario.forget('b');
  scenario.beginIncarnation('b', 'cde');
  scenario.transferState('b', 'cde');
  scenario.recover('b');
  scenario.accept('e', 'b');
  expect(scenario.decided.size).to.equal(1);
  scenario.transferState('a', 'cd');
  if (scenario.sentFrom('bcde', 'readConfirmed', 'a').length === 0) {
    scenario.wait('a');
    scenario.transferState('a', 'b');
  }
  scenario.recover('a');
  // The leader on c learns the promised ballot from its own acceptor.
  scenario.stand('c');
  scenario.lose('p1a', 'c', 'abde');
  scenario.adopt('c', 'ad');
  scenario.accept('c', 'ad');
}

/** A proposal from a's first ballot is still in flight when a loses its journal and starts a ballot again. */
function reusesBallot(scenario: Scenario): void {
  scenario.adopt('a', 'b');
  const late = scenario.sentFrom('a', 'p2a', 'b');
  scenario.lose('p2a', 'a', 'bc');
  scenario.forget('a');
  scenario.beginIncarnation('a', 'bc');
  scenario.transferState('a', 'bc');
  scenario.recover('a');
  scenario.adopt('a', 'c');
  scenario.accept('a', 'c');
  expect(scenario.decided.size).to.equal(1);
  for (const envelope of late) scenario.arrive(envelope);
  scenario.lose('p2a', 'a', 'b');
  scenario.stand('b');
  scenario.deliver('p1a', 'b', 'c');
  scenario.deliver('p1b', 'c', 'b');
  if (scenario.sentFrom('b', 'p2a', 'c').length > 0) scenario.accept('b', 'c');
}

/**
 * Delayed replies to a's first recovery reach its second recovery, which could then start the same
 * incarnation twice.
 */
function reusesIncarnation(scenario: Scenario): void {
  scenario.forget('a');
  scenario.beginIncarnation('a', 'cde', { copies: true });
  scenario.transferState('a', 'cde');
  scenario.recover('a');
  scenario.adopt('b', 'ac');
  scenario.accept('b', 'a');
  scenario.forget('a');
  scenario.deliver('knownIncarnation', 'cde', 'a');
  if (scenario.sentFrom('a', 'readmit', 'cde').length === 0) scenario.beginIncarnation('a', 'cde');
  scenario.transferState('a', 'cde');
  scenario.recover('a');
  scenario.accept('b', 'd');
  scenario.adopt('e', 'ac');
  scenario.accept('e', 'ac');
}

const FORGETS_INCARNATIONS: StageBug = {
  acceptor: acceptor.provide({
    actions: {
      readmit: (args: Arguments): Effect[] => {
        const effects = actions.readmit(args);
        args.context.incarnations = new Map();
        return effects;
      },
    },
  }),
};

const TRUSTS_STALE_HELPERS: StageBug = {
  acceptor: acceptor.provide({
    actions: {
      mergeRecollection: (args: Arguments): void => {
        const { event, context } = args;
        const before = context.helpers.answered;
        actions.mergeRecollection(args);
        const answered = new Map([...before, ...context.helpers.answered]).set(nodeOf(event.from), 0);
        context.helpers = { ...context.helpers, answered };
      },
    },
  }),
};

const IGNORES_NONCE: StageBug = {
  acceptor: acceptor.provide({ guards: { isForThisIncarnation: () => true } }),
};

const FORGETS_ITS_BALLOT: StageBug = {
  recalled: (node, ballot) => (ballot.leader === node ? { round: ballot.round - 1, leader: node } : ballot),
};

const SKIPS_RECOVERY: StageBug = { acceptor: acceptor.provide({ guards: { hasLostJournal: () => false } }) };

const ONE_HELPER_SUFFICES: StageBug = {
  acceptor: acceptor.provide({
    guards: { hasHelperMajority: ({ context }) => context.helpers.answered.size > 0 },
  }),
};

describe('recovery from a lost journal', () => {
  for (const [name, nodes, play, bug] of [
    [
      'discards the reply of a previous incarnation once a helper reports a later one',
      5,
      countsPreviousIncarnation,
      FORGETS_INCARNATIONS,
    ],
    [
      'asks a helper again if the helper has since lost its journal',
      5,
      trustsStaleHelper,
      TRUSTS_STALE_HELPERS,
    ],
    ['never uses a ballot twice', 3, reusesBallot, FORGETS_ITS_BALLOT],
    ['never starts the same incarnation twice', 5, reusesIncarnation, IGNORES_NONCE],
  ] as const) {
    it(name, () => {
      const scenario = new Scenario(nodes);
      play(scenario);
      expect([...scenario.decided.keys()]).to.have.length(1);
      const broken = new Scenario(nodes, bug);
      play(broken);
      expect([...broken.decided.keys()], 'with the safeguard disabled').to.have.length(2);
    });
  }
});

/**
 * Runs a random schedule and returns the number of decided batches. Messages may be reordered, duplicated or
 * lost. Any node may restart, or lose its journal as long as a majority keeps theirs.
 */
function chaos(seed: number, nodes: number, bug: StageBug = {}): number {
  const random = seededRandom(seed);
  const stage = new Stage(nodes, bug);
  const slow = new Map<string, boolean>();
  const isSlow = (link: string) => {
    if (!slow.has(link)) slow.set(link, random.next() < 0.2);
    return slow.get(link)!;
  };
  const deliverSome = () => {
    const index = random.integer(0, stage.inFlight.length - 1);
    const envelope = stage.inFlight[index]!;
    const link = `${envelope.message.type} ${nodeOf(envelope.from)} ${nodeOf(envelope.to)}`;
    if (isSlow(link) && random.next() < 0.9) return;
    const fate = random.next();
    if (fate > 0.05) stage.inFlight.splice(index, 1);
    if (fate < 0.98) stage.arrive(envelope);
  };
  for (let step = 0; step < 400 && stage.decided.size < 2; step++) {
    const roll = random.next();
    const node = stage.nodes[random.integer(0, nodes - 1)]!;
    const others = stage.nodes.filter((other) => other !== node && !stage.hasLostJournal(other));
    if (roll < 0.88 && stage.inFlight.length > 0) deliverSome();
    else if (roll < 0.92) stage.wait(node);
    else if (roll < 0.95) stage.stand(node);
    else if (roll < 0.97) stage.restart(node);
    else if (others.length > nodes / 2) stage.forget(node);
  }
  return stage.decided.size;
}

describe('random schedules in which acceptors lose their journals', () => {
  it('never decides two batches for one slot, and often decides one', () => {
    const runs = 200;
    for (const nodes of [3, 5]) {
      const decided = Array.from({ length: runs }, (_, seed) => chaos(seed + 1, nodes));
      expect(Math.max(...decided), `${nodes} nodes`).to.equal(1);
      expect(decided.filter((count) => count === 1).length).to.be.above(runs / 4);
    }
  });

  for (const [fault, bug] of [
    ['replies without recovering', SKIPS_RECOVERY],
    ['recovers from a single helper', ONE_HELPER_SUFFICES],
  ] as const) {
    it(`eventually decides two batches if an acceptor with a lost journal ${fault}`, () => {
      let seed = 1;
      while (seed <= 2000 && chaos(seed, 3, bug) < 2) seed += 1;
      expect(seed).to.be.at.most(2000);
    });
  }
});
