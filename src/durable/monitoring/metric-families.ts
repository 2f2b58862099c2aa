import type { FlushTimes } from '../../../actors/storage/disk/flush-times.ts';
import { flushesOf, histogramValues } from '../../cluster/metrics/histograms.ts';
import type { Labels, MetricValue, MetricValues } from '../../cluster/metrics/prometheus.ts';
import {
  BOUNDS_MS,
  type HistogramName,
  type Measurement,
  RETRY_KINDS,
  type TotalName,
  type Totals,
} from '../messages/measurements.ts';
import type { QueueReport } from '../messages/queues.ts';
import { stateValueOf } from '../messages/summary.ts';
import { leafPathsOf } from '../operating/counts.ts';

/** The result of one scrape. */
export interface Scrape {
  /** Whether every shard has responded. Undefined on a follower that knows a leader. */
  readonly isUp: boolean | undefined;
  /** The last measurement of each shard, because a partial sum would look like a real decrease. Undefined if none has responded. */
  readonly shards: readonly Measurement[] | undefined;
  readonly inboxDepth: number | undefined;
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
    shards?.reduce((sum, { attemptsWaiting }) => sum + attemptsWaiting, 0),
  ),
  {
    name: 'synod_actors_stranded',
    help: 'Number of actors whose snapshot does not fit the code',
    type: 'gauge',
    valuesOf: ({ shards = [] }) =>
      byLabel(
        'machine',
        shards.flatMap(({ stranded = [] }) => stranded),
      ),
  },
  gauge(
    'synod_actor_inbox_depth',
    'Number of rows in the inbox on PostgreSQL that no worker has accepted',
    ({ inboxDepth }) => inboxDepth,
  ),
  queueGauge('synod_queue_waiting', 'Number of jobs that wait for a permit', ({ waiting }) => waiting),
  queueGauge('synod_queue_running', 'Number of jobs that hold a permit', ({ running }) => running),
  queueGauge(
    'synod_queue_paused',
    '1 if the queue is paused, and this process reports its coordinator',
    ({ steering }) => Number(steering?.isPaused === true),
  ),
  queueGauge(
    'synod_queue_oldest_wait_seconds',
    'Time for which the oldest waiting job has waited',
    ({ oldestMs }, { atMs = 0 }) => Math.max(0, atMs - (oldestMs ?? atMs)) / 1000,
    Math.max,
  ),
  histogram(
    'synod_queue_wait_seconds',
    'Time from the arrival of a job until it has its permit',
    'queueWait',
    'queue',
  ),
  histogram('synod_queue_run_seconds', 'Time for which a job has held its permit', 'queueRun', 'queue'),
  {
    name: 'synod_schedule_skips',
    help: 'Number of occurrences that a schedule has skipped in a row, because its last run is still active',
    type: 'gauge',
    valuesOf: ({ shards = [] }) =>
      byLabel(
        'schedule',
        shards.flatMap(({ skips = [] }) => skips),
      ),
  },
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

function queueGauge(
  name: string,
  help: string,
  read: (queue: QueueReport, shard: Measurement) => number,
  combine?: Combine,
): MetricFamily {
  const valuesIn = (shard: Measurement): Labelled[] =>
    (shard.queues ?? []).map((queue) => [queue.name, read(queue, shard)]);
  return {
    name,
    help,
    type: 'gauge',
    valuesOf: ({ shards = [] }) => byLabel('queue', shards.flatMap(valuesIn), combine),
  };
}

type Labelled = readonly [label: string, value: number];
type Combine = (one: number, other: number) => number;

function byLabel(
  labelName: string,
  values: readonly Labelled[],
  combine: Combine = (one, other) => one + other,
): MetricValue[] {
  const combined = new Map<string, number>();
  for (const [label, value] of values) combined.set(label, combine(combined.get(label) ?? 0, value));
  return Array.from(combined, ([label, value]) => ({ labels: { [labelName]: label }, value }));
}

function counter(name: string, help: string, read: (totals: Totals) => MetricValue[]): MetricFamily {
  return { name, help, type: 'counter', valuesOf: ({ totals }) => read(totals) };
}

function histogram(name: string, help: string, total: HistogramName, labelName = 'machine'): MetricFamily {
  const valuesOf = ({ totals }: Scrape): MetricValue[] =>
    [...totals.named(total)].flatMap(([label, counts]) =>
      histogramValues(name, BOUNDS_MS[total], counts, { [labelName]: label }),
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
  const counts = shards.flatMap(({ partitions = [] }) => partitions);
  // A member's own `node` label names the leader, which reports for all.
  return byLabel(
    'member',
    counts.map(({ node, count }) => [String(node), count]),
  );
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
