import { createHash } from 'node:crypto';
import type { Envelope } from '../../../../actors/core/address.ts';
import {
  SimulatedHost,
  type SimulatedHostOptions,
  type TraceRecord,
} from '../../../../actors/hosts/simulated/index.ts';
import type { Memory } from '../../../../actors/storage/memory.ts';
import { moduleBeside } from '../../../files.ts';
import type { PingOptions } from '../../programs/ping.ts';

type PingHostOptions = Partial<SimulatedHostOptions> & { readonly ping?: Partial<PingOptions> };

/** Creates a host with pinging nodes `a`, `b` and `c`, and records everything that the host reports. */
export function pingHost(options: PingHostOptions = {}) {
  return pingHostOf((all) => new SimulatedHost(all), options);
}

/** Creates the same setup as {@link pingHost} with a custom host class. */
export function pingHostOf<Kind extends SimulatedHost>(
  make: (options: SimulatedHostOptions) => Kind,
  options: PingHostOptions = {},
) {
  const { ping, ...others } = options;
  const nodes = options.nodes ?? ['a', 'b', 'c'];
  const program = {
    module: moduleBeside('../../programs/ping', import.meta.url).href,
    options: { peers: nodes, intervalMs: 100, ...ping } satisfies PingOptions,
  };
  const trace: TraceRecord[] = [];
  const host = make({
    seed: 1,
    trace: (record) => trace.push(record),
    ...others,
    nodes,
    program,
  });
  const received: (Envelope & { readonly atMs: number })[] = [];
  const ended: { readonly node: string; readonly error: Error | undefined }[] = [];
  const warnings: Error[] = [];
  host.attach({
    receive: (envelopes) =>
      received.push(...envelopes.map((envelope) => ({ ...envelope, atMs: host.clock.now() }))),
    ended: (node, error) => ended.push({ node, error }),
    warn: (error) => warnings.push(error),
  });
  return { host, trace, received, ended, warnings, nodes };
}

/** A node's response to a status request from a client. */
export interface Answer {
  readonly type: 'answer';
  readonly sent: number;
  readonly pongs: readonly number[];
  readonly logged: number;
  /** Peers to which the connection was lost. */
  readonly lost: readonly string[];
  readonly memory: Memory;
  /** The time on the node's clock at which its program was loaded. */
  readonly startedMs: number;
}

/** Sends a status request to a node as a client, and advances time until the response arrives. */
export async function ask({ host, received }: ReturnType<typeof pingHost>, node: string): Promise<Answer> {
  const before = received.length;
  host.send(node, [{ to: `${node}/pinger`, from: 'clients/test', message: { type: 'ask' } }]);
  await host.runUntil(() => received.length > before, 1000);
  return received.at(-1)!.message as Answer;
}

export const FAULTY_NETWORK = {
  latencyMsMin: 0.1,
  latencyMsMax: 20,
  lossProbability: 0.1,
  clientLossProbability: 0.1,
  duplicateProbability: 0.1,
  reorderProbability: 0.2,
};

/** Runs a simulation with every kind of fault, and returns the hash of its trace. */
export async function faultyRunHash(seed: number): Promise<string> {
  const all = pingHost({
    seed,
    network: FAULTY_NETWORK,
    disk: { flushMsMax: 30, keptUnflushedProbability: 0.5 },
  });
  await using host = all.host;
  await host.start(all.nodes);
  await host.run(2000);
  host.killAfter('a', 7, ['ping']);
  await host.kill('b');
  await host.run(3000);
  await host.link('a', 'c', false);
  await host.start(['b']);
  await host.run(4000);
  await host.link('a', 'c', true);
  await host.start(['a']);
  const waited = new Promise<void>((resolve) => {
    host.clock.after(host.random.integer(1, 1000), resolve);
  });
  await host.runWhile(waited, 2000);
  host.changeNetwork({ lossProbability: 0 });
  await host.run(6000);
  const lines = all.trace.map((record) => `${JSON.stringify(record)}\n`);
  return createHash('sha256').update(lines.join('')).digest('hex');
}
