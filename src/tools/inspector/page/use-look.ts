import { useEffect, useState } from 'preact/hooks';
import type { LookAnswer, LookRequest } from '../messages.ts';
import { look } from './connection.ts';
import { introduction, isConnected, past, systemClock, timeline, version } from './state.ts';

/** The pause before each request. In real time, it is long enough to read the last response. */
const PAUSE_MS = { simulated: 40, recorded: 40, threads: 250 };

const NOTHING: LookAnswer = {};

/** Fetches actor snapshots for the selected moment. Fetches nothing if `request` is undefined. */
export function useLook(request: Omit<LookRequest, 'at'> | undefined): LookAnswer {
  return useLooking(request).result ?? NOTHING;
}

export function useLooking(request: Omit<LookRequest, 'at'> | undefined): AtMoment<LookAnswer | undefined> {
  const fetchAt = async (when: Pick<LookRequest, 'at'>, signal: AbortSignal) =>
    request && look({ ...request, ...when }, signal);
  return useAtMoment(fetchAt, JSON.stringify(request));
}

export interface AtMoment<Result> {
  /** Undefined while it is loading, or if the request has failed. */
  readonly result: Result | undefined;
  readonly isLoading: boolean;
  /** Whether the result is still that of a neighbouring moment. */
  readonly isOutdated: boolean;
}

interface Fetched<Result> {
  /** A result must not outlast what it is about, nor the course of the run to which it belongs. */
  readonly subject: string;
  readonly wanted: string;
  readonly result: Result | undefined;
  readonly tookMs: number;
}

/**
 * Fetches something for the selected moment, and again whenever that or `key` changes. One request is in flight at a time, so a
 * slow server skips moments, but always gets to the last one.
 */
export function useAtMoment<Result>(
  fetchAt: (when: Pick<LookRequest, 'at'>, signal: AbortSignal) => Promise<Result>,
  key = '',
): AtMoment<Result> {
  const [fetched, setFetched] = useState<Fetched<Result>>();
  const { world } = introduction.value!;
  const isPresent = past.value === undefined;
  // A live system has nothing but its present.
  const subject = `${key} ${timeline.cuts} ${isConnected.value} ${world === 'threads' && isPresent}`;
  const wantedNow = (): string =>
    `${subject} ${past.value ?? `now ${version.value} ${systemClock.value.nowMs}`}`;
  const isOutdated = fetched?.wanted !== wantedNow();
  const current = fetched?.subject === subject ? fetched : undefined;
  useEffect(() => {
    if (!isOutdated) return;
    const controller = new AbortController();
    // A running system gets at least half of the server's time.
    const restMs = isPresent && systemClock.value.speed > 0 ? (current?.tookMs ?? 0) : 0;
    const timer = setTimeout(
      async () => {
        const [wanted, startMs] = [wantedNow(), performance.now()];
        const when = past.value === undefined ? {} : { at: past.value - 1 };
        const result = isConnected.value
          ? await fetchAt(when, controller.signal).catch(() => undefined)
          : undefined;
        if (!controller.signal.aborted)
          setFetched({ subject, wanted, result, tookMs: performance.now() - startMs });
      },
      current === undefined ? 0 : Math.max(PAUSE_MS[world], restMs),
    );
    return () => {
      controller.abort();
      clearTimeout(timer);
    };
  }, [fetched, isOutdated, subject]);
  return { result: current?.result, isLoading: current === undefined, isOutdated };
}

/** Explains why the server has nothing for the selected moment. @param what The subject of the sentence. */
export function whyUnknown(what: string): string {
  const { world } = introduction.value!;
  if (!isConnected.value) return `${what} is unknown, because the inspector has stopped.`;
  if (world === 'threads' && past.value !== undefined)
    return `${what} is unknown at this moment, because a live system keeps no past. Click "Back to now".`;
  return `${what} is unknown at this moment${world === 'recorded' ? ', which the trace cannot replay' : ''}.`;
}
