import { useEffect, useState } from 'preact/hooks';
import type { LookAnswer, LookRequest } from '../messages.ts';
import { look } from './connection.ts';
import { introduction, past, systemClock, version } from './state.ts';

/** The pause before each request. In real time, it is long enough to read the last response. */
const PAUSE_MS = { simulated: 40, recorded: 40, threads: 250 };

const NOTHING: LookAnswer = {};

/** Fetches actor snapshots for the selected moment. Fetches nothing if `request` is undefined. */
export function useLook(request: Omit<LookRequest, 'at'> | undefined): LookAnswer {
  const fetchAt = async (when: Pick<LookRequest, 'at'>, signal: AbortSignal) =>
    request && look({ ...request, ...when }, signal);
  return useAtMoment(fetchAt, JSON.stringify(request)).result ?? NOTHING;
}

/**
 * Fetches something for the selected moment, and again whenever that or `key` changes. One request is in flight at a time, so a
 * slow server skips moments, but always gets to the last one.
 */
export function useAtMoment<Result>(
  fetchAt: (when: Pick<LookRequest, 'at'>, signal: AbortSignal) => Promise<Result>,
  key = '',
): { readonly result: Result | undefined; readonly isOutdated: boolean } {
  const [fetched, setFetched] = useState<{ readonly wanted: string; readonly result: Result | undefined }>();
  const wantedNow = (): string => `${key} ${past.value ?? `now ${version.value} ${systemClock.value.nowMs}`}`;
  const isOutdated = fetched?.wanted !== wantedNow();
  useEffect(() => {
    if (!isOutdated) return;
    const controller = new AbortController();
    const timer = setTimeout(async () => {
      const wanted = wantedNow();
      const when = past.value === undefined ? {} : { at: past.value - 1 };
      const result = await fetchAt(when, controller.signal).catch(() => undefined);
      if (!controller.signal.aborted) setFetched({ wanted, result });
    }, PAUSE_MS[introduction.value!.world]);
    return () => {
      controller.abort();
      clearTimeout(timer);
    };
  }, [fetched, isOutdated, key]);
  return { result: fetched?.result, isOutdated };
}
