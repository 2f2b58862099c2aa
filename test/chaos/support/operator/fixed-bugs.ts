import { MembersDifferError } from '../../../../actors/network/identity/errors.ts';
import { LocalMember } from '../../../../actors/network/identity/local-member.ts';
import type { Standing } from '../../../../actors/network/identity/standing.ts';
import { isQuorum } from '../../../../actors/network/identity/voters.ts';
import { leaderOf } from '../../../../src/cluster/cluster-status.ts';
import { Observer } from '../../../../src/cluster/observer.ts';
import { patch } from '../../../src/tools/simulation/support/actor-bugs.ts';

/** A bug of identity or membership that Synod has had. It is planted again to prove that the operator finds its kind. */
export interface FixedBug {
  readonly what: string;
  readonly invariant: string;
  readonly plant: () => Disposable;
}

const { decide, judgeList, nextHistory, noteStanding, objectionTo } = LocalMember.prototype;
const { observe } = Observer.prototype;

function hasDifferingId({ view }: LocalMember, { roster }: Standing): boolean {
  return Object.entries(roster.nodes).some(([node, id]) => (view.roster.nodes[node] ?? id) !== id);
}

export const FIXED_BUGS: readonly FixedBug[] = [
  {
    what: 'a dead learner hides a majority from clients',
    invariant: 'an intact majority serves a new client',
    plant: () =>
      patch(LocalMember.prototype, {
        formsQuorumWith(this: LocalMember, peers) {
          const { members, roster } = this.view;
          const own = members.filter((member) => roster.nodes[member] === this.id);
          return isQuorum({ members }, [...own, ...peers]);
        },
      }),
  },
  {
    what: 'a dead learner keeps a wiped node from rejoining',
    invariant: 'an intact majority repairs a node',
    plant: () =>
      patch(LocalMember.prototype, {
        decide(this: LocalMember, peers, ...times) {
          const allVoting = peers.map(({ standing, ...peer }) =>
            standing ? { ...peer, standing: { ...standing, voterSets: [standing.members] } } : peer,
          );
          return decide.call(this, allVoting, ...times);
        },
      }),
  },
  {
    what: 'an unseen wipe makes an intact node a stranger',
    invariant: 'no member is called a stranger',
    plant: () =>
      patch(LocalMember.prototype, {
        noteStanding(this: LocalMember, peer, standing) {
          if (!hasDifferingId(this, standing)) noteStanding.call(this, peer, standing);
        },
        objectionTo(this: LocalMember, peer, id, standing, isConnected) {
          if (hasDifferingId(this, standing)) return `node ${peer} does not belong to the cluster`;
          return objectionTo.call(this, peer, id, standing, isConnected);
        },
      }),
  },
  {
    what: 'a repaired node reuses a run number',
    invariant: 'an intact node keeps its data',
    plant() {
      const highestRuns = new WeakMap<LocalMember, number>();
      return patch(LocalMember.prototype, {
        decide(this: LocalMember, peers, ...times) {
          highestRuns.set(this, Math.max(0, ...peers.map(({ standing }) => standing?.remembered?.run ?? 0)));
          return decide.call(this, peers, ...times);
        },
        nextHistory(this: LocalMember, record, endedLives) {
          const history = nextHistory.call(this, record, endedLives);
          if (endedLives === undefined) return history;
          const number = Math.max(highestRuns.get(this)!, record.runs.at(-1)?.number ?? 0) + 1;
          return { runs: [{ ...history.runs![0]!, number }], hasRejoined: true };
        },
      });
    },
  },
  {
    what: 'a client ignores the leaders of a restored copy, whose terms are lower',
    invariant: 'an old client changes the leader',
    plant() {
      const latestTerms = new WeakMap<Observer, number>();
      return patch(Observer.prototype, {
        async observe(this: Observer, ...args) {
          const reports = await observe.apply(this, args);
          const latestTerm = Math.max(latestTerms.get(this) ?? 0, leaderOf(reports)?.leader.term ?? 0);
          latestTerms.set(this, latestTerm);
          // A connection changes nothing through a leader whose members it does not know.
          return reports.map((report) => {
            const { members: _, ...leader } = report.leader;
            return leader.term < latestTerm ? { ...report, leader } : report;
          });
        },
      });
    },
  },
  {
    what: 'a node rejects a newer member list before a peer can confirm it',
    invariant: 'an intact node keeps running',
    plant: () =>
      patch(LocalMember.prototype, {
        judgeList(this: LocalMember, peers) {
          const verdict = judgeList.call(this, peers);
          if (verdict?.kind !== 'wait') return verdict;
          return { kind: 'fail', error: new MembersDifferError(verdict.reason, 'Correct the list') };
        },
      }),
  },
  {
    what: 'a node judges its member list without the members in its journal',
    invariant: 'an intact majority serves a new client',
    plant: () =>
      patch(LocalMember.prototype, {
        decide(this: LocalMember, peers, ...times) {
          const verdict = decide.call(this, peers, ...times);
          return verdict.kind === 'start' && verdict.doubtsList ? this.judgeList(peers)! : verdict;
        },
      }),
  },
  {
    what: 'two processes that rejoin at the same time both count as the node',
    invariant: 'one process counts as a node',
    plant: () => patch(LocalMember.prototype, { rivalOf: () => undefined }),
  },
];
