import { kv, openKeyValueStore } from 'synod';
import { createSimulatedCluster } from 'synod/simulation';
import { CLIENTS } from '../../../actors/core/host.ts';
import type { SimulatedHost } from '../../../actors/hosts/simulated/simulated-host.ts';

export const LOGS = ['raft', 'paxos'] as const;

/** Returns the functions that run a simulated world and change all its links. */
export function controlsOf(world: SimulatedHost) {
  const links = (ends: readonly string[]) =>
    ends.flatMap((from) => ends.filter((to) => to !== from).map((to) => [from, to] as const));
  return {
    finish: <Value>(promise: Promise<Value>, limitMs = 60_000) => world.runWhile(promise, limitMs),
    pass: (ms: number) => world.run(world.clock.now() + ms),
    async delay(roundTripMs: number) {
      for (const [from, to] of links(world.nodes))
        await world.changeLink(from, to, { delayMs: roundTripMs / 2 });
    },
    throttle(bytesPerMs: number) {
      for (const [from, to] of links([...world.nodes, CLIENTS])) world.throttle(from, to, bytesPerMs);
    },
    /** Cuts or restores the links between all nodes. */
    connect(isConnected: boolean) {
      for (const [from, to] of links(world.nodes)) world.linkOneWay(from, to, isConnected);
    },
    /** Counts the bytes that arrive from a sender from now on. */
    countBytes(sender: string) {
      const count = { bytes: 0 };
      world.watchFrames((frame, from) => {
        if (from === sender) count.bytes += frame.byteLength;
      });
      return count;
    },
  };
}

/** Starts three simulated nodes with a key-value store, and connects a client. */
export async function startLog(protocol: (typeof LOGS)[number], options: object = {}) {
  const warnings: { readonly code?: string; readonly message: string }[] = [];
  const { cluster, world } = createSimulatedCluster({
    protocol,
    nodes: 3,
    application: kv,
    seed: 1,
    onWarning: (warning) => warnings.push(warning),
    ...options,
  });
  const controls = controlsOf(world);
  await controls.finish(cluster.start());
  const client = await controls.finish(cluster.client());
  return {
    ...controls,
    cluster,
    world,
    warnings,
    client,
    store: openKeyValueStore(client),
    leader: async () => (await controls.finish(cluster.status())).leader!,
    [Symbol.asyncDispose]: () => controls.finish(cluster.close()),
  };
}

/** Resolves with `ok`, or with the code of the error. */
export const outcomeOf = (call: Promise<unknown>): Promise<string> =>
  call.then(
    () => 'ok',
    ({ code }) => code,
  );
