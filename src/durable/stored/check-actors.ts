import { nextTurn, realClock } from '../../../actors/platform/real-time.ts';
import type { Cause, CheckedActor, PreviousCode, Verdict } from './actor-checker.ts';
import { type ActorGroup, ActorGroups } from './actor-groups.ts';
import type { StoredShard } from './stored-actors.ts';

/** How long the check runs before it reports its progress and lets signals be handled. */
const SLICE_MS = 50;
/** Passing each actor to another thread on its own would take longer than checking it. */
const BATCH = { actorsMax: 100, bytesMax: 256 * 1024 };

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
  /** How many actors still need each entry of a function's `previous`. */
  readonly previous: readonly ActorGroup<PreviousCode>[];
}

export interface CheckActorsOptions {
  check(actors: readonly CheckedActor[]): Promise<Verdict[]>;
  /** The entries of `previous` to report even if no actor needs them. */
  readonly previous?: readonly PreviousCode[];
  readonly signal?: AbortSignal;
  readonly onProgress?: (checked: number, total: number) => void;
}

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
  const tally = new Tally();
  const slices = new Slices(options);
  for await (const batch of batchesOf(parts)) {
    const verdicts = await options.check(batch);
    for (const [index, verdict] of verdicts.entries()) tally.add(batch[index]!, verdict);
    if (slices.isOver) await slices.pause(tally.actors, total);
  }
  return tally.report(options.previous ?? []);
}

/** Counts and groups the verdicts for a report. */
class Tally {
  readonly #counts = { actors: 0, unchanged: 0, changed: 0, undecided: 0, stranded: 0, failed: 0 };
  readonly #causes = new ActorGroups<Cause>();
  readonly #changes = new ActorGroups<Change>();
  readonly #previous = new ActorGroups<PreviousCode>();

  get actors(): number {
    return this.#counts.actors;
  }

  add({ key, hasFailed }: CheckedActor, { outcome, previous }: Verdict): void {
    const [, id] = key;
    const counts = this.#counts;
    counts.actors += 1;
    for (const code of previous) this.#previous.add(id, code, code);
    if (hasFailed) {
      counts.failed += 1;
      // A failed actor misses every migration until it is retried.
      const effects = 'cause' in outcome ? [`is stranded: ${outcome.cause}`] : outcome.changes;
      const changes = effects.map((effect) => `has failed; once retried, ${effect}`);
      this.#addChanges(key, changes);
    } else if ('cause' in outcome) {
      counts.stranded += 1;
      this.#causes.add(id, outcome, { ...outcome, state: null, version: null, cause: 'other causes' });
    } else {
      if (outcome.isUndecided) counts.undecided += 1;
      else if (outcome.changes.length === 0) counts.unchanged += 1;
      else counts.changed += 1;
      this.#addChanges(key, outcome.changes);
    }
  }

  /** @param declared The entries of `previous` to report even if no actor needs them. */
  report(declared: readonly PreviousCode[]): ActorsReport {
    const needed = this.#previous.list();
    const unused = declared
      .filter(
        (code) =>
          !needed.some(({ machine, version }) => machine === code.machine && version === code.version),
      )
      .map((code) => ({ ...code, count: 0, examples: [] }));
    return {
      ...this.#counts,
      causes: this.#causes.list(),
      changes: this.#changes.list(),
      previous: [...needed, ...unused],
    };
  }

  #addChanges([machine, id]: CheckedActor['key'], changes: readonly string[]): void {
    for (const change of new Set(changes))
      this.#changes.add(id, { machine, change }, { machine, change: 'other changes' });
  }
}

async function* batchesOf(
  parts: AsyncIterable<StoredShard> | Iterable<StoredShard>,
): AsyncGenerator<CheckedActor[]> {
  let part = 0;
  for await (const shard of parts) {
    const common = { application: shard.application, part: part++, histories: shard.histories() };
    const batch: CheckedActor[] = [];
    let bytes = 0;
    for (const key of shard.keys()) {
      const { incarnation, snapshot: log, error } = shard.record(key)!;
      // A view would take its whole buffer to another thread.
      const snapshot = log && new Uint8Array(log.bytes);
      batch.push({ ...common, key, incarnation, snapshot, hasFailed: error !== undefined });
      bytes += snapshot?.byteLength ?? 0;
      if (batch.length < BATCH.actorsMax && bytes < BATCH.bytesMax) continue;
      yield batch.splice(0);
      bytes = 0;
    }
    if (batch.length > 0) yield batch;
  }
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
