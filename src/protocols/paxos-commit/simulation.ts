import type { AcceptorContext } from '../../../machines/paxos/acceptor/acceptor-context.ts';
import { compareBallots, LOWEST_BALLOT } from '../../../machines/paxos/ballot.ts';
import type { CoordinatorContext } from '../../../machines/paxos-commit/coordinator-context.ts';
import { guards as slotGuards } from '../../../machines/paxos-commit/coordinator-slots.ts';
import { PAXOS_COMMIT_RULE } from '../../../machines/paxos-commit/settings.ts';
import { unacknowledgedBy } from '../../../machines/paxos-commit/slotted-groups.ts';
import type { ParticipantContext } from '../../../machines/two-phase-commit/participant/participant-context.ts';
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
import { AcceptorDisks } from '../paxos/acceptor-disks.ts';
import { PromisesAreMonotonic } from '../paxos/invariants/promises-are-monotonic.ts';
import type { OpenTwoPhaseCommit } from '../shared/instruments.ts';
import { nonZero } from '../shared/watched-world.ts';
import {
  TRANSACTION_FAULTS,
  type TransactionProtocol,
  TransactionRoles,
} from '../transactions/transaction-protocol.ts';
import { TransactionSystem } from '../transactions/transaction-system.ts';
import { FOLLOWER_OUTAGE_MS_MAX, SingleFaultLiveness } from './invariants/single-fault-liveness.ts';
import { VotesAreChosen } from './invariants/votes-are-chosen.ts';
import { VotesWereCast } from './invariants/votes-were-cast.ts';

const replicated: TransactionProtocol = {
  coordinator: 'replicated',
  settings: PAXOS_COMMIT_RULE,
  invariants: (nodes) => {
    const votes = new VotesAreChosen(nodes.length);
    const cast = new VotesWereCast();
    const lastingFault = new SingleFaultLiveness();
    return {
      disks: [new AcceptorDisks([new PromisesAreMonotonic(), votes, cast, lastingFault])],
      groups: [votes, cast],
      reportedCommitted: (id) => votes.reportedCommitted(id),
      exercise: (exercised) => lastingFault.exercise(exercised),
      exerciseOutageMsMax: FOLLOWER_OUTAGE_MS_MAX,
    };
  },
  roles: () => new PaxosCommitRoles(),
};

/**
 * Abstracts a node to its coordinator's state, its acceptor's promise and floor relative to the most advanced
 * node, and whether it has groups that are open at the coordinator, or in doubt or decided at the
 * participant.
 */
const paxosCommitAbstraction: Abstraction = {
  mostAdvanced: (nodes) =>
    maxBy(nodes, (node, other) => {
      const [a, b] = [contextsOf(node), contextsOf(other)];
      return compareBallots(a.acceptor.ballot, b.acceptor.ballot) || a.acceptor.floor - b.acceptor.floor;
    }),

  describe: (node, mostAdvanced) => {
    const { acceptor, coordinator, participant } = contextsOf(node);
    const first = contextsOf(mostAdvanced);
    return [
      stateOf(node.get('coordinator')!),
      comparison(compareBallots(acceptor.ballot, first.acceptor.ballot), 0),
      acceptor.ballot.leader === coordinator.node ? 'own' : '',
      comparison(acceptor.floor, first.acceptor.floor),
      coordinator.groups.size > 0 ? 'open' : '',
      participant === undefined ? 'no store' : participant.groups.size > 0 ? 'in doubt' : '',
      (participant?.kept.size ?? 0) > 0 ? 'decided' : '',
    ].join(' ');
  },
};

function contextsOf(node: LiveActors) {
  return {
    acceptor: node.get('acceptor')!.context as AcceptorContext,
    coordinator: node.get('coordinator')!.context as CoordinatorContext,
    participant: node.get('participant')?.context as ParticipantContext | undefined,
  };
}

const COORDINATOR_ACTIONS: readonly string[] = ['stepDown', 'startScout'];

export class PaxosCommitRoles extends TransactionRoles {
  readonly #acceptors = new Map<string, AcceptorContext>();
  readonly #coordinators = new Map<string, CoordinatorContext>();

  constructor() {
    super(COORDINATOR_ACTIONS);
  }

  override leadershipAmong(nodes: readonly string[]): 'recovered' | 'full' | undefined {
    const contexts = nodes.flatMap((node) => this.#coordinators.get(node) ?? []);
    const context = contexts.find(
      ({ isLeading, ballot }) =>
        isLeading &&
        contexts.every(
          ({ announcedBallot }) => compareBallots(announcedBallot ?? LOWEST_BALLOT, ballot) === 0,
        ),
    );
    if (context === undefined) return undefined;
    if (context.recovery.waiting.length + context.recovery.open.size === 0) return 'recovered';
    const awaited = [...context.groups.values()].flatMap((group) =>
      group.decision?.commits === true ? unacknowledgedBy(group) : [],
    );
    const awaitsAbsent = awaited.some((node) => !nodes.includes(node));
    return awaitsAbsent && slotGuards.areFull({ context }) ? 'full' : undefined;
  }

  override retained(): Record<string, number> {
    // A previous leader's proposals in slots that no later leader has used or learned of are retained until
    // the slots are used.
    const ended = Math.max(...Array.from(this.#acceptors.values(), ({ floor }) => floor));
    const accepted = Array.from(this.#acceptors, ([node, { accepted: slots, settings }]) => {
      const kept = [...slots.keys()].filter((slot) => slot < ended - (settings.slotsRecalled ?? 0));
      return [node, { accepted: kept.length }] as const;
    });
    return { ...super.retained(), ...nonZero(accepted) };
  }

  protected override watch(program: OpenTwoPhaseCommit): void {
    super.watch(program);
    watchActions(program, 'coordinator', COORDINATOR_ACTIONS, ({ context }) =>
      this.#coordinators.set(program.node, context),
    );
    watchActions(program, 'acceptor', ['promise', 'accept', 'collect'], ({ context }) =>
      this.#acceptors.set(program.node, context),
    );
  }
}

/**
 * Simulates Paxos Commit. No node loses its files by itself, because a node is bound by promises and votes that no
 * other node knows.
 */
export const paxosCommit: SimulatedProtocol = {
  ...BUILT_IN,
  name: 'paxos-commit',
  faults: TRANSACTION_FAULTS,
  recoveryMsMax: RECOVERY_MS_MAX,
  sizes: () => [2, 2, 2, 3, 3, 3, 3, 4, 4, 5, 5, 7],
  abstraction: paxosCommitAbstraction,
  settings: PAXOS_COMMIT_RULE,
  create: (options) => new TransactionSystem(replicated, options),
};
