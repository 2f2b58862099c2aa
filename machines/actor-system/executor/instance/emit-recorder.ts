import type { AnyActorRef, EventObject } from 'xstate';
import { observeEmits, parentOf } from '../../../../actors/xstate/actors.ts';
import { Queue } from '../../../shared/queue.ts';
import {
  attemptName,
  type EmitBatch,
  type PackedEmit,
  type Recording,
} from '../../messages/emitted-events.ts';
import { isPromise, runsOnStart } from '../definitions/logic-kinds.ts';
import { hasEnded } from './children.ts';

export interface EmitRecorderOptions {
  /** @throws Error if the event cannot be stored. */
  pack(event: EventObject): Uint8Array;
  /** Called after each event between steps. `isUrgent` means that more events would soon displace the first. */
  emittedBetweenSteps(isUrgent: boolean): void;
}

interface Members {
  readonly isInStep: boolean;
  knownNumberOf(child: AnyActorRef): number | undefined;
}

/** Keeps only the last `eventsMax` events, because code that emits in a loop gives the executor no time to report. */
class EmitBuffer {
  readonly events = new Queue<PackedEmit>();
  #dropped = 0;

  add(event: PackedEmit, eventsMax: number): void {
    this.events.push(event);
    if (this.events.length <= eventsMax) return;
    this.events.shift();
    this.#dropped += 1;
  }

  take(): EmitBatch | undefined {
    if (this.events.length === 0) return undefined;
    const batch = { dropped: this.#dropped, events: this.events.takeAll() };
    this.#dropped = 0;
    return batch;
  }
}

/** Collects the events that the root and the descendants of one instance emit. */
export class EmitRecorder {
  readonly #recording: Recording;
  readonly #options: EmitRecorderOptions;
  readonly #inStep = new EmitBuffer();
  readonly #betweenSteps = new EmitBuffer();
  #attached = 0;
  #isStopped = false;

  constructor(recording: Recording, options: EmitRecorderOptions) {
    this.#recording = recording;
    this.#options = options;
  }

  /** Records the events of an actor that has not started. Its `emit` throws if an event cannot be stored. */
  attach(actor: AnyActorRef, members: Members): void {
    const ordinal = ++this.#attached;
    observeEmits(actor, (event) => {
      // A promise may keep running after it was aborted. Other logic can emit in the step that ends it.
      if (this.#isStopped || (hasEnded(actor) && (!members.isInStep || isPromise(actor)))) return;
      if (typeof event?.type !== 'string')
        throw new TypeError('an emitted event must be an object with a `type`');
      const run = this.#runOf(actor, ordinal, members);
      if (run === undefined) return;
      const { eventsMax } = this.#recording;
      const buffer = members.isInStep ? this.#inStep : this.#betweenSteps;
      buffer.add({ data: this.#options.pack(event), source: sourceOf(actor), run }, eventsMax);
      if (!members.isInStep) this.#options.emittedBetweenSteps(buffer.events.length >= eventsMax / 4);
    });
  }

  /** Call it only if the step is not rolled back. */
  takeOfStep(): EmitBatch | undefined {
    return this.#inStep.take();
  }

  takeBetweenSteps(): EmitBatch | undefined {
    return this.#betweenSteps.take();
  }

  stop(): void {
    this.#isStopped = true;
  }

  /**
   * Returns undefined for a promise that runs again although its result is stored. That result will end it, and a
   * reader would otherwise discard the run that has produced the result.
   */
  #runOf(actor: AnyActorRef, ordinal: number, members: Members): string | undefined {
    // Such an actor continues from its snapshot, and keeps its `sessionId`.
    if (parentOf(actor) === undefined || !runsOnStart(actor)) return actor.sessionId;
    const { run, settled } = this.#recording;
    const attempt: number | undefined = actor.getSnapshot().retry?.attempt;
    if (settled.includes(attemptName(members.knownNumberOf(actor), attempt))) return undefined;
    return `${run}.${attemptName(ordinal, attempt)}`;
  }
}

function sourceOf(actor: AnyActorRef): string | null {
  const parent = parentOf(actor);
  if (parent === undefined) return null;
  return parentOf(parent) === undefined ? actor.id : `${sourceOf(parent)}/${actor.id}`;
}
