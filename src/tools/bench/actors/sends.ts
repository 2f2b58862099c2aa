import { join } from 'node:path';
import { createActorSystem } from '../../../durable/create-actor-system.ts';
import type { StartOperation } from '../closed-loop.ts';
import { cpuTimeUs, mediansOf } from '../figures.ts';
import { measureInTurns, measureLoad, type Subject } from '../turns.ts';
import { openComedy, openCreateActor, openNact, type PlainActors } from './plain-actors.ts';
import { type ActorBenchOptions, MACHINES, type WorkloadMachines } from './runtime.ts';

/**
 * The kinds of actors to measure. `durable` actors acknowledge an event once it is on disk, and `memory`
 * actors are the same without a disk. Both are measured with the default history and without one. The
 * others run in this thread: plain XState actors, and those of nact and comedy if installed.
 */
export const RATED_ACTORS = ['durable', 'memory', 'createActor', 'nact', 'comedy'] as const;
export type RatedActors = (typeof RATED_ACTORS)[number];

/** Events are sent round-robin to this many actors. */
const ACTORS = 1000;
const WARM_UP_MS_MAX = 2000;
/** The batch size for actors that run in this thread. */
const PLAIN_EVENTS = 10_000;

/** The median results over all rounds. */
export interface ActorRow {
  readonly protocol: 'actors';
  readonly operation: RatedActors;
  /** Undefined if events are not acknowledged individually. */
  readonly inFlight?: number;
  readonly perSecond: number;
  readonly p50Ms?: number;
  readonly p99Ms?: number;
  /** CPU time per event in microseconds, summed over all threads. */
  readonly cpuUs: number;
  /** The throughput with the default history, divided by that with `history: false` in the same round. */
  readonly historyRatio?: number;
}

type Figures = Omit<ActorRow, 'protocol' | 'operation' | 'inFlight'>;
type SendSubject = Subject<Figures> & Pick<ActorRow, 'operation' | 'inFlight'>;

/** Measures the throughput of one-way events for each requested kind of actor. */
export async function* benchSends(
  operations: readonly RatedActors[],
  options: ActorBenchOptions,
): AsyncGenerator<ActorRow> {
  options.progress('starting', 0);
  const closers: (() => Promise<void>)[] = [];
  try {
    const subjects: SendSubject[] = [];
    for (const operation of operations) subjects.push(...(await openSubjects(operation, options, closers)));
    const measured = await measureInTurns(subjects, options);
    for (const [index, { operation, inFlight }] of subjects.entries()) {
      const figures = mediansOf(measured[index]!);
      yield { protocol: 'actors', operation, ...(inFlight === undefined ? {} : { inFlight }), ...figures };
    }
  } finally {
    for (const close of closers) await close();
  }
}

async function openSubjects(
  operation: RatedActors,
  { threads, dataDir, inFlight: levels, seconds, signal }: ActorBenchOptions,
  closers: (() => Promise<void>)[],
): Promise<SendSubject[]> {
  const subjectOf = (label: string, measure: (ms: number) => Promise<Figures>): SendSubject => ({
    operation,
    label,
    warmUp: () => measure(Math.min(WARM_UP_MS_MAX, seconds * 1000)),
    measure: () => measure(seconds * 1000),
  });
  if (operation === 'durable' || operation === 'memory') {
    const open = async (history: boolean): Promise<StartOperation> => {
      const system = await createActorSystem<WorkloadMachines>({
        machines: MACHINES,
        threads,
        history,
        ...(operation === 'memory' ? {} : { dataDir: join(dataDir, history ? 'actors' : 'no-history') }),
      });
      closers.push(() => system[Symbol.asyncDispose]());
      const ids = Array.from({ length: ACTORS }, (_, id) => String(id));
      const actors = await Promise.all(ids.map((id) => system.start('toggler', { id })));
      return (number) => actors[number % ACTORS]!.send({ type: 'add', by: 1 });
    };
    const senders = [await open(true), await open(false)] as const;
    return levels.map((inFlight) => ({
      ...subjectOf(`${operation}, ${inFlight} in flight`, (ms) =>
        compareHistories(senders, inFlight, ms, signal),
      ),
      inFlight,
    }));
  }
  const openers = { createActor: openCreateActor, nact: openNact, comedy: openComedy };
  const actors = await openers[operation](ACTORS);
  if (actors === undefined) return [];
  closers.push(() => actors.close());
  return [subjectOf(operation, (ms) => measurePlain(actors, ms))];
}

/** The order alternates, so that a steady change in the machine's speed favors neither system. */
async function compareHistories(
  [send, sendWithoutHistory]: readonly [StartOperation, StartOperation],
  inFlight: number,
  ms: number,
  signal: AbortSignal,
): Promise<Figures> {
  const order = [send, sendWithoutHistory, sendWithoutHistory, send];
  const withHistory: Figures[] = [];
  const withoutHistory: Figures[] = [];
  for (const start of order) {
    const beforeUs = cpuTimeUs();
    const { measurement, completed } = await measureLoad({ start, inFlight, ms: ms / order.length }, signal);
    const cpuUs = (cpuTimeUs() - beforeUs) / completed;
    (start === send ? withHistory : withoutHistory).push({ ...measurement, cpuUs });
  }
  const figures = mediansOf(withHistory);
  return { ...figures, historyRatio: figures.perSecond / mediansOf(withoutHistory).perSecond };
}

async function measurePlain(actors: PlainActors, ms: number): Promise<Figures> {
  const startedMs = performance.now();
  const beforeUs = cpuTimeUs();
  let events = 0;
  for (; performance.now() - startedMs < ms; events += PLAIN_EVENTS) await actors.send(PLAIN_EVENTS);
  return {
    perSecond: events / ((performance.now() - startedMs) / 1000),
    cpuUs: (cpuTimeUs() - beforeUs) / events,
  };
}
