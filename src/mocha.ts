/**
 * Runs scenario scripts as Mocha tests, and provides test doubles for two-phase commit leaders and followers.
 *
 * @module
 */

export type { TestbedOptions } from './cluster/testbed/testbed.ts';
export type { HeardMessage } from './protocols/two-phase-commit/doubles/double.ts';
export type { ScriptedFollower } from './protocols/two-phase-commit/doubles/scripted-follower.ts';
export type { ScriptedGroup, ScriptedLeader } from './protocols/two-phase-commit/doubles/scripted-leader.ts';
export {
  type FollowerStage,
  type LeaderStage,
  type StageOptions,
  stageWithFollowers,
  stageWithLeader,
} from './protocols/two-phase-commit/doubles/stage.ts';
export { type ScenarioTestOptions, scenarios } from './tools/mocha/scenarios.ts';
