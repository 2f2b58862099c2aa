import type { AnyActorRef, AnyStateMachine, EventObject, InspectionEvent as XStateEvent } from 'xstate';
import { chartOf } from '../../../../actors/core/inspection/chart.ts';
import type {
  InspectedActor,
  InspectedSnapshot,
  InspectionEvent,
} from '../../../../actors/core/inspection/inspection.ts';
import { logicOf, parentOf, rootOf } from '../../../../actors/xstate/actors.ts';
import { isChildReference } from '../../../../actors/xstate/child-reference.ts';
import { inspectAsHost } from '../../../../actors/xstate/host.ts';
import { linkTo } from '../../../../actors/xstate/inspection.ts';
import { isMachine } from '../../../../actors/xstate/machines.ts';
import { DataCopier } from '../../data/data-copier.ts';
import { INIT } from '../../messages/child-events.ts';
import type { InspectionBatch, InspectionSender } from '../../messages/inspection-channel.ts';
import { isTask } from '../definitions/logic-kinds.ts';
import { descendantsOf, isStopped } from '../instance/children.ts';
import type { Instance } from '../instance/instance.ts';

/** An inspection event that still refers to live actors and data. */
type Noted = { readonly actor: AnyActorRef } & (
  | { readonly type: '@xstate.actor' }
  | { readonly type: '@xstate.event'; readonly event: EventObject; readonly source: AnyActorRef | undefined }
  | {
      readonly type: '@xstate.snapshot';
      readonly event: EventObject;
      readonly snapshot: Partial<InspectedSnapshot>;
    }
);

const charts = new WeakMap<AnyStateMachine, string>();

/**
 * Reports the XState inspection events of one activation to the system's observers. Events wait for the end of
 * their macrostep, when the children have the numbers that identify them across restarts.
 */
export class ActivationInspector {
  /** The sender of the event that is being delivered. XState does not know it, because the event was queued. */
  source: AnyActorRef | undefined;
  /** Whether the actors are being restored, so that XState's `xstate.init` events are not real. */
  isResuming = false;
  readonly #sender: InspectionSender;
  readonly #identity: InspectedActor;
  readonly #instance: () => Instance | undefined;
  #root: AnyActorRef | undefined;
  #noted: Noted[] = [];
  /** The last event of each actor that has not published a snapshot since. */
  readonly #unanswered = new Map<AnyActorRef, EventObject>();
  #isClosed = false;

  constructor(sender: InspectionSender, identity: InspectedActor, instance: () => Instance | undefined) {
    this.#sender = sender;
    this.#identity = identity;
    this.#instance = instance;
    this.#root = instance()?.root;
    if (this.#root !== undefined) inspectAsHost(this.#root, this.note);
  }

  readonly note = (inspected: XStateEvent): void => {
    const actor = inspected.actorRef as AnyActorRef;
    this.#root ??= actor;
    if (this.#isClosed || !this.#sender.isOn || !this.#isLocal(actor)) return;
    const isInMacrostep = this.#instance()?.isInMacrostep ?? true;
    // Between macrosteps, the event is only queued. A later macrostep delivers it again.
    if (!isInMacrostep && inspected.type === '@xstate.event' && !isTask(actor)) return;
    if (inspected.type === '@xstate.actor') this.#noted.push({ type: inspected.type, actor });
    else if (inspected.type === '@xstate.event') {
      const { type, event } = inspected;
      const source = (inspected.sourceRef as AnyActorRef | undefined) ?? this.source;
      this.source = undefined;
      if (event.type !== INIT && actor.getSnapshot()?.status !== 'active') return;
      this.#unanswered.set(actor, event);
      if (!this.isResuming || event.type !== INIT) this.#noted.push({ type, actor, event, source });
    } else if (inspected.type === '@xstate.snapshot') {
      const { type, event, snapshot } = inspected;
      this.#unanswered.delete(actor);
      // `end` reports the failure of the root.
      if (actor === this.#root && snapshot.status === 'error') this.#unanswered.set(actor, event);
      else this.#noted.push({ type, actor, event, snapshot });
    }
    if (!isInMacrostep) this.flush();
  };

  /** Reports the current state to an observer that has just attached. */
  announce(): void {
    if (this.#root === undefined || this.#isClosed) return;
    for (const actor of [this.#root, ...descendantsOf(this.#root)]) {
      if (isStopped(actor) || isChildReference(actor)) continue;
      const snapshot = actor.getSnapshot();
      this.#noted.push({ type: '@xstate.actor', actor });
      this.#noted.push({ type: '@xstate.snapshot', actor, event: { type: INIT }, snapshot });
    }
    this.flush();
  }

  flush(): void {
    this.#noteFailedChildren();
    const noted = this.#noted;
    this.#noted = [];
    this.#unanswered.clear();
    this.source = undefined;
    this.isResuming = false;
    if (noted.length > 0) this.#sender.send(noted.length, () => this.#batchOf(noted));
  }

  /** Reports that the actor has failed or stopped. */
  end(outcome: Pick<InspectedSnapshot, 'status' | 'error'>): void {
    if (this.#isClosed || !this.#sender.isOn) return;
    const type = outcome.status === 'error' ? 'xstate.error' : 'xstate.stop';
    const event = (this.#root && this.#unanswered.get(this.#root)) ?? { type };
    this.flush();
    this.#sender.send(1, () => {
      const copier = new DataCopier();
      const snapshot = copier.snapshot({ ...this.#root?.getSnapshot(), ...outcome });
      const actorRef = this.#identity;
      const ended = { rootId: actorRef.sessionId, actorRef, event: copier.copy(event), snapshot };
      return { events: [{ type: '@xstate.snapshot', ...ended }], bytes: copier.bytes };
    });
  }

  /** Ignores later events. XState stops the actors of an activation even if they resume later. */
  close(): void {
    this.#isClosed = true;
  }

  /** XState publishes no snapshot for an actor that throws. */
  #noteFailedChildren(): void {
    for (const [actor, event] of this.#unanswered) {
      const snapshot = actor.getSnapshot();
      if (actor !== this.#root && snapshot?.status === 'error')
        this.#noted.push({ type: '@xstate.snapshot', actor, event, snapshot });
    }
  }

  #batchOf(noted: readonly Noted[]): InspectionBatch {
    const copier = new DataCopier();
    const childCharts = new Map<string, string>();
    const events = noted.map((item): InspectionEvent => {
      const common = { rootId: this.#identity.sessionId, actorRef: this.#identityOf(item.actor) };
      const logic = item.actor === this.#root ? undefined : logicOf(item.actor);
      if (isMachine(logic)) childCharts.set(common.actorRef.sessionId, chartTextOf(logic));
      if (item.type === '@xstate.actor') return { type: item.type, ...common };
      const event = copier.copy(item.event);
      if (item.type === '@xstate.snapshot')
        return { type: item.type, ...common, event, snapshot: copier.snapshot(item.snapshot) };
      const { source } = item;
      const sourceRef = source && this.#isLocal(source) ? this.#identityOf(source) : undefined;
      return { type: item.type, ...common, event, sourceRef };
    });
    let { bytes } = copier;
    for (const chart of childCharts.values()) bytes += chart.length;
    return { events, bytes, charts: childCharts };
  }

  #identityOf(actor: AnyActorRef): InspectedActor {
    const parent = parentOf(actor);
    if (parent === undefined) return this.#identity;
    // A child without a number has not outlived the macrostep that created it.
    const number = this.#instance()?.knownNumberOf(actor) ?? actor.sessionId;
    return {
      ...this.#identity,
      sessionId: `${this.#identity.sessionId}/${number}`,
      id: actor.id,
      src: typeof actor.src === 'string' ? actor.src : actor.id,
      ...linkTo({ sessionId: this.#identityOf(parent).sessionId }),
    };
  }

  /** Returns false for a step, and for a reference to another actor of the system, which reports its own events. */
  #isLocal(actor: AnyActorRef): boolean {
    return rootOf(actor) === this.#root && !isChildReference(actor);
  }
}

function chartTextOf(machine: AnyStateMachine): string {
  const text = charts.get(machine) ?? JSON.stringify(chartOf(machine));
  charts.set(machine, text);
  return text;
}
