import type { JournalView, JournalWrite } from '../../../../actors/storage/journal.ts';
import { actorKeyIn } from '../../data/actor-record.ts';
import { put, putOrRemove, readValue, TABLES } from '../../data/records.ts';
import type { ActorKey } from '../../messages/addresses.ts';
import { NO_ENTRY } from '../../messages/executor-messages.ts';
import { type Format, PLAIN, tupleOf } from '../../messages/format.ts';

/** The shortest time for which running code is watched. */
export const WATCH_MS = 1000;

/** An actor fails after this many deaths under its own marker. */
export const DEATHS_MAX = 3;

/** What a shard remembers of its recent runs. */
export interface Runs {
  /** False once the run has drained. */
  readonly isOpen: boolean;
  /** The number of runs that have ended uncleanly since the last steady one. */
  readonly uncleanEnds: number;
  /** Longer than any of these runs has lasted on probation. */
  readonly lifetimeMs: number;
  /** How long promises are watched. */
  readonly watchMs: number;
  /** The process of the latest run. If the next run has the same, only a thread or the leadership has ended. */
  readonly processId?: string | undefined;
}

export const STEADY: Runs = { isOpen: true, uncleanEnds: 0, lifetimeMs: WATCH_MS, watchMs: WATCH_MS };

/** An actor whose code is running on probation, or was running when a process died. */
export interface Suspect {
  /** The marker: the mailbox entry that is being processed, or `NO_ENTRY` for a load or for running code. */
  readonly marked: number | undefined;
  /** Whether the code of other marked actors may be running too, or the marker covers earlier entries as well. */
  readonly isShared: boolean;
  /** The number of deaths under the shared markers of running code. They do not count against the actor. */
  readonly sharedDeaths: number;
  /** The number of deaths under the actor's own marker, and the value of that marker or of that of a batch. */
  readonly deaths: number;
  readonly blamed: number | undefined;
}

export const UNSUSPECTED: Suspect = {
  marked: undefined,
  isShared: false,
  sharedDeaths: 0,
  deaths: 0,
  blamed: undefined,
};

/** Stays until the next load of an actor whose snapshot may kill the process, so that no background work reads it. */
export const CONVICTED: Suspect = { ...UNSUSPECTED, deaths: DEATHS_MAX };

export function isConvicted(suspect: Suspect | undefined): boolean {
  return suspect?.deaths === DEATHS_MAX && suspect.blamed === undefined;
}

const RUNS: Format<Runs> = tupleOf<Runs>({
  isOpen: PLAIN,
  uncleanEnds: PLAIN,
  lifetimeMs: PLAIN,
  watchMs: PLAIN,
  processId: PLAIN,
});
const SUSPECT: Format<Suspect> = tupleOf<Suspect>({
  marked: PLAIN,
  isShared: PLAIN,
  sharedDeaths: PLAIN,
  deaths: PLAIN,
  blamed: PLAIN,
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
    readValue(bytes, SUSPECT)!,
  ]);
}

export function suspectWrite(key: ActorKey, suspect: Suspect | undefined): JournalWrite {
  return putOrRemove([TABLES.suspect, ...key], suspect, SUSPECT);
}

/** Returns the record of a suspect after its code has stopped. Returns undefined if nothing speaks against it. */
export function afterEnd(suspect: Suspect, hasDied: boolean): Suspect | undefined {
  const { marked, isShared, sharedDeaths, deaths, blamed } = suspect;
  const unmarked = { ...suspect, marked: undefined };
  if (marked === undefined || !hasDied) return deaths + sharedDeaths === 0 ? undefined : unmarked;
  if (isShared && marked !== NO_ENTRY) return { ...unmarked, blamed: marked };
  if (isShared) return { ...unmarked, sharedDeaths: sharedDeaths + 1 };
  return { ...unmarked, deaths: marked === blamed ? deaths + 1 : 1, blamed: marked };
}

/**
 * Returns the writes that record the start of a run, and what the end of the previous one means. They must be durable
 * before any code runs, because that code may end this run too.
 * @param mayFollowDeath False if the process of the previous run is known to have survived it.
 */
export function beginRun(journal: JournalView, mayFollowDeath: boolean, processId?: string): JournalWrite[] {
  const previous = readRuns(journal);
  const { processId: previousId, ...runs } = previous ?? STEADY;
  const hasSurvived = !mayFollowDeath || (processId !== undefined && processId === previousId);
  const hasDied = !hasSurvived && previous?.isOpen === true;
  const markers = readSuspects(journal).filter(([, { marked }]) => marked !== undefined);
  return [
    runsWrite({
      ...runs,
      isOpen: true,
      uncleanEnds: runs.uncleanEnds + Number(hasDied),
      ...(processId && { processId }),
    }),
    ...markers.map(([key, suspect]) => suspectWrite(key, afterEnd(suspect, hasDied))),
  ];
}
