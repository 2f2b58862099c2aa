import type { Chart } from '../../../actors/core/inspection/chart.ts';
import type { InspectionEvent } from '../../../actors/core/inspection/inspection.ts';
import { checkOption, object, required } from '../../../actors/support/options.ts';
import { INSPECT_RULE, type Inspect, ObserverAdapter } from '../../durable/inspection/observer.ts';

export type { InspectionObserver } from '../../durable/inspection/observer.ts';

/** A page that connects late gets only the last 200 events from `@statelyai/inspect`, and those must include the charts. */
const REPETITION_EVENTS = 120;

const CHARTS = required({ ...object, expected: 'the result of `cluster.charts()`,' });

/**
 * Adapts the inspection events of a cluster or an actor system for an XState inspector, such as Stately's.
 * It announces the actors again from time to time, for a page that connects late.
 *
 * To detach the observer, call `cluster.inspect(undefined)`.
 *
 * @param observer The `inspect` property of the inspector, or a function.
 * @param charts The result of `cluster.charts()`.
 * @returns A listener to pass to `cluster.inspect()`.
 * @throws BadOptionError if an argument is invalid.
 * @example
 * ```ts
 * import { createWebSocketInspector } from '@statelyai/inspect';
 *
 * const { inspect } = createWebSocketInspector();
 * cluster.inspect(toStately(inspect, await cluster.charts()));
 * ```
 */
export function toStately(
  observer: Inspect,
  charts: Readonly<Record<string, Chart>>,
): (event: InspectionEvent) => void {
  checkOption(required(INSPECT_RULE), observer, 'observer');
  checkOption(CHARTS, charts, 'charts');
  const adapter = new ObserverAdapter(observer, (src) =>
    Object.hasOwn(charts, src) ? charts[src] : undefined,
  );
  let left = REPETITION_EVENTS;
  return (event) => {
    adapter.listener(event);
    const isForwarded = event.type === '@xstate.event' || event.type === '@xstate.snapshot';
    // With many actors, the repetitions become rarer, so that they stay a fifth of all events.
    if (isForwarded && --left === 0) left = Math.max(REPETITION_EVENTS, 4 * adapter.repeatAnnouncements());
  };
}
