import type { NodeTally } from '../../../actors/core/inspection/tally.ts';
import type { JournalKind } from '../../../actors/storage/memory.ts';
import type { Application } from '../../../machines/replication/application/application.ts';
import { kv } from '../../applications/key-value-store/application.ts';
import { openKeyValueStore } from '../../applications/key-value-store/client.ts';
import { lockService } from '../../applications/locks/application.ts';
import { openLocks } from '../../applications/locks/client.ts';
import type { Client } from '../../client/client.ts';
import type { TransactionClient } from '../../client/transactions/transaction-client.ts';
import { creatorOn, type Hosting } from '../../cluster/create-on-hosts.ts';
import type { NodeGroup } from '../../cluster/node-group.ts';
import type { ProtocolName } from '../../cluster/protocols.ts';
import type { CoordinatorKind } from '../../cluster/transactions/transaction-cluster.ts';
import { NO_APPLICATIONS, type UserApplications } from '../simulation/user-applications.ts';
import { measureFailover } from './failover.ts';
import { inventory } from './operations/inventory.ts';
import { SampledCalls } from './sampled-calls.ts';
import type { Workload } from './workload.ts';

export interface Store {
  get(key: string): Promise<unknown>;
  /** Resolves when the write is durable, and rejects if it fails. */
  put(key: string, value: string): Promise<unknown>;
}

/** The operations that a replicated log and etcd have beyond those of a {@link Store}. */
export interface Coordination {
  compareAndSet(key: string, expected: string, value: string): Promise<boolean>;
  scan(prefix: string, limit: number): Promise<readonly (readonly [key: string, value: unknown])[]>;
  /** Watches a prefix with another client than the writer's. Resolves once the watch is established. */
  watch(prefix: string, observer: ChangeObserver): Promise<OpenWatch>;
  competitors(count: number): Promise<Competitor[]>;
}

export interface ChangeObserver {
  changed(key: string, value: unknown): void;
  failed(error: unknown): void;
}

export interface OpenWatch {
  close(): Promise<void>;
}

/** A party that competes for locks. */
export interface Competitor {
  acquire(name: string): Promise<{ release(): Promise<unknown> }>;
  close(): Promise<void>;
}

/** The interfaces of a system that the benchmark can call. */
export interface Interfaces {
  readonly store: Store;
  readonly coordination?: Coordination;
  /** The sample application, in which `put` executes an operation with a note, and `get` makes a query. */
  readonly inventory?: Store;
  /** Set if the system runs a user's application. */
  readonly calls?: SampledCalls | undefined;
  readonly transactionClients?: (count: number) => Promise<TransactionClient[]>;
}

/** The interface through which the benchmark drives a cluster and its client. */
export interface MeasuredSystem extends Interfaces, AsyncDisposable {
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
  /** The cluster runs the lock service and the sample application only if these operations need them. */
  readonly operations?: readonly string[];
}

export async function openReplicatedLog({
  protocol,
  nodes,
  inFlightMax,
  ...plan
}: SystemPlan & { readonly protocol: ProtocolName }): Promise<MeasuredSystem> {
  const application = applicationsOf(plan);
  const cluster = await creatorOn(plan)({ protocol, nodes, application, ...storageOptions(plan) });
  const client = await cluster.client({ inFlightMax });
  const store = openKeyValueStore(client);
  return {
    ...ofGroup(cluster, plan),
    store,
    coordination: {
      compareAndSet: store.compareAndSet,
      async scan(prefix, limit) {
        const entries = [];
        for await (const entry of store.scan(prefix, { limit })) entries.push(entry);
        return entries;
      },
      watch: async (prefix, observer) => openWatch(await cluster.client(), prefix, observer),
      competitors: (count) => times(count, async () => competitorOf(await cluster.client())),
    },
    inventory: {
      get: (sku) => client.query(inventory, { type: 'item', sku }),
      put: (sku, note) => client.execute(inventory, { type: 'receive', sku, amount: 1, note }),
    },
    calls: plan.user && new SampledCalls(client, plan.user.workloads),
    settled: () => cluster.settled(),
    measureFailover: (workload) => measureFailover(cluster, store, workload),
  };
}

function applicationsOf({ user, operations = [] }: Pick<SystemPlan, 'user' | 'operations'>): Application[] {
  const { applications } = user ?? NO_APPLICATIONS;
  const needed: Application[] = [kv];
  if (operations.includes('lock')) needed.push(lockService);
  const callsApplication = operations.includes('execute') || operations.includes('query');
  if (callsApplication && user === undefined) needed.push(inventory);
  const missing = needed.filter((own) => !applications.some(({ name }) => name === own.name));
  return [...missing, ...applications];
}

async function openWatch(client: Client, prefix: string, observer: ChangeObserver): Promise<OpenWatch> {
  const watch = openKeyValueStore(client).watch(prefix);
  await watch.next();
  const forward = async (): Promise<void> => {
    for await (const event of watch) {
      if (event.type === 'put') observer.changed(event.key, event.value);
      if (event.type === 'snapshot') for (const [key, value] of event.entries) observer.changed(key, value);
    }
  };
  const forwarded = forward().catch(observer.failed);
  return {
    async close() {
      await watch.return();
      await forwarded;
      await client.close();
    },
  };
}

/** Each competitor has its own client, as it would in its own process. */
function competitorOf(client: Client): Competitor {
  const locks = openLocks(client);
  return { acquire: (name) => locks.acquire(name), close: () => client.close() };
}

function times<Result>(count: number, create: () => Promise<Result>): Promise<Result[]> {
  return Promise.all(Array.from({ length: count }, create));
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
    transactionClients: (count) => times(count, () => cluster.client()),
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
