import type { NodeTally } from '../../../actors/core/inspection/tally.ts';
import type { JournalKind } from '../../../actors/storage/memory.ts';
import { kv } from '../../applications/key-value-store/application.ts';
import { openKeyValueStore } from '../../applications/key-value-store/client.ts';
import { creatorOn, type Hosting } from '../../cluster/create-on-hosts.ts';
import type { NodeGroup } from '../../cluster/node-group.ts';
import type { ProtocolName } from '../../cluster/protocols.ts';
import type { CoordinatorKind } from '../../cluster/transactions/transaction-cluster.ts';
import { NO_APPLICATIONS, type UserApplications } from '../simulation/user-applications.ts';
import { measureFailover } from './failover.ts';
import { SampledCalls } from './sampled-calls.ts';
import type { Workload } from './workload.ts';

/** The interface through which the benchmark drives a cluster and its client. */
export interface MeasuredSystem extends AsyncDisposable {
  readonly store: {
    get(key: string): Promise<unknown>;
    /** Resolves when the write is durable, and rejects if it fails. */
    put(key: string, value: string): Promise<unknown>;
  };
  /** Set if the system runs a user's application. */
  readonly calls?: SampledCalls | undefined;
  /** Resolves when no work is in flight. */
  settled(): Promise<void>;
  tally(): Promise<NodeTally>;
  /** Returns the memory of the process. Undefined unless all nodes and the client share one process. */
  readonly memoryBytes: (() => number) | undefined;
  /**
   * Kills the leader under load and returns the milliseconds until the next write commits. Undefined if
   * failover is not measured for this system.
   */
  readonly measureFailover: ((workload: Workload) => Promise<number>) | undefined;
}

/** The configuration of a system to measure. */
export interface SystemPlan extends Hosting {
  readonly nodes: number;
  readonly journal: JournalKind;
  /** The folder for the nodes' data. */
  readonly dataDir: string;
  readonly inFlightMax: number;
  readonly user?: UserApplications | undefined;
}

export async function openReplicatedLog({
  protocol,
  nodes,
  inFlightMax,
  ...plan
}: SystemPlan & { readonly protocol: ProtocolName }): Promise<MeasuredSystem> {
  const { applications, workloads } = plan.user ?? NO_APPLICATIONS;
  const application = applications.some(({ name }) => name === kv.name)
    ? applications
    : [kv, ...applications];
  const cluster = await creatorOn(plan)({ protocol, nodes, application, ...storageOptions(plan) });
  const client = await cluster.client({ inFlightMax });
  const store = openKeyValueStore(client);
  return {
    ...ofGroup(cluster, plan),
    store,
    calls: plan.user && new SampledCalls(client, workloads),
    settled: () => cluster.settled(),
    measureFailover: (workload) => measureFailover(cluster, store, workload),
  };
}

/** Opens a two-phase commit cluster. Each write is a single-key transaction, and reads go to a follower. */
export async function openTransactions({
  nodes,
  coordinator = 'single',
  inFlightMax,
  ...plan
}: SystemPlan & { readonly coordinator?: CoordinatorKind }): Promise<MeasuredSystem> {
  const cluster = await creatorOn(plan)({ protocol: '2pc', nodes, coordinator, ...storageOptions(plan) });
  const client = await cluster.client({ inFlightMax });
  return {
    ...ofGroup(cluster, plan),
    store: {
      get: (key) => client.get(key),
      async put(key, value) {
        await client.put(key, value);
      },
    },
    settled: () => cluster.settled(),
    measureFailover: undefined,
  };
}

function storageOptions({ journal, dataDir }: Pick<SystemPlan, 'journal' | 'dataDir'>) {
  return journal === 'memory' ? { journal } : { dataDir };
}

function ofGroup(
  group: NodeGroup,
  { hosts }: Hosting,
): Pick<MeasuredSystem, 'tally' | 'memoryBytes' | typeof Symbol.asyncDispose> {
  return {
    tally: () => group.tally(),
    memoryBytes: hosts ? undefined : () => process.memoryUsage.rss(),
    [Symbol.asyncDispose]: () => group[Symbol.asyncDispose](),
  };
}
