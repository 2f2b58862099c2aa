import { type ActorKey, keyOf, machineOf, namesOf, uniqueName } from '../../messages/addresses.ts';
import type { ActorStatus } from '../../messages/summary.ts';
import type { RetentionSettings } from '../../settings.ts';
import type { Intake } from '../delivery/intake.ts';
import type { Runner } from '../lifecycle/runner.ts';
import type { KeptCallees } from '../mailboxes/kept-callees.ts';
import type { ActorIndex } from '../state/actor-index.ts';
import type { Directory } from '../state/directory.ts';
import { byTime } from '../state/index-scans.ts';
import type { ManagedActor } from '../state/managed-actor.ts';
import { type Expiring, Sweeper, type SweeperOptions } from '../storage/sweeper.ts';

interface Ended extends Expiring {
  readonly key: ActorKey;
}

interface RetentionOptions extends SweeperOptions {
  readonly directory: Directory;
  readonly index: ActorIndex;
  readonly runner: Runner;
  readonly intake: Intake;
  readonly kept: KeptCallees;
}

/** Starts removing finished and failed actors, as far as the settings ask for it. */
export function startRetention(options: RetentionOptions, settings: RetentionSettings): void {
  const own = new Map(Object.entries(settings.machines ?? {}));
  const start = (
    status: ActorStatus,
    field: 'doneMs' | 'failedMs',
  ): ((key: ActorKey) => Expiry | undefined) => {
    const keptMsOf = (machine: string): number => own.get(machine)?.[field] ?? settings[field];
    const expiries = new Map<number, Expiry>();
    for (const keptMs of new Set(
      [settings[field], ...Array.from(own.keys(), keptMsOf)].filter(Number.isFinite),
    ))
      expiries.set(keptMs, new Expiry(options, status, keptMs, (machine) => keptMsOf(machine) === keptMs));
    return (key) => expiries.get(keptMsOf(machineOf(key)));
  };
  const done = start('done', 'doneMs');
  const failed = start('error', 'failedMs');
  options.index.onEnded = (key, { status, enteredAt }) =>
    (status === 'done' ? done : failed)(key)?.note({ key, sinceMs: enteredAt });
  options.kept.onReleased = (callee) => done(callee.key)?.removeIfExpired(callee, options.clock.timeMs());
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
      keptMs,
      stored: (fromMs) => this.#stored(fromMs, isSwept),
      probe: ({ key }) => directory.probe(key),
      remove: ({ key }, nowMs) => {
        const actor = directory.find(key);
        if (actor !== undefined) this.removeIfExpired(actor, nowMs);
      },
    });
    this.#sweeper.sweep();
  }

  note(ended: Ended): void {
    this.#passed.names.delete(uniqueName(ended.key));
    this.#sweeper.note(ended);
  }

  removeIfExpired(actor: ManagedActor, nowMs: number): void {
    const { runner, intake, kept } = this.#options;
    // An unloaded mailbox may hold a `retry` or a `stop`.
    if (actor.mailbox.length > 0) runner.advance(actor);
    const { summary, stops } = actor;
    if (summary?.status !== this.#status || stops > 0) return;
    if (summary.enteredAt + this.#keptMs > nowMs) return;
    if (this.#status === 'done' && kept.askCallers(actor)) this.#pass(actor.name, summary.enteredAt);
    else intake.accept({ kind: 'stop', ...namesOf(actor.key) });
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
