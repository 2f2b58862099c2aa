import type { Envelope } from '../../../actors/core/address.ts';
import type { Effect, Effects } from '../../../actors/core/effects.ts';
import { type IncarnationEvent, SimulatedHost } from '../../../actors/hosts/simulated/index.ts';
import {
  type Opened,
  type Outcomes,
  PARTICIPANT,
} from '../../../machines/two-phase-commit/client-messages.ts';
import { TransactionClient } from '../../client/transactions/transaction-client.ts';
import { TransactionCluster } from '../../cluster/transactions/transaction-cluster.ts';
import { transactionProgram } from '../../cluster/transactions/transaction-options.ts';
import type { SimulatedWorld } from '../../tools/simulation/system.ts';
import { violationIn } from '../../tools/simulation/violation.ts';
import { type DiskListener, watchDisk } from '../../tools/simulation/watch/disk-watch.ts';
import {
  type Arguments,
  type Instrument,
  instrumentedProgram,
  replaceAction,
  watchActions,
} from '../../tools/simulation/watch/instrumented-program.ts';
import type { RunCheck } from '../../tools/simulation/watch/violation-recorder.ts';
import { type DiskCopy, DiskHistory } from '../replicated-log/disk-history.ts';
import { forTwoPhaseCommit, type OpenTwoPhaseCommit } from '../shared/instruments.ts';
import { WatchedWorld } from '../shared/watched-world.ts';
import { GroupDisks, TentativeDecisions } from './group-disks.ts';
import { CommitsHaveAllVotes } from './invariants/commits-have-all-votes.ts';
import { DecisionAgreement } from './invariants/decision-agreement.ts';
import { SessionIdsAreUnique, TransactionIdsAreUnique } from './invariants/ids-are-unique.ts';
import { OutcomesAreFinal } from './invariants/outcomes-are-final.ts';
import { ReadyKeysAreLocked } from './invariants/ready-keys-are-locked.ts';
import { ReplicasAgree } from './invariants/replicas-agree.ts';
import { SharedAbortsAreOnDisk } from './invariants/shared-aborts-are-on-disk.ts';
import type { TransactionInvariants, TransactionProtocol } from './transaction-protocol.ts';

export interface WatchedTransactionsOptions extends SimulatedWorld {
  readonly protocol: TransactionProtocol;
  readonly nodes: readonly string[];
  readonly settings: Readonly<Record<string, unknown>>;
  readonly instruments: readonly Instrument[];
  /** Whether {@link WatchedTransactions.copy} may be called. Defaults to false. */
  readonly isCopied?: boolean;
}

/** A copy of all disks, as a power failure would leave them. */
export interface ClusterCopy {
  readonly disks: DiskCopy;
  /** The number of transactions that had been applied. */
  readonly applied: number;
}

/** Everything that learns from the disks. A restore replaces all of it. */
class Watchers {
  readonly decisions = new DecisionAgreement();
  readonly locks = new ReadyKeysAreLocked();
  readonly tentative = new TentativeDecisions();
  readonly aborts = new SharedAbortsAreOnDisk();
  readonly outcomes = new OutcomesAreFinal();
  readonly invariants: TransactionInvariants;
  readonly diskHistory: DiskHistory | undefined;
  readonly journals: DiskListener[];

  constructor(invariants: TransactionInvariants, diskHistory: DiskHistory | undefined) {
    this.invariants = invariants;
    this.diskHistory = diskHistory;
    const groups = new GroupDisks([
      this.decisions,
      new CommitsHaveAllVotes(),
      new TransactionIdsAreUnique(),
      this.locks,
      this.aborts,
      this.outcomes,
      this.tentative,
      ...invariants.groups,
    ]);
    this.journals = [...invariants.disks, groups];
    if (diskHistory !== undefined) this.journals.push(diskHistory);
  }
}

/** A simulated transaction cluster whose invariants are checked while it runs. */
export class WatchedTransactions extends WatchedWorld {
  readonly host: SimulatedHost;
  readonly cluster: TransactionCluster;
  readonly contents = new ReplicasAgree();
  readonly #sessions = new SessionIdsAreUnique();
  readonly #program: Disposable;
  readonly #createWatchers: () => Watchers;
  #watchers: Watchers;
  /** While a restore repeats the writes of the past, which have been checked, the watchers only learn. */
  #isRestoring = false;

  constructor(options: WatchedTransactionsOptions) {
    super();
    const { protocol, nodes, settings, instruments, isCopied = false, ...world } = options;
    const reference = transactionProgram(protocol.coordinator, nodes, settings);
    const watchers = [...instruments, forTwoPhaseCommit((open) => this.#instrument(open))];
    const program = instrumentedProgram(reference, watchers, { isComplete: true });
    this.#program = program;
    this.host = new SimulatedHost({
      ...world,
      nodes,
      program: program.reference,
      damaged: 'refuse',
      onIncarnation: (event, error) => this.#onLifecycleEvent(event, error),
    });
    this.#createWatchers = () =>
      new Watchers(protocol.invariants(nodes), isCopied ? new DiskHistory(this.host) : undefined);
    this.#watchers = this.#createWatchers();
    for (const name of nodes) this.#watchDisks(name);
    this.routeToDistantClients((envelopes) => this.#checkResponses(envelopes));
    const events = {
      onNodeEnded: (_node: number, error: Error | undefined) => {
        if (error !== undefined) this.violations.record(error);
      },
    };
    this.cluster = new TransactionCluster(this.host, events, undefined, protocol.coordinator);
  }

  /** All nodes except the first, which has no store. */
  get followers(): readonly string[] {
    return this.nodes.slice(1);
  }

  get decisions(): DecisionAgreement {
    return this.#watchers.decisions;
  }

  get outcomes(): OutcomesAreFinal {
    return this.#watchers.outcomes;
  }

  get invariants(): TransactionInvariants {
    return this.#watchers.invariants;
  }

  copy(): ClusterCopy {
    return { disks: this.#watchers.diskHistory!.copy(), applied: this.contents.applied.size };
  }

  /** Replaces all disks with a copy, and takes the invariants back to its moment. All nodes must be down. */
  restore({ disks, applied }: ClusterCopy): void {
    const { host } = this;
    this.#isRestoring = true;
    this.#watchers = this.#createWatchers();
    for (const node of host.nodes) {
      host.diskOf(node).erase();
      host.storeDiskOf(node).erase();
      this.#watchDisks(node);
    }
    for (const repeat of disks) repeat();
    this.#isRestoring = false;
    this.contents.goBack(applied);
  }

  /** Reports to a distant client that has lost its connection to a node whether that node has exited. */
  hasExited(node: string): boolean {
    return !this.host.running.includes(node);
  }

  distantClient(): TransactionClient {
    const name = this.nextDistantName;
    const isReplicated = this.cluster.coordinator === 'replicated';
    return new TransactionClient(name, this.distantGateway(name, PARTICIPANT), {
      leaders: isReplicated ? this.nodes : this.nodes.slice(0, 1),
      followers: () => this.followers,
      hasExited: (node) => this.hasExited(node),
      closed: () => {},
    });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.closeDistantClients();
    await this.cluster[Symbol.asyncDispose]();
    this.#program[Symbol.dispose]();
  }

  #watchDisks(name: string): void {
    const runCheck: RunCheck = (check) =>
      this.#isRestoring ? void violationIn(check) : this.violations.runCheck(check);
    const { journals, diskHistory } = this.#watchers;
    watchDisk(name, this.host.diskOf(name), journals, runCheck);
    if (diskHistory !== undefined)
      watchDisk(`${name}~store`, this.host.storeDiskOf(name), [diskHistory], runCheck);
  }

  #onLifecycleEvent(event: IncarnationEvent, error: unknown): void {
    if (event.event === 'member' && event.present) {
      this.#watchDisks(event.node);
      this.notifyDistantClients(event.node);
    }
    if (event.event !== 'crash') return;
    this.#watchers.locks.crashed(event.node);
    this.#watchers.tentative.crashed(event.node);
    if (event.reason === 'failed') this.recordFailure(event.node, error);
  }

  /** Checks every session that these envelopes open, and every transaction that they report as committed. */
  #checkResponses(envelopes: readonly Envelope[]): void {
    for (const { to, message } of envelopes) {
      if (message.type === 'opened')
        this.violations.runCheck(() => this.#sessions.opened(to, message as Opened));
      if (message.type !== 'outcomes') continue;
      for (const [, outcome, id] of (message as Outcomes).outcomes)
        if (outcome === 'committed' && id > 0)
          this.violations.runCheck(() => this.invariants.reportedCommitted(id));
    }
  }

  #instrument(program: OpenTwoPhaseCommit): void {
    const { node, inputs } = program;
    const { runCheck } = this.violations;
    if (inputs.participant === undefined) return;
    const { tentative, locks, aborts, outcomes } = this.#watchers;
    tentative.watch(program);
    watchActions(program, 'follower', ['noteAbort'], ({ event }) => {
      if (event.type === 'ABORT') runCheck(() => aborts.received(node, event));
    });
    watchActions(program, 'follower', ['recordCommit', 'recordAbort'], ({ context, event }) => {
      // Check only a leader's decisions. A follower's own vote may be lost in a crash before any other node
      // learns of it.
      if (!['COMMIT', 'ABORT', 'END'].includes(event.type)) return;
      const { group, decision } = context;
      tentative.whenDurable(node, group.id, () =>
        runCheck(() => this.decisions.decided(node, group.id, decision)),
      );
    });
    watchActions(program, 'follower', ['release'], ({ context }) => locks.learned(node, context.group.id));
    const { store } = inputs.participant.state;
    const applyGroup = store.applyGroup.bind(store);
    store.applyGroup = (id, contents, decision) => {
      tentative.whenDurable(node, id, () =>
        runCheck(() => {
          this.contents.wrote(id, contents, decision);
          outcomes.wrote(id, contents, decision);
        }),
      );
      applyGroup(id, contents, decision);
    };
    const checkRead = (effects: Effects, keys: () => readonly string[]) => {
      if (listOf(effects).some((effect) => effect.effect === 'send' && effect.message.type === 'values'))
        runCheck(() => locks.shown(node, keys()));
      return effects;
    };
    replaceAction(program, 'participant', 'read', (args, original) =>
      checkRead(original(args), () => args.event.keys),
    );
    replaceAction(program, 'participant', 'answerGranted', (args: Arguments, original) => {
      const query = args.context.reads.get(args.event.ticket)?.query;
      return checkRead(original(args), () => query.keys);
    });
  }
}

function listOf(effects: Effects): readonly Effect[] {
  if (effects === undefined) return [];
  return 'effect' in effects ? [effects] : effects;
}
