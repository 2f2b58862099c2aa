import type { ActorInvariant } from '../invariants/invariant.ts';
import type { History } from '../recorder/history.ts';
import type { Chore, ClerkStep } from './clerk-types.ts';

/** The longest time that a result or a due delay needs to reach a healthy shard. */
export const TRANSIT_MS = 30;

/** Lasts from the resolution of `pause` to the call of `resume`. It is empty if that call came first. */
interface Pause {
  fromMs: number;
  untilMs: number;
  /** The id of the first event that was sent after the call of `pause`. */
  readonly firstHeld: number;
  readonly isBulk: boolean;
}

interface Sent extends Chore {
  readonly calledMs: number;
  acceptedMs: number;
  /** Whether the transition for the end of the job throws once, which makes the job run again. */
  readonly endThrows: boolean;
  failures: number;
}

/** One run of a promise or an attempt. */
export interface Run {
  readonly id: number;
  readonly attempt: number;
  readonly startMs: number;
  endMs: number;
  /** The number of crashes before the start. */
  readonly faults: number;
  isStored?: boolean;
}

/** What was observed of one actor between its start and its deletion. */
export interface Incarnation {
  readonly id: string;
  readonly mayThrow: boolean;
  /** Indexed by id. */
  readonly sent: Sent[];
  readonly pauses: Pause[];
  /** The reads that were called between `pause` and `resume`. */
  readonly reads: { readonly pause: Pause; readonly atMs: number; readonly log: readonly ClerkStep[] }[];
  readonly runs: Run[];
  readonly stepsMs: number[];
  /** The id of the last event after which the actor was seen without jobs. */
  idleAfter: number;
  /** Set from the call of `pause` to the call of `resume`. */
  pause?: Pause | undefined;
  isDeleted?: boolean;
  /** The final log. */
  log?: readonly ClerkStep[];
}

interface Observed {
  readonly incarnation: Incarnation;
  readonly history: Pick<History, 'mayHaveRestartedInvocationsBy'>;
  /** A process that has lost the actor may run its code until it notices, but can commit nothing. */
  readonly mayHaveStaleOwner: boolean;
}

const isPausedAt = ({ pauses }: Incarnation, ms: number): boolean =>
  pauses.some(({ fromMs, untilMs }) => fromMs < ms && ms < untilMs);

const eventsIn = (log: readonly ClerkStep[]): number[] => log.flatMap(({ id, isEnd }) => (isEnd ? [] : id));

/** Returns the bounds of the time at which the input of a transition became due. */
function dueOf({ sent, runs, log }: Incarnation, { id, isEnd, run }: ClerkStep): readonly [number, number] {
  const { calledMs, acceptedMs, ms, endThrows } = sent[id]!;
  if (!isEnd) return [calledMs, acceptedMs];
  const dueMs = run === undefined ? log!.find((step) => step.id === id)!.atMs + ms : runs[run]!.endMs;
  return [dueMs, endThrows ? Number.POSITIVE_INFINITY : dueMs];
}

const pausedActorsRunNothing: ActorInvariant<Observed> = {
  name: 'A paused actor runs nothing',
  *violations({ incarnation, mayHaveStaleOwner }) {
    const { id, log = [], runs, stepsMs } = incarnation;
    for (const ms of mayHaveStaleOwner ? log.map(({ atMs }) => atMs) : stepsMs)
      if (isPausedAt(incarnation, ms)) yield `${id} took a transition at ${ms} ms`;
    for (const [index, { startMs }] of runs.entries())
      if (isPausedAt(incarnation, startMs) && (!mayHaveStaleOwner || log.some(({ run }) => run === index)))
        yield `${id} started a promise at ${startMs} ms`;
  },
};

/** A pause may overtake the events of an actor that waits for a restart. A bulk pause comes from another client. */
const pausesKeepTheirPlace: ActorInvariant<Observed> = {
  name: 'A pause follows the earlier calls',
  *violations({ incarnation: { id, reads, mayThrow } }) {
    for (const { pause, atMs, log } of reads) {
      const next = (eventsIn(log).at(-1) ?? -1) + 1;
      const mayOvertake = mayThrow || pause.isBulk;
      if ((next < pause.firstHeld && !mayOvertake) || (next > pause.firstHeld && atMs < pause.untilMs))
        yield `${id} was paused before event ${pause.firstHeld}, but was before event ${next} at ${atMs} ms`;
    }
  },
};

const heldInputsKeepTheirOrder: ActorInvariant<Observed> = {
  name: 'Held inputs are processed once and in order',
  *violations({ incarnation }) {
    const { id, log, sent } = incarnation;
    if (log === undefined) return;
    const expected = sent.flatMap(({ id, type }) => (type === 'throw' ? [] : id));
    if (String(eventsIn(log)) !== String(expected)) yield `${id} has processed the events ${eventsIn(log)}`;
    for (const [index, step] of log.entries()) {
      const [dueMs] = dueOf(incarnation, step);
      const overtaken = log
        .slice(index + 1)
        .find((later) => dueOf(incarnation, later)[1] + TRANSIT_MS < dueMs);
      if (overtaken !== undefined && isPausedAt(incarnation, dueMs))
        yield `${id} has processed ${JSON.stringify(step)}, due at ${dueMs} ms, before ${JSON.stringify(overtaken)}, due at ${dueOf(incarnation, overtaken)[1]} ms`;
    }
  },
};

const pausesRepeatNoPromise: ActorInvariant<Observed> = {
  name: 'A pause repeats no promise',
  *violations({ incarnation: { id, runs, sent, mayThrow }, history }) {
    for (const [index, run] of runs.entries()) {
      const again = runs.slice(index + 1).find(({ id, attempt }) => id === run.id && attempt === run.attempt);
      if (again === undefined || sent[run.id]!.endThrows) continue;
      if (run.isStored || !(mayThrow || history.mayHaveRestartedInvocationsBy(again.startMs)))
        yield `${id} ran attempt ${run.attempt} of job ${run.id} at ${run.startMs} ms and at ${again.startMs} ms`;
    }
  },
};

export const PAUSE_INVARIANTS: readonly ActorInvariant<Observed>[] = [
  pausedActorsRunNothing,
  pausesKeepTheirPlace,
  heldInputsKeepTheirOrder,
  pausesRepeatNoPromise,
];

/** A lost wake-up, a lost result, or a permit that a paused actor keeps, leaves a job unfinished. */
export const resumedActorsFinish: ActorInvariant<readonly Incarnation[]> = {
  name: 'A resumed actor finishes its work',
  *violations(incarnations) {
    for (const { id, sent, idleAfter } of incarnations)
      if (idleAfter < sent.length - 1)
        yield `${id} has not been idle since event ${idleAfter} of ${sent.length}`;
  },
};

export const pausesAreListed: ActorInvariant<{ id: string; isPaused: boolean; found: object }> = {
  name: 'Queries show which actors are paused',
  *violations({ id, isPaused, found }) {
    for (const [query, value] of Object.entries(found))
      if (value !== isPaused) yield `${query} returns ${value} for isPaused of ${id}`;
  },
};

/** Counts the situations that the invariants are about. */
export function countPauses(incarnations: readonly Incarnation[]): Record<string, number> {
  const count = <Item>(
    itemsOf: (incarnation: Incarnation) => readonly Item[],
    test: (item: Item, incarnation: Incarnation) => unknown,
  ) =>
    incarnations.flatMap((incarnation) => itemsOf(incarnation).filter((item) => test(item, incarnation)))
      .length;
  const held = (test: (step: ClerkStep, sent: Sent) => unknown) =>
    count(
      ({ log = [] }) => log,
      (step, incarnation) =>
        isPausedAt(incarnation, dueOf(incarnation, step)[0]) && test(step, incarnation.sent[step.id]!),
    );
  const pauses = incarnations.flatMap(({ pauses }) => pauses);
  return {
    heldEvents: held(({ isEnd }) => !isEnd),
    heldDelays: held(({ isEnd }, { type }) => isEnd && type === 'delay'),
    heldResults: held(({ isEnd }, { type }) => isEnd && type === 'promise'),
    heldAttempts: held(({ isEnd }, { type }) => isEnd && type === 'attempt'),
    heldFailures: count(
      ({ sent }) => sent,
      ({ type, calledMs }, incarnation) => type === 'throw' && isPausedAt(incarnation, calledMs),
    ),
    pausedReads: incarnations.flatMap(({ reads }) => reads).length,
    pausedDeletions: incarnations.filter(({ isDeleted, pause }) => isDeleted && pause).length,
    bulkPauses: pauses.filter(({ isBulk }) => isBulk).length,
    earlyResumptions: pauses.filter(({ fromMs, untilMs }) => untilMs < fromMs).length,
  };
}
