import type { AnyMachineSnapshot, EventObject } from 'xstate';
import { addressOf } from '../../actors/core/address.ts';
import { ActorReports } from '../../actors/core/inspection/actor-reports.ts';
import { type Chart, chartOf } from '../../actors/core/inspection/chart.ts';
import type { InspectionEvent } from '../../actors/core/inspection/inspection.ts';
import type { StateChange } from '../../actors/core/inspection/trace.ts';
import { type ActorSelection, type ActorView, viewsOf } from '../../actors/core/inspection/views.ts';
import { watchdog } from '../../machines/shared/watchdog.ts';

type Charts = Readonly<Record<string, Chart>>;
type Listener = (event: InspectionEvent) => void;
type Tracer = (node: string, change: StateChange) => void;

/** Shows the watchdogs of a cluster as one more role of their nodes, although they run on the calling thread. */
export class WatchdogReports {
  readonly #snapshots = new Map<string, AnyMachineSnapshot>();
  readonly #tracers = new Set<Tracer>();
  #inspect: Listener | undefined;
  /** Undefined until the other roles are known, and for a system that shows only its user's machines. */
  #role: string | undefined;
  #knowsRoles = false;

  /** Whether reports are waiting for a call to {@link addTo}. */
  get needsCharts(): boolean {
    return !this.#knowsRoles && this.#snapshots.size > 0;
  }

  /** Adds the watchdog's chart to those of the nodes, under a name that they do not use. */
  addTo(charts: Charts): Charts {
    if (this.needsCharts && Object.values(charts).some(({ isHosted }) => !isHosted)) {
      this.#role = 'watchdog' in charts ? 'synod.watchdog' : 'watchdog';
      this.#announce(this.#inspect, this.#tracers);
    }
    this.#knowsRoles ||= this.needsCharts && Object.keys(charts).length > 0;
    return this.#role === undefined ? charts : { ...charts, [this.#role]: chartOf(watchdog) };
  }

  inspect(listener: Listener | undefined): void {
    this.#inspect = listener;
    this.#announce(this.#inspect, []);
  }

  /** Calls the tracer with the current states, and then with each change, until the returned function is called. */
  trace(tracer: Tracer): () => void {
    this.#tracers.add(tracer);
    this.#announce(undefined, [tracer]);
    return () => void this.#tracers.delete(tracer);
  }

  viewsOn(node: string, selection: ActorSelection): ActorView[] {
    return this.#role === undefined ? [] : viewsOf([this.#actorOn(node)], selection);
  }

  noteStep(node: string, event: EventObject, snapshot: AnyMachineSnapshot): void {
    const [before, reports] = [
      this.#snapshots.get(node),
      this.#reportsOn(node, this.#inspect, this.#tracers),
    ];
    if (event.type === 'xstate.stop') {
      reports?.removed(this.#actorOn(node));
      this.#snapshots.delete(node);
      return;
    }
    if (before === undefined) reports?.announce(this.#actorOn(node));
    this.#snapshots.set(node, snapshot);
    reports?.received(this.#actorOn(node), event, undefined);
    reports?.stepped(this.#actorOn(node), event, before?.value);
  }

  #announce(inspect: Listener | undefined, tracers: Iterable<Tracer>): void {
    if (this.#role === undefined) return;
    for (const node of this.#snapshots.keys()) {
      const [actor, reports] = [this.#actorOn(node), this.#reportsOn(node, inspect, tracers)];
      reports?.announce({ ...actor, snapshot: undefined });
      reports?.stepped(actor, { type: 'xstate.init' }, undefined);
    }
  }

  #reportsOn(
    node: string,
    inspect: Listener | undefined,
    tracers: Iterable<Tracer>,
  ): ActorReports | undefined {
    const traceState = (change: StateChange): void => {
      for (const tracer of tracers) tracer(node, change);
    };
    return this.#role === undefined ? undefined : new ActorReports(node, { inspect, traceState });
  }

  #actorOn(node: string): Parameters<ActorReports['announce']>[0] {
    const role = this.#role!;
    return { address: addressOf(node, role), role, parent: undefined, snapshot: this.#snapshots.get(node) };
  }
}
