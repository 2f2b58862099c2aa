import { addressOf } from '../../../../actors/core/address.ts';
import type { InspectedSnapshot } from '../../../../actors/core/inspection/inspection.ts';
import type { ActorState } from '../../../../actors/core/inspection/views.ts';
import type { ProgramContext } from '../../../../actors/core/program.ts';
import { DataCodec } from '../../data/codec/data-codec.ts';
import { DataCopier } from '../../data/data-copier.ts';
import type { SavedMachine } from '../../data/saved-machine.ts';
import type { SnapshotLog } from '../../data/snapshot-log.ts';
import { fromStored } from '../../data/stored-snapshot.ts';
import {
  type InspectionChannel,
  InspectionSender,
  inspectedActorOf,
} from '../../messages/inspection-channel.ts';
import { Totals } from '../../messages/measurements.ts';
import type { ManagedActor } from '../state/managed-actor.ts';

interface MonitorOptions {
  readonly node: string;
  readonly tracer: ProgramContext['tracer'];
  readonly inspection: InspectionChannel | undefined;
}

/** Shows a shard's actors to metrics, traces, inspectors and observers. Snapshots are unpacked only on demand. */
export class Monitor {
  /** What the actors have done since the shard started. */
  readonly totals: Totals = new Totals();
  readonly #node: string;
  readonly #tracer: MonitorOptions['tracer'];
  readonly #sender: InspectionSender | undefined;
  /** This codec omits the user's codecs, which must not run on the node's thread. */
  readonly #codec = new DataCodec(undefined, { isLenient: true });

  constructor({ node, tracer, inspection }: MonitorOptions) {
    this.#node = node;
    this.#tracer = tracer;
    this.#sender = inspection && new InspectionSender(inspection);
  }

  noteEvent(machine: string): void {
    this.totals.increment('events', machine);
  }

  noteFailure(machine: string, willRestart: boolean): void {
    this.totals.increment('failures', machine);
    if (willRestart) this.totals.increment('restart', machine);
  }

  /** Returns the argument for {@link noteState}, or undefined if nothing is traced. */
  tracedState({ record }: ManagedActor): unknown {
    return this.#tracer?.() && (this.#unpack(record?.snapshot)?.value ?? null);
  }

  /** Traces the change from an earlier state of an actor to its current one. */
  noteState(actor: ManagedActor, on: string, before: unknown = null): void {
    const after = this.tracedState(actor);
    if (after !== undefined && JSON.stringify(before) !== JSON.stringify(after))
      this.#tracer!()!({ actor: addressOf(this.#node, ...actor.key), on, before, after });
  }

  noteStopped(actor: ManagedActor): void {
    // As in XState, stopping an actor that is done does not change its status.
    if (actor.summary?.status !== 'done') this.#reportEnd(actor, 'xstate.stop', { status: 'stopped' });
  }

  noteCrashed(actor: ManagedActor, error: Error): void {
    this.#reportEnd(actor, 'xstate.error', { status: 'error', error });
  }

  *statesOf(actors: Iterable<ManagedActor>): IterableIterator<ActorState> {
    for (const { key, state, record } of actors) {
      const snapshot = record?.snapshot;
      if (snapshot === undefined || (state !== 'running' && state !== 'done')) continue;
      const view = () => {
        const saved = this.#unpack(snapshot);
        return saved && { value: saved.value, context: saved.context };
      };
      yield {
        address: addressOf(this.#node, ...key),
        get snapshot() {
          return view();
        },
      };
    }
  }

  /** Reports to observers an end that an executor may not see: a stop, or a crash of its thread. */
  #reportEnd(actor: ManagedActor, type: string, end: Partial<InspectedSnapshot>): void {
    const { key, record, wasUnreadable } = actor;
    if (!this.#sender?.isOn || record === undefined) return;
    this.#sender.send(1, () => {
      const copier = new DataCopier();
      const actorRef = inspectedActorOf(key, record.incarnation);
      // Decoding the snapshot of an unreadable actor may have ended a thread before.
      const saved = wasUnreadable ? undefined : this.#unpack(record.snapshot);
      const snapshot = copier.snapshot({ ...(saved as InspectedSnapshot | undefined), ...end });
      const rootId = actorRef.sessionId;
      return {
        events: [{ type: '@xstate.snapshot', rootId, actorRef, event: { type }, snapshot }],
        bytes: copier.bytes,
      };
    });
  }

  #unpack(snapshot: SnapshotLog | undefined): SavedMachine | undefined {
    if (snapshot === undefined) return undefined;
    try {
      return fromStored(this.#codec.unpack(snapshot.bytes)).snapshot as SavedMachine;
    } catch {
      // Inspecting an actor must never crash the node.
      return undefined;
    }
  }
}
