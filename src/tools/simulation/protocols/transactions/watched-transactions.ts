import type { Envelope } from '../../../../../actors/core/address.ts';
import type { Effect, Effects } from '../../../../../actors/core/effects.ts';
import { type LifeEvent, SimulatedHost } from '../../../../../actors/hosts/simulated/index.ts';
import { type Outcomes, PARTICIPANT } from '../../../../../machines/two-phase-commit/client-messages.ts';
import { TransactionClient } from '../../../../client/transactions/transaction-client.ts';
import { TransactionCluster } from '../../../../cluster/transactions/transaction-cluster.ts';
import { transactionProgram } from '../../../../cluster/transactions/transaction-options.ts';
import { CommitsHaveAllVotes } from '../../invariants/transactions/commits-have-all-votes.ts';
import { OneContent } from '../../invariants/transactions/one-content.ts';
import { OneDecision } from '../../invariants/transactions/one-decision.ts';
import { ReadyKeysAreLocked } from '../../invariants/transactions/ready-keys-are-locked.ts';
import type { SimulatedWorld } from '../../system.ts';
import { type DiskListener, watchDisk } from '../../watch/disk-watch.ts';
import {
  type Arguments,
  type Instrument,
  instrumentedProgram,
  replaceAction,
  watchActions,
} from '../../watch/instrumented-program.ts';
import { forTwoPhaseCommit, type OpenTwoPhaseCommit } from '../instruments.ts';
import { WatchedWorld } from '../watched-world.ts';
import { GroupDisks, TentativeDecisions } from './group-disks.ts';
import type { TransactionInvariants, TransactionProtocol } from './transaction-protocol.ts';

export interface WatchedTransactionsOptions extends SimulatedWorld {
  readonly protocol: TransactionProtocol;
  readonly nodes: readonly string[];
  readonly settings: Readonly<Record<string, unknown>>;
  readonly instruments: readonly Instrument[];
}

/** A simulated transaction cluster whose invariants are checked while it runs. */
export class WatchedTransactions extends WatchedWorld {
  readonly host: SimulatedHost;
  readonly cluster: TransactionCluster;
  readonly decisions = new OneDecision();
  readonly contents = new OneContent();
  readonly #locks = new ReadyKeysAreLocked();
  readonly #tentative = new TentativeDecisions();
  readonly invariants: TransactionInvariants;
  readonly #disks: readonly DiskListener[];
  readonly #program: Disposable;

  constructor(options: WatchedTransactionsOptions) {
    super();
    const { protocol, nodes, settings, instruments, ...world } = options;
    this.invariants = protocol.invariants(nodes);
    const { disks, groups } = this.invariants;
    this.#disks = [
      ...disks,
      new GroupDisks([this.decisions, new CommitsHaveAllVotes(), this.#locks, this.#tentative, ...groups]),
    ];
    const reference = transactionProgram(protocol.coordinator, nodes, settings);
    const program = instrumentedProgram(reference, [
      ...instruments,
      forTwoPhaseCommit((open) => this.#instrument(open)),
    ]);
    this.#program = program;
    this.host = new SimulatedHost({
      ...world,
      nodes,
      program: program.reference,
      damaged: 'refuse',
      onLife: (event, error) => this.#onLifecycleEvent(event, error),
    });
    for (const name of nodes) this.#watchDisks(name);
    this.routeToDistantClients((envelopes) => this.#checkCommitted(envelopes));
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

  distantClient(): TransactionClient {
    const name = this.nextDistantName;
    const isReplicated = this.cluster.coordinator === 'replicated';
    return new TransactionClient(name, this.distantGateway(name, PARTICIPANT), {
      leaders: isReplicated ? this.nodes : this.nodes.slice(0, 1),
      followers: () => this.followers,
      closed: () => {},
    });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.closeDistantClients();
    await this.cluster[Symbol.asyncDispose]();
    this.#program[Symbol.dispose]();
  }

  #watchDisks(name: string): void {
    watchDisk(name, this.host.diskOf(name), this.#disks, this.violations.runCheck);
  }

  #onLifecycleEvent(event: LifeEvent, error: unknown): void {
    if (event.event === 'member' && event.present) {
      this.#watchDisks(event.node);
      this.notifyDistantClients(event.node);
    }
    if (event.event !== 'crash') return;
    this.#locks.crashed(event.node);
    this.#tentative.crashed(event.node);
    if (event.reason === 'failed') this.recordFailure(event.node, error);
  }

  /** Checks every transaction that these envelopes report to a client as committed. */
  #checkCommitted(envelopes: readonly Envelope[]): void {
    for (const { message } of envelopes) {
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
    this.#tentative.watch(program);
    watchActions(program, 'follower', ['recordCommit', 'recordAbort'], ({ context, event }) => {
      // Check only a leader's decisions. A follower's own vote may be lost in a crash before any other node
      // learns of it.
      if (!['COMMIT', 'ABORT', 'END'].includes(event.type)) return;
      const { group, decision } = context;
      this.#tentative.whenDurable(node, group.id, () =>
        runCheck(() => this.decisions.decided(node, group.id, decision)),
      );
    });
    watchActions(program, 'follower', ['release'], ({ context }) =>
      this.#locks.learned(node, context.group.id),
    );
    const { store } = inputs.participant.state;
    const applyGroup = store.applyGroup.bind(store);
    store.applyGroup = (id, contents, decision) => {
      this.#tentative.whenDurable(node, id, () =>
        runCheck(() => this.contents.wrote(id, contents, decision)),
      );
      applyGroup(id, contents, decision);
    };
    const checkRead = (effects: Effects, keys: () => readonly string[]) => {
      if (listOf(effects).some((effect) => effect.effect === 'send' && effect.message.type === 'values'))
        runCheck(() => this.#locks.shown(node, keys()));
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
