import type { Labels, MetricValues } from '../../cluster/metrics/prometheus.ts';
import { BadOptionError } from '../../errors.ts';
import type { MetricFamily } from './metric-families.ts';
import type { Scraper } from './scraper.ts';
import type { MetricsRegistry } from './types.ts';

export interface MetricsSource {
  readonly scraper: Scraper;
  readonly labels: Labels;
}

/** A metric in the form that a prom-client registry collects. It has series from one or more systems. */
class RegisteredMetric {
  /** An OpenMetrics registry removes the suffix `_total` from this property. */
  name: string;
  readonly type: MetricValues['type'];
  readonly sources = new Set<MetricsSource>();
  readonly #family: MetricFamily;

  constructor(family: MetricFamily) {
    this.name = family.name;
    this.type = family.type;
    this.#family = family;
  }

  async get(): Promise<MetricValues & { readonly aggregator: 'sum' }> {
    const { help, valuesOf } = this.#family;
    const values = Array.from(this.sources, async ({ scraper, labels }) =>
      valuesOf(await scraper.scrape()).map((value) => ({ ...value, labels: { ...labels, ...value.labels } })),
    );
    return {
      name: this.name,
      help,
      type: this.type,
      aggregator: 'sum',
      values: (await Promise.all(values)).flat(),
    };
  }

  /** Called by `resetMetrics`. The values belong to the system, so they stay. */
  reset(): void {}
}

/**
 * Adds a system's metrics to a registry, and returns a function that removes them.
 * @throws BadOptionError if the registry would have duplicate series. Nothing is added then.
 */
export function register(
  registry: MetricsRegistry,
  families: readonly MetricFamily[],
  source: MetricsSource,
): () => void {
  const metrics = families.map((family) => {
    const metric = registry.getSingleMetric(family.name) ?? new RegisteredMetric(family);
    if (!(metric instanceof RegisteredMetric))
      throw new BadOptionError('registry', registry, `a registry without a metric named ${family.name}`);
    if ([...metric.sources].some(({ labels }) => textOf(labels) === textOf(source.labels)))
      throw new BadOptionError(
        'labels',
        source.labels,
        "labels that no other system in this registry has, such as { system: 'orders' },",
      );
    return [family.name, metric] as const;
  });
  for (const [name, metric] of metrics) {
    metric.sources.add(source);
    if (registry.getSingleMetric(name) === undefined) registry.registerMetric(metric as never);
  }
  return () => {
    for (const [name, metric] of metrics) {
      metric.sources.delete(source);
      if (metric.sources.size === 0 && registry.getSingleMetric(name) === metric)
        registry.removeSingleMetric(name);
    }
  };
}

function textOf(labels: Labels): string {
  return JSON.stringify(Object.entries(labels).sort());
}
