import type { InspectedSnapshot } from '../../../../actors/core/inspection/inspection.ts';
import { DataCodec } from '../../data/codec/data-codec.ts';
import { DataCopier } from '../../data/data-copier.ts';
import { fromStored } from '../../data/stored-snapshot.ts';
import {
  type InspectionChannel,
  InspectionSender,
  inspectedActorOf,
} from '../../messages/inspection-channel.ts';
import type { ManagedActor } from '../state/managed-actor.ts';

/** Reports to observers the ends of actors that an executor may not see: stops, and crashes of its thread. */
export class InspectedEnds {
  readonly #sender: InspectionSender | undefined;
  /** This codec omits the user's codecs, which must not run on the node's thread. */
  readonly #codec = new DataCodec(undefined, { isLenient: true });

  constructor(channel: InspectionChannel | undefined) {
    this.#sender = channel && new InspectionSender(channel);
  }

  stopped(actor: ManagedActor): void {
    // As in XState, stopping an actor that is done does not change its status.
    if (actor.summary?.[0] !== 'done') this.#report(actor, 'xstate.stop', { status: 'stopped' });
  }

  failed(actor: ManagedActor, error: Error): void {
    this.#report(actor, 'xstate.error', { status: 'error', error });
  }

  #report(actor: ManagedActor, type: string, end: Partial<InspectedSnapshot>): void {
    const { key, record } = actor;
    if (!this.#sender?.isOn || record === undefined) return;
    this.#sender.send(1, () => {
      const copier = new DataCopier();
      const actorRef = inspectedActorOf(key, record.incarnation);
      const snapshot = copier.snapshot({ ...this.#snapshotOf(actor), ...end });
      const rootId = actorRef.sessionId;
      return {
        events: [{ type: '@xstate.snapshot', rootId, actorRef, event: { type }, snapshot }],
        bytes: copier.bytes,
      };
    });
  }

  #snapshotOf({ record, result }: ManagedActor): Partial<InspectedSnapshot> {
    // An unreadable actor has a result. Decoding its snapshot may have ended a thread before.
    if (record?.snapshot === undefined || result !== undefined) return {};
    try {
      return fromStored(this.#codec.unpack(record.snapshot)).snapshot as InspectedSnapshot;
    } catch {
      return {};
    }
  }
}
