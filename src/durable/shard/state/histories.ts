import type { JournalView, JournalWrite } from '../../../../actors/storage/journal.ts';
import type { ActorRecord } from '../../data/actor-record.ts';
import { put, readValue, remove, TABLES, type Writes } from '../../data/records.ts';
import type { ActorKey, Revision } from '../../messages/addresses.ts';
import type { StepErrors } from '../../messages/history.ts';
import { bytesOfStep, chunksOf, detailsOf, type History, STEPS, type Step } from '../../messages/history.ts';
import type { HistoryPage } from '../../messages/inquiries.ts';
import type { MachineOperation } from '../../messages/operations.ts';
import { NO_STATE } from '../../messages/summary.ts';
import type { HistorySettings } from '../../settings.ts';
import type { Durability } from '../durability.ts';
import type { ManagedActor } from './managed-actor.ts';

/** The macrosteps in an actor's record move into a chunk when they reach one of these limits. */
const TAIL = { countMax: 8, bytesMax: 512 };
const PAGE_BYTES_MAX = 1024 * 1024;

interface Settings {
  readonly history: HistorySettings | false;
  readonly durability: Durability;
}

/** Records the macrosteps of a shard's actors. The caller must mark the actor's record as changed. */
export class Histories {
  readonly #settings: Settings;
  readonly #timeMs: () => number;
  #writes: JournalWrite[] = [];

  constructor(settings: Settings, timeMs: () => number) {
    this.#settings = settings;
    this.#timeMs = timeMs;
  }

  /** Records a macrostep that has led to the actor's current state, or that has failed with an `error`. */
  add(actor: ManagedActor, type: string, operation: MachineOperation | undefined, errors?: StepErrors): void {
    const { history: settings, durability } = this.#settings;
    if (settings === false) {
      this.clear(actor);
      return;
    }
    const record = actor.record!;
    const details = operation && detailsOf(operation, settings.payloads);
    const step: Step = { atMs: Math.floor(this.#timeMs()), type, state: actor.summary?.state ?? NO_STATE };
    record.history ??= { end: 0, chunks: [], tail: [] };
    const { history } = record;
    if (errors !== undefined) history.tail.push({ ...step, details: { ...details, ...errors } });
    else history.tail.push(details === undefined ? step : { ...step, details });
    history.end += 1;
    if (history.tail.length > settings.eventsMax) {
      this.#dropChunks(actor.key, history, settings);
      history.tail.splice(0, history.tail.length - settings.eventsMax);
    }
    if (durability.stores && isFull(history.tail)) this.#seal(actor.key, history, settings);
  }

  clear({ key, record }: ManagedActor): void {
    if (record?.history === undefined) return;
    for (const [first] of chunksOf(record.history))
      this.#writes.push(remove([TABLES.history, ...key, first]));
    record.history = undefined;
  }

  collect(writes: Writes): void {
    if (this.#writes.length === 0) return;
    for (const write of this.#writes) writes?.push(write);
    this.#writes = [];
  }

  #seal(key: ActorKey, history: History, settings: HistorySettings): void {
    const { end, tail, chunks } = history;
    this.#writes.push(put([TABLES.history, ...key, end - tail.length], tail, STEPS));
    chunks.push(tail.length);
    history.tail = [];
    this.#dropChunks(key, history, settings);
  }

  /** Drops the chunks whose macrosteps are all too old. */
  #dropChunks(key: ActorKey, history: History, { eventsMax }: HistorySettings): void {
    let count = 0;
    for (const [first, size] of chunksOf(history)) {
      if (first + size > history.end - eventsMax) break;
      this.#writes.push(remove([TABLES.history, ...key, first]));
      count += 1;
    }
    history.chunks.splice(0, count);
  }
}

function isFull(tail: readonly Step[]): boolean {
  let bytes = 0;
  for (const step of tail) bytes += bytesOfStep(step);
  return tail.length >= TAIL.countMax || bytes >= TAIL.bytesMax;
}

/**
 * Returns a page of an actor's history. The settings apply to macrosteps that were recorded under other settings too.
 * @param record Must be as recent as the journal.
 */
export function readHistory(
  journal: JournalView,
  key: ActorKey,
  { incarnation, history }: ActorRecord,
  from: Revision | undefined,
  settings: HistorySettings | false,
): HistoryPage {
  const steps: Step[] = [];
  const isReplaced = from !== undefined && from.incarnation !== incarnation;
  if (history === undefined || settings === false || isReplaced) return { steps, next: undefined };
  const { end, tail } = history;
  const start = Math.max(from?.steps ?? 0, end - settings.eventsMax);
  let bytes = 0;
  for (const [first, size] of [...chunksOf(history), [end - tail.length, tail.length] as const]) {
    if (first + size <= start) continue;
    const isTail = first === end - tail.length;
    const chunk = isTail ? tail : (readValue(journal.get([TABLES.history, ...key, first]), STEPS) ?? []);
    for (let number = Math.max(first, start); number < first + chunk.length; number++) {
      if (bytes >= PAGE_BYTES_MAX) return { steps, next: { incarnation, steps: number } };
      const step = chunk[number - first]!;
      bytes += bytesOfStep(step);
      steps.push(settings.payloads ? step : withoutPayload(step));
    }
  }
  return { steps, next: undefined };
}

function withoutPayload(step: Step): Step {
  if (step.details?.operation === undefined) return step;
  const { operation: _, ...details } = step.details;
  return { ...step, details };
}
