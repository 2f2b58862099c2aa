import type { AnyStateMachine } from 'xstate';
import type { ProcessLimits } from '../../../../src/durable/settings.ts';
import type { Rollout } from '../../../../src/protocols/durable/deploys/rollout.ts';
import { type ActorExperimentSettings, settingsOf } from '../../../../src/protocols/durable/settings.ts';
import { type ActorWorld, CLIENT_CODE } from '../../../../src/protocols/durable/worlds/actor-world.ts';
import { DurableWorld } from '../../../../src/protocols/durable/worlds/durable-world.ts';
import { PostgresWorld } from '../../../../src/protocols/durable/worlds/postgres-world.ts';
import { ReplicatedWorld } from '../../../../src/protocols/durable/worlds/replicated-world.ts';
import { raftLog } from '../../../../src/protocols/raft/simulation.ts';

export type Mode = 'durable' | 'postgres' | 'raft';

export interface WorldOptions extends Partial<ActorExperimentSettings> {
  readonly mode: Mode;
  readonly seed: number;
  readonly nodes: readonly string[];
  /** The URL of the machines module. A node imports it with its release and its name in the query. */
  readonly machines: string;
  readonly release: () => number;
  /** Returns further parameters for that query. */
  readonly query?: () => string;
  readonly limitsOf?: (node: string) => ProcessLimits | undefined;
}

/** Creates a world of the simulator that runs a test's own machines, and whose client has a process of its own. */
export function worldOf({
  mode,
  seed,
  nodes,
  machines,
  release,
  query,
  limitsOf,
  ...given
}: WorldOptions): ActorWorld {
  const settings = {
    ...settingsOf(seed, { mode, partitioned: false }),
    ...{ mailboxMax: 1000, deploys: true, operator: false, liveRestores: false, actorTable: false },
    ...given,
  };
  const options = {
    seed,
    nodes,
    faults: {},
    world: { seed },
    markedForCrash: new Set<string>(),
    settings,
    instruments: [],
  };
  const rollout = {
    codeOf: (node: string) => ({
      machines: `${machines}${machines.includes('?') ? '&' : '?'}release=${release()}&node=${node}&${query?.() ?? ''}`,
      perProcess: limitsOf?.(node),
    }),
    releaseOf: release,
    upgrade() {},
  } as unknown as Rollout;
  if (mode === 'durable') return new DurableWorld(options, settings, rollout);
  if (mode === 'raft') return new ReplicatedWorld(options, settings, raftLog, rollout);
  return new PostgresWorld(options, settings, [], rollout);
}

/** Gives the clients of these worlds some machines, for the enclosing suite. */
export function useMachines(machines: Record<string, unknown>): void {
  before(() => Object.assign(CLIENT_CODE.machines, machines as Record<string, AnyStateMachine>));
  after(() => {
    for (const name of Object.keys(machines)) delete CLIENT_CODE.machines[name];
  });
}
