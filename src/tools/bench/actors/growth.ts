import { join } from 'node:path';
import { createActor, toPromise } from '../../../../actors/xstate/library.ts';
import { createActorSystem } from '../../../durable/create-actor-system.ts';
import type { ActorSystem } from '../../../durable/system/actor-system.ts';
import { repeat } from '../closed-loop.ts';
import { median, rounded } from '../figures.ts';
import { measureInTurns, type Subject } from '../turns.ts';
import { mappedMegabytes } from './many-actors.ts';
import { type ActorBenchOptions, LIMITS, SYSTEM_SETTINGS, type WorkloadMachines } from './runtime.ts';
import { batch, MESSAGE_BYTES } from './workload-machines.ts';

export const GROWTH_OPERATIONS = ['footprint', 'append-5mb', 'fan-in', 'long-function', 'services'] as const;
type GrowthOperation = (typeof GROWTH_OPERATIONS)[number];

/** The number of actors of each machine in `footprint`, of messages in the conversation, of promises and of steps. */
const SIZES = { counter: 10_000, cart: 250, messages: 5000, promises: 1000, steps: 1000 };
type Sizes = Readonly<typeof SIZES>;
const STARTS_IN_FLIGHT = 64;

interface Figures {
  /** The memory of the process for each actor in memory, with a small context and with one of 100 kB. */
  readonly footprint: { readonly smallKb: number; readonly largeKb: number };
  /** The bytes written to the journal, averaged over the `events` from one whole snapshot to the next. */
  readonly 'append-5mb': { readonly events: number; readonly bytesPerEvent: number };
  readonly 'fan-in': { readonly plainMs: number; readonly durableMs: number; readonly plainRatio: number };
  /** The median time of the steps around the 10th and of the last ones, and the bytes per step of the whole run and of a tenth. */
  readonly 'long-function': Readonly<Record<'earlyMs' | 'lateMs' | 'shortBytes' | 'longBytes', number>>;
  /** The median time of a step that does nothing, and of a call to a service inside a step. */
  readonly services: Readonly<Record<'stepMs' | 'callMs' | 'stepRatio', number>>;
}

export type GrowthRow = {
  [Operation in GrowthOperation]: {
    readonly protocol: 'actors';
    readonly operation: Operation;
  } & Figures[Operation];
}[GrowthOperation];

type System = ActorSystem<WorkloadMachines>;
type Options = Omit<ActorBenchOptions, 'inFlight'>;

/** Measures the costs that depend on the size of a durable actor. */
export async function* benchGrowth(
  operations: readonly GrowthOperation[],
  options: Options,
  sizes: Sizes = SIZES,
): AsyncGenerator<GrowthRow> {
  const measures = {
    footprint: measureFootprint,
    'append-5mb': measureAppends,
    'fan-in': measureFanIn,
    'long-function': measureSteps,
    services: measureServices,
  };
  for (const operation of GROWTH_OPERATIONS.filter((name) => operations.includes(name))) {
    options.progress(operation, 0);
    await using system = await createActorSystem<WorkloadMachines>({
      ...SYSTEM_SETTINGS,
      ...(operation === 'services' && { services: { echo: (value: unknown) => value } }),
      threads: options.threads,
      inMemoryMax: 2 * (sizes.counter + sizes.cart),
      dataDir: join(options.dataDir, operation),
    });
    const figures = await measures[operation](system, options, sizes);
    yield { protocol: 'actors', operation, ...figures } as GrowthRow;
  }
}

async function measureFootprint(
  system: System,
  { signal }: Options,
  sizes: Sizes,
): Promise<Figures['footprint']> {
  let next = 0;
  const kilobytesAfterAdding = async (machine: 'counter' | 'cart'): Promise<number> => {
    await repeat(sizes[machine], STARTS_IN_FLIGHT, async () => {
      signal.throwIfAborted();
      const actor = await system.start(machine as 'counter', { id: String(next++), ...LIMITS });
      await actor.ask({ type: 'increment' }, LIMITS);
    });
    return (process.memoryUsage.rss() - (mappedMegabytes() ?? 0) * 1024 ** 2) / 1000;
  };
  const kilobytesOf = async (machine: 'counter' | 'cart'): Promise<number> => {
    // The first half of the actors pays for compiled code, caches and young generations.
    const before = await kilobytesAfterAdding(machine);
    return rounded(((await kilobytesAfterAdding(machine)) - before) / sizes[machine]);
  };
  return { smallKb: await kilobytesOf('counter'), largeKb: await kilobytesOf('cart') };
}

async function measureAppends(
  system: System,
  { signal }: Options,
  { messages }: Sizes,
): Promise<Figures['append-5mb']> {
  const actor = await system.start('conversation', { id: 'a', input: messages, ...LIMITS });
  const written = async (): Promise<number> => (await system.tally()).bytes;
  // `start` may resolve before the first snapshot is written.
  await actor.getSnapshot(LIMITS);
  const before = await written();
  let events = 0;
  let [previous, total] = [before, before];
  while (total - previous < messages * MESSAGE_BYTES) {
    signal.throwIfAborted();
    const count = await actor.request({ type: 'increment' }, LIMITS);
    if (count !== ++events) throw new Error(`the conversation responded to event ${events} with ${count}`);
    [previous, total] = [total, await written()];
  }
  return { events, bytesPerEvent: Math.round((total - before) / events) };
}

async function measureFanIn(
  system: System,
  options: Options,
  { promises }: Sizes,
): Promise<Figures['fan-in']> {
  let next = 0;
  const subjectOf = (label: string, run: () => Promise<unknown>): Subject<number> => {
    const measure = async (): Promise<number> => {
      const startedMs = performance.now();
      await run();
      return performance.now() - startedMs;
    };
    return { label: `fan-in, ${label}`, warmUp: measure, measure };
  };
  const subjects = [
    subjectOf('plain XState', () => toPromise(createActor(batch, { input: promises }).start())),
    subjectOf('durable', async () => {
      const actor = await system.start('batch', { id: String(next++), input: promises, ...LIMITS });
      await actor.output(LIMITS);
    }),
  ];
  const [plainMs, durableMs] = (await measureInTurns(subjects, options)).map(median) as [number, number];
  return {
    plainMs: rounded(plainMs),
    durableMs: rounded(durableMs),
    plainRatio: rounded(durableMs / plainMs),
  };
}

async function measureSteps(system: System, _: Options, { steps }: Sizes): Promise<Figures['long-function']> {
  const run = async (id: string, input: number): Promise<{ gaps: number[]; bytes: number }> => {
    const before = await system.tally();
    const times = await (await system.start('sequence', { id, input, ...LIMITS })).output(LIMITS);
    const { bytes } = await system.tally();
    const gaps = times.slice(1).map((time, index) => time - times[index]!);
    return { gaps, bytes: Math.round((bytes - before.bytes) / input) };
  };
  await run('warm-up', steps);
  const [short, long] = [await run('short', steps / 10), await run('long', steps)];
  return {
    earlyMs: rounded(median(long.gaps.slice(0, 20))),
    lateMs: rounded(median(long.gaps.slice(-20))),
    shortBytes: short.bytes,
    longBytes: long.bytes,
  };
}

async function measureServices(
  system: System,
  options: Options,
  { steps }: Sizes,
): Promise<Figures['services']> {
  let next = 0;
  const subjectOf = (machine: 'sequence' | 'serviceCalls'): Subject<number> => {
    const measure = async (): Promise<number> => {
      const actor = await system.start(machine, { id: String(next++), input: steps / 5, ...LIMITS });
      const times = await actor.output(LIMITS);
      return median(times.slice(1).map((time, index) => time - times[index]!));
    };
    return { label: `services, ${machine}`, warmUp: measure, measure };
  };
  const times = await measureInTurns([subjectOf('sequence'), subjectOf('serviceCalls')], options);
  const [stepMs, callMs] = times.map(median) as [number, number];
  return { stepMs: rounded(stepMs), callMs: rounded(callMs), stepRatio: rounded(callMs / stepMs) };
}
