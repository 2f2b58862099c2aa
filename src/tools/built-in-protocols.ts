/*
 * The names of the built-in protocols. The tools know nothing else about them: each name stands for a module in
 * src/protocols, which the tools load as they load the module of a user's protocol.
 */
import { extname } from 'node:path';
import type { ProtocolName } from '../cluster/protocols.ts';
import type { CoordinatorKind } from '../cluster/transactions/transaction-cluster.ts';

/** The protocols that every tool accepts. */
export const CLUSTER_PROTOCOL_NAMES = ['paxos', 'raft', '2pc', 'paxos-commit', 'eventual'] as const;
export type ClusterProtocolName = (typeof CLUSTER_PROTOCOL_NAMES)[number];

/** The simulator and the benchmark also run the durable actor system. */
export const SIMULATED_PROTOCOL_NAMES = [...CLUSTER_PROTOCOL_NAMES, 'actors'] as const;
/** The name of a built-in protocol that experiments can run. */
export type SimulatedProtocolName = (typeof SIMULATED_PROTOCOL_NAMES)[number];

/** The model checker also has a model of Raft with a change of its members. */
export const PROTOCOL_MODEL_NAMES = [...CLUSTER_PROTOCOL_NAMES, 'raft-members'] as const;
/** The name of a built-in protocol that the model checker can explore. */
export type ProtocolModelName = (typeof PROTOCOL_MODEL_NAMES)[number];

const FOLDERS: Readonly<Record<SimulatedProtocolName | ProtocolModelName, string>> = {
  paxos: 'paxos',
  raft: 'raft',
  'raft-members': 'raft-members',
  '2pc': 'two-phase-commit',
  'paxos-commit': 'paxos-commit',
  eventual: 'eventual',
  actors: 'durable',
};

/** Returns the URL of the module that exports a protocol. A reference that is no built-in name is such a URL. */
export function moduleOfProtocol(reference: string): string {
  if (!Object.hasOwn(FOLDERS, reference)) return reference;
  const folder = FOLDERS[reference as keyof typeof FOLDERS];
  return new URL(`../protocols/${folder}/definition${extname(import.meta.url)}`, import.meta.url).href;
}

/** The options of `createCluster` that select a protocol. */
export type ProtocolChoice =
  | { readonly protocol: ProtocolName }
  | { readonly protocol: '2pc'; readonly coordinator: CoordinatorKind }
  | { readonly protocol: 'eventual' };

/** @param coordinator Applies to `2pc`, which is another name for Paxos Commit if its coordinator is replicated. */
export function choiceOf(name: ClusterProtocolName, coordinator: CoordinatorKind = 'single'): ProtocolChoice {
  if (name === 'paxos-commit') return { protocol: '2pc', coordinator: 'replicated' };
  return name === '2pc' ? { protocol: name, coordinator } : ({ protocol: name } as ProtocolChoice);
}

/** Returns the name that `--protocol` accepts for a cluster, its options or a measurement of it. */
export function nameOfChoice<Name extends string>(choice: {
  readonly protocol: Name;
  readonly coordinator?: string | undefined;
}): Name | 'paxos-commit' {
  return choice.protocol === '2pc' && choice.coordinator === 'replicated' ? 'paxos-commit' : choice.protocol;
}
