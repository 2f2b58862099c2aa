import { kv, kvOperation } from '../../applications/key-value-store/application.ts';
import type { ProtocolName } from '../../cluster/protocols.ts';
import { createSimulatedCluster } from '../simulation/simulated-cluster.ts';
import { cpuTimeUs, median } from './figures.ts';

const MINUTE_MS = 60_000;
/** Ten commands a second. */
const PAUSE_MS = 100;
const START_MS_MAX = 10_000;
/** The number of unmeasured rounds for JIT warm-up. */
const WARM_UP_ROUNDS = 3;

/** The input of the worker thread. */
export interface MinuteTask {
  readonly protocol: ProtocolName;
  readonly nodes: number;
  readonly rounds: number;
}

/** The real time that one virtual minute took, in milliseconds. */
export interface MinuteFigures {
  readonly medianMs: number;
  readonly bestMs: number;
  /** The median CPU time. */
  readonly cpuMs: number;
}

/**
 * Simulates one minute of a cluster at ten commands per second in each round, with a different seed each
 * time.
 */
export default async function virtualMinute({ rounds, ...plan }: MinuteTask): Promise<MinuteFigures> {
  const tookMs: number[] = [];
  const cpuMs: number[] = [];
  for (let seed = 1; seed <= WARM_UP_ROUNDS + rounds; seed++) {
    const took = await minute({ ...plan, seed });
    if (seed <= WARM_UP_ROUNDS) continue;
    tookMs.push(took.realMs);
    cpuMs.push(took.cpuMs);
  }
  return { medianMs: median(tookMs), bestMs: Math.min(...tookMs), cpuMs: median(cpuMs) };
}

async function minute({
  protocol,
  nodes,
  seed,
}: Omit<MinuteTask, 'rounds'> & { readonly seed: number }): Promise<{
  readonly realMs: number;
  readonly cpuMs: number;
}> {
  const { cluster, world } = createSimulatedCluster({
    protocol,
    nodes,
    application: kv,
    seed,
    skipIdle: false,
  });
  await using _ = cluster;
  await world.runWhile(cluster.start(), START_MS_MAX);
  const client = await world.runWhile(cluster.client(), START_MS_MAX);
  const endMs = world.clock.now() + MINUTE_MS;
  let started = 0;
  let done = 0;
  const command = () => {
    started += 1;
    void client.execute(kv, kvOperation.put(`key-${started % 100}`, `value-${started}`)).then(() => {
      done += 1;
    });
    if (world.clock.now() + PAUSE_MS < endMs) world.clock.after(PAUSE_MS, command);
  };
  const startedMs = performance.now();
  const beforeUs = cpuTimeUs();
  command();
  await world.run(endMs);
  const cpuMs = (cpuTimeUs() - beforeUs) / 1000;
  const realMs = performance.now() - startedMs;
  if (done < started - 1) throw new Error(`${started} commands were started, but only ${done} completed`);
  return { realMs, cpuMs };
}
