import { keyOf } from '../../messages/addresses.ts';
import { type Defer, Executors } from '../executors/executors.ts';
import { ranking } from '../executors/ranks.ts';
import { Limiter } from '../limiter/limiter.ts';

import type { Setup } from './setup.ts';
import type { WithState } from './state.ts';

export type WithExecution = ReturnType<typeof assembleExecution>;

/** Creates the links to the executors, and the limiter that sends them permits. */
export function assembleExecution({ options, listener, later }: Setup, parts: WithState) {
  const { node, nodes, backend, settings, workers, run } = options;
  const { partitions = workers.length } = settings;
  const { isDurable, lending } = backend;
  const { pace, clock, transaction, records, replies, streams, reads, journal, origin } = parts;
  const { arrivals, entries, logs, directory } = parts;
  /** All events of executors share one queue, so that none overtakes a report that waits for records. */
  const defer: Defer = (run, pending = []) => {
    const probe = (): void => {
      for (const report of pending) {
        if (report.kind === 'arrived') directory.probe(keyOf(report.operation));
        if (report.kind !== 'emitted') continue;
        const actor = later.activations.actorOf(report.activation);
        if (actor !== undefined) logs.probe(actor.key, actor);
      }
    };
    clock.defer(() => reads.when(executors, probe, run));
  };
  const executors: Executors = new Executors(
    {
      run,
      channel: workers[0]?.channel,
      durable: isDurable ? entries.last : Number.POSITIVE_INFINITY,
      partitions,
    },
    listener,
    defer,
  );

  const rankOf = ranking(streams, replies, clock);
  const limiter: Limiter = new Limiter({
    untilFlushed: (starts) => later.pendingStarts.untilFlushed(starts),
    arrivals,
    lending,
    perProcess: settings.perProcess,
    rank: () => backend.process?.rank() ?? 0,
    requestCode: () => later.deploys.request(),
    rankOf,
    pace,
    node,
    nodes,
    origin,
    journal,
    reads,
    records,
    transaction,
    executors,
    clock,
  });
  return { ...parts, defer, executors, rankOf, limiter };
}
