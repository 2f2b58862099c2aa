/**
 * Deterministic simulation. Runs whole clusters in one thread and in virtual time, with every random choice
 * derived from a seed. An experiment runs clients against such a cluster, injects faults and checks
 * invariants.
 *
 * @module
 */

//  experiment ── FaultInjector ── faults/   the available faults and their effects
//      │               │
//      └──────────── System                 src/protocols/: nodes, clients and invariants
//                      │
//                 SimulatedHost             actors/hosts/simulated/: virtual time, network, disks

export {
  BadSimulationError,
  type DiskName,
  type DiskSettings,
  type DropReason,
  type EndReason,
  type IncarnationEvent,
  type NetworkSettings,
  type Pace,
  SimulatedHost,
  type SimulatedHostOptions,
  SimulationLimitError,
  SimulationStuckError,
  type TraceEvent,
  type TraceRecord,
} from '../actors/hosts/simulated/index.ts';
export { SIMULATED_PROTOCOLS } from './protocols/index.ts';
export type { Quorums } from './protocols/paxos/quorums.ts';
export {
  defineVariant,
  type Replacement,
  type RoleReplacements,
  type RuleArguments,
  type VariantDefinition,
} from './protocols/variants/define-variant.ts';
export type { ProtocolModelName, SimulatedProtocolName } from './tools/built-in-protocols.ts';
export {
  type Anomaly,
  BadHistoryError,
  BadModelError,
  type Call,
  type CheckLimits,
  type ConsistencyModel,
  type CustomModel,
  type CycleAnomaly,
  checkLinearizability,
  checkSerializability,
  checkSessions,
  type DependencyKind,
  type EndCall,
  type Ending,
  type Findings,
  History,
  type HistoryEvent,
  HistoryRecorder,
  type HistorySource,
  type HistoryVerdict,
  type InitializedModel,
  type LinearizabilityAnomaly,
  type ModelCall,
  type ModelOutcome,
  type Operation,
  type Outcome,
  type Process,
  type ReadOptions,
  readHistory,
  type SequentialModel,
  type SerializabilityOptions,
  type SessionAnomaly,
  type SessionCheckOptions,
  type SessionGuarantee,
  type SessionsModel,
  type TransactionsModel,
  type Value,
  writeEdnLines,
} from './tools/checks/index.ts';
export { type ExploreProtocolOptions, exploreProtocol } from './tools/model-checker/explore-protocol.ts';
export {
  type Asked,
  type Claim,
  type Explanation,
  type Explored,
  type ExploredPass,
  type ExploreOptions,
  type ExploreProgress,
  exploreSmallWorld,
  type FairEvents,
  type MakeClaim,
  type ModelOperation,
  type ModelSettings,
  type NamesByRole,
  type ProtocolModel,
  replayModel,
  type Walked,
  type WorldBounds,
  type WorldEvent,
} from './tools/model-checker/index.ts';
export {
  type CheckApplicationOptions,
  type CheckProtocolOptions,
  checkApplication,
  checkProtocol,
} from './tools/simulation/check-protocol.ts';
export { type ExperimentOptions, type ExperimentResult, experiment } from './tools/simulation/experiment.ts';
export type { Fault } from './tools/simulation/faults/fault.ts';
export type { FaultName, Strengths } from './tools/simulation/faults/index.ts';
export { type RecordOptions, recordExperiment } from './tools/simulation/record.ts';
export { type Divergence, type Replayed, type ReplayOptions, replay } from './tools/simulation/replay.ts';
export {
  createSimulatedCluster,
  type SimulatedCluster,
  type SimulatedClusterOptions,
  type SimulatedEventualClusterOptions,
  type SimulatedTransactionClusterOptions,
  type SimulatedWorldOptions,
} from './tools/simulation/simulated-cluster.ts';
export type { Failure, Verdict } from './tools/simulation/swarm/examine.ts';
export type { SimulatedProtocol, System, SystemOptions } from './tools/simulation/system.ts';
export { type DefinedProtocol, defineProtocol } from './tools/simulation/user-protocol/define-protocol.ts';
export type {
  AnyMessage,
  Assumptions,
  ClientCall,
  ClientExchange,
  ClientOperation,
  ClusterState,
  Invariants,
  NodeTable,
  PendingMessage,
  Predicates,
  ProtocolDefinition,
  RoleActor,
  SlowWorldLimits,
  WorkloadClient,
} from './tools/simulation/user-protocol/definition.ts';
export { BadProtocolError } from './tools/simulation/user-protocol/mistakes.ts';
export type { Variant } from './tools/simulation/variant.ts';
export { Violation } from './tools/simulation/violation.ts';
export type { ExperimentRecord } from './traces/experiment-record.ts';
export {
  BadTraceError,
  type MermaidDrawing,
  NotReplayableError,
  type RunOutcome,
  readTrace,
  type Selection,
  type SimulatedRun,
  type ThreadRun,
  type Trace,
  TraceFailedError,
  type TraceFileRecord,
  type TraceHeader,
  toChrome,
  toMermaid,
  toShiviz,
} from './traces/index.ts';
