import { type Address, addressOf, type Message } from '../../../../../../actors/core/address.ts';
import { CLIENTS } from '../../../../../../actors/core/host.ts';
import type {
  DiskSettings,
  NetworkSettings,
  TraceRecord,
} from '../../../../../../actors/hosts/simulated/index.ts';
import { SimulatedHost } from '../../../../../../actors/hosts/simulated/simulated-host.ts';
import type { JournalKind } from '../../../../../../actors/storage/memory.ts';
import { FilesMissingError, SetAsideError } from '../../../../../../actors/support/errors.ts';
import type {
  CoordinatorStatus,
  Outcome,
  ParticipantStatus,
} from '../../../../../../machines/two-phase-commit/client-messages.ts';
import type { ParticipantState } from '../../../../../../machines/two-phase-commit/participant/participant-state.ts';
import { twoPhaseCommitProgram } from '../../../../../../machines/two-phase-commit/program.ts';
import type { TwoPhaseCommitSettings } from '../../../../../../machines/two-phase-commit/settings.ts';
import type { Transaction } from '../../../../../../machines/two-phase-commit/transaction.ts';
import { forTwoPhaseCommit } from '../../../../../../src/protocols/shared/instruments.ts';
import { GroupDisks, storedOn } from '../../../../../../src/protocols/transactions/group-disks.ts';
import { CommitsHaveAllVotes } from '../../../../../../src/protocols/transactions/invariants/commits-have-all-votes.ts';
import { DecisionAgreement } from '../../../../../../src/protocols/transactions/invariants/decision-agreement.ts';
import { ReplicasAgree } from '../../../../../../src/protocols/transactions/invariants/replicas-agree.ts';
import { checkReportedOutcomes } from '../../../../../../src/protocols/transactions/invariants/reported-outcomes-are-correct.ts';
import { Violation } from '../../../../../../src/tools/simulation/violation.ts';
import { watchDisk } from '../../../../../../src/tools/simulation/watch/disk-watch.ts';
import {
  type Instrument,
  instrumentedProgram,
  watchActions,
} from '../../../../../../src/tools/simulation/watch/instrumented-program.ts';
import { TestClient } from './test-client.ts';

export interface TwoPhaseWorldOptions {
  readonly seed?: number;
  readonly followers?: number;
  readonly settings?: Partial<TwoPhaseCommitSettings>;
  readonly network?: Partial<NetworkSettings>;
  readonly disk?: Partial<DiskSettings>;
  readonly journal?: JournalKind;
  readonly trace?: (record: TraceRecord) => void;
  readonly instruments?: readonly Instrument[];
}

/** A transaction that a test submitted, and the outcome that its client received. */
export interface Attempt {
  readonly transaction: Partial<Transaction>;
  outcome: Outcome | undefined;
}

const ASK_MS = 15;
const OBSERVER: Address = addressOf(CLIENTS, 'observer');

/** A simulated two-phase commit cluster that checks every decision against the invariants. */
export class TwoPhaseWorld implements AsyncDisposable {
  readonly host: SimulatedHost;
  readonly decisions = new DecisionAgreement();
  readonly contents = new ReplicasAgree();
  readonly #disks = [new GroupDisks([this.decisions, new CommitsHaveAllVotes()])];
  readonly attempts: Attempt[] = [];
  readonly #program: ReturnType<typeof instrumentedProgram>;
  readonly #clients = new Map<Address, TestClient>();
  readonly #reports = new Map<string, CoordinatorStatus | ParticipantStatus>();
  /** The participant state of each follower's latest incarnation. */
  readonly #states = new Map<string, ParticipantState>();
  #failure: unknown;

  constructor({
    seed = 1,
    followers = 2,
    settings = {},
    network,
    disk,
    journal = 'lmdb',
    trace,
    instruments = [],
  }: TwoPhaseWorldOptions = {}) {
    const nodes = Array.from({ length: followers + 1 }, (_, node) => String(node));
    this.#program = instrumentedProgram(twoPhaseCommitProgram({ nodes, settings }), [
      ...instruments,
      forTwoPhaseCommit((program) => this.#instrument(program)),
    ]);
    this.host = new SimulatedHost({
      nodes,
      seed,
      program: this.#program.reference,
      journal,
      ...(network === undefined ? {} : { network }),
      ...(disk === undefined ? {} : { disk }),
      ...(trace === undefined ? {} : { trace }),
    });
    for (const node of this.nodes) this.#watchDisk(node);
    this.host.attach({
      receive: (envelopes, from) => {
        for (const { to, message } of envelopes) {
          if (to === OBSERVER) this.#noteReport(from, message);
          else this.#clients.get(to)?.receive(message);
        }
      },
      ended: (node, error) => {
        if (error !== undefined) this.#failure ??= error;
        else this.ended.push(node);
      },
      warn: (error) => {
        // These two warnings are expected when a test deletes or corrupts a disk.
        if (!(error instanceof FilesMissingError || error instanceof SetAsideError)) this.#failure ??= error;
      },
    });
  }

  /** The nodes that an injected crash countdown has stopped. */
  readonly ended: string[] = [];

  /** All nodes, starting with the leader. */
  get nodes(): readonly string[] {
    return this.host.nodes;
  }

  get followers(): readonly string[] {
    return this.nodes.slice(1);
  }

  async start(): Promise<void> {
    await this.host.start(this.nodes);
  }

  client(name: string): TestClient {
    const address = addressOf(CLIENTS, name);
    const client = this.#clients.get(address) ?? new TestClient(name, this.host);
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

  /** Crashes a running node. */
  async kill(node: string): Promise<void> {
    await this.host.kill(node);
  }

  async restart(node: string): Promise<void> {
    if (!this.host.running.includes(node)) await this.host.start([node]);
  }

  /** Adds a node, which asks to become a follower. */
  async add(node: string): Promise<void> {
    await this.host.add(node);
    this.#watchDisk(node);
  }

  /** Deletes the disks of a stopped node. */
  forget(node: string): void {
    this.host.forget(node);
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

  /** Requests the status of every running node, and returns the responses. */
  async reports(): Promise<ReadonlyMap<string, CoordinatorStatus | ParticipantStatus>> {
    this.#reports.clear();
    for (const node of this.host.running) {
      this.send(node, node === '0' ? 'coordinator' : 'participant', { type: 'status', id: 0 });
    }
    await this.run(ASK_MS);
    return this.#reports;
  }

  /** Returns whether a follower considers itself a member with the whole store. */
  isMember(node: string): boolean {
    return this.#states.get(node)?.membership.state === 'member';
  }

  /** Runs the simulation until every running node is idle. */
  async settle(limitMs = 5000): Promise<void> {
    const untilMs = this.host.clock.now() + limitMs;
    for (;;) {
      const reports = await this.reports();
      if (reports.size === this.host.running.length && [...reports.values()].every(isIdle)) break;
      if (this.host.clock.now() > untilMs) {
        throw new Violation('it comes to rest', JSON.stringify([...reports]));
      }
    }
    // Wait for the journal removals to reach the disks.
    await this.run(ASK_MS);
  }

  /**
   * Checks that all stores match the committed state, all journals are empty, and clients received correct
   * outcomes. Call this after {@link settle}, with all nodes running.
   */
  checkState(): void {
    const expected = JSON.stringify([...this.contents.state()].sort());
    for (const node of this.followers) {
      const stored = JSON.stringify(storedOn(this.host, node).sort());
      if (stored !== expected) {
        throw new Violation(
          'equal stores',
          `node ${node} has ${stored}, but the committed state is ${expected}`,
        );
      }
    }
    for (const node of this.nodes) {
      const left = [...this.host.diskOf(node).records.from('')].filter(({ key }) => key[0] === 'group');
      if (left.length > 0)
        throw new Violation('empty journals', `node ${node} still has ${left.length} records`);
    }
    checkAttempts(this.attempts, this.contents);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.host[Symbol.asyncDispose]();
    this.#program[Symbol.dispose]();
  }

  #noteReport(from: string, message: Message): void {
    if (message.type === 'coordinatorStatus' || message.type === 'participantStatus')
      this.#reports.set(from, message as CoordinatorStatus | ParticipantStatus);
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
    watchActions(program, 'follower', ['recordCommit', 'recordAbort'], ({ context, event }) => {
      // Watch only the leader's decisions. A follower's own no vote may be lost in a crash before any other
      // node learns of it.
      if (['COMMIT', 'ABORT', 'END'].includes(event.type))
        this.#watch(() => this.decisions.decided(node, context.group.id, context.decision));
    });
    const { state } = program.inputs.participant;
    this.#states.set(node, state);
    const { store } = state;
    const applyGroup = store.applyGroup.bind(store);
    store.applyGroup = (id, contents, decision) => {
      this.#watch(() => this.contents.wrote(id, contents, decision));
      applyGroup(id, contents, decision);
    };
  }
}

function isIdle(report: CoordinatorStatus | ParticipantStatus): boolean {
  if (report.type === 'coordinatorStatus') {
    const { open, pending, records, learner } = report;
    return open.length === 0 && pending === 0 && records === 0 && learner === undefined;
  }
  const { isMember, undecided, records, isDurable, reads } = report;
  return isMember && undecided.length === 0 && records === 0 && isDurable && reads === 0;
}

/** Checks that every client received an outcome, and that each outcome matches what was applied. */
export function checkAttempts(attempts: readonly Attempt[], { applied }: ReplicasAgree): void {
  const reported = attempts.map(({ transaction, outcome }) => {
    const { writes = [] } = transaction;
    if (outcome === undefined) throw new Violation('every client is answered', JSON.stringify(transaction));
    const [, what, id] = outcome;
    if (what === 'committed' && writes.length > 0 && !applied.has(id))
      throw new Violation(
        'what was committed happened',
        `${JSON.stringify(writes)} ${JSON.stringify(outcome)}`,
      );
    return { writes, outcome: what === 'unknown' ? undefined : what };
  });
  checkReportedOutcomes(reported, applied);
}
