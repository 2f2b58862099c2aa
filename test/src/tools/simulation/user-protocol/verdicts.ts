import { expect } from 'chai';
import { send } from 'synod/runtime';
import {
  type ClusterState,
  type DefinedProtocol,
  defineProtocol,
  type Explored,
  type ExploreOptions,
  experiment,
  exploreSmallWorld,
  type ProtocolDefinition,
  replayModel,
  Violation,
} from 'synod/simulation';
import type { Any } from '../../../durable/functions/harness.ts';
import { peers } from './classics.ts';

export const go = (node = 0) => ({ to: `${node}/peer`, message: { type: 'go' } });
export const ok = ({ from }: Any) => send(from, { type: 'ok' });
export const counts = ({ actors }: ClusterState): number[] =>
  actors<Any>('peer', { nodes: 'up' }).map(({ context }) => context.n);

/** Two peers with a counter `n`, and no faults. */
export const define = (config: object, changes: Partial<ProtocolDefinition> = {}) =>
  peers(config, { n: 0 }, { sizes: [2], faults: [], clients: 1, recoveryMsMax: 1000, ...changes });

export const changed = ({ definition }: DefinedProtocol, changes: Partial<ProtocolDefinition>) =>
  defineProtocol({ ...definition, ...changes });

/** The parts of a machine that repeats an action. */
export const every = (ms: number, actions?: object) => ({
  initial: 'beating',
  states: { beating: { after: { [ms]: { target: 'beating', reenter: true, ...actions } } } },
});

export const explore = (protocol: DefinedProtocol, options: Partial<ExploreOptions> = {}) =>
  exploreSmallWorld({ protocol, surprises: 2, ...options });

/** Returns the name of the property that the model checker finds violated, or `passed`. */
export async function explored(
  protocol: DefinedProtocol,
  options?: Partial<ExploreOptions>,
): Promise<string> {
  return (await explore(protocol, options)).found?.story.violation?.invariant ?? 'passed';
}

/** The same for the simulator. */
export async function simulated(protocol: DefinedProtocol, seeds = 3): Promise<string> {
  try {
    for (let seed = 1; seed <= seeds; seed++) await experiment({ protocol, seed });
    return 'passed';
  } catch (error) {
    if (error instanceof Violation) return error.invariant;
    throw error;
  }
}

export async function expectBoth(protocol: DefinedProtocol, verdict: string, seeds?: number): Promise<void> {
  expect([await explored(protocol), await simulated(protocol, seeds)]).to.deep.equal([verdict, verdict]);
}

/** Replays a reported loop as ordinary events. Each lap must lead back to its start, and a dead end must admit no timer. */
export async function expectLoop(
  original: DefinedProtocol,
  { found }: Explored,
  roles: readonly string[],
): Promise<void> {
  const { path, loop } = found!.story.fairRun!;
  const before = [...found!.events.slice(0, -1), ...path];
  let seen: Any;
  const look = ({ actors, messages, responses }: ClusterState): void => {
    seen = {
      actors: roles.map((role) => actors(role, { nodes: 'up' })),
      messages: messages(),
      responses: responses(),
    };
  };
  // Invariants that remember see a state again when it recurs.
  const protocol = changed(original, { invariants: () => ({ look }) });
  const afterLaps = async (laps: number) => {
    await replayModel({ protocol }, [...before, ...Array(laps).fill(loop).flat()]);
    return seen;
  };
  const start = await afterLaps(0);
  for (const laps of [1, 3]) expect(await afterLaps(laps)).to.deep.equal(start);
  if (loop!.length > 0) return;
  expect(start.messages).to.deep.equal([]);
  expect(await replayModel({ protocol }, [...before, { kind: 'pass' }]).catch(String)).to.include(
    'is not possible',
  );
}
