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
} from '../../../../actors/support/options.ts';
import type { ActorFinder } from '../../../durable/operating/actor-reader.ts';
import { FailureHandledError } from '../../../durable/operating/caller-check.ts';
import { changeAll } from '../../../durable/operating/pause.ts';
import { retryActors } from '../../../durable/operating/retry.ts';
import type {
  ActorFilter,
  ActorSummary,
  CancelCounts,
  PauseCounts,
  ResumeCounts,
  RetryCounts,
} from '../../../durable/operating/types.ts';
import type { Actors } from '../../../durable/references/actors.ts';
import { type ApiError, apiErrorOf } from './errors.ts';
import { rejectSchedules } from './local-operator.ts';
import type { ActorName } from './operator.ts';

const FAILURES_MAX = 100;
const PROGRESS_MS = 250;
const RULES = {
  filter: anything,
  ids: listOf('ids', (id) => typeof id === 'string'),
  progress: flag,
};
const CHANGE_ALL = required(optionsOf(RULES));
const RETRY_ALL = required(optionsOf({ ...RULES, skip: flag }));

export type BulkKind = 'retry' | 'cancel' | 'pause' | 'resume';

export interface BulkRequest {
  readonly filter: ActorFilter;
  /** The actors that an operator has confirmed. The filter may match different ones by now. */
  readonly ids?: readonly string[];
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
  rejectSchedules(request.filter);
  // Each call in flight listens to the signal.
  setMaxListeners(0, signal);
  const { filter, skip = false } = request;
  const selection: ActorFinder = {
    find: reader.find.bind(reader),
    select: (narrowed, wait) => selected(reader.select(narrowed, wait), request),
  };
  const failures: NonNullable<BulkProgress['failures']>[number][] = [];
  let latest: BulkProgress = {};
  const onProgress = (counts: BulkProgress, { machine, id }: ActorName, error?: Error): void => {
    latest = counts;
    if (error instanceof FailureHandledError) return;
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
  actors: AsyncGenerator<ActorSummary>,
  { ids }: BulkRequest,
): AsyncGenerator<ActorSummary> {
  const wanted = ids && new Set(ids);
  for await (const actor of actors) if (wanted?.has(actor.id) !== false) yield actor;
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
