/**
 * Deterministic simulation. Runs whole clusters in one thread and in virtual time, with every random choice
 * derived from a seed. An experiment runs clients against such a cluster, injects faults and checks
 * invariants.
 *
 * @module
 */

//  experiment ── FaultInjector ── faults/   the available faults and their effects
//      │               │
//      └──────────── System                 protocols/: nodes, clients, and checks (invariants/, watch/)
//                      │
//                 SimulatedHost             actors/hosts/simulated/: virtual time, network, disks

export * from '../../../actors/hosts/simulated/index.ts';
export type { ExperimentRecord } from '../../traces/experiment-record.ts';
export * from '../../traces/index.ts';
export * from '../checks/index.ts';
export { type ExploreProtocolOptions, exploreProtocol } from '../model-checker/explore-protocol.ts';
export * from '../model-checker/index.ts';
export { type CheckProtocolOptions, checkProtocol } from './check-protocol.ts';
export { type ExperimentOptions, type ExperimentResult, experiment } from './experiment.ts';
export type { Fault } from './faults/fault.ts';
export { FAULT_NAMES, FAULTS, type FaultName, type Strengths } from './faults/index.ts';
export { type DefinedProtocol, defineProtocol } from './own-protocol/define-protocol.ts';
export type * from './own-protocol/definition.ts';
export { BadProtocolError } from './own-protocol/mistakes.ts';
export {
  SIMULATED_PROTOCOL_NAMES,
  SIMULATED_PROTOCOLS,
  type SimulatedProtocolName,
} from './protocols/index.ts';
export { type RecordOptions, recordExperiment } from './record.ts';
export { type Divergence, type Replayed, type ReplayOptions, replay } from './replay.ts';
export {
  createSimulatedCluster,
  type SimulatedCluster,
  type SimulatedClusterOptions,
  type SimulatedEventualClusterOptions,
  type SimulatedTransactionClusterOptions,
  type SimulatedWorldOptions,
} from './simulated-cluster.ts';
export type { Failure, Verdict } from './swarm/examine.ts';
export type { SwarmSettings } from './swarm/swarm.ts';
export { type SwarmOptions, swarm } from './swarm/swarm.ts';
export type { SimulatedProtocol, System, SystemOptions } from './system.ts';
export { Violation } from './violation.ts';
