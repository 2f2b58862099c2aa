import type { AcceptorContext } from '../../../../../machines/paxos/acceptor/acceptor-context.ts';
import { compareBallots } from '../../../../../machines/paxos/ballot.ts';
import type { CoordinatorContext } from '../../../../../machines/paxos-commit/coordinator-context.ts';
import { PAXOS_COMMIT_RULE } from '../../../../../machines/paxos-commit/settings.ts';
import type { ParticipantContext } from '../../../../../machines/two-phase-commit/participant/participant-context.ts';
import { PromisesNeverGoBack } from '../../invariants/paxos/promises-never-go-back.ts';
import { OneFaultForLong } from '../../invariants/transactions/one-fault-for-long.ts';
import { VotesAreChosen } from '../../invariants/transactions/votes-are-chosen.ts';
import { type Abstraction, comparison, type LiveActors, maxBy, stateOf } from '../../search/abstraction.ts';
import type { SimulatedProtocol } from '../../system.ts';
import { watchActions } from '../../watch/instrumented-program.ts';
import { BUILT_IN, RECOVERY_MS_MAX } from '../experiment-defaults.ts';
import type { OpenTwoPhaseCommit } from '../instruments.ts';
import { AcceptorDisks } from '../paxos/acceptor-disks.ts';
import { nonZero } from '../watched-world.ts';
import { TRANSACTION_FAULTS, type TransactionProtocol, TransactionRoles } from './transaction-protocol.ts';
import { TransactionSystem } from './transaction-system.ts';

const replicated: TransactionProtocol = {
  coordinator: 'replicated',
  settings: PAXOS_COMMIT_RULE,
  invariants: (nodes) => {
    const votes = new VotesAreChosen(nodes.length);
    const lastingFault = new OneFaultForLong();
    return {
      disks: [new AcceptorDisks([new PromisesNeverGoBack(), votes, lastingFault])],
      groups: [votes],
      reportedCommitted: (id) => votes.reportedCommitted(id),
      exercise: (exercised) => lastingFault.exercise(exercised),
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

export class PaxosCommitRoles extends TransactionRoles {
  readonly #acceptors = new Map<string, AcceptorContext>();

  constructor() {
    super(['stepDown', 'startScout']);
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
    watchActions(program, 'acceptor', ['promise', 'accept', 'collect'], ({ context }) =>
      this.#acceptors.set(program.node, context),
    );
  }
}

/**
 * Simulates Paxos Commit. Nodes never lose their files, because a node is bound by promises and votes that no
 * other node knows.
 */
export const paxosCommit: SimulatedProtocol = {
  ...BUILT_IN,
  name: 'paxos-commit',
  faults: TRANSACTION_FAULTS,
  recoveryMsMax: RECOVERY_MS_MAX,
  sizes: () => [2, 2, 3, 3, 3, 3, 4, 4, 5, 5, 7],
  abstraction: paxosCommitAbstraction,
  settings: PAXOS_COMMIT_RULE,
  create: (options) => new TransactionSystem(replicated, options),
};
