import { type ActorKey, machineOf, uniqueName } from '../../messages/addresses.ts';
import type { MachineSummary } from '../../messages/executor-messages.ts';
import type { EarlierStarts } from '../../messages/limiter-messages.ts';
import type { Operation } from '../../messages/operations.ts';
import type { Inbox } from '../backend.ts';
import type { Outbox } from '../delivery/outbox.ts';
import type { Runner } from '../lifecycle/runner.ts';
import type { Flushing } from '../limiter/protocol.ts';
import type { Transit } from '../settings.ts';
import type { Directory } from '../state/directory.ts';
import type { ManagedActor } from '../state/managed-actor.ts';

interface PendingStartsOptions {
  readonly inbox: Inbox | undefined;
  readonly outbox: Outbox;
  readonly transit: Transit | undefined;
  readonly directory: Directory;
  readonly runner: Runner;
  readonly summaryOf: (machine: string) => MachineSummary | undefined;
}

interface PendingStart {
  readonly placeMs: number;
  hasPassed(): boolean;
}

/** Waits for the starts in a shard that may become earlier jobs of a queue. See `StartBarrier`. */
export class PendingStarts {
  readonly #options: PendingStartsOptions;

  constructor(options: PendingStartsOptions) {
    this.#options = options;
  }

  *untilFlushed(wanted: EarlierStarts): Flushing {
    if (wanted.place === 'mailboxes') return yield* untilPassed([...this.#inMailboxes(wanted)]);
    const { inbox, transit } = this.#options;
    const readUntilMs =
      inbox?.markProgress((machine) => this.#mayUse(machine, wanted)) ?? (() => Number.POSITIVE_INFINITY);
    while (readUntilMs() === undefined) yield;
    while ([...(transit?.held ?? [])].some((held) => this.#placeOf(held, wanted) !== undefined)) yield;
    for (const placeMs of untilPassed([...this.#inOutbox(wanted)])) yield Math.min(placeMs, readUntilMs()!);
    while (readUntilMs()! < wanted.untilMs) yield readUntilMs();
  }

  *#inOutbox(wanted: EarlierStarts): Iterable<PendingStart> {
    const { outbox } = this.#options;
    for (const { node, number, operation } of outbox.unacknowledged()) {
      const placeMs = this.#placeOf(operation, wanted);
      if (placeMs !== undefined) yield { placeMs, hasPassed: outbox.mark(node, number) };
    }
  }

  *#inMailboxes(wanted: EarlierStarts): Iterable<PendingStart> {
    const { directory, runner } = this.#options;
    const pending = (key: ActorKey, placeMs: number): PendingStart => ({
      placeMs,
      hasPassed: () => !this.#isEarlier(machineOf(key), this.#startMsOf(key), wanted),
    });
    for (const { key, startMs } of directory.unloaded.values())
      if (this.#isEarlier(machineOf(key), startMs, wanted)) yield pending(key, startMs!);
    for (const actor of runner.busy) {
      const startMs = startMsIn(actor);
      if (this.#isEarlier(machineOf(actor.key), startMs, wanted)) yield pending(actor.key, startMs!);
    }
  }

  /** Returns the place of an actor's unprocessed start, unless the actor cannot run. */
  #startMsOf(key: ActorKey): number | undefined {
    const { directory, runner } = this.#options;
    const actor = directory.inMemory(key);
    if (actor === undefined) return directory.unloaded.get(uniqueName(key))?.startMs;
    return runner.busy.has(actor) ? startMsIn(actor) : undefined;
  }

  /** Returns undefined unless the operation is one of the wanted starts. */
  #placeOf(operation: Operation, wanted: EarlierStarts): number | undefined {
    const placeMs = operation.kind === 'start' ? (operation.acceptedMs ?? 0) : undefined;
    return this.#isEarlier(operation.machine, placeMs, wanted) ? placeMs : undefined;
  }

  #isEarlier(machine: string, placeMs: number | undefined, wanted: EarlierStarts): boolean {
    return placeMs !== undefined && placeMs <= wanted.untilMs && this.#mayUse(machine, wanted);
  }

  #mayUse(machine: string, { queue, machines }: EarlierStarts): boolean {
    const summary = this.#options.summaryOf(machine);
    // A new run of the shard may not know its code yet.
    return summary === undefined || summary.jobQueue === queue || machines.includes(machine);
  }
}

function startMsIn({ mailbox }: ManagedActor): number | undefined {
  for (const { operation, acceptedMs = 0 } of mailbox) {
    if (operation.kind === 'start') return acceptedMs;
    // Only a start that reuses an id can follow other entries.
    if (mailbox.stops === 0) break;
  }
  return undefined;
}

/** Yields the place of the earliest remaining start. */
function* untilPassed(starts: PendingStart[]): Generator<number, void, void> {
  for (const { placeMs, hasPassed } of starts.sort((one, other) => one.placeMs - other.placeMs))
    while (!hasPassed()) yield placeMs;
}
