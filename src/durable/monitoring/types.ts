/** The methods of a prom-client `Registry` that Synod calls. The registry may come from any copy of prom-client. */
export interface MetricsRegistry {
  /** Called by `registerMetrics` to add one of Synod's metrics. */
  registerMetric(metric: never): void;
  /** Returns the metric with this name, or undefined if the registry has none. */
  getSingleMetric(name: string): unknown;
  /** Called to remove one of Synod's metrics when no system reports it any more. */
  removeSingleMetric(name: string): void;
}

/** Options for `registerMetrics`. */
export interface RegisterMetricsOptions {
  /** Labels to add to every series. Systems that share a registry need different labels. */
  readonly labels?: Readonly<Record<string, string>>;
}

/** The option that serves the metrics of an actor system. */
export interface ListenMetricsOptions {
  /**
   * The address on which to serve `/health` and Prometheus `/metrics`: `host:port`, or a bare port on the loopback
   * interface. With port 0, `metricsAddress` has the port that was chosen. Disabled by default. The endpoints have no
   * authentication.
   *
   * Under `node:cluster`, each worker needs its own port.
   */
  readonly listenMetrics?: string | number;
}

/** The metrics of an actor system. */
export interface ActorMetrics {
  /** The `host:port` on which `listenMetrics` is served, or undefined without that option. */
  readonly metricsAddress: string | undefined;
  /**
   * Adds the system's metrics to a prom-client registry, which collects them on each scrape. They are removed when the
   * system closes or the returned function is called.
   *
   * @throws BadOptionError if the registry already has these metrics with the same labels.
   *
   * @example
   * import { register } from 'prom-client';
   * system.registerMetrics(register);
   */
  registerMetrics(registry: MetricsRegistry, options?: RegisterMetricsOptions): () => void;
}
