import { types } from 'node:util';
import type { Draw } from './nodes/draws.ts';
import type { NodeEvent, NodeInput } from './nodes/node-events.ts';
import type { NodeState, NodeStates, Step } from './nodes/node-states.ts';
import { isVaried, type Variation } from './world-events.ts';

/** A step is a promise until it is memoized, and undefined if it is impossible. */
type Stepped = Step | undefined | Promise<Step | undefined>;

/** Computes the steps of nodes that one event consists of, and records them so that the search can vary them. */
export class EventSteps {
  /** For each node, the last step in which it was active. */
  readonly active: (Step | undefined)[] = [];
  readonly draws: Draw[] = [];
  /** For how long the receiver of the event's frame has been paused. */
  pausedMs = 0;
  readonly #nodes: NodeStates;
  readonly #variation: Variation;

  constructor(nodes: NodeStates, variation: Variation) {
    this.#nodes = nodes;
    this.#variation = variation;
  }

  /** Takes a step with the variation of the event, if that applies to this node. */
  varied(state: NodeState, input: NodeInput): Stepped {
    const { at = state.index } = this.#variation;
    return at === state.index && isVaried(this.#variation)
      ? this.#varied(state, input)
      : this.plain(state, input);
  }

  /** Takes a step in which only the draws vary. */
  plain(state: NodeState, event: NodeEvent): Stepped {
    const step = this.#variation.draws === undefined ? this.#step(state, event) : this.#drawn(state, event);
    return types.isPromise(step) ? step.then((found) => this.#record(found)) : this.#record(step);
  }

  async #varied(state: NodeState, input: NodeInput): Promise<Step | undefined> {
    const { lateMs, pausesAt, losesFlush } = this.#variation;
    const usual = await this.#drawn(state, lateMs === undefined ? input : Object.assign({ lateMs }, input));
    if (!usual?.isActive) return this.#record(usual);
    const task = usual.tasks.indexOf('flush');
    // Without a flush, this is equivalent to a crash after the turn.
    if (losesFlush && task === -1) return undefined;
    const crashesAt = losesFlush ? { task } : this.#variation.crashesAt;
    const step = await this.plain(state, Object.assign({ lateMs, pausesAt, crashesAt }, input));
    return step?.hasCrashed ? this.afterCrash(step) : step;
  }

  /** Extends a step that has ended in a crash by the restart, unless the node stays down. */
  async afterCrash(crash: Step): Promise<Step> {
    if (this.#variation.staysDown) return crash;
    const restart = (await this.plain(crash.next, { kind: 'resume' }))!;
    return Object.assign({}, restart, {
      hasCrashed: true,
      elapsedMs: crash.elapsedMs,
      failure: crash.failure ?? restart.failure,
      draws: [...crash.draws, ...restart.draws],
      reached: [...crash.reached, ...restart.reached],
      sent: [...crash.sent, ...restart.sent],
      answers: [...crash.answers, ...restart.answers],
      facts: [...crash.facts, ...restart.facts],
    });
  }

  /** Passes only the offsets that the step uses, because the others belong to later steps and would defeat the memo. */
  async #drawn(state: NodeState, event: NodeEvent): Promise<Step | undefined> {
    const offsets = this.#variation.draws?.slice(this.draws.length) ?? [];
    let step = await this.#step(state, event);
    for (const [index, offset] of offsets.entries()) {
      if (step !== undefined && index >= step.draws.length) break;
      if (offset !== 0)
        step = await this.#nodes.step(state, { ...event, draws: offsets.slice(0, index + 1) });
    }
    return step;
  }

  /** A pause affects a step only if the step starts a timer beside older ones. Any other step is memoized for all pauses. */
  #step(state: NodeState, event: NodeEvent): Stepped {
    const { seed } = this.#variation;
    const step = this.#nodes.step(state, event, seed);
    if (this.pausedMs === 0 || event.kind !== 'frame') return step;
    const paused = (usual: Step | undefined): Stepped =>
      usual && usual.slackMs > 0 ? this.#nodes.step(state, { ...event, lateMs: this.pausedMs }, seed) : usual;
    return types.isPromise(step) ? step.then(paused) : paused(step);
  }

  #record(step: Step | undefined): Step | undefined {
    if (step === undefined) return undefined;
    if (step.isActive) this.active[step.next.index] = step;
    for (const draw of step.draws) this.draws.push(draw);
    return step;
  }
}

/** Returns the index of the frame for clients that this step of an event loses, if any. */
export function lostResponseOf(
  { losesResponse, at }: Variation,
  { next, isActive }: Step,
): number | undefined {
  return isActive && (at ?? next.index) === next.index ? losesResponse : undefined;
}
