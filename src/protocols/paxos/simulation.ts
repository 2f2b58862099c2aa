import { KEPT_SLOTS_MAX } from '../../../machines/paxos/acceptor/acceptor-cache.ts';
import type { AcceptorContext } from '../../../machines/paxos/acceptor/acceptor-context.ts';
import { compareBallots } from '../../../machines/paxos/ballot.ts';
import type { LeaderContext } from '../../../machines/paxos/leader/leader-context.ts';
import type { PaxosReplicaContext } from '../../../machines/paxos/replica/replica-context.ts';
import { PAXOS_RULE } from '../../../machines/paxos/settings.ts';
import { BUILT_IN, RECOVERY_MS_MAX } from '../../tools/simulation/experiment-defaults.ts';
import {
  type Abstraction,
  comparison,
  type LiveActors,
  maxBy,
  stateOf,
} from '../../tools/simulation/search/abstraction.ts';
import type { SimulatedProtocol } from '../../tools/simulation/system.ts';
import { watchActions } from '../../tools/simulation/watch/instrumented-program.ts';
import {
  type Leadership,
  LOG_FAULTS,
  type LogProtocol,
  type LogRoles,
  retainedByReplica,
  sizesOfLogs,
} from '../replicated-log/log-protocol.ts';
import { simulatedLog } from '../replicated-log/replicated-log-system.ts';
import { forPaxos } from '../shared/instruments.ts';
import { nonZero } from '../shared/watched-world.ts';
import { paxosInvariants } from './invariants/index.ts';
import { majoritiesOf } from './quorums.ts';

export const paxosLog: LogProtocol<'paxos'> = {
  name: 'paxos',
  settings: PAXOS_RULE,
  invariants: (nodes, runCheck) => paxosInvariants(majoritiesOf(nodes.length), runCheck),
  roles: () => new PaxosRoles(),
};

class PaxosRoles implements LogRoles {
  readonly replicas = new Map<string, PaxosReplicaContext>();
  readonly leaderships: Leadership[] = [];
  readonly snapshots: string[] = [];
  readonly #acceptors = new Map<string, AcceptorContext>();
  readonly #leaders = new Map<string, LeaderContext>();
  readonly #withoutJournal = new Set<string>();

  readonly instrument = forPaxos((program) => {
    const { node, inputs } = program;
    if (inputs.acceptor.hasLostJournal) this.#withoutJournal.add(node);
    const acceptorActions = [
      'accept',
      'promise',
      'answerReadCheck',
      'collect',
      'recover',
      'compareIncarnations',
    ];
    watchActions(program, 'acceptor', acceptorActions, ({ context }) => this.#acceptors.set(node, context));
    watchActions(program, 'leader', ['handleRecovered'], () => this.#withoutJournal.delete(node));
    watchActions(program, 'replica', ['reportProgress'], ({ context }) => this.replicas.set(node, context));
    watchActions(program, 'replica', ['continueFromSnapshot'], () => this.snapshots.push(node));
    watchActions(program, 'leader', ['sendHeartbeats', 'followLeader'], ({ context }) =>
      this.#leaders.set(node, context),
    );
    watchActions(program, 'leader', ['adopt'], ({ context }) => {
      const { round, leader } = (context as LeaderContext).ballot;
      this.leaderships.push({ number: round, leader });
    });
  });

  get observed(): number {
    return this.#acceptors.size;
  }

  hasVote(node: string): boolean {
    return !this.#withoutJournal.has(node);
  }

  /** Always returns 0, because failed ballots of other nodes do not depose a Multi-Paxos leader. */
  highestTerm(): number {
    return 0;
  }

  readsAt(node: string): number {
    return this.#leaders.get(node)?.readsWaiting.size ?? 0;
  }

  retained(): Record<string, number> {
    return nonZero([
      ...Array.from(
        this.#acceptors,
        ([node, { accepted, acceptedBytes, floor, keptFrom, cached, incarnations }]) => {
          // A previous leader's proposal that later leaders never learned of is retained until its slot is
          // used.
          const applied = this.replicas.get(node)?.state.applied ?? 0;
          const forOthers = countUpTo(accepted.keys(), floor - 1) - countUpTo(accepted.keys(), keptFrom - 1);
          const sizes = {
            accepted: countUpTo(accepted.keys(), applied) - forOthers,
            acceptedBytes: accepted.size === forOthers ? acceptedBytes : 0,
            'kept over the bound': floor - keptFrom - KEPT_SLOTS_MAX,
            cached: cached.size - accepted.size,
            // Each reply of this acceptor would cancel the votes of such a node.
            'incarnations that their nodes have not reached': [...incarnations].filter(
              ([other, incarnation]) =>
                incarnation > (this.#acceptors.get(other)?.incarnation ?? incarnation),
            ).length,
          };
          return [node, sizes] as const;
        },
      ),
      ...Array.from(this.replicas, ([node, replica]) => {
        const { log, settings, state } = replica;
        const sizes = {
          ...retainedByReplica(replica),
          'log.accepted': countUpTo(log.accepted.keys(), state.applied),
          'log.announced': log.announced.size,
          'decidedBytes over the bound': log.decidedBytes - settings.decisionBytesMax,
        };
        return [node, sizes] as const;
      }),
      ...Array.from(this.#leaders, ([node, { proposals, readsAsked, readsWaiting }]) => {
        const sizes = {
          pending: proposals.pending.chunks.length,
          open: proposals.open.size,
          kept: proposals.kept.size,
          readsAsked: readsAsked.size,
          readsWaiting: readsWaiting.size,
        };
        return [node, sizes] as const;
      }),
    ]);
  }
}

function countUpTo(slots: Iterable<number>, last: number): number {
  return [...slots].filter((slot) => slot <= last).length;
}

/**
 * Abstracts a node to the states of its acceptor and leader, plus its promised ballot and applied slot
 * relative to the most advanced node.
 */
const paxosAbstraction: Abstraction = {
  mostAdvanced: (nodes) =>
    maxBy(nodes, (node, other) => {
      const [a, b] = [contextsOf(node), contextsOf(other)];
      return (
        compareBallots(a.acceptor.ballot, b.acceptor.ballot) ||
        a.replica.state.applied - b.replica.state.applied
      );
    }),

  describe: (node, mostAdvanced) => {
    const { acceptor, leader, replica } = contextsOf(node);
    const first = contextsOf(mostAdvanced);
    return [
      stateOf(node.get('acceptor')!),
      stateOf(node.get('leader')!),
      comparison(compareBallots(acceptor.ballot, first.acceptor.ballot), 0),
      acceptor.ballot.leader === leader.node ? 'own' : '',
      comparison(replica.state.applied, first.replica.state.applied),
      replica.log.highest > replica.state.applied ? 'gap' : '',
      replica.snapshotFrom === undefined ? '' : 'snapshot',
    ].join(' ');
  },
};

function contextsOf(node: LiveActors) {
  return {
    acceptor: node.get('acceptor')!.context as AcceptorContext,
    leader: node.get('leader')!.context as LeaderContext,
    replica: node.get('replica')!.context as PaxosReplicaContext,
  };
}

/** Simulates Multi-Paxos. */
export const paxos: SimulatedProtocol = simulatedLog(paxosLog, {
  ...BUILT_IN,
  name: 'paxos',
  faults: LOG_FAULTS,
  recoveryMsMax: RECOVERY_MS_MAX,
  sizes: sizesOfLogs,
  abstraction: paxosAbstraction,
  settings: PAXOS_RULE,
});
