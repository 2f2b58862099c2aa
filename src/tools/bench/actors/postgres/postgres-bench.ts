import { type Measurement, repeat } from '../../closed-loop.ts';
import { rounded } from '../../figures.ts';
import { measureLoad } from '../../turns.ts';
import { runtimeOf } from '../runtime.ts';
import { measureWorkloads, type WorkloadSubject } from '../workload-subjects.ts';
import { WORKLOADS } from '../workloads.ts';
import { BenchSchema, type BenchSystem, type PostgresBenchOptions } from './bench-schema.ts';

export const POSTGRES_OPERATIONS = ['postgres', 'takeover', 'churn'] as const;

const PROCESSES = 3;
const BLOCKING_IN_FLIGHT = 256;
const FEW_ACTORS = 1000;
/** Enough actors to reach every shard. */
const PROBED_ACTORS = 200;
const STARTS_IN_FLIGHT = 1024;
const PATIENT = { timeoutMs: 120_000 };
/** Whether a transaction is open in each period of `churn`. */
const CHURN_PERIODS = [false, false, false, true, false];

export interface PostgresRateRow extends Measurement {
  readonly protocol: 'actors';
  readonly operation: 'postgres';
  readonly workload: keyof typeof WORKLOADS;
  readonly processes: number;
  readonly inFlight: number;
  /** The rate divided by that of one process. */
  readonly oneProcessRatio?: number;
}

export interface TakeoverRow {
  readonly protocol: 'actors';
  readonly operation: 'takeover';
  readonly actors: number;
  /** The time until actors of all shards have answered, after one of two processes has closed or has been killed. */
  readonly closedMs: number;
  readonly killedMs: number;
  /** The memory of the process that has taken over. */
  readonly memoryMb: number;
}

export interface ChurnRow extends Measurement {
  readonly protocol: 'actors';
  readonly operation: 'churn';
  readonly untilS: number;
  readonly hasOpenTransaction: boolean;
  /** The size of all tables and indexes at the end of the period. */
  readonly tablesMb: number;
}

export type PostgresRow = PostgresRateRow | TakeoverRow | ChurnRow;

/** Measures one process that calls its own actors, and the capacity that more processes add. */
export async function* benchPostgres(options: PostgresBenchOptions): AsyncGenerator<PostgresRateRow> {
  options.progress('starting the processes', 0);
  await using one = new BenchSchema(options);
  await using several = new BenchSchema(options);
  const [alone, shared] = [await one.create(), await several.create()];
  for (let count = 1; count < PROCESSES; count++) await several.addReplica();
  await several.balanced(shared, PROCESSES);
  const subjects: (WorkloadSubject & Pick<PostgresRateRow, 'workload' | 'processes'>)[] = [];
  for (const [workload, processes, system] of [
    ['ask', 1, alone],
    ['ask', PROCESSES, shared],
    ['workflow', 1, alone],
    ['ask-blocking', 1, alone],
    ['ask-blocking', PROCESSES, shared],
  ] as const) {
    const runtime = runtimeOf(system, system);
    const start = await WORKLOADS[workload](runtime);
    const subject = {
      workload,
      processes,
      label: `${workload} on ${processes}`,
      start,
      flushes: runtime.flushes,
    };
    const levels = workload === 'ask-blocking' ? [BLOCKING_IN_FLIGHT] : options.inFlight;
    subjects.push(...levels.map((inFlight) => ({ ...subject, inFlight })));
  }
  const figures = await measureWorkloads(subjects, options);
  for (const [index, { workload, processes, inFlight }] of subjects.entries()) {
    const { flushes: _, ...measurement } = figures[index]!;
    const single = subjects.findIndex((other) => other.workload === workload && other.inFlight === inFlight);
    const ratio = processes > 1 && {
      oneProcessRatio: rounded(measurement.perSecond / figures[single]!.perSecond),
    };
    yield {
      protocol: 'actors',
      operation: 'postgres',
      workload,
      processes,
      inFlight,
      ...measurement,
      ...ratio,
    };
  }
}

/** Measures how the number of idle actors affects a takeover. */
export async function* benchTakeover(
  options: PostgresBenchOptions & { readonly actors: number },
): AsyncGenerator<TakeoverRow> {
  for (const actors of new Set([Math.min(FEW_ACTORS, options.actors), options.actors])) {
    await using schema = new BenchSchema(options);
    await startCounters(await schema.create({ idleMs: 0 }), actors, options);
    const [closing, killed] = [await schema.addReplica(), await schema.addReplica()];
    const caller = await schema.connect();
    const msUntilAnswered = async (end: () => Promise<void>): Promise<number> => {
      await schema.balanced(caller, 2);
      const startMs = performance.now();
      await end();
      await repeat(Math.min(PROBED_ACTORS, actors), PROBED_ACTORS, (index) =>
        caller.get('counter', String(index)).ask({ type: 'increment' }, PATIENT),
      );
      return Math.round(performance.now() - startMs);
    };
    options.progress('taking over', 1);
    const closedMs = await msUntilAnswered(() => closing.close());
    const last = await schema.addReplica();
    const killedMs = await msUntilAnswered(() => killed.kill());
    yield {
      protocol: 'actors',
      operation: 'takeover',
      actors,
      closedMs,
      killedMs,
      memoryMb: await last.ask(),
    };
  }
}

/** Runs workflows that are deleted when they end. During one period, a transaction prevents all vacuuming. */
export async function* benchChurn(options: PostgresBenchOptions): AsyncGenerator<ChurnRow> {
  const { seconds, signal, progress } = options;
  await using schema = new BenchSchema(options);
  const system = await schema.create({ retention: { doneMs: 5000 } });
  const start = await WORKLOADS.workflow(runtimeOf(system, system));
  const load = { start, inFlight: options.inFlight.at(-1)!, ms: seconds * 1000 };
  for (const [period, hasOpenTransaction] of CHURN_PERIODS.entries()) {
    await using application = schema.connection();
    if (hasOpenTransaction) await application.query('BEGIN; SELECT txid_current()');
    const { measurement } = await measureLoad(load, signal, (part) =>
      progress('running workflows', (period + part) / CHURN_PERIODS.length),
    );
    const figures = { untilS: (period + 1) * seconds, ...measurement, tablesMb: await schema.megabytes() };
    yield { protocol: 'actors', operation: 'churn', hasOpenTransaction, ...figures };
  }
}

/** Closes the system afterwards, so that no actor is in memory. */
async function startCounters(
  system: BenchSystem,
  count: number,
  options: PostgresBenchOptions,
): Promise<void> {
  await repeat(count, STARTS_IN_FLIGHT, (index) => {
    options.signal.throwIfAborted();
    if (index % STARTS_IN_FLIGHT === 0) options.progress(`starting ${count} actors`, index / count);
    return system.start('counter', { id: String(index), ...PATIENT });
  });
  await system.close();
}
