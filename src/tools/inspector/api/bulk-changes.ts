/* The routes that change all actors of a filter. */
import { setMaxListeners } from 'node:events';
import { setTimeout } from 'node:timers/promises';
import {
  anything,
  checkOptions,
  flag,
  listOf,
  optionsOf,
  required,
  whole,
} from '../../../../actors/support/options.ts';
import { keyOf, uniqueName } from '../../../../machines/actor-system/messages/addresses.ts';
import type { ActorSelection } from '../../../actor-system/operating/actor-reader.ts';
import { changeAll } from '../../../actor-system/operating/pause.ts';
import { retryActors } from '../../../actor-system/operating/retry.ts';
import type {
  ActorFilter,
  ActorSummary,
  CancelCounts,
  PauseCounts,
  ResumeCounts,
  RetryCounts,
} from '../../../actor-system/operating/types.ts';
import type { Actors } from '../../../actor-system/references/actors.ts';
import { type ApiError, apiErrorOf } from './errors.ts';
import type { ActorName } from './operator.ts';

const FAILURES_MAX = 100;
const PROGRESS_MS = 250;
const RULES = {
  filter: anything,
  ids: listOf('ids', (id) => typeof id === 'string'),
  countMax: whole(0),
  progress: flag,
};
const CHANGE_ALL = required(optionsOf(RULES));
const RETRY_ALL = required(optionsOf({ ...RULES, skip: flag }));

export type BulkKind = 'retry' | 'cancel' | 'pause' | 'resume';

export interface BulkRequest {
  readonly filter: ActorFilter;
  readonly ids?: readonly string[] | undefined;
  /** The number that an operator has confirmed. If more actors match by now, the latest are left alone. */
  readonly countMax?: number;
  readonly progress?: boolean;
  readonly skip?: boolean;
}

export interface BulkProgress extends Partial<RetryCounts & CancelCounts & PauseCounts & ResumeCounts> {
  readonly failures?: readonly (ActorName & { readonly error: ApiError })[];
  readonly isDone?: true;
}

export function changeInBulk(
  { client, reader }: Actors,
  kind: BulkKind,
  request: BulkRequest,
  signal: AbortSignal,
): Promise<BulkProgress> | AsyncIterable<BulkProgress> {
  checkOptions(kind === 'retry' ? RETRY_ALL : CHANGE_ALL, request);
  // Each call in flight listens to the signal.
  setMaxListeners(0, signal);
  const { filter, skip = false } = request;
  const selection: ActorSelection = {
    find: reader.find.bind(reader),
    list: (narrowed, wait) => selected(() => reader.list(narrowed, wait), request),
  };
  const failures: NonNullable<BulkProgress['failures']>[number][] = [];
  let latest: BulkProgress = {};
  const onProgress = (counts: BulkProgress, { machine, id }: ActorName, error?: Error): void => {
    latest = counts;
    if (error !== undefined && failures.length < FAILURES_MAX)
      failures.push({ machine, id, error: apiErrorOf(error) });
  };
  const result: Promise<BulkProgress> =
    kind === 'retry'
      ? retryActors(client, selection, filter, { skip, signal, onProgress }).then((counts) => ({
          ...counts,
          failures,
        }))
      : changeAll(client, selection, kind, filter, { signal, onProgress });
  return request.progress ? withProgress(result, () => latest) : result;
}

async function* selected(
  list: () => AsyncIterable<ActorSummary>,
  { ids, countMax }: BulkRequest,
): AsyncGenerator<ActorSummary> {
  const wanted = ids && new Set(ids);
  async function* matching(): AsyncGenerator<ActorSummary> {
    for await (const actor of list()) if (wanted?.has(actor.id) !== false) yield actor;
  }
  if (countMax === undefined) return yield* matching();
  const all: (readonly [number, string])[] = [];
  for await (const actor of matching()) all.push([actor.enteredAt, uniqueName(keyOf(actor))]);
  const earliest = new Set(
    all
      .sort(([a], [b]) => a - b)
      .slice(0, countMax)
      .map(([, name]) => name),
  );
  // The change can take minutes, in which a selected actor may cease to match.
  for await (const actor of matching()) if (earliest.delete(uniqueName(keyOf(actor)))) yield actor;
}

/** The lines are repeated even without progress, so that no proxy takes the response for idle. */
async function* withProgress(
  result: Promise<BulkProgress>,
  current: () => BulkProgress,
): AsyncGenerator<BulkProgress> {
  for (;;) {
    const final = await Promise.race([result, setTimeout(PROGRESS_MS, undefined, { ref: false })]);
    if (final !== undefined) return yield { ...final, isDone: true };
    yield current();
  }
}
