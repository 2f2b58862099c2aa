import type { SimulatedHost } from '../actors/hosts/simulated/index.ts';

/** Runs a simulated host until a promise settles, and rejects if that takes more virtual time than `limitMs`. */
export type Drive = <Value>(work: Promise<Value>, limitMs?: number) => Promise<Value>;

export function driverOf(host: SimulatedHost, defaultLimitMs = 60_000): Drive {
  return (work, limitMs = defaultLimitMs) => host.runWhile(work, limitMs);
}
