/** The subset of `prom-client` that Synod uses. */
export interface PrometheusLibrary {
  readonly Registry: {
    new (): Registry;
    merge(registries: readonly Registry[]): Registry;
  };
  readonly Gauge: new (settings: MetricSettings) => Gauge;
  readonly Counter: new (settings: MetricSettings) => Counter;
  collectDefaultMetrics(settings: { readonly register: Registry }): void;
}

export interface Registry {
  readonly contentType: string;
  metrics(): Promise<string>;
  /** Registers a custom metric: any object with a name and a `get` method. */
  registerMetric(metric: { readonly name: string; get(): Promise<MetricValues> }): void;
  getSingleMetric(name: string): unknown;
  removeSingleMetric(name: string): void;
}

interface MetricSettings {
  readonly name: string;
  readonly help: string;
  readonly labelNames?: readonly string[];
  readonly registers: readonly Registry[];
}

export interface Gauge {
  set(value: number): void;
  set(labels: Readonly<Record<string, string>>, value: number): void;
  /** Omits the gauge from the output until it is set again. */
  remove(): void;
  reset(): void;
}

export interface Counter {
  inc(value: number): void;
  /** The counter has no value until it is incremented again, from 0. */
  remove(): void;
}

export interface MetricValues {
  readonly name: string;
  readonly help: string;
  readonly type: 'counter' | 'gauge' | 'histogram';
  readonly values: readonly MetricValue[];
}

export type Labels = Readonly<Record<string, string | number>>;

export interface MetricValue {
  /** The name of the series, if it differs from the name of the metric. */
  readonly metricName?: string;
  readonly labels: Labels;
  readonly value: number;
}

/**
 * Importing through a constant hides the module from compilers and bundlers. It is loaded only when metrics
 * are enabled.
 */
const LIBRARY = 'prom-client';

export async function loadPrometheus(): Promise<PrometheusLibrary> {
  return (await import(LIBRARY)).default;
}

let processMetrics: Registry | undefined;

/** Returns the metrics of this process, which all of its servers share. */
export function processMetricsOf(library: PrometheusLibrary): Registry {
  if (processMetrics === undefined) {
    processMetrics = new library.Registry();
    library.collectDefaultMetrics({ register: processMetrics });
  }
  return processMetrics;
}
