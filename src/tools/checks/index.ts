/**
 * Consistency checkers for recorded histories.
 *
 * ```
 *  formats/ ─▶ History ─▶ linearizability/   single registers and keys (Herlihy and Wing, 1990)
 *                 ├─────▶ serializability/   transactions (Adya, 1999; Kingsbury and Alvaro, 2020)
 *                 └─────▶ sessions/          session guarantees (Terry et al., 1994)
 * ```
 */

export { EdnLiteral, EdnMap, EdnSet, Keyword } from './formats/edn.ts';
export type { ReadOptions } from './formats/event-list.ts';
export {
  readEdnLines,
  readHistory,
  readJsonLines,
  writeEdnLines,
  writeJsonLines,
} from './formats/read-history.ts';
export {
  BadHistoryError,
  type Call,
  type EndCall,
  type Ending,
  History,
  type HistoryEvent,
  HistoryRecorder,
  type HistorySource,
  type Operation,
  type Outcome,
  type Process,
} from './history.ts';
export {
  BadModelError,
  type CustomModel,
  type ModelCall,
  type ModelOutcome,
} from './linearizability/custom-model.ts';
export { checkLinearizability, type LinearizabilityAnomaly } from './linearizability/linearizability.ts';
export type { InitializedModel, SequentialModel } from './linearizability/sequential-models.ts';
export type { ConsistencyModel, SessionsModel, TransactionsModel } from './models.ts';
export type { CycleAnomaly } from './serializability/cycle-anomalies.ts';
export type { DependencyKind } from './serializability/dependency-graph.ts';
export { checkSerializability, type SerializabilityOptions } from './serializability/serializability.ts';
export { checkSessions, type SessionAnomaly, type SessionCheckOptions } from './sessions/sessions.ts';
export { SESSION_GUARANTEES, type SessionGuarantee } from './sessions/visibility.ts';
export type { Value } from './values.ts';
export type { Anomaly, CheckLimits, Findings, HistoryVerdict } from './verdict.ts';
