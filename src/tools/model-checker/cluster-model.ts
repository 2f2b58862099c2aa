import { CLIENTS } from '../../../actors/core/host.ts';
import { loadProgram, type Program, type ProgramReference } from '../../../actors/core/program.ts';
import { BadOptionError } from '../../../actors/support/errors.ts';
import { isError } from '../../../actors/support/realms.ts';
import type { Violation } from '../simulation/violation.ts';
import {
  applyInstruments,
  changedRoles,
  changedStart,
  type Instrument,
} from '../simulation/watch/instrumented-program.ts';
import { ClaimCollector, ClaimSets } from './claims.ts';
import { ClientHistories } from './client-histories.ts';
import { FactSets } from './facts.ts';
import { Frames } from './frames.ts';
import { Liveness } from './liveness/liveness.ts';
import { Coverage } from './nodes/coverage.ts';
import { NodeStates } from './nodes/node-states.ts';
import type { LoadNode, ModelOperation, ProtocolModel } from './protocol-model.ts';
import { StateChecks } from './state-checks.ts';
import type { Tracked } from './user-protocol/tracked.ts';
import { type Next, World } from './world.ts';
import type { WorldEvent } from './world-events.ts';
import type { WorldState } from './world-state.ts';
import { hasFaults, NO_COUNTS } from './world-state.ts';

export interface ClusterModelOptions {
  readonly protocol: ProtocolModel;
  readonly nodes: number;
  readonly operations: number;
  readonly instruments: readonly Instrument[];
  /** Events to apply before the exploration starts. */
  readonly after: readonly WorldEvent[];
  /** Whether steps record the changes of state values. */
  readonly isTraced: boolean;
  readonly tracked: Tracked;
}

/** The maximum number of frames to deliver in one step of the setup. */
const FIRST_FRAMES_MAX = 10_000;

/** A small cluster with its clients, and the initial state of the exploration. */
export interface ClusterModel {
  readonly protocol: ProtocolModel;
  readonly names: readonly string[];
  readonly operations: readonly ModelOperation[];
  readonly frames: Frames;
  readonly nodes: NodeStates;
  readonly world: World;
  readonly liveness: Liveness;
  /** Undefined for a built-in protocol. */
  readonly checks: StateChecks | undefined;
  readonly coverage: Coverage;
  readonly start: WorldState;
  /** Whether nothing has happened since the nodes have started, so that the search can vary their start too. */
  readonly isFresh: boolean;
}

/**
 * Starts the nodes and prepares them for the exploration.
 * @throws Violation if an invariant is violated during the setup.
 */
export async function createClusterModel(options: ClusterModelOptions): Promise<ClusterModel> {
  const { protocol, instruments, isTraced, tracked } = options;
  const { user } = protocol;
  const names = Array.from({ length: options.nodes }, (_, node) => String(node));
  const operations = protocol.operations(options.operations, names);
  const claims = new ClaimCollector();
  const frames = new Frames();
  const coverage = new Coverage();
  const loadNode =
    user?.load ?? nodeLoader(protocol.program(names), [...instruments, ...protocol.claims(claims.claim)]);
  const load: LoadNode = async (context) => {
    const program = await loadNode(context);
    coverage.declare(program?.roles);
    return program;
  };
  const facts = new FactSets(() => protocol.judging?.judge(names));
  const nodes = new NodeStates({
    nodes: names,
    load,
    frames,
    claims,
    facts,
    protocol,
    coverage,
    tracksMessages: tracked.messages,
    isTraced,
  });
  const clients = new ClientHistories(operations, frames, tracked);
  const shared = { names, operations, frames, nodes, facts, clients, claims: new ClaimSets(), user };
  const checks = user && new StateChecks(user, frames, tracked);
  const liveness = new Liveness({ world: new World(shared), nodes, frames, checks }, protocol);
  const world = new World({ ...shared, checks, liveness, coverage, assumes: user?.assumes });
  let start = stateOrThrow((await world.start())!);
  if (user === undefined) start = await settled(world, start);
  for (const { role, client, message } of protocol.prepare(options.operations)) {
    const frame = frames.numberOfMessage(`${names[0]!}/${role}`, client, message);
    const step = await nodes.step(start.nodes[0]!, { kind: 'frame', frame, from: CLIENTS });
    start = await settled(world, stateOrThrow(world.take(start, step)!));
  }
  for (const event of options.after) start = stateOrThrow(await afterSaved(world, start, event));
  // Searches do not store pauses, so every paused node catches up first.
  for (const [index, ms] of start.pausedMs.entries())
    start = stateOrThrow(world.take(start, await nodes.step(start.nodes[index]!, { kind: 'pass', ms }))!);
  // Setup events do not count toward the bounds.
  start = { ...start, ...NO_COUNTS, pausedMs: [], hasOtherFaults: hasFaults(start) };
  const isFresh = user !== undefined && options.after.length === 0;
  return { protocol, names, operations, frames, nodes, world, liveness, checks, coverage, start, isFresh };
}

/**
 * Applies an event of an earlier exploration.
 * @throws BadOptionError if the event is impossible.
 */
export async function afterSaved(world: World, state: WorldState, event: WorldEvent): Promise<Next> {
  const next = await world.after(state, event);
  if (next !== undefined) return next;
  const problem = `the event ${JSON.stringify(event)} is not possible in the current state`;
  throw new BadOptionError('events', event, '', `${problem}. If the protocol has changed, explore it again`);
}

/** Delivers frames until all links are empty. */
async function settled(world: World, before: WorldState): Promise<WorldState> {
  const { length } = before.nodes;
  let state = before;
  for (let frames = 0; frames < FIRST_FRAMES_MAX; frames++) {
    const busy = state.links.findIndex((link) => link.length > 0);
    if (busy === -1) return state;
    const link = { from: Math.floor(busy / length), to: busy % length };
    state = stateOrThrow((await world.after(state, { kind: 'deliver', ...link }))!);
  }
  throw new Error(
    'the nodes never stop sending frames, although there are no requests and time does not advance',
  );
}

function stateOrThrow(next: Next): WorldState {
  if (isViolation(next)) throw next;
  return next;
}

export function isViolation(next: Next): next is Violation {
  return isError(next);
}

/** Timers expire at multiples of this interval, so that fewer states differ only in their timing. */
const BEAT_MS = 30;

/**
 * Returns a loader that applies instruments to a program, like `instrumentedProgram`. Nodes start about a
 * thousand times per second here, so each node's machines are built only once. An instrument must therefore
 * make the same changes at every start.
 */
function nodeLoader(reference: ProgramReference, instruments: readonly Instrument[]): LoadNode {
  const built = new Map<string, Program['roles']>();
  return async (context) => {
    const open = applyInstruments(await loadProgram(reference, context), instruments, context);
    const roles = built.get(context.node) ?? changedRoles(open);
    built.set(context.node, roles);
    return { beatMs: BEAT_MS, roles, start: changedStart(open) };
  };
}
