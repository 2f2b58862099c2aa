import { setTimeout as sleep } from 'node:timers/promises';
import { ClosedLoop, type Measurement, type StartOperation } from './closed-loop.ts';

/** The interval of progress reports. */
export const PROGRESS_MS = 200;
/** Warming up with one operation at a time would take too long to get the code compiled. */
export const WARM_UP_IN_FLIGHT_MIN = 64;

/** Receives the finished part of a turn, from 0 to 1. */
export type ReportPart = (part: number) => void;

/** The options that all benchmarks share. */
export interface TurnOptions {
  /** The duration of each round. */
  readonly seconds: number;
  readonly rounds: number;
  readonly signal: AbortSignal;
  /** Receives the current activity and the overall progress, from 0 to 1. */
  progress(activity: string, done: number): void;
}

/** A system under one load, which is measured once in every round. */
export interface Subject<Figures> {
  /** The text for the progress bar. */
  readonly label: string;
  /** Runs before the first round of any subject. */
  warmUp?(report: ReportPart): Promise<unknown>;
  measure(report: ReportPart): Promise<Figures>;
}

/**
 * Measures every subject in every round, so that a slowdown of the machine affects them equally.
 * @returns The figures of each subject, by round.
 */
export async function measureInTurns<Figures>(
  subjects: readonly Subject<Figures>[],
  { rounds, signal, progress }: TurnOptions,
): Promise<Figures[][]> {
  const turns = subjects.filter(({ warmUp }) => warmUp !== undefined).length + rounds * subjects.length;
  let started = 0;
  const startTurn = (activity: string): ReportPart => {
    signal.throwIfAborted();
    const turn = started++;
    progress(activity, turn / turns);
    return (part) => progress(activity, (turn + part) / turns);
  };
  for (const { label, warmUp } of subjects) await warmUp?.(startTurn(`${label}: warming up`));
  const measured = subjects.map((): Figures[] => []);
  for (let round = 1; round <= rounds; round++)
    for (const [index, { label, measure }] of subjects.entries())
      measured[index]!.push(await measure(startTurn(`${label}: round ${round} of ${rounds}`)));
  return measured;
}

/** The load of one turn. */
export interface Load {
  readonly start: StartOperation;
  readonly inFlight: number;
  readonly ms: number;
  /** Waits for work that follows the last response. The wait counts towards the measured time. */
  settle?(): Promise<void>;
}

/**
 * Applies a load, and measures it from its first call to its last response. A fixed window would miscount a
 * system that completes hundreds of slow operations together.
 */
export async function measureLoad(
  { start, inFlight, ms, settle }: Load,
  signal: AbortSignal,
  report: ReportPart = () => {},
): Promise<{ readonly measurement: Measurement; readonly completed: number }> {
  const loop = new ClosedLoop(start);
  const measurement = await loop.measure(async () => {
    loop.start(inFlight);
    await wait(ms, signal, report).finally(() => loop.stop());
    await settle?.();
  });
  return { measurement, completed: loop.completed };
}

/** Waits for `ms` or until `isOver`, calling `report` periodically. */
export async function wait(
  ms: number,
  signal: AbortSignal,
  report: ReportPart,
  isOver = (): boolean => false,
): Promise<void> {
  const startedMs = performance.now();
  for (let passedMs = 0; passedMs < ms; passedMs = performance.now() - startedMs) {
    report(passedMs / ms);
    await sleep(Math.min(PROGRESS_MS, ms - passedMs), undefined, { signal });
    if (isOver()) return;
  }
}
