import { nextTurn, realClock } from '../../../actors/platform/real-time.ts';
import { NotExportedError } from '../../../machines/actor-system/api/errors.ts';
import { describeThrown } from '../../../machines/actor-system/api/thrown.ts';
import type { ActorRecord } from '../../../machines/actor-system/data/actor-record.ts';
import type { SavedMachine } from '../../../machines/actor-system/data/saved-machine.ts';
import type { StoredSnapshot } from '../../../machines/actor-system/data/stored-snapshot.ts';
import { type DryLoad, DryRun } from '../../../machines/actor-system/executor/activation/dry-run.ts';
import { AttributeFunctions } from '../../../machines/actor-system/executor/module/attributes.ts';
import type { UserCode } from '../../../machines/actor-system/executor/module/machines-module.ts';
import type { ActorKey } from '../../../machines/actor-system/messages/addresses.ts';
import { type ActorGroup, ActorGroups } from './actor-groups.ts';
import type { StoredShard } from './stored-actors.ts';

/** How long the check runs before it reports its progress and lets signals be handled. */
const SLICE_MS = 50;

/** Why actors would be stranded. The state and the version are null if they are unknown or missing. */
export interface Cause {
  readonly machine: string;
  readonly state: unknown;
  readonly version: string | null;
  readonly newVersion: string | null;
  readonly cause: string;
}

export interface Change {
  readonly machine: string;
  readonly change: string;
}

/** The result of a dry run. Each actor counts as one of unchanged, changed, undecided, stranded and failed. */
export interface ActorsReport {
  readonly actors: number;
  readonly unchanged: number;
  readonly changed: number;
  /** Durable functions that meet a new step before their stored ones. Only its result shows whether they reach those. */
  readonly undecided: number;
  readonly stranded: number;
  /** Actors that had already failed permanently. They are loaded only by a retry, whose effects are among the `changes`. */
  readonly failed: number;
  readonly causes: readonly ActorGroup<Cause>[];
  readonly changes: readonly ActorGroup<Change>[];
}

export interface CheckActorsOptions {
  /** Returns the new code for the actors of an application. */
  readonly codeOf: (application: string) => UserCode;
  readonly nowMs: number;
  readonly signal?: AbortSignal;
  readonly onProgress?: (checked: number, total: number) => void;
  /** Called with each kind of problem that the `attributes` export has with a machine's actors. */
  readonly onWarning?: (warning: Error) => void;
}

type Verdict = DryLoad | Cause;

/** Determines what loading each stored actor with new code would do. It starts nothing and runs no action. */
export async function checkActors(
  shards: readonly StoredShard[],
  options: CheckActorsOptions,
): Promise<ActorsReport> {
  const slices = new Slices(options);
  let total = 0;
  for (const shard of shards)
    for (const _ of shard.keys()) {
      total += 1;
      if (slices.isOver) await slices.pause(0, total);
    }
  return checkParts(shards, total, options);
}

/**
 * Like {@link checkActors}, for shards that arrive in parts.
 * @param total The expected number of actors, for the progress.
 */
export async function checkParts(
  parts: AsyncIterable<StoredShard> | Iterable<StoredShard>,
  total: number,
  options: CheckActorsOptions,
): Promise<ActorsReport> {
  const { codeOf, nowMs, onWarning = () => {} } = options;
  const functions = new Map<string, AttributeFunctions>();
  const counts = { actors: 0, unchanged: 0, changed: 0, undecided: 0, stranded: 0, failed: 0 };
  const causes = new ActorGroups<Cause>();
  const changes = new ActorGroups<Change>();
  const slices = new Slices(options);
  for await (const shard of parts) {
    const code = codeOf(shard.application);
    const dryRun = new DryRun(code, shard.histories(), nowMs);
    const tryLoad = loaderOf(dryRun, code);
    const attributes = functions.get(shard.application) ?? new AttributeFunctions(code, onWarning);
    functions.set(shard.application, attributes);
    attributes.check();
    for (const key of shard.keys()) {
      const [machine, id] = key;
      const record = shard.record(key)!;
      const verdict = await tryLoad(key, record);
      const hasFailed = record.error !== undefined;
      if (record.snapshot !== undefined && (hasFailed || !('cause' in verdict)))
        dryRun.index(key, record.snapshot.bytes, attributes);
      const addChange = (change: string) =>
        changes.add(id, { machine, change }, { machine, change: 'other changes' });
      if (hasFailed) {
        counts.failed += 1;
        // A failed actor misses every migration until it is retried.
        const effects = 'cause' in verdict ? [`is stranded: ${verdict.cause}`] : verdict.changes;
        for (const effect of new Set(effects)) addChange(`has failed; once retried, ${effect}`);
      } else if ('cause' in verdict) {
        counts.stranded += 1;
        causes.add(id, verdict, { ...verdict, state: null, version: null, cause: 'other causes' });
      } else {
        counts[verdict.isUndecided ? 'undecided' : verdict.changes.length === 0 ? 'unchanged' : 'changed'] +=
          1;
        for (const change of new Set(verdict.changes)) addChange(change);
      }
      counts.actors += 1;
      if (slices.isOver) await slices.pause(counts.actors, total);
    }
  }
  return { ...counts, causes: causes.list(), changes: changes.list() };
}

/** Divides synchronous work into slices of {@link SLICE_MS}. */
class Slices {
  readonly #options: CheckActorsOptions;
  #untilMs = 0;

  constructor(options: CheckActorsOptions) {
    this.#options = options;
  }

  get isOver(): boolean {
    return realClock.now() >= this.#untilMs;
  }

  async pause(checked: number, total: number): Promise<void> {
    this.#options.onProgress?.(checked, total);
    await nextTurn();
    this.#options.signal?.throwIfAborted();
    this.#untilMs = realClock.now() + SLICE_MS;
  }
}

function loaderOf(dryRun: DryRun, code: UserCode): (key: ActorKey, record: ActorRecord) => Promise<Verdict> {
  return async (key, { snapshot, incarnation }) => {
    const [name] = key;
    const machine = code.machines.get(name);
    let stored: StoredSnapshot | undefined;
    let state: unknown = null;
    try {
      if (machine === undefined) throw new NotExportedError(name);
      if (snapshot === undefined) return { changes: [], isUndecided: false };
      stored = dryRun.unpack(key, snapshot.bytes);
      state = (stored.snapshot as SavedMachine).value;
      return await dryRun.load(key, incarnation, stored);
    } catch (error) {
      const [version = null, newVersion = null] = [stored?.version, machine?.version];
      return { machine: name, state, version, newVersion, cause: describeThrown(error) };
    }
  };
}
