import type { JournalView, JournalWrite } from '../../../../actors/storage/journal.ts';
import { actorKeyIn } from '../../data/actor-record.ts';
import { put, putOrRemove, readValue, TABLES } from '../../data/records.ts';
import type { ActorKey } from '../../messages/addresses.ts';
import { NO_ENTRY } from '../../messages/executor-messages.ts';
import { type Format, PLAIN, tupleOf } from '../../messages/format.ts';
import { DEATHS_MAX, type Evidence, REPEATS_MAX, timingOf } from './timing.ts';

/** What a shard remembers of its recent runs. */
export interface Runs {
  /** False once the run has drained. */
  readonly isOpen: boolean;
  /** The number of runs that have ended uncleanly since the last steady one. */
  readonly uncleanEnds: number;
  /** The process of the latest run. If the next run has the same, only a thread or the leadership has ended. */
  readonly processId?: string | undefined;
  /** The last tick at which the latest run had a marker. Like the times of markers, it is on the clock of that run. */
  readonly aliveMs?: number | undefined;
}

export const STEADY: Runs = { isOpen: true, uncleanEnds: 0 };

/** An actor whose code is running on probation, or was running when a process died. */
export interface Suspect extends Evidence {
  /** The marker of a load or an event: the mailbox entry that is being processed, or `NO_ENTRY` for a load. */
  readonly marked: number | undefined;
  readonly markedMs: number;
  /** Whether other work runs beside that of the marker. A death under it then counts only in `batchDeaths`. */
  readonly isBatch: boolean;
  readonly batchDeaths: number;
  /** The value of that marker at the latest death under it. */
  readonly blamed: number | undefined;
  /** The marker of running code: when the actor's promises or callbacks have started. */
  readonly runningMs: number | undefined;
}

export const UNSUSPECTED: Suspect = {
  marked: undefined,
  markedMs: 0,
  isBatch: false,
  batchDeaths: 0,
  blamed: undefined,
  deaths: 0,
  stepAgeMs: 0,
  runningMs: undefined,
  repeats: 0,
  codeAgeMs: 0,
};

/** Stays until the next load of an actor whose snapshot may kill the process, so that no background work reads it. */
export const CONVICTED: Suspect = { ...UNSUSPECTED, deaths: DEATHS_MAX };

export function isConvicted(suspect: Suspect | undefined): boolean {
  return suspect?.deaths === DEATHS_MAX && suspect.blamed === undefined;
}

/** Returns whether a death was counted against work that the actor has not yet repeated in this run. */
export function isAccused({ blamed, deaths, repeats, runningMs }: Suspect): boolean {
  return blamed !== undefined || deaths > 0 || (repeats > 0 && runningMs === undefined);
}

/** Returns whether an actor must fail instead of processing an entry, or of being loaded for `NO_ENTRY`. */
export function isGuilty({ blamed = NO_ENTRY, deaths, repeats }: Suspect, sequence: number): boolean {
  return repeats >= REPEATS_MAX || (deaths >= DEATHS_MAX && blamed === sequence);
}

// The unused positions and their fillers are part of the stored format.
const RUNS: Format<Runs> = tupleOf<Runs>({
  isOpen: PLAIN,
  uncleanEnds: PLAIN,
  unused2: { filler: 1000 },
  unused3: { filler: 1000 },
  processId: PLAIN,
  aliveMs: PLAIN,
});
const SUSPECT: Format<Suspect> = tupleOf<Suspect>({
  marked: PLAIN,
  isBatch: PLAIN,
  unused2: { filler: 0 },
  deaths: PLAIN,
  blamed: PLAIN,
  markedMs: PLAIN,
  stepAgeMs: PLAIN,
  runningMs: PLAIN,
  repeats: PLAIN,
  codeAgeMs: PLAIN,
  batchDeaths: PLAIN,
});

export function readRuns(journal: JournalView): Runs | undefined {
  return readValue(journal.get([TABLES.runs]), RUNS);
}

export function runsWrite(runs: Runs): JournalWrite {
  return put([TABLES.runs], runs, RUNS);
}

export function readSuspects(journal: JournalView): (readonly [ActorKey, Suspect])[] {
  return Array.from(journal.range([TABLES.suspect]), ([key, bytes]) => [
    actorKeyIn(key),
    { ...UNSUSPECTED, ...readValue(bytes, SUSPECT) },
  ]);
}

export function suspectWrite(key: ActorKey, suspect: Suspect | undefined): JournalWrite {
  return putOrRemove([TABLES.suspect, ...key], suspect, SUSPECT);
}

/** Returns undefined instead of a record that has neither a marker nor evidence. */
export function unlessClear(suspect: Suspect): Suspect | undefined {
  const { marked, runningMs, blamed, deaths, repeats } = suspect;
  return (marked ?? runningMs ?? blamed) === undefined && deaths + repeats === 0 ? undefined : suspect;
}

function unmarked(suspect: Suspect): Suspect | undefined {
  return unlessClear({ ...suspect, marked: undefined, runningMs: undefined });
}

/** Counts a death against the markers of a suspect, and removes them. */
export function afterDeath(suspect: Suspect, { uncleanEnds, aliveMs }: Runs): Suspect | undefined {
  const { marked, markedMs, isBatch, blamed, runningMs } = suspect;
  let { deaths, stepAgeMs, repeats, codeAgeMs } = suspect;
  const ageOf = (sinceMs: number): number => Math.max(0, (aliveMs ?? sinceMs) - sinceMs);
  if (marked !== undefined && !isBatch) {
    deaths = marked === blamed ? deaths + 1 : 1;
    stepAgeMs = Math.max(stepAgeMs, ageOf(markedMs));
  }
  if (runningMs !== undefined) {
    const isRepeat = Math.abs(ageOf(runningMs) - codeAgeMs) <= timingOf(suspect, uncleanEnds).toleranceMs;
    repeats = isRepeat ? repeats + 1 : 1;
    if (repeats === 1) codeAgeMs = ageOf(runningMs);
  }
  const batchDeaths = suspect.batchDeaths + Number(marked !== undefined && isBatch);
  return unmarked({
    ...suspect,
    blamed: marked ?? blamed,
    batchDeaths,
    deaths,
    stepAgeMs,
    repeats,
    codeAgeMs,
  });
}

/**
 * Returns the writes that record the start of a run, and what the end of the previous one means. They must be durable
 * before any code runs, because that code may end this run too.
 * @param mayFollowDeath False if the process of the previous run is known to have survived it.
 */
export function beginRun(journal: JournalView, mayFollowDeath: boolean, processId?: string): JournalWrite[] {
  const previous = readRuns(journal);
  const hasSurvived = !mayFollowDeath || (processId !== undefined && processId === previous?.processId);
  const hasDied = !hasSurvived && previous?.isOpen === true;
  const uncleanEnds = (previous?.uncleanEnds ?? 0) + Number(hasDied);
  return [
    runsWrite({ isOpen: true, uncleanEnds, ...(processId && { processId }) }),
    ...readSuspects(journal)
      .filter(([, { marked, runningMs }]) => (marked ?? runningMs) !== undefined)
      .map(([key, suspect]) =>
        suspectWrite(key, hasDied ? afterDeath(suspect, previous) : unmarked(suspect)),
      ),
  ];
}
