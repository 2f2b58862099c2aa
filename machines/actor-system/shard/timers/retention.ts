import type { Cancel } from '../../../../actors/core/world.ts';
import { Queue } from '../../../shared/queue.ts';
import type { ActorKey } from '../../messages/operations.ts';
import { keyOf, namesOf } from '../../messages/operations.ts';
import type { ActorStatus } from '../../messages/summary.ts';
import type { ShardClock } from '../clock.ts';
import type { Intake } from '../delivery/intake.ts';
import type { Runner } from '../lifecycle/runner.ts';
import type { RetentionSettings } from '../settings.ts';
import type { ActorIndex } from '../state/actor-index.ts';
import type { Directory } from '../state/directory.ts';
import { byTime } from '../state/index-scans.ts';
import type { Reads } from '../storage/reads.ts';
import type { Transaction } from '../storage/transaction.ts';

/** The number of actors that a sweep may remove if no others are ending, so that the shard keeps serving calls. */
const REMOVALS_PER_SWEEP = 1000;
/** The pause after a sweep that has removed actors. Under steady load, sweeps would otherwise never stop. */
const PAUSE_MS = 250;

interface Ended {
  readonly key: ActorKey;
  readonly enteredAt: number;
}

export interface RetentionOptions {
  readonly directory: Directory;
  readonly index: ActorIndex;
  readonly runner: Runner;
  readonly intake: Intake;
  readonly reads: Reads;
  readonly transaction: Transaction;
  readonly clock: ShardClock;
  readonly isDurable: boolean;
}

/** Stops the actors that have had a status for a certain time, which deletes their data. */
export class Retention {
  readonly #options: RetentionOptions;
  readonly #status: ActorStatus;
  readonly #keptMs: number;
  /** The candidates of an in-memory shard, oldest first. A durable shard finds them in its index. */
  readonly #ended = new Queue<Ended>();
  /** No actor with the status has an earlier entry time. Starting here skips the tombstones of earlier sweeps. */
  #fromMs = 0;
  /** The earliest entry time that was noted since the current sweep was scheduled. */
  #notedMs = Number.POSITIVE_INFINITY;
  /**
   * The number of actors that have ended since the last sweep, if that has left expired actors behind. The next
   * sweep may remove twice as many in addition, because a fixed limit would fall behind a high enough load.
   */
  #endedSinceFull: number | undefined;
  #pauseEndMs = 0;
  #alarmMs = Number.POSITIVE_INFINITY;
  #cancelAlarm: Cancel | undefined;
  #isSweeping = false;

  constructor(options: RetentionOptions, status: ActorStatus, keptMs: number) {
    this.#options = options;
    this.#status = status;
    this.#keptMs = keptMs;
    this.#sweep();
  }

  /** Notes an actor that has just received the status. */
  note(key: ActorKey, enteredAt: number): void {
    if (!this.#options.isDurable) this.#ended.push({ key, enteredAt });
    this.#notedMs = Math.min(this.#notedMs, enteredAt);
    if (this.#endedSinceFull !== undefined) this.#endedSinceFull += 1;
    if (!this.#isSweeping) this.#setAlarm(enteredAt);
  }

  #sweep(): void {
    const { isDurable, transaction } = this.#options;
    this.#isSweeping = true;
    this.#fromMs = Math.min(this.#fromMs, this.#notedMs);
    this.#notedMs = Number.POSITIVE_INFINITY;
    if (isDurable) transaction.afterDurable(() => this.#removeExpired());
    else this.#removeExpired();
  }

  #removeExpired(): void {
    const { directory, reads, clock } = this.#options;
    const nowMs = clock.timeMs();
    const countMax = REMOVALS_PER_SWEEP + 2 * (this.#endedSinceFull ?? 0);
    const probe = (): void => {
      for (const key of this.#findExpired(nowMs, countMax).expired) directory.probe(key);
    };
    reads.when(this, probe, () => this.#finishSweep(nowMs, countMax));
  }

  /** Also returns the entry times of the last candidate that it has seen, and of the first that remains. */
  #findExpired(nowMs: number, countMax: number): { expired: ActorKey[]; lastMs: number; nextMs: number } {
    const expired: ActorKey[] = [];
    let lastMs = this.#fromMs;
    for (const { key, enteredAt } of this.#candidates()) {
      lastMs = enteredAt;
      if (enteredAt + this.#keptMs > nowMs || expired.length === countMax)
        return { expired, lastMs, nextMs: enteredAt };
      expired.push(key);
    }
    return { expired, lastMs, nextMs: Number.POSITIVE_INFINITY };
  }

  #finishSweep(nowMs: number, countMax: number): void {
    const { expired, lastMs, nextMs } = this.#findExpired(nowMs, countMax);
    this.#fromMs = lastMs;
    for (const key of expired) this.#remove(key, nowMs);
    const isFull = expired.length === countMax;
    this.#endedSinceFull = isFull ? 0 : undefined;
    if (expired.length > 0 && !isFull) this.#pauseEndMs = nowMs + PAUSE_MS;
    this.#isSweeping = false;
    this.#setAlarm(Math.min(nextMs, this.#notedMs));
  }

  /** A candidate is consumed only when the next one is requested. */
  *#candidates(): IterableIterator<Ended> {
    const { isDurable, reads, index } = this.#options;
    for (; this.#ended.length > 0; this.#ended.shift()) yield this.#ended.at(0)!;
    if (!isDurable) return;
    const groups = index.groups({ status: this.#status });
    for (const { actor } of byTime(reads.journal, groups, undefined, {
      kind: 'time',
      enteredAt: this.#fromMs,
      indexedId: '',
    })) {
      yield { key: keyOf(actor), enteredAt: actor.enteredAt };
    }
  }

  #remove(key: ActorKey, nowMs: number): void {
    const { directory, runner, intake } = this.#options;
    const actor = directory.find(key);
    if (actor === undefined) return;
    // An unloaded mailbox may hold a `retry` or a `stop`.
    if (actor.mailbox.length > 0) runner.advance(actor);
    const { status, enteredAt = nowMs } = actor.summary ?? {};
    if (status === this.#status && enteredAt + this.#keptMs <= nowMs && actor.stops === 0)
      intake.accept({ kind: 'stop', ...namesOf(key) });
  }

  #setAlarm(enteredAt: number): void {
    const atMs = Math.max(enteredAt + this.#keptMs, this.#pauseEndMs);
    if (atMs >= this.#alarmMs) return;
    this.#cancelAlarm?.();
    this.#alarmMs = atMs;
    this.#cancelAlarm = this.#options.clock.alarm(atMs, () => {
      this.#alarmMs = Number.POSITIVE_INFINITY;
      this.#sweep();
    });
  }
}

/** Starts removing finished and failed actors, as far as the settings ask for it. */
export function startRetention(options: RetentionOptions, { doneMs, failedMs }: RetentionSettings): void {
  const retentionOf = (status: ActorStatus, keptMs: number): Retention | undefined =>
    keptMs === Number.POSITIVE_INFINITY ? undefined : new Retention(options, status, keptMs);
  const [done, failed] = [retentionOf('done', doneMs), retentionOf('error', failedMs)];
  options.index.onEnded = (key, { status, enteredAt }) =>
    (status === 'done' ? done : failed)?.note(key, enteredAt);
}
