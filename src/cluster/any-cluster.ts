import type { Host } from '../../actors/core/host.ts';
import { programNameIn } from '../../actors/core/user-programs.ts';
import { Cluster } from './cluster.ts';
import { EventualCluster } from './eventual/eventual-cluster.ts';
import type { NodeGroupOptions } from './node-group.ts';
import { ProgramCluster } from './programs/program-cluster.ts';
import type { ProtocolName } from './protocols.ts';
import { COORDINATOR_KINDS, TransactionCluster } from './transactions/transaction-cluster.ts';
import { transactionProtocol } from './transactions/transaction-options.ts';

export type AnyCluster = Cluster | TransactionCluster | EventualCluster | ProgramCluster;

/** Creates the cluster object for a protocol, given the name that data folders and handshakes use. */
export function clusterOf(
  protocol: string,
  host: Host,
  options: NodeGroupOptions,
  afterwards?: () => Promise<void>,
): AnyCluster {
  const program = programNameIn(protocol);
  if (program !== undefined) return new ProgramCluster(host, { ...options, protocol: program }, afterwards);
  return builtInClusterOf(protocol, host, options, afterwards);
}

export function builtInClusterOf(
  protocol: string,
  host: Host,
  options: NodeGroupOptions,
  afterwards?: () => Promise<void>,
): Exclude<AnyCluster, ProgramCluster> {
  if (protocol === 'eventual') return new EventualCluster(host, options, afterwards);
  for (const coordinator of COORDINATOR_KINDS)
    if (protocol === transactionProtocol(coordinator))
      return new TransactionCluster(host, options, afterwards, coordinator);
  return new Cluster(protocol as ProtocolName, host, options, afterwards);
}

export function isAnyCluster(value: unknown): value is AnyCluster {
  return [Cluster, TransactionCluster, EventualCluster, ProgramCluster].some((kind) => value instanceof kind);
}
