import { setTimeout as sleep } from 'node:timers/promises';
import type { Measurement, StartOperation } from '../closed-loop.ts';
import { cpuTimeUs, mediansOf } from '../figures.ts';
import {
  measureInTurns,
  measureLoad,
  type Subject,
  type TurnOptions,
  WARM_UP_IN_FLIGHT_MIN,
} from '../turns.ts';

/** The process is quiet when it uses less than this share of a processor during one sample. */
const QUIET_SHARE = 0.25;
const QUIET_SAMPLE_MS = 25;
const QUIET_SAMPLES_MAX = 10;

/** A workload on one system, at a fixed number of operations in flight. */
export interface WorkloadSubject {
  /** The text for the progress bar. */
  readonly label: string;
  readonly inFlight: number;
  readonly start: StartOperation;
  flushes(): Promise<number>;
}

/** The medians over all rounds. */
export interface Figures extends Measurement {
  /** Flushes per operation, summed over all nodes. */
  readonly flushes: number;
}

/** Measures the subjects in turns. Subjects with the same `start` share one warm-up. */
export async function measureWorkloads(
  workloads: readonly WorkloadSubject[],
  options: TurnOptions,
): Promise<Figures[]> {
  const subjects = workloads.map((workload): Subject<Figures> => {
    const { label, inFlight, start } = workload;
    const warmUp = () =>
      measureTurn({ ...workload, inFlight: Math.max(inFlight, WARM_UP_IN_FLIGHT_MIN) }, options);
    return {
      label: `${label}, ${inFlight} in flight`,
      ...(workloads.findLast((other) => other.start === start) === workload && { warmUp }),
      measure: () => measureTurn(workload, options),
    };
  });
  return (await measureInTurns(subjects, options)).map(mediansOf);
}

async function measureTurn(workload: WorkloadSubject, { seconds, signal }: TurnOptions): Promise<Figures> {
  await untilQuiet(signal);
  const flushesBefore = await workload.flushes();
  const { measurement, completed } = await measureLoad({ ...workload, ms: seconds * 1000 }, signal);
  return { ...measurement, flushes: ((await workload.flushes()) - flushesBefore) / completed };
}

/** Waits for the background work of the previous turn, which would slow down another system. */
async function untilQuiet(signal: AbortSignal): Promise<void> {
  for (let sample = 0; sample < QUIET_SAMPLES_MAX; sample++) {
    const beforeUs = cpuTimeUs();
    await sleep(QUIET_SAMPLE_MS, undefined, { signal });
    if ((cpuTimeUs() - beforeUs) / 1000 < QUIET_SHARE * QUIET_SAMPLE_MS) return;
  }
}
