import { createInspector } from '@statelyai/inspect';
import type { AnyActorRef } from 'xstate';
import type { Chart } from '../../../../../actors/core/inspection/chart.ts';
import { configOf } from '../../../../durable/inspection/machine-config.ts';

/** The library's default of 10 would cut off nested states. */
const DEPTH_MAX = 1000;

/** All that Stately's page learns about an actor. */
export interface SharedActor {
  readonly name: string;
  readonly chart: Chart;
  readonly value: unknown;
  /** The type of the event that has led to this state. */
  readonly on: string;
}

/** The events of a child have its id in their type. That id is data, unless the chart names it too. */
function withoutChildId({ chart, on }: SharedActor): string {
  const isNamed = (state: Chart): boolean =>
    state.transitions.some((transition) => transition.on === on) || state.states.some(isNamed);
  return isNamed(chart) ? on : on.replace(/^(xstate\.(?:done\.actor|error\.actor|snapshot))\..*/s, '$1');
}

/**
 * Sends actors to one connection of Stately's page. The library's own adapter is not used, because it posts to any origin, and
 * replays only its last events.
 */
export class StatelyLink {
  readonly #inspector: ReturnType<typeof createInspector>;
  /** By an id that stays in this page, because the id of a user's actor is data. */
  readonly #actors = new Map<string, SharedActor & { readonly sessionId: string }>();
  static #sessions = 0;
  #announcedName = '';

  constructor(receiver: Window, origin: string) {
    this.#inspector = createInspector(
      { send: (event) => receiver.postMessage(event, origin) },
      {
        serializationDepthLimit: DEPTH_MAX,
        // The library would give the actors of all nodes the name of their chart.
        serialize: (event) =>
          event.type === '@xstate.actor' ? { ...event, name: this.#announcedName } : event,
      },
    );
  }

  get ids(): string[] {
    return [...this.#actors.keys()];
  }

  /** Announces an actor, or reports its new state. */
  show(id: string, actor: SharedActor): void {
    const { name, chart, value } = actor;
    const known = this.#actors.get(id);
    if (known !== undefined && JSON.stringify(known.value) === JSON.stringify(value)) return;
    const on = withoutChildId(actor);
    const sessionId = known?.sessionId ?? `synod:${++StatelyLink.#sessions}`;
    const snapshot = { status: 'active', value } as const;
    this.#actors.set(id, { ...actor, sessionId });
    this.#announcedName = name;
    if (known === undefined)
      this.#inspector.actor(
        { sessionId, logic: { config: configOf(chart) } } as unknown as AnyActorRef,
        snapshot,
      );
    else this.#inspector.event(sessionId, on);
    this.#inspector.snapshot(sessionId, snapshot, { event: { type: on } });
  }

  /** Reports all actors as stopped, so that Stately's page does not show old states as current. */
  stopAll(): void {
    for (const id of this.ids) this.stop(id);
  }

  stop(id: string): void {
    const known = this.#actors.get(id);
    if (known === undefined) return;
    this.#actors.delete(id);
    this.#inspector.snapshot(
      known.sessionId,
      { status: 'stopped', value: known.value },
      { event: { type: 'xstate.stop' } },
    );
  }
}
