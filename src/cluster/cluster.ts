import type { Host } from '../../actors/core/host.ts';
import { pause } from '../../actors/core/world.ts';
import { WaitingError } from '../../actors/network/identity/errors.ts';
import { WaitingLog } from '../../actors/network/waiting-log.ts';
import { timeMs } from '../../actors/platform/real-time.ts';
import { NoSuchNodeError, type SynodError } from '../../actors/support/errors.ts';
import {
  abortSignal,
  checkOption,
  checkOptions,
  milliseconds,
  optionsOf,
  required,
  text,
  whole,
} from '../../actors/support/options.ts';
import type { TransferLeadership } from '../../machines/raft/messages.ts';
import type { Members } from '../../machines/replication/sessions/client-messages.ts';
import { Client } from '../client/client.ts';
import { CLIENT_OPTIONS, type ClientOptions, TIMEOUT_MS } from '../client/client-options.ts';
import {
  GivenUpError,
  NoBackupSourceError,
  NoQuorumError,
  TimeoutError,
  UnsupportedError,
} from '../errors.ts';
import { type BackupOptions, backUp } from './backup/back-up.ts';
import type { BackupDescription } from './backup/backup-file.ts';
import { checkTarget } from './backup/backup-target.ts';
import {
  backupSourcesOf,
  type ClusterStatus,
  differencesIn,
  isMember,
  isSettled,
  isTermOfMajority,
  leaderOf,
  nextVotersIn,
  nodeStatusesOf,
  showCurrentLeader,
  waitsFor,
  whyStarting,
} from './cluster-status.ts';
import {
  ABORTED,
  BEING_REMOVED,
  CHANGE_OPTIONS,
  type Change,
  type ChangeOptions,
  type Leadership,
  Membership,
  type VoterChange,
} from './membership/membership.ts';
import { UnfinishedRemovals } from './membership/unfinished-removals.ts';
import { Admission, lastNode, type Nodes, Removal } from './membership/voter-changes.ts';
import { NodeGroup, type NodeGroupOptions } from './node-group.ts';
import { type NodeReport, Observer } from './observer.ts';
import { PROTOCOLS, type Protocol, type ProtocolName } from './protocols.ts';
import { Quorum } from './quorum.ts';

/**
 * Without a majority, nothing new is decided. The cluster then counts as settled after this many identical
 * reports in a row.
 */
const SAME_REPORTS = 5;
/** How long to wait for a restarted node's first report, which says whether the node can vote. */
const FIRST_REPORT_MS = 100;
/** How often to check whether a node that lost its journal can vote again. */
const VOTE_CHECK_MS = 25;

/**
 * A cluster that replicates a log with Raft or Multi-Paxos. Provides clients, membership changes, backups and
 * fault injection.
 *
 * Get one from `createCluster`, `joinCluster` or `connectCluster`. `await using` (or
 * `cluster.close()`) stops its threads and closes its files. Pending and later operations then
 * fail with `SYNOD_CLOSED`.
 *
 * @example
 * await using cluster = await createCluster({ protocol: 'raft', nodes: 3, application: kv });
 * await cluster.crash(0);
 * await cluster.restart(0);
 * await cluster.settled();
 * console.log((await cluster.status()).leader);
 */
export class Cluster extends NodeGroup {
  readonly protocol: ProtocolName;
  readonly #protocol: Protocol;
  readonly #quorum: Quorum;
  readonly #observer: Observer;
  readonly #membership: Membership;
  readonly #removals: UnfinishedRemovals;
  readonly #nodes: Nodes;
  /** The new nodes whose threads are starting. A removal takes its node out of the set. */
  readonly #starting = new Set<string>();
  readonly #waitingLog = new WaitingLog();
  /** The highest node number assigned so far. */
  #highest = 0;
  /** The latest term in which a leader reported the membership. */
  #latestTerm = 0;
  #lastReports: readonly NodeReport[] = [];

  /** Use `createCluster` instead, which also starts the nodes. */
  constructor(
    protocol: ProtocolName,
    host: Host,
    options: NodeGroupOptions = {},
    afterwards?: () => Promise<void>,
  ) {
    super(host, PROTOCOLS[protocol].clientRole, options, afterwards);
    this.protocol = protocol;
    this.#protocol = PROTOCOLS[protocol];
    this.#quorum = new Quorum(this.topology);
    this.gateway.outages.voters = this.#quorum;
    this.#observer = new Observer(this.gateway, this.#protocol.leader);
    this.#nodes = {
      areRemote: host.own !== undefined,
      up: () => this.topology.up.filter((name) => !host.removedNodes.includes(name)),
      isDown: (name) => host.whyDown?.(name) !== undefined,
      canVote: (name) => this.#lastReports.some(({ node, leader }) => node === name && leader.hasVote),
    };
    this.#removals = new UnfinishedRemovals({
      clock: host.clock,
      isClosed: () => this.isClosed,
      observe: async () => leaderOf(await this.#observe(host.nodes))?.leader.members,
    });
    this.#membership = new Membership({
      clock: host.clock,
      leadership: () => this.#leadership(),
      whyOutvoted: (name) => this.#lastReports.find(({ node }) => node === name)?.replica.outvoted?.reason,
      isUp: (node) => this.topology.isUp(node),
      areRemote: this.#nodes.areRemote,
      unanswered: (change, timeoutMs) => {
        const what = `${change.what} (waiting for ${this.#describeWait(change, this.#lastReports)})`;
        return this.#unanswered(what, timeoutMs);
      },
      setMembers: (leader, message) => this.#observer.sendToLeaderRole(leader, message),
      transferLeadership: (leader, to, request) => {
        const message: TransferLeadership = { type: 'transferLeadership', to, request };
        this.#observer.sendToLeaderRole(leader, message);
      },
    });
  }

  /**
   * Starts all nodes, and resolves when they all know the leader. If only a minority fails to start, the
   * cluster continues without those nodes and calls `onNodeEnded` for each.
   * @throws the error of a failed node if no majority can start.
   */
  start(): Promise<void> {
    return this.calls.run('starting the cluster', async () => {
      await this.#startMajority();
      await this.until(async () => {
        if (this.host.own !== undefined) return this.#isServing(this.host.own);
        // Do not wait for a node that has stopped in the meantime.
        const up = this.host.nodes.filter((name) => this.topology.isUp(name));
        this.#assertCanStart();
        const reports = await this.#observe(up);
        if (this.#isStarting(reports)) return false;
        const leader = leaderOf(reports);
        return (
          leader !== undefined &&
          reports.length === up.length &&
          reports.every(({ node, replica }) => replica.leader === leader.node || !isMember(leader, node))
        );
      });
      // Nodes in other processes are removed by their operators.
      if (this.host.own === undefined) await this.#finishChanges();
    });
  }

  /**
   * Creates a client, and resolves when the cluster has registered its session. This requires a majority.
   * @throws NoQuorumError or TimeoutError if the session is not registered within `timeoutMs` (10,000 by
   * default).
   * @example
   * const store = openKeyValueStore(await cluster.client());
   * await store.put('colour', 'blue');
   */
  client(options: ClientOptions = {}): Promise<Client> {
    return this.calls.run('creating a client', async () => {
      checkOptions(CLIENT_OPTIONS, options);
      const client = this.makeClient(
        (name, closed) =>
          new Client(name, this.gateway, {
            ...options,
            unanswered: (what, timeoutMs) => this.#unanswered(what, timeoutMs),
            closed,
          }),
      );
      const { timeoutMs = TIMEOUT_MS } = options;
      try {
        await client.open(timeoutMs);
        this.calls.assertOpen('creating a client');
      } catch (error) {
        await client[Symbol.asyncDispose]();
        throw error;
      }
      return client;
    });
  }

  /**
   * Crashes the current leader right after it has sent `messages` more protocol messages to other nodes. With
   * Paxos these are p1a and p2a, and heartbeats do not count. Pass 0 to crash the leader immediately.
   * @throws NoQuorumError if there is no leader and none can be elected.
   */
  crashLeaderAfter(messages: number): Promise<void> {
    return this.calls.run('crashing the leader', async () => {
      checkOption(required(whole(0)), messages, 'messages');
      let leader: string | undefined;
      await this.until(async () => {
        leader = leaderOf(await this.#observe(this.host.nodes))?.node;
        return leader !== undefined || !this.hasQuorum();
      });
      if (leader === undefined) throw new NoQuorumError('finding the leader', 0, this.#quorum.nonVoting);
      if (messages === 0) await this.crash(Number(leader));
      else this.crashWhenSent(leader, messages, this.#protocol.progressMessages);
    });
  }

  protected override get messageTypes(): readonly string[] {
    return this.#protocol.messages;
  }

  /**
   * Adds a node to the running cluster and returns its number. The node receives the full state, and then
   * becomes a voter. If there is no leader, the call waits for one.
   *
   * A cluster on several hosts cannot start a node. It adds a node that you have started with `joins: true`. If an
   * earlier call was interrupted, it completes the addition of that call's node.
   * @throws UnsupportedError if the protocol has fixed members.
   * @throws NoNewNodeError if the cluster runs on several hosts, and no node is waiting to join.
   * @throws TimeoutError, NoQuorumError or GivenUpError if the change does not complete. The node then exists
   * and may still become a voter. The error's message names the node, and {@link removeNode} removes it.
   * @example
   * const node = await cluster.addNode();
   * await cluster.transferLeadership(node);
   */
  addNode(options?: ChangeOptions): Promise<number> {
    return this.calls.run('adding a node', async () => {
      this.#beginChange('adding a node', options);
      const admission = new Admission(await this.#startNewNode(), undefined, this.#nodes);
      await this.#membership.set(admission, options);
      return Number(admission.node);
    });
  }

  /**
   * Removes a node from the running cluster, then stops it and deletes its files. The node may be up or down.
   * Calls that are waiting for it to become a voter fail with `SYNOD_GIVEN_UP`. The removal does not begin until a
   * majority of the remaining voters is up, because the cluster would otherwise stop.
   * @throws UnsupportedError if the protocol has fixed members.
   * @throws BadOptionError if the node is the last node or the last voter.
   * @throws NoSuchNodeError if the node is unknown, or is only waiting to join on another host.
   * @throws TimeoutError, NoQuorumError or GivenUpError if the change does not complete. The removal may have
   * taken effect, or may still take effect. The node is then stopped too, and you can repeat the call to wait for that.
   */
  removeNode(node: number, options?: ChangeOptions): Promise<void> {
    return this.calls.run('removing a node', async () => {
      this.#beginChange('removing a node', options);
      if (Number.isInteger(node) && this.#removals.hasCompleted(String(node))) return;
      const name = this.nameOf(node);
      if (this.host.nodes.length === 1) throw lastNode(name);
      await this.#remove(name, options);
    });
  }

  /**
   * Replaces a node with a new one in a single step, so that the number of voters stays the same. The old
   * node may be up or down. Returns the number of the new node.
   * @throws NoSuchNodeError if the old node is not a member, for example because an earlier call has replaced it.
   * @throws the same errors as {@link addNode}.
   */
  replaceNode(node: number, options?: ChangeOptions): Promise<number> {
    return this.calls.run('replacing a node', async () => {
      this.#beginChange('replacing a node', options);
      const old = this.nameOf(node);
      const started = await this.#startNewNode();
      const admission = new Admission(started, old, this.#nodes);
      try {
        await this.#changeAndDiscard(admission, old, options);
      } catch (error) {
        // A rejected call leaves no node behind.
        if (error instanceof NoSuchNodeError && started !== undefined) await this.#remove(started, options);
        throw error;
      }
      return Number(admission.node);
    });
  }

  /**
   * Transfers leadership to the node `to`, or by default to the node with the longest log. Commands are
   * delayed for a few milliseconds during the transfer.
   * @throws UnsupportedError if the protocol does not support transfers.
   * @throws TransferFailedError if the target cannot take over.
   * @throws TimeoutError, NoQuorumError or GivenUpError if the transfer does not complete. The target may
   * still become the leader.
   */
  transferLeadership(to?: number, options?: ChangeOptions): Promise<void> {
    return this.calls.run('transferring leadership', async () => {
      this.#beginChange('transferring leadership', options);
      const node = to === undefined ? undefined : this.nameOf(to);
      const what = `transferring leadership${node === undefined ? '' : ` to node ${node}`}`;
      await this.#membership.transfer({ what, node }, options);
    });
  }

  /**
   * Writes a backup of all data to a file while the cluster keeps running. The backup reflects a single log
   * position, and includes every operation that was acknowledged before this call. An earlier backup is
   * replaced only when the new one is complete. Use `restoreBackup` to create a new cluster from the file.
   * @throws BadOptionError if `file` is not a usable path, is among a data folder's own files, or has anything but a backup of this cluster.
   * @throws TimeoutError or NoQuorumError if the nodes do not respond, or a disk error if the file cannot be
   * written.
   * @example
   * const { position } = await cluster.backUp('monday.backup');
   */
  backUp(file: string, options?: BackupOptions): Promise<BackupDescription> {
    return this.calls.run('the backup', async () => {
      checkOption(required(text), file, 'file');
      checkOptions(
        optionsOf<BackupOptions>({
          node: whole(0),
          signal: abortSignal,
          timeoutMs: milliseconds(0, Number.POSITIVE_INFINITY),
        }),
        options,
      );
      checkTarget(file);
      const { node, signal, timeoutMs } = options ?? {};
      const startMs = this.host.clock.now();
      const time = new Date(timeMs()).toISOString();
      const chosen = node === undefined ? undefined : this.nameOf(node);
      const [report] = chosen === undefined ? [] : await this.#observe([chosen]);
      const isForced = report?.replica.whyNoSource !== undefined;
      // Opening a session requires a majority, and ensures that the log has a position to back up.
      await using _ = isForced ? undefined : await this.client(timeoutMs === undefined ? {} : { timeoutMs });
      const nodes = chosen === undefined ? await this.#backupSources() : [chosen];
      const backup = await backUp(file, this.gateway, nodes, {
        protocol: this.protocol,
        time,
        source: this.host.roster,
        systemIds: this.host.systemIds,
        signal,
        timeoutMs,
        isForced,
      });
      if (backup === undefined) throw this.#unanswered('the backup', this.host.clock.now() - startMs);
      return backup;
    });
  }

  /** Returns whether a majority of the voters is up and connected. */
  hasQuorum(): boolean {
    return this.#quorum.isConnected();
  }

  /** Returns the leader, the state of each node, cut links, divergences and changes in progress. Works without a majority. */
  status(): Promise<ClusterStatus> {
    return this.calls.run('reading the status', async () => {
      const reports = await this.#observe(this.host.nodes);
      const leader = leaderOf(reports);
      return {
        protocol: this.protocol,
        leader: leader === undefined ? undefined : Number(leader.node),
        nodes: nodeStatusesOf(reports, this.topology, this.gateway.links),
        differences: differencesIn(reports),
        cut: this.topology.cut.map(([a, b]) => [Number(a), Number(b)]),
        changes: this.#membership.changes.map((change) => ({
          what: change.what,
          waitsFor: this.#describeWait(change, reports),
        })),
      };
    });
  }

  /** Returns the state that one node reports, or undefined if the node is down or does not respond. */
  report(node: number): Promise<NodeReport | undefined> {
    return this.calls.run('requesting a report', async () => (await this.#observe([this.nameOf(node)]))[0]);
  }

  /**
   * Waits until the cluster is idle: every proposed command is decided, every member that is up and connected
   * to a majority has applied it, and nodes that lost their journals can vote again. If no majority is
   * connected, waits until the nodes make no more progress.
   */
  settled(): Promise<void> {
    return this.calls.run('waiting for the cluster to settle', async () => {
      let last = '';
      let same = 0;
      await this.until(async () => {
        const side = this.#quorum.majoritySide();
        if (side.length > 0) {
          same = 0;
          return isSettled(await this.#observe(side), side);
        }
        const reports = await this.#observe(this.host.nodes);
        const now = JSON.stringify(reports.map(({ node, replica }) => [node, replica.applied]));
        same = now === last ? same + 1 : 0;
        last = now;
        return same >= SAME_REPORTS;
      });
    });
  }

  async #startMajority(): Promise<void> {
    await this.host.open();
    const failures = await this.startNodes(this.host.own ?? this.host.nodes);
    const [reason] = failures.values();
    if (reason !== undefined && (this.host.own !== undefined || !this.hasQuorum())) throw reason;
    for (const [name, failure] of failures) this.events.onNodeEnded?.(Number(name), failure);
  }

  /**
   * Returns whether a majority, and every node in this process, follows a leader. Other nodes may be
   * partitioned, so they are not awaited.
   */
  async #isServing(own: readonly string[]): Promise<boolean> {
    const reason = own.map((name) => this.finalErrorOf(Number(name))).find((error) => error !== undefined);
    if (reason !== undefined) throw reason;
    const reports = await this.#observe(this.topology.up);
    if (this.#isStarting(reports.filter(({ node }) => own.includes(node)))) return false;
    const leader = leaderOf(reports);
    const { nonVoting } = this.#quorum;
    const isStuck = own.length > 0 && nonVoting.length > 0 && !this.hasQuorum();
    const lost = isStuck
      ? `too few nodes can vote, because these have lost their journals: ${nonVoting.join(', ')}`
      : undefined;
    if (this.#waitingLog.isDue(lost, this.host.clock.now()))
      this.events.onWarning?.(new WaitingError(own[0]!, lost));
    if (leader === undefined || !this.hasQuorum()) return false;
    const followers = reports.filter(({ replica }) => replica.leader === leader.node).map(({ node }) => node);
    const voters = leader.leader.members?.voters ?? this.host.nodes;
    return (
      voters.filter((voter) => followers.includes(voter)).length > voters.length / 2 &&
      own.every((name) => followers.includes(name) || (this.topology.isUp(name) && !isMember(leader, name)))
    );
  }

  /** Returns whether one of the nodes is still starting, and reports the progress if that takes long. */
  #isStarting(reports: readonly NodeReport[]): boolean {
    const report = reports.find((one) => whyStarting(one) !== undefined);
    if (report === undefined) return false;
    const reason = whyStarting(report)!;
    if (this.#waitingLog.isDue(reason, this.host.clock.now()))
      this.events.onWarning?.(new WaitingError(report.node, reason));
    return true;
  }

  async #backupSources(): Promise<string[]> {
    const reports = await this.#observe(this.host.nodes);
    const nodes = backupSourcesOf(reports);
    const reason = reports.map(({ replica }) => replica.whyNoSource).find(Boolean);
    if (nodes.length === 0 && reason !== undefined) throw new NoBackupSourceError(reason);
    return nodes;
  }

  async #observe(
    names: readonly string[],
    suffice?: (reports: readonly NodeReport[]) => boolean,
  ): Promise<NodeReport[]> {
    const reports = await this.#observer.observe(names, suffice);
    const members = leaderOf(reports)?.leader.members;
    if (members !== undefined) {
      this.#quorum.setVoters(members.voters);
      if (this.host.own !== undefined) await this.#discardRemoved(members);
      for (const name of this.#removals.takeCompleted(members)) await this.discard(name);
    }
    if (this.topology.up.every((name) => names.includes(name)))
      this.#quorum.setNextVoters(nextVotersIn(reports));
    for (const { node, leader } of reports) this.#quorum.setVoting(node, leader.hasVote);
    return reports;
  }

  /** Discards nodes in other processes that have been removed and have stopped. */
  async #discardRemoved({ voters, learners, changing }: Members): Promise<void> {
    // A joint configuration lists its new nodes neither as voters nor as learners.
    if (changing) return;
    // A node that has not been contacted yet may be waiting to be added.
    const old = this.host.nodes.filter(
      (name) => ![...voters, ...learners].includes(name) && this.#nodes.isDown(name),
    );
    for (const name of old) await this.discard(name);
  }

  protected override async restarted(name: string): Promise<void> {
    await Promise.race([this.#watchVote(name), pause(this.host.clock, FIRST_REPORT_MS)]);
  }

  protected override noteRestored(): void {
    super.noteRestored();
    this.#quorum.reset();
  }

  protected override async discard(name: string): Promise<void> {
    await super.discard(name);
    this.#quorum.remove(name);
  }

  /**
   * Checks whether a restarted node can vote. If it lost its journal, keeps polling until it has been
   * readmitted.
   */
  async #watchVote(name: string): Promise<void> {
    await this.#observe([name]);
    if (!this.#quorum.hasVote(name)) void this.#watchNonVoting(name);
  }

  async #watchNonVoting(name: string): Promise<void> {
    while (!this.isClosed && this.topology.isUp(name) && !this.#quorum.hasVote(name)) {
      await pause(this.host.clock, VOTE_CHECK_MS);
      await this.#observe([name]);
    }
  }

  #unanswered(what: string, timeoutMs: number): SynodError {
    const error = this.hasQuorum()
      ? new TimeoutError(what, timeoutMs)
      : new NoQuorumError(what, timeoutMs, this.#quorum.nonVoting);
    return this.gateway.outages.explainInCode(error, timeoutMs);
  }

  async #leadership(): Promise<Leadership | undefined> {
    this.calls.assertOpen('changing the membership');
    this.#lastReports = await this.#observe(this.host.nodes, showCurrentLeader);
    const { node: leader, leader: status } = leaderOf(this.#lastReports) ?? {};
    if (leader === undefined || status?.members === undefined) return undefined;
    // A deposed leader that is unaware of its successor may also have missed the latest changes. If a majority is
    // in the leader's term, there is no successor, and a restore has set the terms back.
    if (status.term < this.#latestTerm && !isTermOfMajority(status, this.#lastReports)) return undefined;
    this.#latestTerm = status.term;
    return { ...status, leader, members: status.members };
  }

  async #remove(name: string, options: ChangeOptions | undefined): Promise<void> {
    this.#starting.delete(name);
    this.#membership.giveUpOn(name);
    await this.#changeAndDiscard(new Removal(name, this.#nodes), name, options);
  }

  /** Performs a change that removes the node `old`, and discards that node even if the change outlasts the call. */
  async #changeAndDiscard(
    change: VoterChange,
    old: string,
    options: ChangeOptions | undefined,
  ): Promise<void> {
    this.#removals.forget(old);
    try {
      await this.#membership.set(change, options);
    } catch (error) {
      const mayTakeEffect = [TimeoutError, NoQuorumError, GivenUpError].some((kind) => error instanceof kind);
      // A node in another process stops by itself.
      if (mayTakeEffect && !this.#nodes.areRemote)
        this.#removals.watch(old).catch((cause: SynodError) => this.events.onWarning?.(cause));
      throw error;
    }
    this.#removals.forget(old);
    await this.discard(old);
  }

  /** Starts a new node and returns its name. Returns undefined if operators start the nodes in other processes. */
  async #startNewNode(): Promise<string | undefined> {
    if (this.#nodes.areRemote) return undefined;
    // Never reuse a node number: a vote from the earlier node may still count somewhere (Raft thesis, section
    // 3.8).
    const known = [...this.host.nodes, ...this.host.removedNodes].map(Number);
    this.#highest = Math.max(this.#highest, ...known) + 1;
    const name = String(this.#highest);
    this.#starting.add(name);
    try {
      await this.host.add(name);
      this.noteAdded(name);
    } catch (error) {
      // A removal ends the thread, which is then not the real cause.
      if (this.#starting.delete(name)) throw error;
    }
    if (!this.#starting.delete(name)) throw new GivenUpError(`adding node ${name}`, BEING_REMOVED);
    return name;
  }

  /**
   * Completes a membership change that the last shutdown interrupted, and removes nodes that are not voters.
   */
  async #finishChanges(): Promise<void> {
    if (!this.#protocol.changesMembers) return;
    const { changing, learners } = await this.#membersAtStart();
    if (changing || learners.length > 0)
      await this.#membership.set({
        what: 'completing the interrupted membership change',
        node: undefined,
        goalFor: ({ voters }) => voters,
      });
    const { voters } = await this.#membersAtStart();
    for (const name of this.host.nodes) if (!voters.includes(name)) await this.discard(name);
  }

  /** Returns the members as the leader reports them. Waits for an election if the leader has been lost. */
  async #membersAtStart(): Promise<Members> {
    let leadership: Leadership | undefined;
    await this.until(async () => {
      leadership = await this.#leadership();
      if (leadership === undefined) this.#assertCanStart();
      return leadership !== undefined;
    });
    return leadership!.members;
  }

  #assertCanStart(): void {
    if (!this.hasQuorum())
      throw this.lastFailure ?? new NoQuorumError('starting the cluster', 0, this.#quorum.nonVoting);
  }

  #beginChange(what: string, options: ChangeOptions | undefined): void {
    if (!this.#protocol.changesMembers)
      throw new UnsupportedError(what, this.protocol, 'its membership is fixed');
    checkOptions(CHANGE_OPTIONS, options);
    if (options?.signal?.aborted) throw new GivenUpError(what, ABORTED);
  }

  /** Describes what a change is waiting for, based on the nodes' reports. */
  #describeWait(change: Change, reports: readonly NodeReport[]): string {
    if (!this.#membership.isActive(change)) return 'another change';
    return waitsFor(change, reports, this.topology, this.hasQuorum());
  }
}
