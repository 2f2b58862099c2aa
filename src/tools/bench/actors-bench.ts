import { extname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { ActorSystem } from '../../actor-system/actor-system.ts';
import { createActorSystem } from '../../actor-system/create-actor-system.ts';
import type { BenchOptions } from './bench.ts';
import { ClosedLoop } from './closed-loop.ts';
import { median, rounded } from './figures.ts';
import { openComedy, openCreateActor, openNact, type PlainActors } from './plain-actors.ts';

/**
 * The kinds of actors to measure. `durable` actors acknowledge an event once it is on disk, and `memory`
 * actors are the same without a disk. Both are measured with the default history and without one. The others run in this thread: plain XState actors, and those of nact
 * and comedy if installed.
 */
export const RATED_ACTORS = ['durable', 'memory', 'createActor', 'nact', 'comedy'] as const;
export type RatedActors = (typeof RATED_ACTORS)[number];

/** Events are sent round-robin to this many actors. */
const ACTORS = 1000;
const WARM_UP_MS = 2000;
/** A round alternates this often between a system with a history and one without. */
const TURNS = 2;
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

export interface ActorsBenchOptions
  extends Pick<BenchOptions, 'inFlight' | 'seconds' | 'rounds' | 'dataDir' | 'signal' | 'progress'> {
  readonly threads: number;
  readonly operations: readonly RatedActors[];
}

type Figures = Omit<ActorRow, 'protocol' | 'operation' | 'inFlight'>;

/**
 * A benchmark subject. Subjects alternate in each round, so that a slowdown of the machine affects all of
 * them.
 */
interface Subject {
  readonly operation: RatedActors;
  readonly inFlight?: number;
  measure(ms: number): Promise<Figures>;
}

type Send = (number: number) => Promise<void>;

/** Measures the event throughput of each requested kind of actor. */
export async function* benchActors(options: ActorsBenchOptions): AsyncGenerator<ActorRow> {
  const { operations, rounds, seconds, signal, progress } = options;
  progress('starting', 0);
  const closers: (() => Promise<void>)[] = [];
  try {
    const subjects: Subject[] = [];
    for (const operation of operations) subjects.push(...(await openSubjects(operation, options, closers)));
    const measured = subjects.map((): Figures[] => []);
    const turns = subjects.length * (rounds + 1);
    for (let round = 0; round <= rounds; round++) {
      for (const [index, { operation, inFlight, measure }] of subjects.entries()) {
        signal.throwIfAborted();
        const what = inFlight === undefined ? operation : `${operation}, ${inFlight} in flight`;
        const when = round === 0 ? 'warming up' : `round ${round} of ${rounds}`;
        progress(`${what}: ${when}`, (round * subjects.length + index) / turns);
        const figures = await measure(round === 0 ? WARM_UP_MS : seconds * 1000);
        if (round > 0) measured[index]!.push(figures);
      }
    }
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
  { threads, dataDir, inFlight, signal }: ActorsBenchOptions,
  closers: (() => Promise<void>)[],
): Promise<Subject[]> {
  if (operation === 'durable' || operation === 'memory') {
    const open = async (history: boolean): Promise<Send> => {
      const system = await createActorSystem<typeof import('./bench-machine.ts')>({
        machines: benchMachines(),
        threads,
        history,
        ...(operation === 'memory' ? {} : { dataDir: join(dataDir, history ? 'actors' : 'no-history') }),
      });
      closers.push(() => system[Symbol.asyncDispose]());
      return senderOf(system);
    };
    const [send, sendWithoutHistory] = [await open(true), await open(false)];
    return inFlight.map((level) => ({
      operation,
      inFlight: level,
      measure: (ms) =>
        measureInTurns(send, sendWithoutHistory, (one) => measureLoop(one, level, ms / (2 * TURNS), signal)),
    }));
  }
  const openers = { createActor: openCreateActor, nact: openNact, comedy: openComedy };
  const actors = await openers[operation](ACTORS);
  if (actors === undefined) return [];
  closers.push(() => actors.close());
  return [{ operation, measure: (ms) => measurePlain(actors, ms) }];
}

/** Returns the URL of the module that exports the benchmark machines. */
export function benchMachines(): URL {
  return new URL(`./bench-machine${extname(import.meta.url)}`, import.meta.url);
}

async function senderOf(system: ActorSystem<typeof import('./bench-machine.ts')>): Promise<Send> {
  const ids = Array.from({ length: ACTORS }, (_, id) => String(id));
  const actors = await Promise.all(ids.map((id) => system.start('counter', { id })));
  return (number) => actors[number % ACTORS]!.send({ type: 'add', by: 1 });
}

/** The order alternates, so that a steady change in the machine's speed favors neither system. */
async function measureInTurns(
  send: Send,
  sendWithoutHistory: Send,
  measure: (send: Send) => Promise<Figures>,
): Promise<Figures> {
  const turns: Figures[] = [];
  let [rates, ratesWithoutHistory] = [0, 0];
  for (let turn = 0; turn < TURNS; turn++)
    for (const one of turn % 2 === 0 ? [send, sendWithoutHistory] : [sendWithoutHistory, send]) {
      const figures = await measure(one);
      if (one === send) {
        turns.push(figures);
        rates += figures.perSecond;
      } else ratesWithoutHistory += figures.perSecond;
    }
  return { ...mediansOf(turns), historyRatio: rates / ratesWithoutHistory };
}

async function measureLoop(send: Send, inFlight: number, ms: number, signal: AbortSignal): Promise<Figures> {
  const loop = new ClosedLoop(send);
  loop.start(inFlight);
  try {
    const before = { completed: loop.completed, cpu: process.cpuUsage() };
    const { perSecond, p50Ms, p99Ms } = await loop.measure(() => sleep(ms, undefined, { signal }));
    const { user, system } = process.cpuUsage(before.cpu);
    return { perSecond, p50Ms, p99Ms, cpuUs: (user + system) / (loop.completed - before.completed) };
  } finally {
    if (!signal.aborted) await loop.stop();
  }
}

async function measurePlain(actors: PlainActors, ms: number): Promise<Figures> {
  const startedMs = performance.now();
  const before = process.cpuUsage();
  let events = 0;
  for (; performance.now() - startedMs < ms; events += PLAIN_EVENTS) await actors.send(PLAIN_EVENTS);
  const { user, system } = process.cpuUsage(before);
  return {
    perSecond: events / ((performance.now() - startedMs) / 1000),
    cpuUs: (user + system) / events,
  };
}

function mediansOf(rounds: readonly Figures[]): Figures {
  const of = (figure: (one: Figures) => number | undefined): number =>
    median(rounds.flatMap((one) => figure(one) ?? []));
  const rates = {
    perSecond: Math.round(of(({ perSecond }) => perSecond)),
    cpuUs: rounded(of(({ cpuUs }) => cpuUs)),
  };
  if (rounds[0]?.p50Ms === undefined) return rates;
  return {
    ...rates,
    p50Ms: rounded(of(({ p50Ms }) => p50Ms)),
    p99Ms: rounded(of(({ p99Ms }) => p99Ms)),
    ...(rounds[0].historyRatio !== undefined && {
      historyRatio: rounded(of(({ historyRatio }) => historyRatio)),
    }),
  };
}
