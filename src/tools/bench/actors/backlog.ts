import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { createActorSystem } from '../../../durable/create-actor-system.ts';
import { repeat } from '../closed-loop.ts';
import { rounded } from '../figures.ts';
import { mappedMegabytes, measureRate } from './many-actors.ts';
import { BenchSchema } from './postgres/bench-schema.ts';
import { distantDatabase } from './postgres/distant-database.ts';
import { inNewProcess, type Reporting } from './processes/new-process.ts';
import { type ActorBenchOptions, MACHINES, type WorkloadMachines } from './runtime.ts';

export const BACKLOG_OPERATIONS = ['backlog', 'recovery'] as const;

const ACTORS_MAX = { backlog: 50_000, recovery: 5000 };
const SUBJECTS = {
  backlog: [
    { work: 'timers', kills: 0 },
    { work: 'jobs', kills: 0 },
  ],
  recovery: [
    { work: 'timers', kills: 1 },
    { work: 'timers', kills: 2 },
  ],
} as const;
/** Each call goes to another of these, so most calls have to load their actor. */
const IDLE_ACTORS_MAX = 4000;
const INTERVAL_MS = { call: 25, count: 250 };
const ROUND_TRIP_MS = 20;
/** Longer than the default lease. */
const LEASE_WAIT_MS = 6500;
const PATIENT = { timeoutMs: 600_000 };

/** A new process with default options works off stored work, while it serves calls to idle actors. */
export interface BacklogRow {
  readonly protocol: 'actors';
  readonly operation: (typeof BACKLOG_OPERATIONS)[number];
  readonly system: 'durable' | 'postgres';
  readonly work: 'timers' | 'jobs';
  /** How many processes were killed before. */
  readonly kills: number;
  readonly actors: number;
  readonly seconds: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
  /** The most memory of the process, without mapped files. */
  readonly memoryMb: number;
}

type Options = ActorBenchOptions & { readonly actors: number; readonly postgres?: string | undefined };
type Figures = Pick<BacklogRow, 'seconds' | 'p50Ms' | 'p99Ms' | 'memoryMb'>;

interface Plan extends Pick<BacklogRow, 'work' | 'kills' | 'actors'> {
  readonly storage: object;
}

/** PostgreSQL is measured only if it has a URL. For `recovery`, it is 20 ms away. */
export async function* benchBacklogs(
  operation: BacklogRow['operation'],
  options: Options,
): AsyncGenerator<BacklogRow> {
  const { postgres, threads, signal } = options;
  const actors = Math.min(options.actors, ACTORS_MAX[operation]);
  for (const system of postgres === undefined ? (['durable'] as const) : (['durable', 'postgres'] as const))
    for (const subject of SUBJECTS[operation]) {
      const { work, kills } = subject;
      await using schema =
        system === 'postgres' ? new BenchSchema({ ...options, postgres: postgres! }) : undefined;
      using distant = schema && kills > 0 ? await distantDatabase(postgres!, ROUND_TRIP_MS) : undefined;
      const planFor = (connectionString = postgres): Plan => {
        const dataDir = join(options.dataDir, `${work}-${kills}`);
        const place = schema ? { postgres: { connectionString, schema: schema.name } } : { dataDir };
        return { ...subject, actors, storage: { threads, ...place } };
      };
      for (const count of kills === 2 ? [0, actors] : [actors]) {
        const dueAt = await inNewProcess<number>('buildBacklog', { ...planFor(), actors: count }, options);
        options.progress('waiting for the timers and leases', 1);
        await sleep(Math.max(dueAt - Date.now(), distant ? LEASE_WAIT_MS : 0), undefined, { signal });
      }
      const figures = await inNewProcess<Figures>('workOffBacklog', planFor(distant?.url), options);
      yield { protocol: 'actors', operation, system, ...subject, actors, ...figures };
    }
}

/** Stores the work, and returns when it is due. The system stays open if its process is to be killed. */
export async function buildBacklog(plan: Plan & Reporting): Promise<number> {
  const { work, actors, kills } = plan;
  const system = await open(plan);
  const startMs = Date.now();
  const idle = Math.min(actors, IDLE_ACTORS_MAX);
  await repeat(idle, IDLE_ACTORS_MAX, async (id) =>
    (await system.start('counter', { id: String(id), ...PATIENT })).getSnapshot(PATIENT),
  );
  // The code was cold so far, so the other actors start within this time.
  const dueAt = work === 'jobs' || actors === 0 ? 0 : Date.now() + ((Date.now() - startMs) * actors) / idle;
  await measureRate(actors, `storing ${work}`, plan, async (id) => {
    const input = { dueAt, builder: process.pid };
    await (
      await system.start(work === 'jobs' ? 'job' : 'reminder', { id: String(id), input, ...PATIENT })
    ).getSnapshot(PATIENT);
  });
  await system.count({}, PATIENT);
  if (kills === 0) await system.close();
  return dueAt;
}

export async function workOffBacklog(plan: Plan & Reporting): Promise<Figures> {
  const { work, actors, progress } = plan;
  await using system = await open(plan);
  const startMs = performance.now();
  const calls: Promise<number>[] = [];
  let memoryMb = 0;
  const call = (): void => {
    const [sentMs, id] = [performance.now(), String(calls.length % Math.min(actors, IDLE_ACTORS_MAX))];
    calls.push(
      system
        .get('counter', id)
        .ask({ type: 'increment' }, PATIENT)
        .then(() => performance.now() - sentMs),
    );
    memoryMb = Math.max(memoryMb, process.memoryUsage.rss() / 1024 ** 2 - (mappedMegabytes() ?? 0));
  };
  const caller = setInterval(call, INTERVAL_MS.call);
  for (let done = 0; done < actors;) {
    await sleep(INTERVAL_MS.count);
    done = (await system.count({ status: 'done' }, PATIENT)).total;
    progress(`working off ${work}`, done / actors);
  }
  const seconds = rounded((performance.now() - startMs) / 1000);
  clearInterval(caller);
  const times = (await Promise.all(calls)).sort((one, other) => one - other);
  const quantile = (part: number): number => Math.round(times[Math.floor(part * times.length)]!);
  return { seconds, p50Ms: quantile(0.5), p99Ms: quantile(0.99), memoryMb: Math.round(memoryMb) };
}

function open({ storage }: Plan) {
  return createActorSystem<WorkloadMachines>({ machines: MACHINES, onWarning() {}, ...storage });
}
