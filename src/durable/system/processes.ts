import { hostname } from 'node:os';
import { versionOfPackage } from '../../support/version.ts';
import { namesOf } from '../messages/addresses.ts';
import type { Counted } from '../messages/client-messages.ts';

const ATTEMPTS_MAX = 1000;

/** A process, or a node of a cluster, as the console shows it. What its backend does not know is undefined. */
export interface ProcessDescription {
  readonly id: string;
  readonly node?: number;
  readonly isSelf: boolean;
  readonly host?: string | undefined;
  readonly pid?: number | undefined;
  /** The version of Synod. */
  readonly version?: string | undefined;
  /** Identifies its machines. */
  readonly release?: string | undefined;
  readonly state: 'running' | 'outdated' | 'leaving' | 'failing' | 'connected' | 'catchingUp' | 'down';
  readonly problem?: string | undefined;
  readonly shards: readonly number[];
  /** Undefined if one of its shards does not respond. */
  readonly inMemory: number | undefined;
  /** The number of attempts for which it waits before it closes, and the first of them. */
  readonly attemptCount: number;
  readonly attempts: readonly { readonly machine: string; readonly id: string; readonly step: string }[];
}

export interface Processes {
  readonly shards: number;
  /** Whether a shard has not reported its attempts, so that some may be missing. */
  readonly isPartial?: boolean;
  readonly processes: readonly ProcessDescription[];
}

export function thisProcess(): Pick<ProcessDescription, 'isSelf' | 'host' | 'pid' | 'version'> {
  return { isSelf: true, host: hostname(), pid: process.pid, version: versionOfPackage() };
}

/** Returns the sum of a counter over some shards, or undefined if one of them has not reported. */
export function totalOf(
  name: 'inMemory' | 'deadLetters',
  counters: readonly (Counted | undefined)[],
  shards: readonly number[],
): number | undefined {
  let total = 0;
  for (const shard of shards) {
    const count = counters[shard]?.[name];
    if (count === undefined) return undefined;
    total += count;
  }
  return total;
}

/**
 * Returns what the shards have reported about a process.
 * @param names The names under which the process holds attempts.
 */
export function workOf(
  counters: readonly (Counted | undefined)[],
  shards: readonly number[],
  ...names: readonly string[]
): Pick<ProcessDescription, 'shards' | 'inMemory' | 'attemptCount' | 'attempts'> {
  const attempts = counters.flatMap((counted, shard) =>
    (counted?.attempts ?? []).filter(([, , holder]) =>
      holder ? names.includes(holder) : shards.includes(shard),
    ),
  );
  return {
    shards,
    inMemory: totalOf('inMemory', counters, shards),
    attemptCount: attempts.length,
    attempts: attempts
      .slice(0, ATTEMPTS_MAX)
      .map(([key, path]) => ({ ...namesOf(key), step: path.join('/') })),
  };
}
