import type { FlushTimes } from '../../../actors/storage/disk/flush-times.ts';
import {
  BOUNDS_MS,
  type HistogramName,
  type Measurement,
  RETRY_KINDS,
  type TotalName,
  type Totals,
} from '../../../machines/actor-system/messages/measurements.ts';
import { stateValueOf } from '../../../machines/actor-system/messages/summary.ts';
import { flushesOf, histogramValues } from '../../cluster/metrics/histograms.ts';
import type { Labels, MetricValue, MetricValues } from '../../cluster/metrics/prometheus.ts';
import { leafPathsOf } from '../operating/counts.ts';

/** The result of one scrape. */
export interface Scrape {
  /** Whether every shard has responded. Undefined on a follower that knows a leader. */
  readonly isUp: boolean | undefined;
  /** Undefined unless every shard has responded, because a partial sum would look like a real decrease. */
  readonly shards: readonly Measurement[] | undefined;
  readonly totals: Totals;
  readonly flushTimes: FlushTimes | undefined;
}

export interface MetricFamily extends Omit<MetricValues, 'values'> {
  valuesOf(scrape: Scrape): readonly MetricValue[];
}

export const FAMILIES: readonly MetricFamily[] = [
  gauge(
    'synod_actor_system_up',
    '1 if every thread, or the leader, responded to the scrape, otherwise 0',
    ({ isUp }) => (isUp === undefined ? undefined : Number(isUp)),
  ),
  {
    name: 'synod_actors',
    help: 'Number of actors in each leaf state. An actor in parallel states counts once for each',
    type: 'gauge',
    valuesOf: actorsByState,
  },
  gauge('synod_actors_in_memory', 'Number of actors in memory', ({ shards }) =>
    shards?.reduce((sum, { inMemory }) => sum + inMemory, 0),
  ),
  gauge('synod_actor_mailbox_depth', 'Number of unprocessed operations in all mailboxes', ({ shards }) =>
    shards?.reduce((sum, { mailboxDepth }) => sum + mailboxDepth, 0),
  ),
  gauge(
    'synod_actor_mailbox_depth_max',
    'Number of unprocessed operations in the fullest mailbox',
    ({ shards }) => shards?.reduce((max, { mailboxDepthMax }) => Math.max(max, mailboxDepthMax), 0),
  ),
  gauge('synod_actor_attempts_waiting', 'Number of attempts that are waiting for a permit', ({ shards }) =>
    shards?.reduce((sum, { attemptsWaiting = 0 }) => sum + attemptsWaiting, 0),
  ),
  gauge(
    'synod_actor_shards_on_probation',
    'Number of shards that look for code that kills their process',
    ({ shards }) => shards?.filter(({ isOnProbation }) => isOnProbation).length,
  ),
  {
    name: 'synod_actor_partitions',
    help: 'Number of partitions that each node runs',
    type: 'gauge',
    valuesOf: partitionsByNode,
  },
  counter(
    'synod_actor_events_total',
    'Events processed, including starts, timers and results of invocations',
    (totals) => countsOf(totals, 'events', 'machine'),
  ),
  counter('synod_actor_failures_total', 'Failures of actors, whether or not a restart followed', (totals) =>
    countsOf(totals, 'failures', 'machine'),
  ),
  counter(
    'synod_actor_retries_total',
    'Calls of retry (operator), supervised restarts (restart), and repetitions of failed attempts (attempt) and of interrupted steps (interruption)',
    (totals) => RETRY_KINDS.flatMap((kind) => countsOf(totals, kind, 'machine', { kind })),
  ),
  counter('synod_actor_dead_letters_total', 'Events that were not processed', (totals) =>
    countsOf(totals, 'deadLetters', 'reason'),
  ),
  histogram(
    'synod_actor_processing_seconds',
    'Time to run the transitions of an event and encode the snapshot',
    'processing',
  ),
  histogram(
    'synod_actor_timer_lateness_seconds',
    'Time from the due time of a timer until its event is processed',
    'lateness',
  ),
  { ...flushesOf(undefined), valuesOf: ({ flushTimes }) => flushesOf(flushTimes).values },
];

function gauge(name: string, help: string, read: (scrape: Scrape) => number | undefined): MetricFamily {
  const valuesOf = (scrape: Scrape): MetricValue[] => {
    const value = read(scrape);
    return value === undefined ? [] : [{ labels: {}, value }];
  };
  return { name, help, type: 'gauge', valuesOf };
}

function counter(name: string, help: string, read: (totals: Totals) => MetricValue[]): MetricFamily {
  return { name, help, type: 'counter', valuesOf: ({ totals }) => read(totals) };
}

function histogram(name: string, help: string, total: HistogramName): MetricFamily {
  const valuesOf = ({ totals }: Scrape): MetricValue[] =>
    [...totals.named(total)].flatMap(([machine, counts]) =>
      histogramValues(name, BOUNDS_MS[total], counts, { machine }),
    );
  return { name, help, type: 'histogram', valuesOf };
}

function countsOf(totals: Totals, name: TotalName, labelName: string, labels: Labels = {}): MetricValue[] {
  return Array.from(totals.named(name), ([label, [value = 0]]) => ({
    labels: { [labelName]: label, ...labels },
    value,
  }));
}

function partitionsByNode({ shards = [] }: Scrape): MetricValue[] {
  const counts = new Map<number, number>();
  for (const { node, count } of shards.flatMap(({ partitions }) => partitions ?? []))
    counts.set(node, (counts.get(node) ?? 0) + count);
  // A member's own `node` label names the leader, which reports for all.
  return Array.from(counts, ([node, value]) => ({ labels: { member: String(node) }, value }));
}

/** Counts leaf states instead of state values, because parallel states have too many combinations. */
function actorsByState({ shards = [] }: Scrape): MetricValue[] {
  if (shards.some(({ groups }) => groups === undefined)) return [];
  const series = new Map<string, MetricValue>();
  for (const { machine, status, state: text, count } of shards.flatMap(({ groups }) => groups!)) {
    const paths = leafPathsOf(stateValueOf(text) ?? {});
    for (const state of paths.length === 0 ? [''] : paths) {
      const key = JSON.stringify([machine, state, status]);
      series.set(key, { labels: { machine, state, status }, value: (series.get(key)?.value ?? 0) + count });
    }
  }
  return [...series.values()];
}
