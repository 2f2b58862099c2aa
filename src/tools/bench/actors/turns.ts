import { setTimeout as sleep } from 'node:timers/promises';
import type { BenchOptions } from '../bench.ts';
import { ClosedLoop, type Measurement, type StartOperation } from '../closed-loop.ts';
import { median, rounded } from '../figures.ts';

/** One operation at a time would take too long to get the code compiled. */
const WARM_UP_IN_FLIGHT_MIN = 64;
/** The process is quiet when it uses less than this share of a processor during one sample. */
const QUIET_SHARE = 0.25;
const QUIET_SAMPLE_MS = 25;
const QUIET_SAMPLES_MAX = 10;

/** A workload on one system, at a fixed number of operations in flight. */
export interface Subject {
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

export type TurnOptions = Pick<BenchOptions, 'seconds' | 'rounds' | 'signal' | 'progress'>;

/**
 * Measures every subject in every round, so that a slowdown of the machine affects them equally. Subjects
 * with the same `start` share one warm-up.
 */
export async function measureInTurns(subjects: readonly Subject[], options: TurnOptions): Promise<Figures[]> {
  const { rounds, progress } = options;
  const warmUps = [...new Map(subjects.map((subject) => [subject.start, subject])).values()];
  const turns = warmUps.length + rounds * subjects.length;
  let turn = 0;
  for (const subject of warmUps) {
    progress(`${subject.label}: warming up`, turn++ / turns);
    await measureTurn({ ...subject, inFlight: Math.max(subject.inFlight, WARM_UP_IN_FLIGHT_MIN) }, options);
  }
  const measured = subjects.map((): Figures[] => []);
  for (let round = 1; round <= rounds; round++)
    for (const [index, subject] of subjects.entries()) {
      progress(
        `${subject.label}, ${subject.inFlight} in flight: round ${round} of ${rounds}`,
        turn++ / turns,
      );
      measured[index]!.push(await measureTurn(subject, options));
    }
  return measured.map((all) => {
    const of = (name: keyof Figures) => rounded(median(all.map((figures) => figures[name])));
    return {
      perSecond: Math.round(of('perSecond')),
      p50Ms: of('p50Ms'),
      p99Ms: of('p99Ms'),
      flushes: of('flushes'),
    };
  });
}

/**
 * A turn lasts from its first call to its last response. A fixed window would miscount a system that
 * completes hundreds of slow operations together.
 */
async function measureTurn(subject: Subject, { seconds, signal }: TurnOptions): Promise<Figures> {
  await untilQuiet(signal);
  const loop = new ClosedLoop(subject.start);
  const flushesBefore = await subject.flushes();
  const measurement = await loop.measure(async () => {
    loop.start(subject.inFlight);
    await sleep(seconds * 1000, undefined, { signal }).finally(() => loop.stop());
  });
  return { ...measurement, flushes: ((await subject.flushes()) - flushesBefore) / loop.completed };
}

/** Waits for the background work of the previous turn, which would slow down another system. */
async function untilQuiet(signal: AbortSignal): Promise<void> {
  for (let sample = 0; sample < QUIET_SAMPLES_MAX; sample++) {
    const before = process.cpuUsage();
    await sleep(QUIET_SAMPLE_MS, undefined, { signal });
    const { user, system } = process.cpuUsage(before);
    if ((user + system) / 1000 < QUIET_SHARE * QUIET_SAMPLE_MS) return;
  }
}
