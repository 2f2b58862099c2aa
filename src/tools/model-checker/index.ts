/**
 * A bounded model checker that explores every sequence of events for a few nodes and clients.
 *
 * ```
 *  explore ─▶ Passes                   which searches run, and in which order
 *               ├─────▶ Walks          random runs without bounds, in a World of their own
 *               │
 *             Search ─▶ Choices        the events that may come next
 *               ├─────▶ Variations     the other ways in which an event can unfold
 *               │
 *               └─────▶ World          the state after each event, and all invariants: claims, facts, client-histories
 *                         ├─▶ Liveness one fair run from a state, which must reach a goal
 *                         │
 *                      NodeStates      the memoized behavior of individual nodes: identity, frames
 *                         │
 *                      NodeRun         a node from actors/, in a world that advances only on request
 * ```
 */
export type { Claim, MakeClaim } from './claims.ts';
export type { Explanation } from './counterexamples/explanation.ts';
export {
  type Explored,
  type ExploredPass,
  type ExploreOptions,
  type ExploreProgress,
  exploreSmallWorld,
  type ModelSettings,
  replayModel,
  type WorldBounds,
} from './explore.ts';
export type { FairEvents } from './liveness/liveness-check.ts';
export type { NamesByRole } from './nodes/coverage.ts';
export type { Asked, ModelOperation, ProtocolModel } from './protocol-model.ts';
export type { Walked } from './walks/walks.ts';
export type { WorldEvent } from './world-events.ts';
