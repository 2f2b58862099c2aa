import type { AnyActorRef, EventObject } from 'xstate';
import { SynodError } from '../../../../actors/support/errors.ts';
import { observeEmits, parentOf } from '../../../../actors/xstate/actors.ts';
import { Queue } from '../../../../machines/shared/queue.ts';
import {
  bytesOfEmit,
  type EmitBatch,
  type PackedEmit,
  type Recording,
} from '../../messages/emitted-events.ts';
import { isPromise, runsOnStart } from '../definitions/logic-kinds.ts';
import { hasEnded } from './children.ts';

/**
 * After reporting this much between macrosteps, a recorder waits until the shard has stored it. `emit` cannot wait, so
 * faster code displaces its own events in memory, instead of delaying the other actors of its shard.
 */
const UNCONFIRMED_BYTES_MAX = 1024 * 1024;
/** What storing an event costs in addition to its size. */
const EVENT_BYTES = 256;
/** One transaction stores all events of a buffer, so its size is limited too. */
const BUFFER_BYTES_MAX = 32 * 1024 * 1024;

interface EmitRecorderOptions {
  /** @throws Error if the event cannot be stored. */
  pack(event: EventObject): Uint8Array;
  /**
   * Called when there may be events between macrosteps to report. `isUrgent` means that they should not wait
   * for more.
   */
  emittedBetweenMacrosteps(isUrgent: boolean): void;
}

interface Members {
  readonly isInMacrostep: boolean;
}

/** Keeps only the last `eventsMax` events, because code that emits in a loop gives the executor no time to report. */
class EmitBuffer {
  readonly events = new Queue<PackedEmit>();
  #dropped = 0;
  #bytes = 0;

  add(event: PackedEmit, eventsMax: number): void {
    const displaced = this.events.length < eventsMax ? undefined : this.events.at(0);
    const bytes = this.#bytes + event.data.byteLength - (displaced?.data.byteLength ?? 0);
    if (bytes > BUFFER_BYTES_MAX)
      throw new SynodError(
        'SYNOD_OVERLOADED',
        'the event was not emitted: its actor has 32 MiB of emitted events that are not stored yet. Emit less at a time',
      );
    this.#bytes = bytes;
    this.events.push(event);
    if (displaced === undefined) return;
    this.events.shift();
    this.#dropped += 1;
  }

  take(): EmitBatch | undefined {
    if (this.events.length === 0) return undefined;
    const batch = { dropped: this.#dropped, events: this.events.takeAll() };
    this.#dropped = 0;
    this.#bytes = 0;
    return batch;
  }
}

/** Collects the events that the root and the descendants of one instance emit. */
export class EmitRecorder {
  readonly #recording: Recording;
  readonly #options: EmitRecorderOptions;
  readonly #inMacrostep = new EmitBuffer();
  readonly #betweenMacrosteps = new EmitBuffer();
  /** Receives the events of each step whose attempt outlives the instance. */
  #detached: Map<AnyActorRef, (event: PackedEmit) => void> | undefined;
  #attached = 0;
  #unconfirmedBytes = 0;
  #isStopped = false;

  constructor(recording: Recording, options: EmitRecorderOptions) {
    this.#recording = recording;
    this.#options = options;
  }

  get awaitsReceipt(): boolean {
    return this.#unconfirmedBytes >= UNCONFIRMED_BYTES_MAX;
  }

  /** Records the events of an actor that has not started. Its `emit` throws if an event cannot be stored. */
  attach(actor: AnyActorRef, members: Members): void {
    const ordinal = ++this.#attached;
    observeEmits(actor, (event) => {
      const keep = this.#detached?.get(actor);
      if (keep !== undefined) return keep(this.#pack(event, actor, ordinal));
      if (this.#isStopped) return;
      // A promise may keep running after it was aborted. Other logic can emit in the macrostep that ends it.
      const mayBeEnding = members.isInMacrostep && !isPromise(actor);
      if (hasEnded(actor) && !mayBeEnding) return;
      const { eventsMax } = this.#recording;
      const buffer = members.isInMacrostep ? this.#inMacrostep : this.#betweenMacrosteps;
      buffer.add(this.#pack(event, actor, ordinal), eventsMax);
      if (!members.isInMacrostep)
        this.#options.emittedBetweenMacrosteps(buffer.events.length >= eventsMax / 4);
    });
  }

  /** Returns a buffer for the further events of a step, including those after {@link stop}. */
  detach(step: AnyActorRef, emitted: () => void): { take(): EmitBatch | undefined } {
    const buffer = new EmitBuffer();
    this.#detached ??= new Map();
    this.#detached.set(step, (event) => {
      buffer.add(event, this.#recording.eventsMax);
      emitted();
    });
    return buffer;
  }

  /** Call it only if the macrostep is not rolled back. */
  takeOfMacrostep(): EmitBatch | undefined {
    return this.#inMacrostep.take();
  }

  takeBetweenMacrosteps(): EmitBatch | undefined {
    const batch = this.#betweenMacrosteps.take();
    if (batch === undefined) return undefined;
    for (const event of batch.events) this.#unconfirmedBytes += EVENT_BYTES + bytesOfEmit(event);
    return { ...batch, wantsReceipt: this.awaitsReceipt };
  }

  noteReceipt(): void {
    this.#unconfirmedBytes = 0;
    this.#options.emittedBetweenMacrosteps(true);
  }

  stop(): void {
    this.#isStopped = true;
  }

  #pack(event: EventObject, actor: AnyActorRef, ordinal: number): PackedEmit {
    if (typeof event?.type !== 'string')
      throw new TypeError('an emitted event must be an object with a `type`');
    return {
      data: this.#options.pack(event),
      source: sourceOf(actor),
      emitterId: this.#emitterIdOf(actor, ordinal),
    };
  }

  #emitterIdOf(actor: AnyActorRef, ordinal: number): string {
    // Such an actor continues from its snapshot, and keeps its `sessionId`.
    if (parentOf(actor) === undefined || !runsOnStart(actor)) return actor.sessionId;
    const attempt: number | undefined = actor.getSnapshot().retry?.attempt;
    return `${this.#recording.run}.${ordinal}${attempt === undefined ? '' : `.${attempt}`}`;
  }
}

function sourceOf(actor: AnyActorRef): string | null {
  const parent = parentOf(actor);
  if (parent === undefined) return null;
  return parentOf(parent) === undefined ? actor.id : `${sourceOf(parent)}/${actor.id}`;
}
