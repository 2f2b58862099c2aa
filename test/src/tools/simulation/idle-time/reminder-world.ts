import { type ActorReference, openActors } from 'synod';
import { createSimulatedCluster } from 'synod/simulation';
import {
  SimulatedHost,
  type SimulatedHostOptions,
  type TraceRecord,
} from '../../../../../actors/hosts/simulated/index.ts';
import { LocalBackend } from '../../../../../src/durable/backends/local/local-backend.ts';
import { actorSystemProgram } from '../../../../../src/durable/programs/local.ts';
import { driverOf } from '../../../../drive.ts';
import { moduleBeside } from '../../../../files.ts';
import { reminder, reminders, SUPERVISION } from './reminder.ts';

export const DAY_MS = 86_400_000;
export const KINDS = ['durable', 'raft', 'paxos'] as const;
export type Kind = (typeof KINDS)[number];
export type Reminder = ActorReference<typeof reminder>;

type WorldOptions = Partial<Pick<SimulatedHostOptions, 'seed' | 'skipIdle' | 'network' | 'clockRates'>>;

export interface ReminderWorldOptions extends WorldOptions {
  /** Fails the run after this many timers. Each virtual second of a cluster has more than 100. */
  readonly timersMax?: number;
  readonly settings?: { readonly electionTimeoutMs: number; readonly heartbeatMs: number };
}

/** Returns a trace listener that keeps all records, and throws once more than `timersMax` timers have fired. */
export function timerBudget(timersMax: number) {
  const records: TraceRecord[] = [];
  let timers = 0;
  const trace = (record: TraceRecord): void => {
    records.push(record);
    if (record.event === 'timer' && ++timers > timersMax)
      throw new Error(`more than ${timersMax} timers have fired after ${record.atMs} ms`);
  };
  return { records, trace };
}

function durable(options: WorldOptions & { readonly seed: number }) {
  const machines = moduleBeside('./reminder', import.meta.url).href;
  const program = actorSystemProgram({ machines, isDurable: true, supervision: SUPERVISION });
  const world = new SimulatedHost({ ...options, nodes: ['0', '1'], program });
  const group = new LocalBackend(world);
  const opened = group.open<{ reminder: typeof reminder }>({
    machines: { reminder },
    clientId: 'test',
    onActorFailed: () => {},
  });
  return {
    world,
    group,
    started: opened.then(() => {}),
    leader: async () => 0,
    start: async (id: string): Promise<Reminder> => (await opened).start('reminder', { id }),
  };
}

function replicated(protocol: 'raft' | 'paxos', options: ReminderWorldOptions & { readonly seed: number }) {
  const { cluster, world } = createSimulatedCluster({
    ...options,
    protocol,
    nodes: 3,
    application: reminders,
  });
  return {
    world,
    group: cluster,
    started: cluster.start(),
    leader: async () => (await cluster.status()).leader!,
    // Each actor has a client of its own.
    start: async (id: string): Promise<Reminder> =>
      openActors(await cluster.client(), reminders, { onActorFailed: () => {} }).start({ id }),
  };
}

/** Starts a simulated system of reminders with default settings. */
export async function reminderWorld(kind: Kind, { timersMax = 10_000, ...rest }: ReminderWorldOptions = {}) {
  const { records, trace } = timerBudget(timersMax);
  const options = { seed: 1, ...rest, ...(timersMax < Number.POSITIVE_INFINITY && { trace }) };
  const { world, group, started, leader, start } =
    kind === 'durable' ? durable(options) : replicated(kind, options);
  const run = driverOf(world, 120_000);
  await run(started);
  return {
    world,
    records,
    run,
    advance: (ms: number) => world.run(world.clock.now() + ms),
    start: (id: string) => run(start(id)),
    leader: () => run(leader()),
    crash: (node: number) => run(group.crash(node)),
    restart: (node: number) => run(group.restart(node)),
    /** Arms a new reminder and subscribes to it. `rings` holds the time from arming to each ring. */
    async arm(id: string, delayMs: number, times = 1) {
      const actor = await run(start(id));
      const armedMs = world.clock.now();
      await run(actor.ask({ type: 'arm', delayMs, times }));
      const seen = { actor, rings: [] as number[], resyncs: 0 };
      actor.subscribe({
        next: ({ context }) => {
          if (context.rings > seen.rings.length) seen.rings.push(world.clock.now() - armedMs);
        },
        resync: () => seen.resyncs++,
      });
      await run(actor.getSnapshot());
      return seen;
    },
    [Symbol.asyncDispose]: () => run(group[Symbol.asyncDispose]()),
  };
}
