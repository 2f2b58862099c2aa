import { HISTORY_PROPERTIES } from '../../checks/models.ts';
import type { Violation } from '../../simulation/violation.ts';
import { afterSaved, type ClusterModel, isViolation } from '../cluster-model.ts';
import type { FairEvents } from '../liveness/liveness-check.ts';
import type { NodeState, Step } from '../nodes/node-states.ts';
import type { WorldListener } from '../world.ts';
import type { Link, WorldEvent } from '../world-events.ts';
import { FROM_CLIENT, framesInFlight, heldOf, type WorldState } from '../world-state.ts';
import {
  ADVANCES,
  causeOf,
  consequencesOf,
  formatAction,
  messagesIn,
  type NodeAction,
} from './node-actions.ts';

/** A violation and the actions that led to it. */
export interface Explanation {
  /** The violation, or undefined if no invariant was violated. */
  readonly violation: Violation | undefined;
  /** The most relevant actions, in at most 20 lines, or 40 for a user's protocol and 20 for each part of `fairRun`. */
  readonly lines: readonly string[];
  /** If a user's protocol fails a liveness check, the run for which the last event stands. */
  readonly fairRun?: FairEvents;
  /** Why the violation may not be a bug of the protocol, if there is a reason. */
  readonly notes?: readonly string[];
}

const LINES_MAX = 20;
const OWN_LINES_MAX = 40;
const OVERTAKEN =
  'a timer has overtaken a message. If the protocol relies on its timeouts being long enough, set assumes: { timelyMessages: true }';
const PAUSED =
  'whenever a node advances its clock here, the others are paused and messages wait. If the protocol relies on its timeouts being long ' +
  'enough, set assumes: { timelyMessages: true }';

/**
 * Replays events and explains the resulting violation by its causes. If there is no violation, shows the last
 * actions.
 */
export async function explain(model: ClusterModel, events: readonly WorldEvent[]): Promise<Explanation> {
  const { world } = model;
  const recorder = new ActionRecorder(model);
  let state = model.start;
  world.listener = recorder;
  let violation: Violation | undefined;
  for (const event of events) {
    const next = await afterSaved(world, state, event);
    if (isViolation(next)) {
      violation = next;
      break;
    }
    state = next;
  }
  const { actions } = recorder;
  const ranked = violation === undefined ? actions.toReversed() : causesOf(violation, actions);
  const { user } = model.protocol;
  if (user === undefined) return { violation, lines: linesOf(actions, ranked, LINES_MAX) };
  const { path, loop } = recorder.parts;
  const races = actions.filter(({ overtaken }) => overtaken.length > 0);
  // A user's invariant may read any node, so every action is a possible cause.
  const all = [...new Set([...ranked.slice(0, 1), ...races, ...ranked, ...actions.toReversed()])];
  const notes = [...user.doubts(), ...(races.length > 0 ? [OVERTAKEN] : [])];
  if (events.some(({ kind }) => kind === 'wake')) notes.push(PAUSED);
  return {
    violation,
    lines: [...linesOf(actions.slice(0, path?.first), all, OWN_LINES_MAX), ...fairLinesOf(recorder, all)],
    ...(path && { fairRun: { path: path.events, loop: loop?.events } }),
    ...(violation && notes.length > 0 && { notes }),
  };
}

function fairLinesOf(
  { actions, parts: { path, loop } }: ActionRecorder,
  ranked: readonly NodeAction[],
): string[] {
  const section = (title: string, first: number, end?: number): string[] => {
    const lines = linesOf(actions.slice(first, end), ranked, LINES_MAX);
    return lines.length === 0 ? [] : [title, ...lines.map((line) => `  ${line}`)];
  };
  if (path === undefined) return [];
  const lines = section('without further faults or new requests:', path.first, loop?.first);
  if (loop === undefined) return lines;
  if (loop.events.length === 0) return [...lines, 'then nothing more can happen'];
  return [...lines, ...section('then this loop repeats forever:', loop.first)];
}

/** A part of a fair run, with the index of its first action. */
interface Part {
  readonly events: readonly WorldEvent[];
  readonly first: number;
}

/** Records the actions of nodes, with their causes. */
class ActionRecorder implements WorldListener {
  readonly actions: NodeAction[] = [];
  readonly parts: { path?: Part; loop?: Part } = {};
  /** The messages in flight when the clock last advanced. */
  #delayed: readonly string[] = [];
  /** Those of them that no action has named yet. */
  #overtaken: string[] = [];
  readonly #model: ClusterModel;
  readonly #last = new Map<string, NodeAction>();
  /** For each link, the actions that sent its queued frames. */
  readonly #senders: (NodeAction | undefined)[][];
  #event: WorldEvent = { kind: 'wait' };
  #frames: readonly number[] = [];
  #from: string | undefined;
  #sender: NodeAction | undefined;
  /** The actions that sent the held frames, by frame. */
  readonly #heldSenders = new Map<number, NodeAction | undefined>();

  constructor(model: ClusterModel) {
    this.#model = model;
    this.#senders = model.start.links.map((frames) => frames.map(() => undefined));
  }

  begins(part: 'path' | 'loop', events: readonly WorldEvent[]): void {
    this.parts[part] = { events, first: this.actions.length };
  }

  #noteOvertaken(state: WorldState, { kind }: WorldEvent): void {
    const { names } = this.#model;
    const inFlight = framesInFlight(state).map(
      ({ frame, from, to }) =>
        `${messagesIn(this.#model, [frame])} from ${names[from] ?? 'a client'} to ${names[to]}`,
    );
    const named = this.#delayed.filter((message) => inFlight.includes(message));
    this.#delayed = kind === 'pass' || kind === 'time' ? [...new Set(inFlight)] : named;
    this.#overtaken = this.#delayed.filter((message) => !named.includes(message));
  }

  happens(state: WorldState, event: WorldEvent, index: number): void {
    const { links, held } = state;
    if (this.#model.protocol.user !== undefined && this.parts.path === undefined)
      this.#noteOvertaken(state, event);
    this.#event = event;
    this.#frames = [];
    this.#sender = undefined;
    this.#from = undefined;
    const { names } = this.#model;
    if (event.kind === 'deliver') {
      const link = this.#linkOf(event.from, event.to);
      this.#frames = [links[link]![index]!];
      this.#from = names[event.from];
      this.#sender = this.#senders[link]![index];
      if (!event.isCopy) this.#senders[link]!.splice(index, 1);
    } else if (event.kind === 'hold') {
      const link = this.#linkOf(event.from, event.to);
      this.#heldSenders.set(links[link]![0]!, this.#senders[link]![0]);
      if (!event.isCopy) this.#senders[link]!.shift();
      this.#addWithoutStep(event, links[link]!.slice(0, 1), event, []);
    } else if (event.kind === 'release') {
      const { frame, from } = heldOf(held[event.index]!);
      this.#frames = [frame];
      this.#from = from === FROM_CLIENT ? 'a client' : names[from];
      this.#sender = this.#heldSenders.get(frame);
    } else if (event.kind === 'lose') {
      const link = this.#linkOf(event.from, event.to);
      this.#addWithoutStep(event, links[link]!.slice(0, 1), event, this.#senders[link]!.splice(0, 1));
    } else if ('fate' in event) this.#addWithoutStep(event, [], { from: FROM_CLIENT, to: event.node }, []);
    else if (event.kind === 'start') for (const senders of this.#senders) senders.length = 0;
    else if (event.kind === 'cut') this.#lose(event, links, event.from, event.to);
    else if (event.kind === 'cutOff')
      for (const other of this.#model.names.keys()) {
        this.#lose(event, links, event.node, other);
        this.#lose(event, links, other, event.node);
      }
  }

  #lose(event: WorldEvent, links: WorldState['links'], from: number, to: number): void {
    const link = this.#linkOf(from, to);
    const lost = links[link]!;
    if (lost.length > 0) this.#addWithoutStep(event, lost, { from, to }, this.#senders[link]!);
    this.#senders[link] = [];
  }

  #addWithoutStep(
    event: WorldEvent,
    frames: readonly number[],
    { from, to }: Link,
    senders: readonly (NodeAction | undefined)[],
  ): void {
    const { names } = this.#model;
    this.actions.push({
      event,
      node: names[to]!,
      cause: causeOf(this.#model, event, frames),
      senders: [names[from] ?? 'a client'],
      consequences: [],
      overtaken: [],
      claims: [],
      hasAnswered: false,
      isViolation: false,
      causes: senders.filter((sender) => sender !== undefined),
    });
  }

  steps(before: NodeState, step: Step, isViolation: boolean): void {
    const { index, node } = before;
    const event = this.#event;
    // When time advances at all nodes, only some of them act.
    if (event.kind === 'pass' && !step.isActive && !isViolation) return;
    if (event.kind === 'idle' && index > 0) return;
    const { names } = this.#model;
    const action: NodeAction = {
      event,
      node: event.kind === 'idle' ? 'every node' : node,
      cause: causeOf(this.#model, event, this.#frames, before, step.elapsedMs),
      senders: this.#from === undefined ? [] : [this.#from],
      consequences: consequencesOf(this.#model, event, before, step),
      overtaken: this.#overtaken.splice(0),
      claims: step.claims,
      hasAnswered: step.answers.length > 0,
      isViolation,
      causes: [this.#last.get(node), this.#sender].filter((cause) => cause !== undefined),
    };
    this.actions.push(action);
    this.#last.set(node, action);
    if (action.isViolation) return;
    for (const { to } of step.sent) this.#senders[this.#linkOf(index, names.indexOf(to))]?.push(action);
  }

  #linkOf(from: number, to: number): number {
    return from * this.#model.names.length + to;
  }
}

/**
 * Returns the actions that exhibit a violation, followed by their transitive causes, nearest first. Lost
 * frames are included, because the events have already been minimized to those that the violation needs.
 */
function causesOf({ invariant }: Violation, actions: readonly NodeAction[]): readonly NodeAction[] {
  const end = actions.find(({ isViolation }) => isViolation);
  if (end === undefined) return withoutRepetitions(actions);
  const contradicts = ({ claims }: NodeAction) =>
    claims.some(({ subject, value }) =>
      end.claims.some((claim) => claim.subject === subject && claim.value !== value),
    );
  const isOfHistory = ['linearizable', ...HISTORY_PROPERTIES].includes(invariant);
  const isPart = (action: NodeAction) =>
    action === end ||
    contradicts(action) ||
    ['cut', 'cutOff', 'lose', 'hold'].includes(action.event.kind) ||
    (isOfHistory && action.hasAnswered);
  const shown = new Set(actions.filter(isPart).reverse());
  // The set grows during the iteration.
  for (const { causes } of shown) for (const cause of causes) shown.add(cause);
  return [...shown];
}

/**
 * Keeps only the first occurrence of each action. Used when the final state, rather than a single action,
 * exhibits the violation.
 */
function withoutRepetitions(actions: readonly NodeAction[]): readonly NodeAction[] {
  const firsts = new Map<string, NodeAction>();
  for (const action of actions) {
    const text = formatAction(action);
    if (!firsts.has(text)) firsts.set(text, action);
  }
  return [...firsts.values()];
}

/** An output line that shows one action or several related actions. */
interface Line {
  readonly action: NodeAction;
  /** A lower rank means a more relevant line. */
  readonly rank: number;
}

/** Formats actions in chronological order. If there are too many, keeps those that come first in `ranked`. */
function linesOf(
  actions: readonly NodeAction[],
  ranked: readonly NodeAction[],
  linesMax: number,
): readonly string[] {
  const ranks = new Map(ranked.map((action, rank) => [action, rank]));
  const lines: Line[] = [];
  for (const action of actions) {
    const rank = ranks.get(action);
    if (rank !== undefined) addTo(lines, { action, rank });
  }
  if (lines.length <= linesMax) return lines.map(({ action }) => formatAction(action));
  const shown = new Set(lines.toSorted((a, b) => a.rank - b.rank).slice(0, linesMax - 1));
  const formatted = lines.filter((line) => shown.has(line)).map(({ action }) => formatAction(action));
  return [`(${lines.length - shown.size} less relevant steps omitted)`, ...formatted];
}

function addTo(lines: Line[], { action, rank }: Line): void {
  const index = lines.findLastIndex((line) => line.action.node === action.node);
  const before = lines[index];
  const isIdle = action.consequences.length === 0 && action.cause === ADVANCES;
  if (before !== undefined && before.action.event === action.event) {
    // Merge two steps of one event, in which a client opens a session and then sends its operation.
    const consequences = [...before.action.consequences, ...action.consequences];
    lines.splice(index, 1);
    lines.push({ action: { ...action, consequences }, rank: Math.min(rank, before.rank) });
  } else if (before !== undefined && isCollecting(before.action, action)) {
    // The first action had no visible effect, so show both on one line.
    lines.splice(index, 1);
    const senders = [...before.action.senders, ...action.senders];
    lines.push({ action: { ...action, senders }, rank: Math.min(rank, before.rank) });
  } else if (!isIdle || action.isViolation) lines.push({ action, rank });
}

/** Returns whether a node is receiving the same message from several senders. */
function isCollecting(before: NodeAction, { cause, senders }: NodeAction): boolean {
  return (
    before.consequences.length === 0 &&
    before.cause === cause &&
    senders.length > 0 &&
    !before.senders.includes(senders[0]!)
  );
}
