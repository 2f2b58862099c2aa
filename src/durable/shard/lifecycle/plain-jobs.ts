import { DataCodec } from '../../data/codec/data-codec.ts';
import type { JobStart } from '../../data/queues/queued-job.ts';
import { queuedStateOf } from '../../data/queues/queued-job.ts';
import { toStored } from '../../data/stored-snapshot.ts';
import { machineOf } from '../../messages/addresses.ts';
import type { MachineSummary, State } from '../../messages/executor-messages.ts';
import type { StartOperation } from '../../messages/operations/start.ts';
import type { Loads } from '../activations/loads.ts';
import type { Streams } from '../responses/streams.ts';
import type { Entry } from '../state/mailbox-entries.ts';
import type { ManagedActor } from '../state/managed-actor.ts';

/** A larger input is decoded on an executor, because leases and heartbeats share the shard's thread. */
const INPUT_BYTES_MAX = 2048;

interface PlainJobsOptions {
  readonly summaryOf: (machine: string) => MachineSummary | undefined;
  readonly loads: Loads;
  readonly streams: Streams;
  readonly timeMs: () => number;
}

/** Queues the jobs that need no user code for that, which saves a round trip to an executor. */
export class PlainJobs {
  readonly #options: PlainJobsOptions;
  /** It has none of the user's codecs, and throws for an input that needs one. */
  readonly #codec = new DataCodec();

  constructor(options: PlainJobsOptions) {
    this.#options = options;
  }

  /** Returns the state to store after a `start`, or undefined if an executor must process that entry. */
  stateAfter(
    { key, name }: ManagedActor,
    { data, trace, isUnchecked }: StartOperation,
    { acceptedMs, wasSent }: Entry,
  ): State | undefined {
    const { summaryOf, loads, streams, timeMs } = this.#options;
    const summary = summaryOf(machineOf(key));
    if (summary?.job === undefined) return undefined;
    // The job must not overtake an earlier start for the same queue. Only a job shows its queue in advance.
    for (const machine of loads.startingMachines)
      if ((summaryOf(machine)?.jobQueue ?? summary.jobQueue) === summary.jobQueue) return undefined;
    // Only executors create spans and apply schemas.
    if (trace !== undefined || isUnchecked || (data?.byteLength ?? 0) > INPUT_BYTES_MAX) return undefined;
    const { job, version } = summary;
    const decoded = this.#decode(data);
    if (decoded === undefined) return undefined;
    const start: JobStart = {
      actor: key,
      job,
      input: decoded.input,
      nowMs: timeMs(),
      acceptedMs,
      isRepeat: wasSent === true,
      isObserved: streams.isObserved(name),
    };
    return queuedStateOf(start, (saved) => this.#codec.pack(toStored(saved, version.version)));
  }

  #decode(data: Uint8Array): { readonly input: unknown } | undefined {
    try {
      return { input: this.#codec.unpack(data) };
    } catch {
      return undefined;
    }
  }
}
