import { types } from 'node:util';
import { pick, pickWeighted } from '../../simulation/pick.ts';
import { Violation } from '../../simulation/violation.ts';
import { EventSteps } from '../event-steps.ts';
import { Limits } from '../search/bounds.ts';
import type { Finding, Trail } from '../search/search.ts';
import { Variations } from '../search/variations.ts';
import type { WorldEvent } from '../world-events.ts';
import { NO_COUNTS, requestsOf, type WorldState } from '../world-state.ts';
import { hasChanged } from './cells.ts';
import type { Mood } from './temperaments.ts';
import { isAllowed, type Option, type Position, type Sending, type Terrain, Weights } from './weights.ts';

/** The probability that a walk ends at each event after the last response. */
const END_WHEN_ANSWERED = 0.2;

export function startOf({ model: { start } }: Terrain): Position {
  const sendings = start.links.map((frames) => frames.map(() => ({ depth: 0, isRoutine: false })));
  return { state: start, trail: undefined, depth: 0, changedNode: -1, sendings };
}

/**
 * Applies random events until the walk ends or violates an invariant.
 * @param onEvent Receives each position, and the state before it.
 */
export async function walk(
  terrain: Terrain,
  mood: Mood,
  start: Position,
  onEvent: (position: Position, before: WorldState) => void,
): Promise<Finding | undefined> {
  const { model, random } = terrain;
  let weights = new Weights(terrain, mood);
  let position = start;
  for (let count = 0; count < mood.length; count++) {
    const { state } = position;
    if (isAnswered(terrain, state) && random.next() < END_WHEN_ANSWERED) break;
    if (random.next() * mood.phase < 1) weights = new Weights(terrain, mood);
    const option = pickWeighted(random, weights.optionsAt(position), ({ weight }) => weight);
    if (option === undefined) break;
    const usual = eventOf(terrain, mood, option);
    const event = random.next() < mood.variation ? await varied(terrain, state, usual) : usual;
    const after = model.world.after(state, event);
    const next = types.isPromise(after) ? await after : after;
    if (next === undefined) continue;
    const trail = { before: position.trail, event, depth: position.depth + 1 };
    if (next instanceof Violation)
      return { violation: next, trail, allows: isAllowed.bind(undefined, terrain) };
    if (model.checks?.isWithinConstraint(next) === false) break;
    position = positionAfter(position, option, trail, next);
    noteEffect(terrain, option, state, position);
    onEvent(position, state);
  }
  model.protocol.user?.checkRecipients();
  return undefined;
}

function eventOf({ random, bounds, faults }: Terrain, mood: Mood, { event }: Option): WorldEvent {
  const seed = random.integer(1, mood.seeds);
  const mayCopy = event.kind === 'deliver' && bounds.reorders && faults.duplicates;
  return Object.assign(event, mayCopy && random.next() < mood.duplicate ? { seed, isCopy: true } : { seed });
}

function positionAfter(before: Position, { isNews }: Option, trail: Trail, state: WorldState): Position {
  const { depth } = trail;
  const changedNode = state.nodes.findIndex((node, index) => hasChanged(before.state.nodes[index]!, node));
  const sendings = sendingsAfter(before, state, { depth, isRoutine: changedNode === -1 && !isNews });
  return { state, trail, depth, changedNode, sendings };
}

/** A delivery also has an effect if its receiver only responds. */
function noteEffect(
  { effects }: Terrain,
  { event, type }: Option,
  before: WorldState,
  { state, changedNode }: Position,
): void {
  if (type === undefined) return;
  const hasResponded =
    event.kind === 'deliver' &&
    state.links.some((frames, link) => frames.length > before.links[link]!.length);
  effects.note(type, changedNode !== -1 || hasResponded);
}

function isAnswered({ model: { operations, world } }: Terrain, state: WorldState): boolean {
  return (
    operations.length > 0 && world.clients.next(state.clients) === undefined && requestsOf(state).length === 0
  );
}

/** One event either adds frames to a link or removes some. */
function sendingsAfter(
  { state, sendings }: Position,
  next: WorldState,
  sending: Sending,
): Position['sendings'] {
  return next.links.map((frames, link) => {
    const before = state.links[link]!;
    const known = sendings[link]!;
    if (frames === before) return known;
    const isShorter = frames.length < before.length;
    return frames.map((frame, index) => known[isShorter ? before.lastIndexOf(frame) : index] ?? sending);
  });
}

/** Returns an event in which the node crashes partway or a response is lost, if there is one. */
async function varied(
  { model, bounds, faults, random }: Terrain,
  state: WorldState,
  event: WorldEvent,
): Promise<WorldEvent> {
  const steps = new EventSteps(model.nodes, event);
  if ((await model.world.after(state, event, steps)) instanceof Violation) return event;
  const limits = new Limits({
    ...NO_COUNTS,
    crashes: bounds.crashes === 0 ? 0 : Number.POSITIVE_INFINITY,
    retries: bounds.retries === 0 ? 0 : Number.POSITIVE_INFINITY,
    surprises: Number.POSITIVE_INFINITY,
    isBasic: false,
    hasOwnClocks: false,
  });
  const isCrashStop = model.protocol.user?.assumes.crashStop !== undefined;
  const events = new Variations(limits, faults, model.frames)
    .of(state, event, steps, true)
    .filter(({ staysDown = isCrashStop }) => staysDown === isCrashStop);
  return events.length === 0 ? event : pick(random, events);
}
