import { SimulatedHost } from '../../../../actors/hosts/simulated/index.ts';
import type { TwoPhaseCommitSettings } from '../../../../machines/two-phase-commit/settings.ts';
import { startOnThreads } from '../../../cluster/start-on-threads.ts';
import { TransactionCluster } from '../../../cluster/transactions/transaction-cluster.ts';
import type { DoubleDependencies } from './double.ts';
import { doubleProgram } from './program.ts';
import { ScriptedFollower } from './scripted-follower.ts';
import { ScriptedLeader } from './scripted-leader.ts';

/** The virtual time limit for each {@link Stage.run} call. */
const RUN_MS_MAX = 60_000;

/** The options of {@link stageWithLeader} and {@link stageWithFollowers}. */
export interface StageOptions {
  /** The number of followers. Their node ids start at 1. */
  readonly followers: number;
  /**
   * Runs the nodes in a deterministic simulation with this seed. If omitted, the nodes run on threads in real
   * time.
   */
  readonly seed?: number;
  readonly settings?: Partial<TwoPhaseCommitSettings>;
}

class StagedCluster extends TransactionCluster {
  /** Exposes the gateway to the test doubles. */
  get clientGateway() {
    return this.gateway;
  }
}

/** A two-phase commit cluster in which test doubles replace some nodes. */
export class Stage implements AsyncDisposable {
  /** The cluster of all nodes. Its fault injection methods work on test doubles as well as on real nodes. */
  readonly cluster: TransactionCluster;
  /** The simulation, or undefined if the nodes run on threads. */
  readonly world: SimulatedHost | undefined;

  constructor(cluster: TransactionCluster, world: SimulatedHost | undefined) {
    this.cluster = cluster;
    this.world = world;
  }

  /**
   * Awaits an operation of the cluster or a client. In a simulation, virtual time advances only while the
   * test waits through the stage or a test double. On threads, returns `work` unchanged.
   */
  run<Result>(work: Promise<Result>): Promise<Result> {
    return this.world === undefined ? work : this.world.runWhile(work, RUN_MS_MAX);
  }

  /** Waits for `ms` milliseconds, in virtual time if the stage is simulated. */
  async pause(ms: number): Promise<void> {
    if (this.world !== undefined) await this.world.run(this.world.clock.now() + ms);
    else await new Promise((resolve) => setTimeout(resolve, ms));
  }

  /** Closes the cluster. */
  async close(): Promise<void> {
    await this.cluster[Symbol.asyncDispose]();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}

/** A stage with a scripted leader and real followers. */
export class LeaderStage extends Stage {
  readonly leader: ScriptedLeader;

  constructor(cluster: StagedCluster, world: SimulatedHost | undefined) {
    super(cluster, world);
    this.leader = new ScriptedLeader(dependenciesOf(this, cluster));
  }
}

/** A stage with a real leader and scripted followers. Some of the followers may be real. */
export class FollowerStage extends Stage {
  /** The scripted followers, in the order of `played`, which defaults to node order. */
  readonly followers: readonly ScriptedFollower[];

  constructor(cluster: StagedCluster, world: SimulatedHost | undefined, played: readonly number[]) {
    super(cluster, world);
    this.followers = played.map((node) => new ScriptedFollower(node, dependenciesOf(this, cluster)));
  }
}

/**
 * Starts a two-phase commit cluster with real followers and a leader that the test controls.
 * @example
 * ```ts
 * await using stage = await stageWithLeader({ followers: 1, seed: 1 });
 * const { leader } = stage;
 * const group = leader.group([1], { writes: [['a', '1']] });
 * await leader.prepare(group);
 * await leader.hears('VOTE-YES', 1);
 * await leader.commit(group);
 * await leader.hears('ACK', 1);
 * ```
 */
export async function stageWithLeader(options: StageOptions): Promise<LeaderStage> {
  const { cluster, world } = await start(options, [0]);
  return new LeaderStage(cluster, world);
}

/**
 * Starts a two-phase commit cluster with a real leader and followers that the test controls. `played` lists
 * the followers to replace, and defaults to all of them.
 * @example
 * ```ts
 * await using stage = await stageWithFollowers({ followers: 1, seed: 1 });
 * const follower = stage.followers[0]!;
 * const outcome = stage.cluster.client().then((client) => client.put('a', '1')).catch(({ code }) => code);
 * await follower.voteNo(await follower.hears('VOTE-REQ'));
 * expect(await stage.run(outcome)).to.equal('SYNOD_ABORTED');
 * ```
 */
export async function stageWithFollowers(
  options: StageOptions & { readonly played?: readonly number[] },
): Promise<FollowerStage> {
  const { played = Array.from({ length: options.followers }, (_, index) => index + 1) } = options;
  const { cluster, world } = await start(options, played);
  return new FollowerStage(cluster, world, played);
}

async function start(
  { followers, seed, settings }: StageOptions,
  played: readonly number[],
): Promise<{ cluster: StagedCluster; world: SimulatedHost | undefined }> {
  const nodes = Array.from({ length: followers + 1 }, (_, node) => String(node));
  const doubles = played.map(String);
  const program = doubleProgram({ nodes, doubles, ...(settings === undefined ? {} : { settings }) });
  if (seed === undefined) {
    const events = { onNodeEnded: () => {}, onWarning: undefined };
    const cluster = await startOnThreads(
      { protocol: '2pc-staged', nodes, program, damaged: 'refuse', events, threads: {} },
      (host, given, afterwards) => new StagedCluster(host, given, afterwards),
      (staged) => staged.start(),
    );
    return { cluster, world: undefined };
  }
  const world = new SimulatedHost({ nodes, program, damaged: 'refuse', seed });
  const cluster = new StagedCluster(world);
  await world.runWhile(cluster.start(), RUN_MS_MAX);
  return { cluster, world };
}

function dependenciesOf(stage: Stage, { clientGateway }: StagedCluster): DoubleDependencies {
  return { gateway: clientGateway, run: (work) => stage.run(work) };
}
