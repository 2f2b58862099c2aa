import type { Host } from '../../../actors/core/host.ts';
import { NotReachedError } from '../../../actors/support/errors.ts';
import { checkOption, checkOptions, milliseconds, required } from '../../../actors/support/options.ts';
import { majorityOf } from '../../../machines/replication/sessions/batch.ts';
import { PARTICIPANT, type RecordLine } from '../../../machines/two-phase-commit/client-messages.ts';
import type { Value } from '../../../machines/two-phase-commit/transaction.ts';
import type { ClientOptions } from '../../client/client-options.ts';
import { CLIENT_OPTIONS } from '../../client/client-options.ts';
import { LatestSlots } from '../../client/transactions/commit-session.ts';
import { checkKey } from '../../client/transactions/transaction.ts';
import { TransactionClient } from '../../client/transactions/transaction-client.ts';
import { BadOptionError, GivenUpError, NoLeaderError, TimeoutError, UnsupportedError } from '../../errors.ts';
import { ABORTED, CHANGE_MS_MAX, CHANGE_OPTIONS, type ChangeOptions } from '../membership/membership.ts';
import { NodeGroup, type NodeGroupOptions } from '../node-group.ts';
import { QuiescenceCheck, quiescenceOf, replicatedQuiescenceOf } from '../quiescence.ts';
import { Quorum } from '../quorum.ts';
import { type TransactionNodeReport, TransactionObserver } from './transaction-observer.ts';
import { type TransactionClusterStatus, transactionStatusOf } from './transaction-status.ts';

/** The message types that nodes exchange in two-phase commit. */
export const TRANSACTION_MESSAGES = [
  'VOTE-REQ',
  'VOTE-YES',
  'VOTE-NO',
  'VOTE-READ',
  'COMMIT',
  'ABORT',
  'ACK',
  'DECISION-REQ',
  'UNCERTAIN',
  'END',
  'END-REQ',
] as const;
/** A type of message between two nodes, at which `crashBefore` and `crashAfter` can crash the sender. */
export type TransactionMessageType = (typeof TRANSACTION_MESSAGES)[number];

const DELAY = required(milliseconds(0));

export const COORDINATOR_KINDS = ['single', 'replicated'] as const;
/**
 * Which node decides transactions: always node 0 (`single`), or the elected leader by Paxos Commit
 * (`replicated`).
 */
export type CoordinatorKind = (typeof COORDINATOR_KINDS)[number];

/**
 * A key-value store with atomic commit: each transaction takes effect on all followers or on none. Node 0 is
 * the leader, and every other node is a follower with a full copy of the store.
 *
 * Create one with `createCluster`. `await using` (or `cluster.close()`) stops its threads and
 * closes its files.
 *
 * @example
 * await using cluster = await createCluster({ protocol: '2pc', nodes: 4 });
 * const client = await cluster.client();
 * console.log(await client.put('anna', '10')); // committed
 */
export class TransactionCluster extends NodeGroup {
  readonly protocol = '2pc';
  readonly coordinator: CoordinatorKind;
  readonly #leader: string;
  readonly #observer: TransactionObserver;
  readonly #latestSlots = new LatestSlots();
  /** The nodes to which only the connection is known to be lost. */
  readonly #unreachable = new Set<string>();
  /** The highest node number assigned so far. */
  #highest = 0;

  /** Use `createCluster` instead, which also starts the nodes. */
  constructor(
    host: Host,
    options: NodeGroupOptions = {},
    afterwards?: () => Promise<void>,
    coordinator: CoordinatorKind = 'single',
  ) {
    super(host, PARTICIPANT, options, afterwards);
    this.#leader = host.nodes[0]!;
    this.coordinator = coordinator;
    if (this.#isReplicated) this.gateway.outages.voters = new Quorum(this.topology);
    this.#observer = new TransactionObserver(this.gateway, this.#leader, this.#isReplicated);
  }

  /**
   * Starts all nodes, and resolves when they accept transactions.
   * @throws the error of any node that fails to start.
   */
  start(): Promise<void> {
    return this.calls.run('starting the cluster', async () => {
      await this.host.open();
      const { nodes, own } = this.host;
      await this.host.start(own ?? nodes);
      for (const name of own ?? nodes) this.noteStarted(name);
      await this.until(async () => {
        // Fail only if all nodes are local. Nodes in other processes may still start.
        if (
          own === undefined &&
          this.lastFailure !== undefined &&
          !nodes.every((name) => this.topology.isUp(name))
        )
          throw this.lastFailure;
        const { coordinator, participants } = await this.#observer.observe(nodes);
        return coordinator !== undefined && participants.size === nodes.length - 1;
      });
    });
  }

  /** Creates a client. It is closed with the cluster at the latest. */
  client(options: ClientOptions = {}): Promise<TransactionClient> {
    return this.calls.run('creating a client', async () => {
      checkOptions(CLIENT_OPTIONS, options);
      return this.makeClient(
        (name, closed) =>
          new TransactionClient(name, this.gateway, {
            ...options,
            leaders: this.#isReplicated ? this.host.nodes : [this.#leader],
            followers: () => this.#liveFollowers,
            hasExited: (node) => this.#hasExited(node),
            latestSlots: this.#latestSlots,
            closed,
          }),
      );
    });
  }

  /**
   * Adds a follower to the running cluster and returns its number. The node receives the committed data, and
   * then starts to vote.
   * @throws TimeoutError, NoLeaderError or GivenUpError if the call does not complete. The node then exists,
   * and becomes a follower as soon as it can.
   * @throws BadOptionError if the coordinator is replicated, because its membership is fixed.
   * @throws UnsupportedError if the cluster comes from `joinCluster` or `connectCluster`, for the same reason.
   */
  addNode(options: ChangeOptions = {}): Promise<number> {
    return this.calls.run('adding a node', async () => {
      checkOptions(CHANGE_OPTIONS, options);
      const { timeoutMs = CHANGE_MS_MAX, signal } = options;
      if (this.#isReplicated) {
        const expected = "'single' to add nodes (a replicated coordinator has fixed members)";
        throw new BadOptionError('coordinator', this.coordinator, expected);
      }
      if (this.host.own !== undefined)
        throw new UnsupportedError(
          'adding a node to a cluster on several hosts',
          this.protocol,
          'each node has stored the members at its first start, and they are fixed. Start a new cluster with all nodes ' +
            'and copy the data to it, or try `add` with `npx synod start --protocol 2pc`',
        );
      // Never reuse a node number.
      const known = [...this.host.nodes, ...this.host.removedNodes].map(Number);
      this.#highest = Math.max(this.#highest, ...known) + 1;
      const name = String(this.#highest);
      await this.host.add(name);
      this.noteAdded(name);
      const deadlineMs = this.host.clock.now() + timeoutMs;
      await this.until(async () => {
        if ((await this.#observer.coordinator())?.followers.includes(name)) return true;
        if (signal?.aborted) throw new GivenUpError(`adding node ${name}`, ABORTED);
        if (this.host.clock.now() < deadlineMs) return false;
        const state = this.topology.isUp(name) ? 'is waiting to become a follower' : 'is down';
        const what = `adding node ${name}, which ${state},`;
        throw this.topology.isUp(this.#leader)
          ? new TimeoutError(what, timeoutMs)
          : new NoLeaderError(what, this.#leader);
      });
      return Number(name);
    });
  }

  protected override get messageTypes(): readonly string[] {
    return TRANSACTION_MESSAGES;
  }

  /**
   * Makes a follower vote no on its next vote request. Resolves when the follower acknowledges.
   * @throws TimeoutError if it does not.
   */
  voteNo(follower: number): Promise<void> {
    return this.calls.run('forcing a no vote', async () => {
      await this.#injectFault(follower, { type: 'voteNo' });
    });
  }

  /**
   * Delays a follower's next vote by `ms` milliseconds. Resolves when the follower acknowledges.
   * @throws TimeoutError if it does not.
   */
  delayVote(follower: number, ms: number): Promise<void> {
    return this.calls.run('delaying a vote', async () => {
      checkOption(DELAY, ms, 'ms');
      await this.#injectFault(follower, { type: 'delayVote', ms });
    });
  }

  /**
   * Returns a node's committed entries in key order, or undefined if the node does not respond. Node 0 stores
   * no entries.
   */
  store(node: number): Promise<(readonly [key: string, value: Value])[] | undefined> {
    return this.calls.run('reading a store', async () => {
      const name = this.nameOf(node);
      if (name === this.#leader) return this.isUp(node) ? [] : undefined;
      return this.#observer.store(name);
    });
  }

  /**
   * Returns the records in a node's on-disk journal in transaction order, or undefined if the node does not
   * respond.
   */
  journal(node: number): Promise<RecordLine[] | undefined> {
    return this.calls.run('reading a journal', async () => {
      return this.#observer.journal(this.nameOf(node));
    });
  }

  /** Returns the leader, the role and pending work of each node, and the links that are cut. */
  status(): Promise<TransactionClusterStatus> {
    return this.calls.run('reading the status', async () => {
      const reports = await this.#observer.observe(this.host.nodes);
      return transactionStatusOf(reports, reports.leader ?? this.#leader, this.topology, this.gateway.links);
    });
  }

  /** Returns what one node reports, without asking the others; undefined if it is down or does not respond. */
  report(node: number): Promise<TransactionNodeReport | undefined> {
    return this.calls.run('requesting a report', () => this.#observer.report(this.nameOf(node)));
  }

  /**
   * Waits until no transaction is pending, or until no more progress is possible. That is the case when all
   * pending transactions wait for nodes that are down or partitioned, and every uncertain follower has asked
   * all reachable nodes for the decision.
   */
  settled(): Promise<void> {
    return this.calls.run('waiting for the cluster to settle', async () => {
      const check = new QuiescenceCheck();
      await this.until(async () => {
        const reports = await this.#observer.observe(this.host.nodes);
        const quiescence = this.#isReplicated
          ? replicatedQuiescenceOf(reports, this.#leader, this.topology)
          : quiescenceOf(reports, this.#leader, this.topology);
        return check.isQuiescent(quiescence, reports);
      });
    });
  }

  /** Returns whether enough nodes are up to decide a transaction. Ignores cut links. */
  canDecide(): boolean {
    if (!this.#isReplicated) return this.topology.isUp(this.#leader);
    const { nodes } = this.host;
    return nodes.filter((name) => this.topology.isUp(name)).length >= majorityOf(nodes.length);
  }

  /**
   * Returns whether some follower can serve a read of the key now. False if an undecided transaction has
   * locked it on all of them.
   */
  canRead(key: string): Promise<boolean> {
    return this.calls.run('checking a key', async () => {
      checkKey(key);
      return this.#observer.canRead(key, this.#liveFollowers);
    });
  }

  /** Not for direct use. */
  static roundOf(cluster: TransactionCluster, node: number): Promise<number | undefined> {
    return cluster.calls.run('requesting a report', () => cluster.#observer.round(cluster.nameOf(node)));
  }

  protected override noteFailed(name: string, error: Error | undefined): void {
    if (error instanceof NotReachedError) this.#unreachable.add(name);
    super.noteFailed(name, error);
  }

  protected override noteStarted(name: string): void {
    this.#unreachable.delete(name);
    super.noteStarted(name);
  }

  #hasExited(name: string): boolean {
    return this.isOwn(name) && !this.topology.isUp(name) && !this.#unreachable.has(name);
  }

  get #isReplicated(): boolean {
    return this.coordinator === 'replicated';
  }

  get #followers(): string[] {
    return this.host.nodes.filter((name) => name !== this.#leader);
  }

  get #liveFollowers(): string[] {
    return this.#followers.filter((name) => this.topology.isUp(name));
  }

  async #injectFault(
    follower: number,
    fault: Parameters<TransactionObserver['injectFault']>[1],
  ): Promise<void> {
    const name = this.nameOf(follower);
    if (!(await this.#observer.injectFault(name, fault)))
      throw new TimeoutError(`injecting a fault into node ${name}`, 1000);
  }
}
