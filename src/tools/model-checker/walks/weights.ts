import type { Random } from '../../../../actors/core/world.ts';
import { drawMagnitude } from '../../simulation/pick.ts';
import type { ClusterModel } from '../cluster-model.ts';
import type { NodeState } from '../nodes/node-states.ts';
import type { PossibleFaults } from '../protocol-model.ts';
import type { Bounds } from '../search/bounds.ts';
import type { Trail } from '../search/search.ts';
import { advancesTime, type Link, type WorldEvent } from '../world-events.ts';
import { busyLinks, isQuiet, requestsOf, type WorldState } from '../world-state.ts';
import type { Mood } from './temperaments.ts';

/** A state that a walk has reached. */
export interface Position {
  readonly state: WorldState;
  readonly trail: Trail | undefined;
  readonly depth: number;
  /** The node that the last event has changed, or -1. */
  readonly changedNode: number;
  /** For each frame in `state.links`, when and why it was sent. */
  readonly sendings: readonly (readonly Sending[])[];
}

export interface Sending {
  readonly depth: number;
  /** Whether the frame is a heartbeat, a retransmission, or a response to one that has changed nothing. */
  readonly isRoutine: boolean;
}

/** An event that may come next. */
export interface Option {
  readonly event: WorldEvent;
  readonly weight: number;
  /** The kind of the event or the types of its messages, and the state of its node. See {@link Effects}. */
  readonly type?: string;
  /** Whether the event is a first request, or delivers a frame that is not routine. */
  readonly isNews?: boolean;
}

/** Counts how often each type of event has changed its node. A leader's timer seldom does, and a follower's mostly. */
export class Effects {
  readonly #counts = new Map<string, { events: number; changes: number }>();

  note(type: string, hasChanged: boolean): void {
    const counts = this.#counts.getOrInsert(type, { events: 1, changes: 1 });
    counts.events += 1;
    if (hasChanged) counts.changes += 1;
  }

  rateOf(type: string): number {
    const counts = this.#counts.get(type);
    return counts === undefined ? 1 : counts.changes / counts.events;
  }
}

/** What all walks in a model have in common. */
export interface Terrain {
  readonly model: ClusterModel;
  /** A walk uses a kind of fault any number of times, unless its bound is 0. */
  readonly bounds: Pick<Bounds, 'crashes' | 'cuts' | 'reorders' | 'retries'>;
  readonly faults: PossibleFaults;
  readonly effects: Effects;
  readonly random: Random;
}

/** Multiplies the weight of a link or a type of event during a phase in which it is slow. */
const SLOW = 0.005;
/** The other types get a random factor between this number and its inverse. */
const SPREAD = 2;
/** No frame becomes less likely than this through age alone. */
const DECAY_MIN = 0.05;
/** A frame is not considered while more than this many newer ones of its type are on its link. */
const NEWER_MAX = 3;
/** Multiplies the weight of a new request while another is open, and that of a repeated one. */
const CONCURRENT = 0.3;
const REPEATED = 0.1;
/** Multiplies the weight of a crash of the node that has just changed, and may not have saved that change. */
const JUST_CHANGED = 15;
/** The weight of a loss on an ordered link, for each frame that waits there. */
const LOSS = 0.01;

/** Unless messages may be delayed, neither a node's timer nor a client's overtakes them. */
export function isAllowed({ faults }: Terrain, state: WorldState, event: WorldEvent): boolean {
  return faults.delays || !(advancesTime(event) || event.kind === 'retry') || isQuiet(state);
}

/** The weights of events during one phase of a walk. */
export class Weights {
  readonly #terrain: Terrain;
  readonly #mood: Mood;
  readonly #links: readonly number[];
  readonly #types = new Map<string, number>();

  constructor(terrain: Terrain, mood: Mood) {
    const { model, random } = terrain;
    this.#terrain = terrain;
    this.#mood = mood;
    const sides = model.names.map(() => random.next() < mood.slowNode);
    this.#links = sides.flatMap((from) =>
      sides.map((to) => (from !== to || random.next() < mood.slowNode / 2 ? SLOW : 1)),
    );
  }

  optionsAt(position: Position): Option[] {
    const { state } = position;
    const options: Option[] = [];
    for (const link of busyLinks(state)) this.#addFrames(options, position, link);
    this.#addTimers(options, state);
    this.#addRequests(options, state);
    this.#addCrashes(options, position);
    return options.filter(({ event }) => isAllowed(this.#terrain, state, event));
  }

  #addFrames(options: Option[], { state, sendings, depth }: Position, { from, to }: Link): void {
    const { model, bounds, faults } = this.#terrain;
    const { stale, decay, routine } = this.#mood;
    const link = from * state.nodes.length + to;
    const frames = state.links[link]!;
    const weightOf = (index: number, types: string): number => {
      const sending = sendings[link]![index]!;
      const byAge = Math.max(DECAY_MIN, decay ** (depth - sending.depth));
      return this.#links[link]! * this.#factorOf(types) * byAge * (sending.isRoutine ? routine : 1);
    };
    if (!(bounds.reorders && faults.overtakes)) {
      // The oldest frame must arrive before the newer ones can.
      const weight = Math.max(...frames.map((frame, index) => weightOf(index, model.frames.typesOf(frame))));
      options.push({ event: { kind: 'deliver', from, to }, weight, isNews: !sendings[link]![0]!.isRoutine });
      if (bounds.cuts === 0) return;
      for (const kind of ['lose', 'cut'] as const)
        options.push({ event: { kind, from, to }, weight: LOSS * frames.length * this.#mood.slowNode });
      return;
    }
    // Here, a frame that is never chosen is as good as lost.
    const counts = new Map<string, number>();
    for (let index = frames.length - 1; index >= 0; index--) {
      const types = model.frames.typesOf(frames[index]!);
      const newer = counts.get(types) ?? 0;
      counts.set(types, newer + 1);
      if (newer > NEWER_MAX) continue;
      const event: WorldEvent = { kind: 'deliver', from, to, select: { types, newer } };
      const type = `${types} ${state.nodes[to]!.summary.states}`;
      const byEffect = Math.max(routine, this.#terrain.effects.rateOf(type));
      const isNews = !sendings[link]![index]!.isRoutine;
      options.push({ event, type, isNews, weight: weightOf(index, types) * stale ** newer * byEffect });
    }
  }

  #addTimers(options: Option[], state: WorldState): void {
    const { model, faults } = this.#terrain;
    const { timer } = this.#mood;
    const timed = state.nodes.filter(({ nextTimerMs }) => Number.isFinite(nextTimerMs));
    for (const node of timed)
      options.push(
        this.#optionOf(faults.pauses ? { kind: 'wake', node: node.index } : { kind: 'pass' }, node, timer),
      );
    if (model.protocol.user?.readsTime) options.push({ event: { kind: 'idle' }, weight: timer });
  }

  #addRequests(options: Option[], state: WorldState): void {
    const { model, bounds } = this.#terrain;
    const { request } = this.#mood;
    const open = requestsOf(state);
    const operation = model.world.clients.next(state.clients);
    if (operation !== undefined) {
      const { of } = model.operations[operation]!;
      const weight = open.length > 0 ? request * CONCURRENT : request;
      for (const node of state.nodes)
        if (of?.includes(node.node) ?? node.isLeading)
          options.push(this.#optionOf({ kind: 'ask', operation, node: node.index }, node, weight));
    }
    if (bounds.retries === 0) return;
    for (const { operation, to } of open)
      options.push(
        this.#optionOf({ kind: 'retry', operation, node: to }, state.nodes[to]!, request * REPEATED),
      );
  }

  #addCrashes(options: Option[], { state: { nodes, crashes }, changedNode }: Position): void {
    const { model, bounds } = this.#terrain;
    const crash = this.#mood.crash * this.#mood.nextCrash ** crashes;
    if (bounds.crashes === 0 || crash === 0) return;
    const staysDown = model.protocol.user?.assumes.crashStop !== undefined;
    for (const { index: node, summary } of nodes)
      options.push({
        event: { kind: 'crash', node, ...(staysDown && { staysDown }) },
        weight:
          (node === changedNode ? crash * JUST_CHANGED : crash) * this.#factorOf(`crash ${summary.states}`),
      });
  }

  #optionOf(event: WorldEvent, { summary }: NodeState, weight: number): Option {
    const type = `${event.kind} ${summary.states}`;
    const byEffect = Math.max(this.#mood.routine, this.#terrain.effects.rateOf(type));
    return { event, type, isNews: event.kind === 'ask', weight: weight * byEffect * this.#factorOf(type) };
  }

  #factorOf(type: string): number {
    const { random } = this.#terrain;
    return this.#types.getOrInsertComputed(type, () =>
      random.next() < this.#mood.slowType ? SLOW : drawMagnitude(random, 1 / SPREAD, SPREAD),
    );
  }
}
