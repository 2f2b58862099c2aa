/*
 * A system that is checked only after its faults have healed can hide time limits that are too short, copies that fill a
 * link, and work that ends only when the load stops. So some experiments require progress while conditions stay bad, as
 * in the liveness mode of TigerBeetle's simulator.
 */

import { CLIENTS } from '../../../actors/core/host.ts';
import type { SimulatedHost } from '../../../actors/hosts/simulated/index.ts';
import { derivedRandom } from '../../../actors/hosts/simulated/seed.ts';
import { REPEATED_BYTES_MAX } from '../../../machines/shared/probes.ts';
import { bareMajorityOf } from './bare-majority.ts';
import { faultThatExcludes } from './draw.ts';
import type { FaultInjector } from './fault-injector.ts';
import type { FaultName, Strengths } from './faults/index.ts';
import { drawMagnitude } from './pick.ts';
import type { Goal, SlowWorld, SlowWorldGoals } from './system.ts';

/** The share of the slow worlds in which the links, the disks, or the links of the clients are fast, respectively. */
const FAST_SHARE = 0.3;
/** The share of the unhealthy nodes that are also cut off from all other nodes. */
const ISOLATED_SHARE = 0.4;
/** Heartbeats need up to a sixth of the slowest link. */
const BYTES_PER_MS = { min: 60, max: 600 };
/** The range of the time that a link needs for one value. */
const VALUE_MS = { min: 10, max: 100 };
/** The protocols simply repeat a smaller value. */
const VALUE_BYTES_MIN = REPEATED_BYTES_MAX + 1;
/** Each goal may take this many steps, in addition to the recovery time limit. */
const STEPS_MAX = 60;

export interface SlowWorldOptions {
  readonly world: SlowWorld;
  readonly goals: SlowWorldGoals;
  readonly injector: FaultInjector;
  /** Waits for a promise, for at most `extraMs` more than the recovery time limit of the protocol. */
  readonly inTime: (promise: Promise<unknown>, goal: string, extraMs: number) => Promise<unknown>;
}

/** Draws the slow world of an experiment, if it has one. */
export function slowWorldOf(seed: number, faults: Strengths): SlowWorld | undefined {
  const roundTripMsMax = faults['slow-world'];
  // A search may combine faults that no seed draws together.
  if (roundTripMsMax === undefined || faultThatExcludes('slow-world', Object.keys(faults) as FaultName[]))
    return undefined;
  const random = derivedRandom(seed, 'slow world');
  const upTo = (msMax: number): number =>
    random.next() < FAST_SHARE ? 0 : Math.round(drawMagnitude(random, msMax / 10, msMax));
  const roundTripMs = upTo(roundTripMsMax);
  const bytesPerMs = Math.round(drawMagnitude(random, BYTES_PER_MS.min, BYTES_PER_MS.max));
  return {
    roundTripMs,
    clientRoundTripMs: random.next() < FAST_SHARE ? 0 : roundTripMs,
    flushMs: Math.max(1, upTo(roundTripMsMax / 2)),
    bytesPerMs,
    valueBytes: Math.max(
      VALUE_BYTES_MIN,
      Math.round(bytesPerMs * drawMagnitude(random, VALUE_MS.min, VALUE_MS.max)),
    ),
  };
}

/** Returns the time for a round trip with a value and two flushes. */
export function stepMsOf({ roundTripMs, flushMs, bytesPerMs, valueBytes }: SlowWorld): number {
  return roundTripMs + 2 * flushMs + valueBytes / bytesPerMs;
}

/** Requires the goals of a healthy majority while the other nodes keep their faults, and then those of all nodes. */
export async function checkSlowWorld(options: SlowWorldOptions): Promise<void> {
  const { world, goals, injector } = options;
  let healthy: readonly string[] = [];
  await injector.perform('majority', async () => {
    healthy = bareMajorityOf(goals, injector.shuffled(injector.nodes));
    // The faults may have spared the other nodes, which would then make up for the healthy ones.
    for (const other of injector.nodes.filter((node) => !healthy.includes(node)))
      if (injector.random.next() < ISOLATED_SHARE)
        for (const node of injector.nodes) injector.cut(node, other);
  });
  await injector.healAmong(healthy);
  await slowDown(injector.host, healthy, world);
  await reach(options, goals.ofMajority(healthy), `the healthy nodes ${healthy.toSorted().join(', ')}`);

  await injector.heal();
  await slowDown(injector.host, injector.nodes, world);
  await reach(options, goals.ofAll(), 'all nodes healthy');
}

async function slowDown(host: SimulatedHost, nodes: readonly string[], world: SlowWorld): Promise<void> {
  for (const node of nodes) host.changePace(node, { flushMsMax: world.flushMs });
  for (const [from, to] of pairsOf([...host.nodes, CLIENTS])) {
    const roundTripMs = from === CLIENTS || to === CLIENTS ? world.clientRoundTripMs : world.roundTripMs;
    await host.changeLink(from, to, { delayMs: roundTripMs / 2 });
  }
  for (const [from, to] of pairsOf([...nodes, CLIENTS])) host.throttle(from, to, world.bytesPerMs);
}

function pairsOf(ends: readonly string[]): (readonly [from: string, to: string])[] {
  return ends.flatMap((from) => ends.filter((to) => to !== from).map((to) => [from, to] as const));
}

async function reach(
  { world, inTime }: SlowWorldOptions,
  goals: readonly Goal[],
  nodes: string,
): Promise<void> {
  const { roundTripMs, flushMs, bytesPerMs } = world;
  const extraMs = Math.round(STEPS_MAX * stepMsOf(world));
  const conditions = `round trips of ${roundTripMs} ms, flushes of up to ${flushMs} ms and links of ${bytesPerMs} bytes per ms`;
  for (const [goal, pursue] of goals)
    await inTime(pursue(), `${goal}, with ${nodes}, ${conditions}`, extraMs);
}
