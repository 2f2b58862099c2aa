import { type Address, addressOf, type Message } from '../../../../../../actors/core/address.ts';
import { CLIENTS } from '../../../../../../actors/core/host.ts';
import type {
  DiskSettings,
  NetworkSettings,
  TraceRecord,
} from '../../../../../../actors/hosts/simulated/index.ts';
import { SimulatedHost } from '../../../../../../actors/hosts/simulated/simulated-host.ts';
import type { ReplicatedCoordinatorStatus } from '../../../../../../machines/paxos-commit/coordinator-clients.ts';
import {
  type PaxosCommitOptions,
  paxosCommitProgram,
} from '../../../../../../machines/paxos-commit/program.ts';
import type { TransactionId } from '../../../../../../machines/shared/transaction-id.ts';
import type {
  Outcome,
  ParticipantStatus,
} from '../../../../../../machines/two-phase-commit/client-messages.ts';
import type { Transaction } from '../../../../../../machines/two-phase-commit/transaction.ts';
import { LatestSlot } from '../../../../../../src/client/transactions/commit-session.ts';
import { AcceptorDisks } from '../../../../../../src/protocols/paxos/acceptor-disks.ts';
import { VotesAreChosen } from '../../../../../../src/protocols/paxos-commit/invariants/votes-are-chosen.ts';
import { forTwoPhaseCommit } from '../../../../../../src/protocols/shared/instruments.ts';
import {
  GroupDisks,
  storedOn,
  TentativeDecisions,
} from '../../../../../../src/protocols/transactions/group-disks.ts';
import { CommitsHaveAllVotes } from '../../../../../../src/protocols/transactions/invariants/commits-have-all-votes.ts';
import { DecisionAgreement } from '../../../../../../src/protocols/transactions/invariants/decision-agreement.ts';
import { ReplicasAgree } from '../../../../../../src/protocols/transactions/invariants/replicas-agree.ts';
import { Violation } from '../../../../../../src/tools/simulation/violation.ts';
import { type DiskListener, watchDisk } from '../../../../../../src/tools/simulation/watch/disk-watch.ts';
import {
  type Instrument,
  instrumentedProgram,
  watchActions,
} from '../../../../../../src/tools/simulation/watch/instrumented-program.ts';
import { type Attempt, checkAttempts } from '../two-phase/two-phase-world.ts';
import { ReplicatedClient } from './replicated-client.ts';

export interface PaxosCommitWorldOptions {
  readonly seed?: number;
  readonly followers?: number;
  readonly settings?: PaxosCommitOptions['settings'];
  readonly network?: Partial<NetworkSettings>;
  readonly disk?: Partial<DiskSettings>;
  readonly trace?: (record: TraceRecord) => void;
  readonly instruments?: readonly Instrument[];
  /** Whether the nodes may notice lost connections. */
  readonly isComplete?: boolean;
}

type Report = ReplicatedCoordinatorStatus | ParticipantStatus;

const ASK_MS = 15;
const OBSERVER: Address = addressOf(CLIENTS, 'observer');

/** A simulated Paxos Commit cluster that checks every acceptance and decision against the invariants. */
export class PaxosCommitWorld implements AsyncDisposable {
  readonly host: SimulatedHost;
  readonly nodes: readonly string[];
  readonly decisions = new DecisionAgreement();
  readonly contents = new ReplicasAgree();
  readonly votes: VotesAreChosen;
  readonly #tentative = new TentativeDecisions();
  readonly #disks: readonly DiskListener[];
  readonly attempts: Attempt[] = [];
  readonly #program: ReturnType<typeof instrumentedProgram>;
  readonly #clients = new Map<Address, ReplicatedClient>();
  readonly #latestSlot = new LatestSlot();
  readonly #reports = new Map<string, Report>();
  #failure: unknown;

  constructor({
    seed = 1,
    followers = 2,
    settings = {},
    network,
    disk,
    trace,
    instruments = [],
    isComplete = false,
  }: PaxosCommitWorldOptions = {}) {
    this.nodes = Array.from({ length: followers + 1 }, (_, node) => String(node));
    this.votes = new VotesAreChosen(this.nodes.length);
    this.#disks = [
      new AcceptorDisks([this.votes]),
      new GroupDisks([this.decisions, new CommitsHaveAllVotes(), this.votes, this.#tentative]),
    ];
    // The election timeout is far below the default, so that short faults cause elections too.
    const options = { nodes: this.nodes, settings: { electionTimeoutMs: 90, ...settings } };
    this.#program = instrumentedProgram(
      paxosCommitProgram(options),
      [forTwoPhaseCommit((program) => this.#instrument(program)), ...instruments],
      { isComplete },
    );
    this.host = new SimulatedHost({
      nodes: this.nodes,
      seed,
      program: this.#program.reference,
      onIncarnation: ({ event, node }) => {
        if (event === 'crash') this.#tentative.crashed(node);
      },
      ...(network === undefined ? {} : { network }),
      ...(disk === undefined ? {} : { disk }),
      ...(trace === undefined ? {} : { trace }),
    });
    for (const node of this.nodes) this.#watchDisk(node);
    this.host.attach({
      receive: (envelopes, from) => {
        for (const { to, from: role, message } of envelopes) {
          if (to === OBSERVER) {
            if (role.startsWith(from)) this.#reports.set(role, message as Report);
          } else this.#clients.get(to)?.receive(message, from);
        }
      },
      ended: (_node, error) => {
        if (error !== undefined) this.#failure ??= error;
      },
      warn: (error) => {
        this.#failure ??= error;
      },
    });
  }

  get followers(): readonly string[] {
    return this.nodes.slice(1);
  }

  async start(): Promise<void> {
    await this.host.start(this.nodes);
  }

  client(name: string): ReplicatedClient {
    const address = addressOf(CLIENTS, name);
    const client =
      this.#clients.get(address) ?? new ReplicatedClient(name, this.host, this.nodes, this.#latestSlot);
    this.#clients.set(address, client);
    return client;
  }

  /** Commits a transaction, and records its outcome. */
  async attempt(client: string, transaction: Partial<Transaction>): Promise<Outcome> {
    const attempt: Attempt = { transaction, outcome: undefined };
    this.attempts.push(attempt);
    attempt.outcome = await this.client(client).commit(transaction);
    return attempt.outcome;
  }

  send<M extends Message>(node: string, role: string, message: M): void {
    this.host.send(node, [{ to: addressOf(node, role), from: OBSERVER, message }]);
  }

  async kill(node: string): Promise<void> {
    await this.host.kill(node);
  }

  async restart(node: string): Promise<void> {
    if (!this.host.running.includes(node)) await this.host.start([node]);
  }

  async run(ms: number): Promise<void> {
    await this.host.run(this.host.clock.now() + ms);
    this.check();
  }

  async runWhile<Result>(promise: Promise<Result>, limitMs: number): Promise<Result> {
    let settled = false;
    const settle = () => {
      settled = true;
    };
    promise.then(settle, settle);
    await this.host.runUntil(() => settled || this.#failure !== undefined, limitMs);
    this.check();
    return promise;
  }

  /** Runs one simulation event. Returns false if there was none. */
  async step(): Promise<boolean> {
    const happened = await this.host.step();
    this.check();
    return happened;
  }

  check(): void {
    if (this.#failure !== undefined) throw this.#failure;
  }

  /**
   * Requests the status of the coordinator and participant on every running node. Returns the responses by
   * address.
   */
  async reports(): Promise<ReadonlyMap<string, Report>> {
    this.#reports.clear();
    for (const node of this.host.running) {
      this.send(node, 'coordinator', { type: 'status', id: 0 });
      if (node !== this.nodes[0]) this.send(node, 'participant', { type: 'status', id: 0 });
    }
    await this.run(ASK_MS);
    return this.#reports;
  }

  /**
   * Returns the leader if all responding coordinators name the same node and that node confirms that it
   * leads.
   */
  async leader(): Promise<string | undefined> {
    const coordinators = [...(await this.reports()).values()].filter((report) => 'leads' in report);
    const leaders = new Set(coordinators.map(({ leader }) => leader));
    const leader = coordinators.find(({ leads }) => leads)?.leader;
    return leaders.size === 1 ? leader : undefined;
  }

  /** Runs the simulation until there is a leader and every running node is idle. */
  async settle(limitMs = 5000): Promise<void> {
    const untilMs = this.host.clock.now() + limitMs;
    for (;;) {
      const leader = await this.leader();
      const reports = [...this.#reports.values()];
      if (leader !== undefined && reports.every(isIdle)) break;
      if (this.host.clock.now() > untilMs) {
        throw new Violation('it comes to rest', JSON.stringify([...this.#reports]));
      }
    }
    // Wait for the journal removals to reach the disks.
    await this.run(2 * ASK_MS);
  }

  /**
   * Checks that every running follower has the committed state and no group records, and that clients
   * received correct outcomes. Call this after {@link settle}.
   */
  checkState(): void {
    const expected = JSON.stringify([...this.contents.state()].sort());
    for (const node of this.followers) {
      if (!this.host.running.includes(node)) continue;
      const stored = JSON.stringify(storedOn(this.host, node).sort());
      if (stored !== expected) {
        throw new Violation(
          'equal stores',
          `node ${node} has ${stored}, but the committed state is ${expected}`,
        );
      }
      const left = [...this.host.diskOf(node).records.from('')].filter(
        ({ key }) => key[0] === 'group',
      ).length;
      if (left > 0) throw new Violation('empty journals', `node ${node} still has ${left} group records`);
    }
    checkAttempts(this.attempts, this.contents);
  }

  /** Returns the highest group id that any follower has voted on. */
  lastGroup(): TransactionId {
    return this.votes.lastGroup;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.host[Symbol.asyncDispose]();
    this.#program[Symbol.dispose]();
  }

  #watchDisk(node: string): void {
    watchDisk(node, this.host.diskOf(node), this.#disks, this.#watch);
  }

  readonly #watch = (check: () => void): void => {
    try {
      check();
    } catch (error) {
      this.#failure ??= error;
    }
  };

  #instrument(program: Parameters<Parameters<typeof forTwoPhaseCommit>[0]>[0]): void {
    const { node } = program;
    if (program.inputs.participant === undefined) return;
    this.#tentative.watch(program);
    watchActions(program, 'follower', ['recordCommit', 'recordAbort'], ({ context, event }) => {
      // Watch only the leader's decisions. A follower's own no vote may be lost in a crash before any other
      // node learns of it.
      if (!['COMMIT', 'ABORT', 'END'].includes(event.type)) return;
      const { group, decision } = context;
      this.#tentative.whenDurable(node, group.id, () =>
        this.#watch(() => this.decisions.decided(node, group.id, decision)),
      );
    });
    const { store } = program.inputs.participant.state;
    const applyGroup = store.applyGroup.bind(store);
    store.applyGroup = (id, contents, decision) => {
      this.#tentative.whenDurable(node, id, () =>
        this.#watch(() => this.contents.wrote(id, contents, decision)),
      );
      applyGroup(id, contents, decision);
    };
  }
}

function isIdle(report: Report): boolean {
  if (report.type === 'coordinatorStatus') return report.open.length === 0 && report.pending === 0;
  return report.undecided.length === 0 && report.records === 0 && report.isDurable && report.reads === 0;
}
