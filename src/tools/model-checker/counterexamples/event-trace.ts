import { CLIENTS } from '../../../../actors/core/host.ts';
import type { NodeContents } from '../../../../actors/core/inspection/probe.ts';
import type { FrameEvent, TraceEvent, TraceRecord } from '../../../../actors/core/inspection/trace.ts';
import type { ActorSelection, ActorView } from '../../../../actors/core/inspection/views.ts';
import { messageTypesOf } from '../../../../actors/encoding/codec.ts';
import type { RunOutcome } from '../../../traces/trace.ts';
import { afterSaved, type ClusterModel, isViolation } from '../cluster-model.ts';
import { lostResponseOf } from '../event-steps.ts';
import type { NodeState, Step } from '../nodes/node-states.ts';
import type { WorldListener } from '../world.ts';
import type { WorldEvent } from '../world-events.ts';
import {
  framesInFlight,
  type HeldFrame,
  heldOf,
  queuedIn,
  requestsOf,
  type WorldState,
} from '../world-state.ts';

/** The events of an exploration in the form that the inspector shows. */
export interface EventTrace {
  readonly records: readonly TraceRecord[];
  readonly outcome: RunOutcome;
  /** Returns the actors of each node after the first `count` records. */
  actorsAfter(count: number, selection: ActorSelection): Promise<ReadonlyMap<string, readonly ActorView[]>>;
  /** Passes the contents of each node at that moment to `read`. */
  contentsAfter(count: number, read: (node: string, contents: NodeContents) => void): Promise<void>;
}

/** Replays events, and records them as a trace. */
export async function traceEvents(model: ClusterModel, events: readonly WorldEvent[]): Promise<EventTrace> {
  const tracer = new Tracer(model);
  if (events[0]?.kind !== 'start') await tracer.start();
  model.world.listener = tracer;
  let state = model.start;
  let outcome: RunOutcome = { violated: false };
  for (const event of events) {
    const next = await afterSaved(model.world, state, event);
    if (isViolation(next)) {
      outcome = {
        violated: true,
        invariant: next.invariant,
        message: next.message + tracer.ending,
        ...tracer.culprit,
      };
      break;
    }
    state = next;
  }
  const actorsAfter: EventTrace['actorsAfter'] = async (count, selection) => {
    const actors = new Map<string, readonly ActorView[]>();
    for (const node of tracer.states[count - 1]!)
      actors.set(node.node, await model.nodes.actorsOf(node, selection));
    return actors;
  };
  const contentsAfter: EventTrace['contentsAfter'] = async (count, read) => {
    for (const node of tracer.states[count - 1]!) read(node.node, await model.nodes.contentsOf(node));
  };
  return { records: tracer.records, outcome, actorsAfter, contentsAfter };
}

/** The index of the clients as the end of a link. Any index that is not a node's would do. */
const CLIENT = -1;

/** An exploration has an order of events but no common time. This duration suits the inspector's timeline. */
const STEP_MS = 5;

const LOST: FrameEvent = { event: 'drop', reason: 'lost' };

class Tracer implements WorldListener {
  culprit: { readonly node: string } | undefined;
  /** Says how a run that never finishes continues after the trace. */
  ending = '';
  readonly records: TraceRecord[] = [];
  /** The states of the nodes at each record. */
  readonly states: (readonly NodeState[])[] = [];
  readonly #model: ClusterModel;
  /** The ids of the frames in flight. Equal frames on one link are interchangeable. */
  readonly #inFlight = new Map<string, string[]>();
  #nodes: readonly NodeState[];
  #atMs = 0;
  #event: WorldEvent = { kind: 'start' };

  constructor(model: ClusterModel) {
    this.#model = model;
    this.#nodes = model.start.nodes;
  }

  async start(): Promise<void> {
    const { start, nodes } = this.#model;
    for (const state of start.nodes) {
      const { node } = state;
      this.#add({ event: 'start', node, life: state.image.starts });
      for (const { address: actor, value: after } of await nodes.actorsOf(state, {}))
        this.#add({ event: 'state', node, actor, on: 'xstate.init', before: null, after });
    }
    for (const frame of framesInFlight(start)) this.#frame({ event: 'send' }, frame);
  }

  begins(part: 'path' | 'loop', { length }: readonly WorldEvent[]): void {
    if (part === 'loop')
      this.ending =
        length === 0 ? '. Nothing more can happen' : `. The events after ${this.#atMs} ms repeat forever`;
  }

  happens(state: WorldState, event: WorldEvent, index: number): void {
    this.#event = event;
    const queued = queuedIn(state).filter(({ from, to }) =>
      'from' in event
        ? from === event.from && to === event.to
        : 'node' in event && [from, to].includes(event.node),
    );
    if (event.kind === 'deliver' && event.isCopy) this.#frame({ event: 'send' }, queued[index]!);
    if (event.kind === 'deliver') this.#arrive(queued[index]!);
    else if (event.kind === 'release') this.#arrive(heldOf(state.held[event.index]!));
    else if (event.kind === 'hold' && event.isCopy) this.#frame({ event: 'send' }, queued[0]!);
    else if (event.kind === 'cut' || event.kind === 'cutOff')
      for (const frame of queued) this.#frame(LOST, frame);
    else if (event.kind === 'lose') this.#frame(LOST, queued[0]!);
    else if ('operation' in event) {
      const { operations, frames, names } = this.#model;
      const { role, client, message } = operations[event.operation]!;
      const repeated = requestsOf(state).find(({ operation }) => operation === event.operation);
      const frame =
        repeated?.frame ?? frames.numberOfMessage(`${names[event.node]}/${role}`, client, message);
      const request = { frame, from: CLIENT, to: event.node };
      for (let copies = event.isRepeated ? 2 : 1; copies > 0; copies--)
        this.#frame({ event: 'send' }, request);
      if (event.fate === 'lost') this.#frame(LOST, request);
      else if (event.fate === undefined) this.#arrive(request);
    }
  }

  steps(before: NodeState, step: Step, isViolating = false): void {
    if (isViolating) this.culprit = { node: before.node };
    const { next, changes, sent, answers, isActive, hasCrashed } = step;
    const { node, image, index: from } = next;
    const isDown = next.phase === 'down';
    const isFirstOfEvent = this.records.at(-1)?.event !== 'deliver' || hasCrashed;
    if (isActive && isFirstOfEvent) this.#atMs += STEP_MS;
    if (isActive && before.phase === 'down')
      this.#add({ event: 'start', node, life: before.image.starts + 1 });
    this.#nodes = this.#nodes.with(from, next);
    if (hasCrashed && !isDown) {
      this.#add({ event: 'crash', node, life: image.starts - 1, reason: 'killed' });
      this.#add({ event: 'start', node, life: image.starts });
    }
    // The step may have changed only a context, which the last record must then show.
    this.states[this.states.length - 1] = this.#nodes;
    for (const change of changes) this.#add({ event: 'state', node, ...change });
    for (const { to, frame } of sent)
      this.#frame({ event: 'send' }, { frame, from, to: this.#model.names.indexOf(to) });
    for (const frame of answers) this.#frame({ event: 'send' }, { frame, from, to: CLIENT });
    if (hasCrashed && isDown) this.#add({ event: 'crash', node, life: image.starts, reason: 'killed' });
    for (const [index, frame] of answers.entries())
      if (index !== lostResponseOf(this.#event, step)) this.#arrive({ frame, from, to: CLIENT });
      else if (!this.#event.isSlow) this.#frame(LOST, { frame, from, to: CLIENT });
  }

  #arrive(frame: HeldFrame): void {
    this.#atMs += STEP_MS;
    this.#frame(
      this.#nodes[frame.to]?.phase === 'down' ? { event: 'drop', reason: 'down' } : { event: 'deliver' },
      frame,
    );
  }

  #frame(event: FrameEvent, { frame, ...link }: HeldFrame): void {
    const { names, frames } = this.#model;
    const [from, to] = [names[link.from] ?? CLIENTS, names[link.to] ?? CLIENTS];
    const key = `${from} ${to} ${frame}`;
    const ids = this.#inFlight.get(key) ?? [];
    this.#inFlight.set(key, ids);
    const id = event.event === 'send' ? String(this.records.length) : (ids.shift() ?? '');
    if (event.event === 'send') ids.push(id);
    const bytes = frames.bytesOf(frame);
    this.#add({ ...event, id, from, to, bytes: bytes.byteLength, messages: messageTypesOf(bytes) });
  }

  #add(event: TraceEvent): void {
    this.records.push({ atMs: this.#atMs, ...event });
    this.states.push(this.#nodes);
  }
}
