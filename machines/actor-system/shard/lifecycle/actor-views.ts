import { addressOf } from '../../../../actors/core/address.ts';
import type { StateChange } from '../../../../actors/core/inspection/trace.ts';
import type { ActorState } from '../../../../actors/core/inspection/views.ts';
import { DataCodec } from '../../data/codec/data-codec.ts';
import type { SavedMachine } from '../../data/saved-machine.ts';
import { fromStored } from '../../data/stored-snapshot.ts';
import type { ManagedActor } from '../state/managed-actor.ts';

/** Exposes a shard's actors to inspectors and traces. Snapshots are unpacked only on demand. */
export class ActorViews {
  readonly #node: string;
  readonly #tracer: () => ((change: StateChange) => void) | undefined;
  /** This codec omits the user's codecs, which must not run on the node's thread. */
  readonly #codec = new DataCodec(undefined, { isLenient: true });

  constructor(node: string, tracer: () => ((change: StateChange) => void) | undefined) {
    this.#node = node;
    this.#tracer = tracer;
  }

  /** Traces the state change from the snapshot `before` to the actor's current snapshot. */
  noteState({ key, record }: ManagedActor, on: string, before: Uint8Array | undefined): void {
    const trace = this.#tracer();
    if (trace === undefined) return;
    const [from = null, to = null] = [before, record?.snapshot].map((bytes) => this.#unpack(bytes)?.value);
    if (JSON.stringify(from) !== JSON.stringify(to))
      trace({ actor: addressOf(this.#node, ...key), on, before: from, after: to });
  }

  *of(actors: Iterable<ManagedActor>): IterableIterator<ActorState> {
    for (const { key, state, record } of actors) {
      const bytes = record?.snapshot;
      if (bytes === undefined || (state !== 'running' && state !== 'done')) continue;
      const unpack = () => this.#unpack(bytes);
      yield {
        address: addressOf(this.#node, ...key),
        get snapshot() {
          return unpack();
        },
      };
    }
  }

  #unpack(bytes: Uint8Array | undefined): Required<Pick<SavedMachine, 'value' | 'context'>> | undefined {
    if (bytes === undefined) return undefined;
    try {
      const { value, context } = fromStored(this.#codec.unpack(bytes)).snapshot as SavedMachine;
      return { value, context };
    } catch {
      // Inspecting an actor must never crash the node.
      return undefined;
    }
  }
}
