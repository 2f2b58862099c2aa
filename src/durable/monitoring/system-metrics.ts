import { realClock } from '../../../actors/platform/real-time.ts';
import {
  checkOption,
  checkOptions,
  having,
  optionsOf,
  type Rule,
  required,
} from '../../../actors/support/options.ts';
import { MetricsServer, parseMetricsAddress } from '../../cluster/metrics/metrics-server.ts';
import type { Monitoring } from '../../cluster/metrics/monitoring.ts';
import { loadPrometheus, processMetricsOf } from '../../cluster/metrics/prometheus.ts';
import type { Actors } from '../references/actors.ts';
import { FAMILIES } from './metric-families.ts';
import { register } from './registration.ts';
import { type Measured, Scraper } from './scraper.ts';
import type { ListenMetricsOptions, MetricsRegistry, RegisterMetricsOptions } from './types.ts';

/** How long a scrape or a health check waits for a shard. */
const RESPONSE_MS = 1000;
/** Gauges of prom-client that `promtool` rejects for their suffix. Each has a counterpart without it. */
const MISNAMED = ['handles', 'requests', 'resources'].map((name) => `nodejs_active_${name}_total`);
const LABEL_NAME = /^(?!__|(machine|state|status|kind|reason|le)$)[a-z_][a-zA-Z0-9_]*$/i;

export const LISTEN_METRICS: Rule = {
  expected: '`host:port`, or a local port',
  accepts: (value) =>
    (typeof value === 'string' || typeof value === 'number') &&
    parseMetricsAddress(String(value)) !== undefined,
};

const REGISTRY = required(
  having('a prom-client Registry', 'registerMetric', 'getSingleMetric', 'removeSingleMetric'),
);
const OPTIONS = optionsOf<RegisterMetricsOptions>({
  labels: {
    expected: 'an object of strings whose keys are Prometheus label names that Synod does not use',
    accepts: (labels) =>
      typeof labels === 'object' &&
      labels !== null &&
      Object.entries(labels).every(([name, value]) => LABEL_NAME.test(name) && typeof value === 'string'),
  },
});

type MeasuredActors = Pick<Actors, 'measure' | 'silentShards' | 'machineNames' | 'assertOpen'>;

/** Exposes the metrics of an actor system over HTTP and through the application's registries. */
export class SystemMetrics {
  readonly #actors: MeasuredActors;
  readonly #monitoring: Monitoring;
  readonly #scraper: Scraper;

  constructor(actors: MeasuredActors, monitoring: Monitoring) {
    this.#actors = actors;
    this.#monitoring = monitoring;
    this.#scraper = new Scraper({
      machines: actors.machineNames,
      measure: () => this.#measure(),
      inboxDepth: () => this.#inboxDepth(),
      flushTimes: monitoring.flushTimes,
      memberState: monitoring.memberState,
    });
  }

  get address(): string | undefined {
    return this.#monitoring.server?.address;
  }

  register(registry: MetricsRegistry, options?: RegisterMetricsOptions): () => void {
    this.#actors.assertOpen('registering metrics');
    checkOption(REGISTRY, registry, 'registry');
    checkOptions(OPTIONS, options);
    const source = { scraper: this.#scraper, labels: { ...options?.labels } };
    return this.#monitoring.onClose(register(registry, FAMILIES, source));
  }

  /**
   * Serves the metrics. A cluster member already has a server, with the metrics of its node.
   * @throws AddressError if the server cannot listen on the address.
   */
  async listen(address: ListenMetricsOptions['listenMetrics']): Promise<void> {
    if (address !== undefined) this.#monitoring.server ??= await this.#openServer(String(address));
    const registry = this.#monitoring.server?.registry;
    if (registry === undefined) return;
    const families = FAMILIES.filter(({ name }) => registry.getSingleMetric(name) === undefined);
    register(registry, families, { scraper: this.#scraper, labels: {} });
  }

  async #openServer(address: string): Promise<MetricsServer> {
    const library = await loadPrometheus();
    const registry = library.Registry.merge([processMetricsOf(library)]);
    for (const name of MISNAMED) registry.removeSingleMetric(name);
    return MetricsServer.open(address, {
      registry,
      text: () => registry.metrics(),
      problem: () => this.#problem(),
    });
  }

  async #measure(): Promise<readonly Measured[]> {
    const { sharing } = this.#monitoring;
    return sharing?.problem() === undefined
      ? this.#actors.measure(RESPONSE_MS, sharing?.measures)
      : [undefined];
  }

  /** Resolves with undefined if the database fails or is slow, which must not hold up the other metrics. */
  #inboxDepth(): Promise<number | undefined> {
    return new Promise((resolve) => {
      const depth = this.#monitoring.sharing?.inboxDepth().catch(() => undefined);
      if (depth === undefined) return resolve(undefined);
      void depth.then(resolve).then(realClock.after(RESPONSE_MS, () => resolve(undefined)));
    });
  }

  async #problem(): Promise<string | undefined> {
    if (this.#monitoring.sharing !== undefined) return this.#monitoring.sharing.problem();
    const [node] = await this.#actors.silentShards(RESPONSE_MS);
    if (node === undefined) return undefined;
    return /^\d+$/.test(node)
      ? `thread ${node} is down or does not respond`
      : 'no leader responds: check that a majority is up and connected';
  }
}
