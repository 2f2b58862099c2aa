import { pause } from '../../../actors/core/world.ts';
import { derivedRandom } from '../../../actors/hosts/simulated/seed.ts';
import { majorityOf } from '../../../machines/replication/sessions/batch.ts';
import { TWO_PHASE_COMMIT_DEFAULTS } from '../../../machines/two-phase-commit/settings.ts';
import type { TransactionClient } from '../../client/transactions/transaction-client.ts';
import { drawSettings } from '../../tools/simulation/draw-settings.ts';
import { CLIENTS_MAX, LONG_TIMEOUT_MS, until } from '../../tools/simulation/experiment-defaults.ts';
import type {
  Majorities,
  SlowWorld,
  SlowWorldGoals,
  System,
  SystemOptions,
} from '../../tools/simulation/system.ts';
import { difference, Violation } from '../../tools/simulation/violation.ts';
import { ClusterSystem } from '../shared/watched-world.ts';
import { ClientRecords } from './client-records.ts';
import { commitInjections } from './commit-injections.ts';
import { storedOn } from './group-disks.ts';
import { addOverSlowLinks } from './invariants/joining-nodes-complete.ts';
import { Operator } from './operator.ts';
import { drawKeys, type Keys } from './recorded-transaction.ts';
import { Restores } from './restores.ts';
import { CommitGoals } from './slow-world-goals.ts';
import type { TransactionProtocol, TransactionRoles } from './transaction-protocol.ts';
import { type Ending, TransactionWorkload } from './transaction-workload.ts';
import { WatchedTransactions } from './watched-transactions.ts';

const NODES_MAX = 6;
const VOTE_DELAY_MS_MAX = 300;
/** The share of the operators whose delays exceed `voteTimeoutMs` half of the time, whatever its value. */
const OVERDUE_VOTES_SHARE = 0.4;
/** A register that no workload uses. */
const UNCONTENDED_KEY = 'uncontended';
/** Within this time after the last call, nodes have written everything to disk and released it. */
const IDLE_MS = 1200;
/**
 * Several attempts are needed because each follower may have one pending command to vote no or to delay its
 * vote.
 */
const TRIES_MAX = 4;

type Behavior = Readonly<Record<'timeoutMs' | 'burstMax' | 'pauseMsMax' | 'stepMsMax', number>>;

/** The behavior of a client that checks progress. */
const PATIENT: Behavior = { timeoutMs: LONG_TIMEOUT_MS, burstMax: 0, pauseMsMax: 0, stepMsMax: 0 };

/** A transaction cluster, together with the clients and the operator of an experiment. */
export class TransactionSystem extends ClusterSystem<WatchedTransactions> implements System {
  readonly #roles: TransactionRoles;
  readonly #keys: Keys;
  readonly #operator: Operator | undefined;
  readonly #workloads: TransactionWorkload[] = [];
  readonly #clients: TransactionClient[] = [];
  readonly #records = new ClientRecords(this.host.clock);
  readonly #restores: Restores | undefined;
  readonly #learnerTimeoutMs: number;
  readonly majorities: Majorities | undefined;
  readonly #work: Promise<void>[] = [];
  #operation: Promise<unknown> = Promise.resolve();
  #lastWorkload: TransactionWorkload | undefined;

  constructor(protocol: TransactionProtocol, options: SystemOptions) {
    const { seed, nodes, faults, world, instruments } = options;
    const roles = protocol.roles();
    const settings = drawSettings(protocol.settings, options);
    // A search may combine faults that no seed draws together.
    const isCopied = faults.restore !== undefined && (faults.members ?? faults.volatile) === undefined;
    const watched = new WatchedTransactions({
      ...world,
      protocol,
      nodes,
      settings,
      isCopied,
      instruments: [...instruments, roles.instrument],
    });
    super(options, watched);
    this.#roles = roles;
    this.#learnerTimeoutMs = Number(settings.learnerTimeoutMs ?? TWO_PHASE_COMMIT_DEFAULTS.learnerTimeoutMs);
    if (isCopied) this.#restores = new Restores(watched, this.#records);
    if (protocol.coordinator === 'replicated')
      this.majorities = {
        suffice: ({ length }) => length >= majorityOf(nodes.length),
        serve: (majority) => this.#serve(majority),
      };
    const random = derivedRandom(seed, 'system');
    this.#keys = drawKeys(random);
    const spoilsVotes = random.next() < 0.5;
    if (!spoilsVotes && faults.members === undefined) return;
    const voteTimeoutMs = Number(settings.voteTimeoutMs ?? TWO_PHASE_COMMIT_DEFAULTS.voteTimeoutMs);
    this.#operator = new Operator({
      cluster: watched.cluster,
      random: derivedRandom(seed, 'operator'),
      pause: (ms) => pause(this.host.clock, ms),
      pauseMsMax: random.integer(10, 200),
      spoilsVotes,
      voteDelayMsMax: random.next() < OVERDUE_VOTES_SHARE ? 2 * voteTimeoutMs : VOTE_DELAY_MS_MAX,
      nodesMax: faults.members === undefined ? 0 : NODES_MAX,
    });
  }

  get counts(): Readonly<Record<string, number>> {
    const sum = (ending: 'ok' | 'fail' | 'info') =>
      this.#workloads.reduce((total, { endings }) => total + endings[ending], 0);
    return {
      groups: this.world.decisions.groups,
      committed: sum('ok'),
      aborted: sum('fail'),
      unknown: sum('info'),
      calls: this.#records.singles.calls,
      ...(this.#restores && { restores: this.#restores.count }),
      ...(this.options.faults.members === undefined ? {} : { added: this.#operator?.added ?? 0 }),
    };
  }

  get exerciseOutageMsMax(): number | undefined {
    return this.world.invariants.exerciseOutageMsMax;
  }

  get injections() {
    const { faults } = this.options;
    return {
      ...commitInjections(this.world, faults),
      restore: this.#restores?.injections(faults.restore ?? 0) ?? [],
    };
  }

  goalsIn(world: SlowWorld): SlowWorldGoals {
    return new CommitGoals({
      simulated: this.world,
      roles: this.#roles,
      world,
      suffice: (nodes) => this.majorities?.suffice(nodes) ?? false,
      replaceClients: async () => {
        // Spoiled votes could abort every write, and the other clients could fill the links.
        this.#operator?.stop();
        for (const workload of this.#workloads) workload.stop();
        return this.#workloadOf(await this.world.cluster.client(), PATIENT);
      },
    });
  }

  /**
   * A follower may lose its store only while another follower has a complete store. The leader must keep its
   * files, because it has the only copy of its journal.
   */
  mayLoseFiles(node: string): boolean {
    const leader = this.nodes[0]!;
    const { markedForCrash } = this.options;
    return this.world.followers.some(
      (other) =>
        node !== leader &&
        other !== node &&
        this.host.running.includes(other) &&
        !markedForCrash.has(other) &&
        this.#roles.isMember(other) &&
        this.#roles.hasVote(leader, other),
    );
  }

  async work(): Promise<void> {
    const { seed, faults } = this.options;
    // Only distant clients have connections that can break.
    const distantShare = faults.disconnect === undefined ? 0.4 : 0.8;
    const random = derivedRandom(seed, 'clients');
    this.#restores?.copy();
    for (let count = random.integer(1, CLIENTS_MAX); count > 0; count--) {
      const isDistant = random.next() < distantShare;
      const client = isDistant ? this.world.distantClient() : await this.world.cluster.client({});
      const workload = this.#workloadOf(client, {
        timeoutMs: random.next() < 0.2 ? random.integer(50, 500) : LONG_TIMEOUT_MS,
        burstMax: random.integer(0, 5),
        pauseMsMax: random.integer(1, 60),
        stepMsMax: random.next() < 0.5 ? 0 : random.integer(1, 20),
      });
      this.#workloads.push(workload);
    }
    for (const workload of this.#workloads) this.#work.push(this.violations.watch(workload.run()));
    if (this.#operator !== undefined) this.#operation = this.violations.watch(this.#operator.run());
  }

  async finish(): Promise<void> {
    for (const workload of this.#workloads) workload.stop();
    this.#operator?.stop();
    await this.#operation;
    await Promise.all(this.#work);
    // Timed-out calls may still be executed.
    await until(this.host.clock, () => this.#clients.every(({ inFlight }) => inFlight === 0));
    await this.recovered();
  }

  async recovered(): Promise<void> {
    await this.world.cluster.settled();
    const outside = this.world.followers.filter((node) => !this.#roles.isMember(node));
    if (outside.length > 0)
      throw new Violation(
        'settled clusters are idle',
        `the cluster has settled with all nodes up, but these nodes are not followers yet: ${outside}`,
      );
  }

  /**
   * Checks that nothing is pending or locked and that every follower has all committed transactions. Returns
   * the store's content.
   */
  async atRest(): Promise<string> {
    const { cluster, contents, followers } = this.world;
    await cluster.settled();
    const expected = JSON.stringify([...contents.state()].sort());
    const values = new Set<string>();
    for (const node of followers) {
      const stored = JSON.stringify(storedOn(this.host, node).sort());
      if (stored !== expected) {
        const label = `the store on the disk of ${node} differs from the committed transactions:`;
        throw new Violation('equal stores', `${label}\n${difference(stored, expected)}`);
      }
      values.add(JSON.stringify(await cluster.store(Number(node))));
    }
    const [value = '', another] = values;
    if (another !== undefined)
      throw new Violation(
        'equal stores',
        `the followers return different stores:\n${difference(value, another)}`,
      );
    for (const node of cluster.nodes) {
      const journal = await cluster.journal(node);
      if (journal?.length !== 0) {
        const records = journal?.map(({ transaction, record }) => `${transaction} ${record}`);
        throw new Violation(
          'empty journals',
          `the journal of ${node} still contains ${records ?? 'unknown records'}`,
        );
      }
    }
    this.#checkRetained('nothing is pending', ['locks', 'groups', 'reads', 'pending', 'granted']);
    return value;
  }

  /** Checks that a transaction on all keys commits and that new followers can join. */
  async exercise(): Promise<void> {
    const { cluster } = this.world;
    await Promise.all(this.#work);
    this.#lastWorkload ??= this.#workloadOf(await cluster.client(), PATIENT);
    const reasons: string[] = [];
    for (;;) {
      const reason = await this.#lastWorkload.touchAll();
      if (reason === undefined) break;
      reasons.push(reason);
      if (reasons.length === TRIES_MAX) throw new Violation('liveness without faults', reasons.join(', '));
    }
    await this.world.invariants.exercise?.({
      host: this.host,
      cluster,
      random: derivedRandom(this.options.seed, 'exercise'),
      commit: () => this.#lastWorkload!.touchAll(),
    });
    if (this.options.faults.members !== undefined)
      await addOverSlowLinks(
        cluster,
        this.host,
        derivedRandom(this.options.seed, 'newcomer'),
        this.#learnerTimeoutMs,
      );
    await this.recovered();
  }

  /**
   * Checks that an idle cluster keeps its leader and that its nodes release all data that they no longer
   * need.
   */
  async checkIdle(): Promise<void> {
    const { cluster, decisions } = this.world;
    const before = { leader: (await cluster.status()).leader, groups: decisions.groups };
    await pause(this.host.clock, IDLE_MS);
    const after = { leader: (await cluster.status()).leader, groups: decisions.groups };
    if (JSON.stringify(after) !== JSON.stringify(before))
      throw new Violation(
        'quiescence',
        `the idle cluster changed from ${JSON.stringify(before)} to ${JSON.stringify(after)}`,
      );
    await cluster.settled();
    this.#checkRetained('bounded memory');
  }

  async judge(): Promise<void> {
    this.#records.checkOutcomes(this.world.contents.applied);
    await this.judgeUnfinished();
  }

  async judgeUnfinished(): Promise<void> {
    this.#records.checkHistories();
  }

  /**
   * Waits until a majority has decided the groups that its followers have open, and has then responded to a client. If
   * the majority includes all followers, a write must commit. Otherwise, a write can only abort.
   */
  async #serve(nodes: readonly string[]): Promise<void> {
    const roles = this.#roles;
    const { cluster, followers } = this.world;
    // Spoiled votes could abort every write.
    this.#operator?.stop();
    const isFull = () => roles.leadershipAmong?.(nodes) === 'full';
    const open = roles.openGroupsOf(nodes);
    const hasDecided = () =>
      roles.leadershipAmong?.(nodes) === 'recovered' &&
      !roles.openGroupsOf(nodes).some((group) => open.includes(group));
    await until(this.host.clock, () => isFull() || hasDecided());

    const expected = followers.every((node) => nodes.includes(node)) ? 'committed' : 'aborted';
    const { attempts } = this.#records;
    const earlier = attempts.length;
    // The write of any client counts, because the new client may wait long behind the others.
    const isServed = () =>
      attempts.slice(earlier).some(({ writes, outcome }) => writes.length > 0 && outcome === expected);
    const workload = this.#workloadOf(await cluster.client(), PATIENT);
    // While a follower is missing, a group can keep its locks, and a write that waits for them gets no outcome.
    const key = expected === 'committed' ? this.#keys.registers[0]! : UNCONTENDED_KEY;
    const write = async () => {
      let ending: Ending | undefined;
      while (ending !== 'ok' && !isServed()) ending = await workload.writeRegister(key);
    };
    this.#work.push(this.violations.watch(write()));
    await until(this.host.clock, () => isFull() || isServed());
  }

  #workloadOf(client: TransactionClient, behavior: Behavior): TransactionWorkload {
    this.#clients.push(client);
    return new TransactionWorkload({
      client,
      name: client.name,
      random: derivedRandom(this.options.seed, 'workload', client.name),
      records: this.#records,
      onFinal: (writes, outcome) => this.world.outcomes.reported(writes, outcome),
      pause: (ms) => pause(this.host.clock, ms),
      keys: this.#keys,
      ...behavior,
    });
  }

  #checkRetained(invariant: string, kinds?: readonly string[]): void {
    const retained = Object.entries(this.#roles.retained()).filter(([label]) => {
      const [node, ...kind] = label.split(' ');
      return this.nodes.includes(node!) && (kinds === undefined || kinds.includes(kind.join(' ')));
    });
    if (retained.length > 0)
      throw new Violation(
        invariant,
        `idle nodes still retain ${JSON.stringify(Object.fromEntries(retained))}`,
      );
  }
}
