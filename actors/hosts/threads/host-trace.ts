import type { Address } from '../../core/address.ts';
import { CLIENTS, type LinkDirection } from '../../core/host.ts';
import type { At, NodeEvent } from '../../core/inspection/trace.ts';
import type { ActorView } from '../../core/inspection/views.ts';
import type { Cancel } from '../../core/world.ts';
import { monotonicMs } from '../../platform/real-time.ts';
import { isolatedCallback } from '../../support/isolated-callback.ts';
import type { Tracing } from './nodes/node-messages.ts';
import { ThreadTrace } from './nodes/thread-trace.ts';

type TraceListener = (record: At<NodeEvent>) => void;

/** The state of the host when a listener attaches. */
export interface CurrentState {
  /** The last crash of each node that is down. */
  readonly crashes: readonly NodeEvent[];
  readonly running: readonly { readonly node: string; readonly incarnation: number }[];
  readonly links: readonly {
    readonly from: string;
    readonly to: string;
    readonly direction: LinkDirection;
  }[];
  /**
   * Returns a node's actors, or undefined if it has stopped. The node's earlier trace records are delivered
   * first.
   */
  actors(node: string): Promise<readonly ActorView[] | undefined>;
}

/** Distributes the trace records of a `ThreadHost` to its listeners. */
export class HostTrace {
  /** The monotonic time that trace timestamps are relative to. */
  readonly fromMs = monotonicMs();
  /** Maps each listener to whether it wants the full trace rather than a sample. */
  readonly #listeners = new Map<TraceListener, boolean>();
  readonly #own = new ThreadTrace(CLIENTS, this.fromMs, (record) => this.emit(record));

  get isOn(): boolean {
    return this.#listeners.size > 0;
  }

  /** The highest level of detail that any listener needs. */
  get tracing(): Tracing {
    if (this.#listeners.size === 0) return 'off';
    return [...this.#listeners.values()].includes(true) ? 'whole' : 'sampled';
  }

  /** The trace of the main thread, or undefined while there are no listeners. */
  get own(): ThreadTrace | undefined {
    return this.#listeners.size === 0 ? undefined : this.#own;
  }

  emit(record: At<NodeEvent>): void {
    for (const isolated of this.#listeners.keys()) isolated(record);
  }

  /**
   * Adds a listener, which receives the current state followed by all later records. Returns a function that
   * removes it.
   */
  add(listener: TraceListener, isFull: boolean, current: CurrentState): Cancel {
    const isolated = isolatedCallback('trace', listener);
    /**
     * Nodes whose current actors have not been reported yet. Their earlier records are skipped, because that
     * report includes their effects.
     */
    const waiting = new Set(current.running.map(({ node }) => node));
    const filtered: TraceListener = (record) => {
      if (record.event === 'start' || record.event === 'crash') waiting.delete(record.node);
      if (!('node' in record) || !waiting.has(record.node)) isolated(record);
    };
    this.#listeners.set(filtered, isFull);
    this.#own.isSampled = this.tracing === 'sampled';
    // Stamp the initial records with the current time, so that they precede all later records of a node.
    const atMs = this.#own.now();
    const emit = (event: NodeEvent) => isolated({ atMs, ...event });
    for (const event of [...brokenLinks(current.links), ...current.crashes]) emit(event);
    for (const { node, incarnation } of current.running) {
      void current.actors(node).then((actors) => {
        if (actors === undefined || !waiting.delete(node) || !this.#listeners.has(filtered)) return;
        emit({ event: 'start', node, life: incarnation });
        for (const { address, value } of actors) emit(stateOf(node, address, value));
      });
    }
    return () => {
      this.#listeners.delete(filtered);
      this.#own.isSampled = this.tracing === 'sampled';
    };
  }
}

function stateOf(node: string, actor: Address, after: unknown): NodeEvent {
  return { event: 'state', node, actor, on: 'xstate.init', before: null, after };
}

/** Returns the records of a change, after which the link has this direction. */
export function linkEventsOf(
  from: string,
  to: string,
  { connected, ...quality }: Partial<LinkDirection>,
  { lossProbability, delayMs }: LinkDirection,
): NodeEvent[] {
  const events: NodeEvent[] = connected === undefined ? [] : [{ event: 'link', from, to, connected }];
  if (Object.keys(quality).length > 0) events.push({ event: 'degrade', from, to, lossProbability, delayMs });
  return events;
}

export function brokenLinks(links: CurrentState['links']): NodeEvent[] {
  return links.flatMap(({ from, to, direction: { connected, lossProbability, delayMs } }) => [
    ...(connected ? [] : [{ event: 'link', from, to, connected } as const]),
    ...(lossProbability + delayMs === 0
      ? []
      : [{ event: 'degrade', from, to, lossProbability, delayMs } as const]),
  ]);
}
