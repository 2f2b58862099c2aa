import { type ActorKey, keyOf, machineOf, uniqueName } from '../../messages/addresses.ts';
import type { ActorStatus, IndexStatus } from '../../messages/summary.ts';
import type { ResolvedSettings } from '../../settings.ts';
import type { ExpiredActors } from '../delivery/intake.ts';
import type { Runner } from '../lifecycle/runner.ts';
import { isKeptLink, type KeptCallees } from '../mailboxes/kept-callees.ts';
import type { ActorIndex } from '../state/actor-index.ts';
import type { Directory } from '../state/directory.ts';
import { byTime } from '../state/index-scans.ts';
import type { ManagedActor } from '../state/managed-actor.ts';
import { type Expiring, Sweeper, type SweeperOptions } from '../storage/sweeper.ts';

/** Gives `output()` the time to arrive, although a short job may have finished before its `start` has resolved. */
export const KEPT_MS_MIN = 250;

interface Ended extends Expiring {
  readonly key: ActorKey;
}

interface RetentionOptions extends SweeperOptions {
  readonly directory: Directory;
  readonly index: ActorIndex;
  readonly runner: Runner;
  /** Queues the deletion of an actor. */
  readonly stop: (key: ActorKey) => void;
  readonly kept: KeptCallees;
  /** Only a start deletes an actor sooner than this after its end. */
  readonly keptMsMin: number;
}

/** Deletes finished and failed actors, as far as the settings ask for it. */
export class Retention implements ExpiredActors {
  readonly #options: RetentionOptions;
  readonly #done: ExpiryOf;
  readonly #failed: ExpiryOf;

  constructor(options: RetentionOptions, settings: ResolvedSettings['retention']) {
    const { index, directory, kept, clock } = options;
    this.#options = options;
    this.#done = startExpiries(options, settings, 'done');
    this.#failed = startExpiries(options, settings, 'error');
    index.onEnded = (key, { status, enteredAt }) => {
      const expiry = this.#expiryOf(key, status);
      if (expiry === undefined) return;
      expiry.note({ key, sinceMs: enteredAt });
      const actor = directory.inMemory(key);
      // Asking only at the expiry would keep the id from a start, although the callers have long had the result.
      if (status === 'done' && actor !== undefined) kept.askCallers(actor);
    };
    kept.onReleased = (callee) => this.#done(callee.key)?.noteReleased(callee, clock.timeMs());
  }

  hasExpired(key: ActorKey): boolean {
    const { directory, clock } = this.#options;
    if ((this.#done(key) ?? this.#failed(key)) === undefined) return false;
    const summary = directory.summaryOf(key);
    if (summary === undefined) return false;
    if (!this.#expiryOf(key, summary.status)?.hasPassed(summary.enteredAt, clock.timeMs())) return false;
    return summary.status !== 'done' || !directory.recordOf(key)!.watchers.some(isKeptLink);
  }

  free(key: ActorKey): void {
    if (!this.hasExpired(key)) return;
    const { directory, clock } = this.#options;
    const actor = directory.find(key)!;
    this.#expiryOf(key, actor.summary!.status)!.removeIfExpired(actor, clock.timeMs());
  }

  #expiryOf(key: ActorKey, status: IndexStatus): Expiry | undefined {
    if (status === 'done') return this.#done(key);
    return status === 'error' ? this.#failed(key) : undefined;
  }
}

/** Returns undefined if the actor is kept forever. */
type ExpiryOf = (key: ActorKey) => Expiry | undefined;

function startExpiries(
  options: RetentionOptions,
  settings: ResolvedSettings['retention'],
  status: 'done' | 'error',
): ExpiryOf {
  const field = status === 'done' ? 'doneMs' : 'failedMs';
  const own = new Map(Object.entries(settings.machines ?? {}));
  const keptMsOf = (machine: string): number => own.get(machine)?.[field] ?? settings[field];
  const expiries = new Map<number, Expiry>();
  for (const keptMs of new Set(
    [settings[field], ...Array.from(own.keys(), keptMsOf)].filter(Number.isFinite),
  ))
    expiries.set(keptMs, new Expiry(options, status, keptMs, (machine) => keptMsOf(machine) === keptMs));
  return (key) => expiries.get(keptMsOf(machineOf(key)));
}

/** Stops the actors that have had a status for a certain time, which deletes their data. */
class Expiry {
  readonly #options: RetentionOptions;
  readonly #status: ActorStatus;
  readonly #keptMs: number;
  readonly #sweeper: Sweeper<Ended>;
  /** The kept callees with the time at which the next sweep begins. They could otherwise fill every sweep. */
  #passed = { sinceMs: 0, names: new Set<string>() };

  constructor(
    options: RetentionOptions,
    status: ActorStatus,
    keptMs: number,
    isSwept: (machine: string) => boolean,
  ) {
    const { directory } = options;
    this.#options = options;
    this.#status = status;
    this.#keptMs = keptMs;
    this.#sweeper = new Sweeper<Ended>(options, {
      keptMs: Math.max(keptMs, options.keptMsMin),
      stored: (fromMs) => this.#stored(fromMs, isSwept),
      probe: ({ key }) => directory.probe(key),
      remove: ({ key, sinceMs }, nowMs) => {
        const actor = directory.find(key);
        if (actor === undefined) return;
        // A later actor may have the id by now, and its stored work must continue.
        if (actor.summary?.enteredAt === sinceMs) this.removeIfExpired(actor, nowMs);
        else if (actor.mailbox.length > 0) options.runner.advance(actor);
      },
    });
    this.#sweeper.sweep();
  }

  note(ended: Ended): void {
    this.#passed.names.delete(uniqueName(ended.key));
    this.#sweeper.note(ended);
  }

  hasPassed(endMs: number, nowMs: number): boolean {
    // The actor may have ended on a host whose clock is ahead.
    return Math.max(0, nowMs - endMs) >= this.#keptMs;
  }

  noteReleased(callee: ManagedActor, nowMs: number): void {
    // Otherwise, its sweep is still to come.
    if (nowMs - callee.summary!.enteredAt >= this.#options.keptMsMin) this.removeIfExpired(callee, nowMs);
  }

  removeIfExpired(actor: ManagedActor, nowMs: number): void {
    const { runner, stop, kept } = this.#options;
    // An unloaded mailbox may hold a `retry` or a `stop`.
    if (actor.mailbox.length > 0) runner.advance(actor);
    const { summary, mailbox } = actor;
    if (summary?.status !== this.#status || mailbox.stops > 0) return;
    if (!this.hasPassed(summary.enteredAt, nowMs)) return;
    if (this.#status === 'done' && kept.askCallers(actor)) this.#pass(actor.name, summary.enteredAt);
    else stop(actor.key);
  }

  #pass(name: string, sinceMs: number): void {
    if (sinceMs !== this.#passed.sinceMs) this.#passed = { sinceMs, names: new Set() };
    this.#passed.names.add(name);
  }

  *#stored(enteredAt: number, isSwept: (machine: string) => boolean): Iterable<Ended> {
    const { index, reads } = this.#options;
    const from = { kind: 'time', enteredAt, indexedId: '' } as const;
    const groups = index.groups({ status: this.#status }).filter(({ machine }) => isSwept(machine));
    for (const { actor } of byTime(reads.journal, groups, undefined, from)) {
      const key = keyOf(actor);
      if (!this.#passed.names.has(uniqueName(key))) yield { key, sinceMs: actor.enteredAt };
    }
  }
}
