import type { ManagedActor } from './managed-actor.ts';
import type { ActorRecords } from './records.ts';
import type { Runner } from './runner.ts';
import type { ShardParts } from './shard-parts.ts';
import type { WakeUps } from './wake-ups.ts';

/** When there are too many actors in memory, this share of the limit is freed. */
const FREED_SHARE = 0.1;
const SWEEP_MS_MIN = 100;

/** Evicts durable actors from memory when they have been idle for `idleMs` to twice as long, or when there are too many. */
export class Eviction {
  readonly #parts: ShardParts;
  readonly #runner: Runner;
  readonly #records: ActorRecords;
  readonly #wakeUps: WakeUps;
  #isSweepScheduled = false;
  #isSweepDue = false;
  /** Whether actors wait for their records to be durable before they leave. */
  #isEvicting = false;
  /** Whether there are too many actors, and too few of them are idle. Checked again at the next sweep. */
  #isCrowded = false;

  constructor(parts: ShardParts, runner: Runner, records: ActorRecords, wakeUps: WakeUps) {
    this.#parts = parts;
    this.#runner = runner;
    this.#records = records;
    this.#wakeUps = wakeUps;
  }

  /** Called in every turn. */
  check(): void {
    const { settings, directory, transaction, clock } = this.#parts;
    if (!settings.isDurable || directory.size === 0) return;
    if (!this.#isSweepScheduled) {
      this.#isSweepScheduled = true;
      clock.after(Math.max(settings.idleMs, SWEEP_MS_MIN), () => {
        this.#isSweepScheduled = false;
        this.#isSweepDue = true;
      });
    }
    if (this.#isEvicting) return;
    const isFull = directory.size > settings.inMemoryMax && !this.#isCrowded;
    const leaving = this.#isSweepDue ? this.#sweep() : isFull ? this.#oldest() : [];
    if (leaving.length === 0) return;
    this.#isEvicting = true;
    transaction.afterDurable(() => this.#evict(leaving));
  }

  #sweep(): ManagedActor[] {
    const unused: ManagedActor[] = [];
    this.#isSweepDue = false;
    this.#isCrowded = false;
    for (const actor of this.#parts.directory.all) {
      if (!actor.isUsed && isIdle(actor)) unused.push(actor);
      actor.isUsed = false;
    }
    return unused;
  }

  #oldest(): ManagedActor[] {
    const { directory, settings } = this.#parts;
    const excess = directory.size - settings.inMemoryMax * (1 - FREED_SHARE);
    const oldest: ManagedActor[] = [];
    for (const actor of directory.all) {
      if (oldest.length >= excess) break;
      if (!isIdle(actor)) continue;
      actor.isUsed = false;
      oldest.push(actor);
    }
    this.#isCrowded = oldest.length < excess;
    return oldest;
  }

  #evict(actors: readonly ManagedActor[]): void {
    this.#isEvicting = false;
    this.#records.settle();
    for (const actor of actors) {
      if (actor.isUsed || !isIdle(actor)) continue;
      if (actor.state === 'running') this.#runner.change(actor, 'evict');
      this.#parts.directory.forget(actor);
      if (actor.record?.dueMs !== undefined) this.#wakeUps.noteEvicted(actor.record.dueMs);
    }
  }
}

function isIdle({ state, mailbox, record }: ManagedActor): boolean {
  if (mailbox.length > 0 || state === 'loading' || state === 'backingOff') return false;
  // An unreadable actor with a due timer would only be loaded again.
  return state === 'unreadable' ? record?.dueMs === undefined : record?.dueMs !== 0;
}
