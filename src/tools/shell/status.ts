import Table from 'cli-table3';
import { roleOf } from '../../../actors/core/address.ts';
import type { MeasuredTimes } from '../../../actors/core/response-times.ts';
import { inert } from '../../../actors/support/inert.ts';
import type { AnyCluster } from '../../cluster/any-cluster.ts';
import { Cluster } from '../../cluster/cluster.ts';
import { EventualCluster } from '../../cluster/eventual/eventual-cluster.ts';
import { NodeGroup } from '../../cluster/node-group.ts';
import { ProgramCluster, QUERY_MS_MAX } from '../../cluster/programs/program-cluster.ts';
import { TransactionCluster } from '../../cluster/transactions/transaction-cluster.ts';
import { withinTime } from '../../support/time-limit.ts';
import { stateText } from '../scenario/programs/program-values.ts';

/** The number of actors of each node that the status of a user's protocol shows. */
const ACTORS_MAX = 5;

type Cell = string | number | undefined;

export interface StatusRow {
  readonly node: number;
  readonly state: 'up' | 'leads' | 'learns' | 'unresponsive' | 'down';
  /** The columns that only a person gets, because programs rely on the others. */
  readonly details: Readonly<Record<string, Cell>>;
  readonly columns: Readonly<Record<string, Cell>>;
  /** The columns after `address`. A new column belongs here, because programs rely on the positions of the others. */
  readonly lastColumns?: Readonly<Record<string, Cell>>;
}

export interface Status {
  readonly noun: 'node' | 'server';
  readonly rows: readonly StatusRow[];
  readonly cut: readonly (readonly [number, number])[];
  /** What a person should know beyond the table. */
  readonly remarks?: readonly string[];
  /** One line for each node and application with deferred operations. A script needs them before a rollback. */
  readonly deferred?: readonly string[];
  /** One line for each node and application with a version. */
  readonly versions?: readonly string[];
  /** One line for each node whose data differs from the leader's. */
  readonly differences?: readonly string[];
  /** The server of the shell's client. */
  readonly own?: number | undefined;
}

export async function statusOf(cluster: AnyCluster): Promise<Status> {
  const status = await protocolStatus(cluster);
  if (!NodeGroup.hasProcesses(cluster)) return status;
  const rows = status.rows.map((row) => ({
    ...row,
    columns: { ...row.columns, address: NodeGroup.addressOf(cluster, row.node) },
  }));
  return { ...status, rows };
}

function protocolStatus(cluster: AnyCluster): Promise<Status> {
  if (cluster instanceof Cluster) return replicationStatus(cluster);
  if (cluster instanceof EventualCluster) return eventualStatus(cluster);
  return cluster instanceof ProgramCluster ? programStatus(cluster) : transactionStatus(cluster);
}

/** Prints a table with one row per node, followed by the links that are cut. */
export function printStatus(
  { noun, rows, cut, remarks = [], deferred = [], versions = [], differences = [], own }: Status,
  print: (line: string) => void,
  isInteractive: boolean,
): void {
  const shown = rows.map(({ node, state, details, columns, lastColumns }) => ({
    [noun]: node,
    state: node === own ? `${state}, you` : state,
    ...(isInteractive && details),
    ...columns,
    ...lastColumns,
  }));
  const table = new Table({ head: Object.keys(shown[0] ?? {}), style: { head: [], border: [] } });
  for (const row of shown) table.push(Object.values(row).map((cell) => cell ?? ''));
  for (const line of table.toString().split('\n')) print(line);
  const links = cut.map(([a, b]) => `${a}-${b}`).join(' ');
  if (cut.length > 0) print(isInteractive ? `cut links: ${links}` : `cut: ${links}`);
  for (const line of [...versions, ...deferred, ...differences]) print(line);
  if (isInteractive) for (const remark of remarks) print(remark);
}

async function replicationStatus(cluster: Cluster): Promise<Status> {
  const isRaft = cluster.protocol === 'raft';
  const reporting = Promise.all(cluster.nodes.map((node) => cluster.report(node)));
  const [{ nodes, cut, leader, differences: pairs }, reports] = await Promise.all([
    cluster.status(),
    reporting,
  ]);
  const remarks: string[] = [];
  const rows = nodes.map(({ node, up, leads, member, applied, durable, times }): StatusRow => {
    const own = reports.find((report) => report?.node === String(node))?.leader;
    if (own?.isRejoining)
      remarks.push(`node ${node} has lost its journal, and has no vote until a majority has repaired it`);
    const state = stateOf(up, leads, member === 'learner');
    const details = isRaft
      ? { roles: own && raftRoleOf(own.leads, own.hasVote), term: own?.term }
      : {
          roles: own && rolesOf({ leader: own.leads, acceptor: own.hasVote, replica: true }),
          ballot: own?.term,
        };
    // An acknowledged write is durable in the journals long before a store has it in a checkpoint.
    return { node, state, details, columns: { applied, checkpoint: durable }, lastColumns: columnsOf(times) };
  });
  if (!cluster.hasQuorum())
    remarks.push('nothing can be committed, because no majority of the voters is up and connected');
  else if (leader === undefined) remarks.push('the nodes are electing a leader');
  const deferred = nodes.flatMap(({ node, deferred: counts = {} }) =>
    Object.entries(counts).map(
      ([name, count]) => `deferred operations of "${name}" on node ${node}: ${count}`,
    ),
  );
  const versions = nodes.flatMap(({ node, versions: statuses = {} }) =>
    Object.entries(statuses).map(([name, { inForce, available }]) => {
      const own = available.map((version) => version ?? 'none').join(', ');
      return `versions of "${name}" on node ${node}: ${own} (in force: ${inForce ?? 'none'})`;
    }),
  );
  const differences = pairs.map(({ application, nodes: [one, other] }) => {
    const outvoted = nodes.find(
      ({ node, differsIn }) => [one, other].includes(node) && differsIn?.includes(application),
    );
    const outcome =
      outvoted === undefined ? 'no majority is known to agree' : `node ${outvoted.node} does not serve`;
    return `data of "${application}" differs on nodes ${one} and ${other}: ${outcome} (SYNOD_REPLICAS_DIFFER)`;
  });
  return { noun: 'node', rows, cut, remarks, deferred, versions, differences };
}

function columnsOf(times: MeasuredTimes | undefined): Record<string, Cell> {
  const roundTrips = Object.values(times?.roundTripMs ?? {});
  return {
    'flush ms': times?.flushMs,
    'round trip ms': roundTrips.length === 0 ? undefined : Math.max(...roundTrips),
  };
}

function raftRoleOf(leads: boolean, hasVote: boolean): string {
  if (leads) return 'leader';
  return hasVote ? 'follower' : 'learner';
}

async function transactionStatus(cluster: TransactionCluster): Promise<Status> {
  const isReplicated = cluster.coordinator === 'replicated';
  const { nodes, cut } = await cluster.status();
  const rounds = isReplicated
    ? await Promise.all(nodes.map(({ node }) => TransactionCluster.roundOf(cluster, node)))
    : [];
  const rows = nodes.map(({ node, up, role, pending, records, times }, index): StatusRow => {
    const roles = up
      ? rolesOf({ leader: role === 'leader', follower: node !== 0, acceptor: isReplicated })
      : undefined;
    const details = { roles, ...(isReplicated && { ballot: rounds[index] }) };
    return {
      node,
      state: stateOf(up, role === 'leader', role === 'learner'),
      details,
      columns: { pending, records },
      lastColumns: columnsOf(times),
    };
  });
  const blocked = cluster.canDecide()
    ? []
    : nodes.filter(({ node, pending = 0 }) => node !== 0 && pending > 0);
  const remarks = blocked.map(
    ({ node }) => `node ${node} is blocked: it has voted yes, and no leader can send it the decision`,
  );
  return { noun: 'node', rows, cut, remarks };
}

async function eventualStatus(cluster: EventualCluster): Promise<Status> {
  const { nodes, cut } = await cluster.status();
  const rows = nodes.map(
    ({ node, up, keys, unacknowledged, neighbours, reachable, tombstones }): StatusRow => ({
      node,
      state: up ? 'up' : 'down',
      details: { roles: up ? 'replica' : undefined },
      columns: { keys, unacknowledged, neighbours: neighbours?.join(' '), reaches: reachable?.join(' ') },
      lastColumns: { tombstones },
    }),
  );
  return { noun: 'server', rows, cut };
}

async function programStatus(cluster: ProgramCluster): Promise<Status> {
  const [{ nodes, cut }, actors] = await Promise.all([
    cluster.status(),
    // A blocked thread never responds. A node in another process is left out before this limit.
    withinTime(QUERY_MS_MAX + 1000, cluster.actors({ depth: 0, actorsMax: ACTORS_MAX + 1 })),
  ]);
  const rows = nodes.map(({ node, up, tally }): StatusRow => {
    const states = (actors?.[node] ?? []).map((actor, index) =>
      index < ACTORS_MAX ? inert(`${roleOf(actor.address)}: ${stateText(actor.value)}`) : '…',
    );
    const absence = up ? 'unresponsive' : 'down';
    const columns = {
      actors: tally && states.join('\n'),
      messages: tally?.messages,
      flushes: tally?.flushes,
    };
    return { node, state: tally === undefined ? absence : 'up', details: {}, columns };
  });
  return { noun: 'node', rows, cut };
}

function stateOf(isUp: boolean, leads: boolean, learns: boolean): StatusRow['state'] {
  if (!isUp) return 'down';
  if (leads) return 'leads';
  return learns ? 'learns' : 'up';
}

function rolesOf(has: Readonly<Record<string, boolean>>): string {
  return Object.keys(has)
    .filter((role) => has[role])
    .join(', ');
}
