import { FLUSH_BOUNDS_MS, type FlushTimes } from '../../../actors/storage/disk/flush-times.ts';
import type { Labels, MetricValue, MetricValues } from './prometheus.ts';

export const FLUSH_SECONDS = 'synod_flush_seconds';

/**
 * Converts a histogram of milliseconds to Prometheus series in seconds. `counts` has a count for each bound, an
 * overflow count and the sum.
 */
export function histogramValues(
  name: string,
  boundsMs: readonly number[],
  counts: ArrayLike<number>,
  labels: Labels = {},
): MetricValue[] {
  const values: MetricValue[] = [];
  let count = 0;
  for (const [index, le] of [...boundsMs.map((boundMs) => boundMs / 1000), '+Inf'].entries()) {
    count += counts[index] ?? 0;
    values.push({ metricName: `${name}_bucket`, labels: { ...labels, le }, value: count });
  }
  values.push({ metricName: `${name}_sum`, labels, value: (counts[boundsMs.length + 1] ?? 0) / 1000 });
  values.push({ metricName: `${name}_count`, labels, value: count });
  return values;
}

export function flushesOf(times: FlushTimes | undefined): MetricValues {
  return {
    name: FLUSH_SECONDS,
    help: 'Duration of journal flushes',
    type: 'histogram',
    values: times === undefined ? [] : histogramValues(FLUSH_SECONDS, FLUSH_BOUNDS_MS, times),
  };
}
