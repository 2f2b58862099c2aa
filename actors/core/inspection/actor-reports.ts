import type { AnyMachineSnapshot, EventObject } from 'xstate';
import { linkTo, takenTransitions } from '../../xstate/inspection.ts';
import { type Address, roleOf } from '../address.ts';
import type { ActionSink } from '../interpreter.ts';
import type { World } from '../world.ts';
import { type InspectedActor, type InspectionEvent, inspectable } from './inspection.ts';

/** The actor fields that reports need. */
interface ReportedActor {
  readonly address: Address;
  readonly role: string;
  readonly parent: Address | undefined;
  readonly snapshot: AnyMachineSnapshot | undefined;
}

/**
 * Reports actor activity to a node's inspection and trace listeners. Copies nothing while there are no
 * listeners.
 */
export class ActorReports {
  readonly #node: string;
  readonly #world: Pick<World, 'inspect' | 'traceState'>;

  constructor(node: string, world: Pick<World, 'inspect' | 'traceState'>) {
    this.#node = node;
    this.#world = world;
  }

  /** Announces an actor that is about to start, or that was already running when a listener attached. */
  announce(actor: ReportedActor): void {
    if (this.#world.inspect === undefined) return;
    this.#inspect(actor, { type: '@xstate.actor' });
    if (actor.snapshot !== undefined) this.#inspectSnapshot(actor, { type: 'xstate.init' }, 'active');
  }

  received(actor: ReportedActor, event: EventObject, from: Address | undefined): void {
    if (this.#world.inspect === undefined) return;
    const sourceRef = from === undefined ? undefined : { sessionId: from };
    this.#inspect(actor, { type: '@xstate.event', sourceRef, event: plainEvent(event) });
  }

  /** Reports that an actor has processed an event. `before` is its previous state value. */
  stepped(actor: ReportedActor, event: EventObject, before: unknown): void {
    const { inspect, traceState } = this.#world;
    if (inspect !== undefined) this.#inspectSnapshot(actor, event, actor.snapshot?.status ?? 'active');
    if (traceState !== undefined) this.#traceState(actor, event.type, before, actor.snapshot?.value);
  }

  /** Reports that an actor was removed. */
  removed(actor: ReportedActor): void {
    const { snapshot } = actor;
    if (snapshot === undefined) return;
    const event = { type: 'xstate.stop' };
    if (this.#world.inspect !== undefined && snapshot.status === 'active')
      this.#inspectSnapshot(actor, event, 'stopped');
    this.#traceState(actor, event.type, snapshot.value, null);
  }

  /** Returns hooks that report an actor's actions and microsteps, or undefined while inspection is off. */
  stepsOf(actor: ReportedActor): Pick<ActionSink, 'action' | 'microstep'> | undefined {
    if (this.#world.inspect === undefined) return undefined;
    return {
      action: (type, params) =>
        this.#inspect(actor, { type: '@xstate.action', action: { type, params: inspectable(params) } }),
      microstep: (event, snapshot, transitions) =>
        this.#inspect(actor, {
          type: '@xstate.microstep',
          event: plainEvent(event),
          snapshot: {
            status: snapshot.status,
            value: snapshot.value,
            context: inspectable(snapshot.context),
          },
          ...takenTransitions(
            transitions.map(({ eventType, source, target }) => ({
              eventType,
              source: source.id,
              target: target?.map(({ id }) => id) ?? [],
            })),
          ),
        }),
    };
  }

  #traceState({ address }: ReportedActor, on: string, before: unknown, after: unknown): void {
    const { traceState } = this.#world;
    if (traceState === undefined || before === after) return;
    if (JSON.stringify(before) === JSON.stringify(after)) return;
    traceState({ actor: address, on, before: before ?? null, after });
  }

  #inspectSnapshot(actor: ReportedActor, event: EventObject, status: string): void {
    const { value, context } = actor.snapshot!;
    this.#inspect(actor, {
      type: '@xstate.snapshot',
      event: plainEvent(event),
      snapshot: { status, value, context: inspectable(context) },
    });
  }

  #inspect(actor: ReportedActor, event: DistributiveOmit<InspectionEvent, 'rootId' | 'actorRef'>): void {
    const { address, role, parent } = actor;
    const actorRef: InspectedActor = {
      sessionId: address,
      id: address.slice(`${this.#node}/${role}/`.length) || role,
      src: roleOf(address),
      node: this.#node,
      ...(parent !== undefined && linkTo({ sessionId: parent })),
    };
    this.#world.inspect?.({ rootId: this.#node, actorRef, ...event });
  }
}

type DistributiveOmit<T, K extends PropertyKey> = T extends unknown ? Omit<T, K> : never;

function plainEvent(event: EventObject): { readonly type: string } {
  return inspectable(event) as { readonly type: string };
}
