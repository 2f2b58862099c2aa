import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { createActorSystem } from '../../../durable/create-actor-system.ts';
import type { ActorSystem } from '../../../durable/system/actor-system.ts';
import { repeat } from '../closed-loop.ts';
import { rounded } from '../figures.ts';
import { PROGRESS_MS } from '../turns.ts';
import { measureQueries, type QueryTimes } from './actor-queries.ts';
import { inNewProcess, type Reporting } from './processes/new-process.ts';
import { type ActorBenchOptions, MACHINES, type WorkloadMachines } from './runtime.ts';

/** One in `PER_TIMER` actors has a pending timer, and one in `PER_ACTIVE` receives events. */
const PER_TIMER = 10;
const PER_ACTIVE = 100;
/** The number of events sent to each active actor. */
const EVENTS = 10;
/** The number of additional actors that fail before the others start. */
const FAILED = 10;
const IN_FLIGHT = 1024;

/** The cost of running a very large number of durable actors. */
export interface ManyActorsRow {
  readonly protocol: 'actors';
  readonly operation: 'many';
  readonly actors: number;
  readonly timers: number;
  readonly startedPerSecond: number;
  /** The seconds that it takes to reopen the system with all actors on disk. */
  readonly openedS: number;
  /** Events per second while 1% of the actors are active. */
  readonly perSecond: number;
  /** Peak memory of the process that starts all actors, and (`activeMb`) of a new one while 1% are active. */
  readonly startingMb: number;
  readonly activeMb: number;
  /** The part of `activeMb` that consists of mapped files, which the system can reclaim. Known only on Linux. */
  readonly mappedMb: number | undefined;
  readonly queryMs: QueryTimes;
}

export interface ManyActorsOptions
  extends Pick<ActorBenchOptions, 'threads' | 'dataDir' | 'signal' | 'progress'> {
  readonly actors: number;
}

type Reopened = Pick<ManyActorsRow, 'openedS' | 'perSecond' | 'activeMb' | 'mappedMb' | 'queryMs'>;

/** Starts durable actors, reopens the system in a new process, sends events to 1% of the actors, then lists and counts them. */
export async function* benchManyActors(options: ManyActorsOptions): AsyncGenerator<ManyActorsRow> {
  const { actors: count, threads, dataDir } = options;
  let earlyMs = 0;
  const starting = await withMemory(async () => {
    await using system = await open(options);
    await failFew(system);
    earlyMs = Date.now() + 1;
    // The `await` keeps the system open until all actors have started.
    return await measureRate(count, 'starting', options, (index) =>
      system.start(isSleeper(index) ? 'sleeper' : 'toggler', { id: idOf(index) }),
    );
  });
  yield {
    protocol: 'actors',
    operation: 'many',
    actors: count,
    timers: Math.ceil(count / PER_TIMER),
    startedPerSecond: Math.round(starting.result),
    startingMb: starting.megabytes,
    ...(await inNewProcess<Reopened>('reopenMany', { actors: count, threads, dataDir, earlyMs }, options)),
  };
}

export async function reopenMany(
  options: ManyActorsOptions & { readonly earlyMs: number },
): Promise<Reopened> {
  const openingMs = performance.now();
  await using system = await open(options);
  const openedS = (performance.now() - openingMs) / 1000;
  const active = await withMemory(() => sendToFew(system, options));
  return {
    openedS: rounded(openedS),
    perSecond: Math.round(active.result),
    activeMb: active.megabytes,
    mappedMb: mappedMegabytes(),
    queryMs: await measureQueries(system, options.earlyMs, idOf(Math.floor(options.actors / 200))),
  };
}

function open({ threads, dataDir }: ManyActorsOptions): Promise<ActorSystem<WorkloadMachines>> {
  return createActorSystem<WorkloadMachines>({
    machines: MACHINES,
    threads,
    history: false,
    dataDir: join(dataDir, 'many'),
    onActorFailed: () => {},
  });
}

async function failFew(system: ActorSystem<WorkloadMachines>): Promise<void> {
  for (let index = 0; index < FAILED; index++) {
    const actor = await system.start('faulty', { id: idOf(index) });
    await actor.ask({ type: 'fail' }).catch(() => {});
  }
}

function sendToFew(system: ActorSystem<WorkloadMachines>, options: ManyActorsOptions): Promise<number> {
  const activeCount = Math.max(1, Math.floor(options.actors / PER_ACTIVE));
  return measureRate(activeCount * EVENTS, 'sending to 1%', options, (number) => {
    // Add 1 to pick the toggler that follows a sleeper.
    const index = (number % activeCount) * PER_ACTIVE + 1;
    return system.get('toggler', idOf(index)).send({ type: 'add', by: 1 });
  });
}

function isSleeper(index: number): boolean {
  return index % PER_TIMER === 0;
}

function idOf(index: number): string {
  return `actor-${index}`;
}

/** Runs `work` `count` times with bounded concurrency, and returns the rate per second. */
export async function measureRate(
  count: number,
  what: string,
  { signal, progress }: Reporting,
  work: (index: number) => Promise<unknown>,
): Promise<number> {
  const startedMs = performance.now();
  let reportedMs = 0;
  await repeat(count, IN_FLIGHT, (index) => {
    signal.throwIfAborted();
    if (performance.now() - reportedMs > PROGRESS_MS) {
      reportedMs = performance.now();
      progress(`${what}: ${index.toLocaleString('en-US')}`, index / count);
    }
    return work(index);
  });
  return count / ((performance.now() - startedMs) / 1000);
}

/** Returns the memory of this process that consists of mapped files. Known only on Linux. */
export function mappedMegabytes(): number | undefined {
  if (process.platform !== 'linux') return undefined;
  const [, kilobytes] = /^RssFile:\s*(\d+) kB$/m.exec(readFileSync('/proc/self/status', 'utf8')) ?? [];
  return kilobytes === undefined ? undefined : Math.round(Number(kilobytes) / 1024);
}

/** Runs `work` and samples the peak memory of the process. */
async function withMemory<Result>(
  work: () => Promise<Result>,
): Promise<{ readonly result: Result; readonly megabytes: number }> {
  let bytes = process.memoryUsage.rss();
  const sampler = setInterval(() => {
    bytes = Math.max(bytes, process.memoryUsage.rss());
  }, PROGRESS_MS);
  try {
    const result = await work();
    return { result, megabytes: Math.round(Math.max(bytes, process.memoryUsage.rss()) / 1024 ** 2) };
  } finally {
    clearInterval(sampler);
  }
}
