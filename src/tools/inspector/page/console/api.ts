/* The console's client of the HTTP API. See docs/reference/http-api.md. */
import { signal } from '@preact/signals';
import { useEffect, useState } from 'preact/hooks';
import { loadFeatures } from '../features.ts';

const INTERVAL_MS = 1000;
/** After a slow response, polling pauses this many times as long, which limits the load on the system. */
const PAUSE_FACTOR = 4;
const PAUSE_MS_MAX = 3000;
/** The displayed data counts as stale while a poll has been pending for longer than this. */
const OVERDUE_MS = 3000;
const TIMEOUT_MS = 30_000;

export const isConnectionLost = signal(false);
export const overduePolls = signal(0);
/** Incremented to make all polls read again immediately. */
const refreshes = signal(0);

/** An error that the server has reported. */
export class ApiFailure extends Error {
  readonly code: string;

  constructor({ code, message }: { readonly code: string; readonly message: string }) {
    super(message);
    this.code = code;
  }
}

export interface Polled<Data> {
  /** The last successful response. */
  readonly data?: Data | undefined;
  /** Set if the server has rejected the last request. */
  readonly failure?: ApiFailure | undefined;
}

type Arguments = Readonly<Record<string, string | number | undefined>>;

/** Arguments that change only how much is read. The previous response stays on display while they change. */
const AMOUNTS: readonly string[] = ['limit', 'valueBytesMax'];

/**
 * Reads a route repeatedly, with one request at a time, while the page is visible. The data is the response's
 * lines, and keeps its identity until the response changes.
 */
export function usePolledLines<Line>(
  name: string,
  query: Arguments,
  intervalMs = INTERVAL_MS,
): Polled<Line[]> {
  const entries = entriesOf(query);
  const url = urlOf(name, query);
  const subject = JSON.stringify([name, entries.filter(([key]) => !AMOUNTS.includes(key!))]);
  const [last, setLast] = useState<Polled<Line[]> & { readonly subject?: string; readonly text?: string }>(
    {},
  );
  useEffect(() => {
    const controller = new AbortController();
    const read = async () => {
      try {
        const text = await request(url, { signal: controller.signal });
        const data = linesOf(text) as Line[];
        if (controller.signal.aborted) return false;
        setLast((old) => (old.subject === subject && old.text === text ? old : { subject, text, data }));
        return true;
      } catch (failure) {
        if (controller.signal.aborted || !(failure instanceof ApiFailure)) return false;
        setLast((old) => ({ subject, data: old.subject === subject ? old.data : undefined, failure }));
        return false;
      }
    };
    void repeat(read, intervalMs, controller.signal);
    return () => controller.abort();
  }, [url, refreshes.value]);
  return last.subject === subject ? last : {};
}

/** Like {@link usePolledLines}, for a route that responds with one object. */
export function usePolled<Data>(name: string, query: Arguments, intervalMs?: number): Polled<Data> {
  const { data, failure } = usePolledLines<Data>(name, query, intervalMs);
  return { data: data?.[0], failure };
}

/** Keeps the features current. The application can restart with other options between two polls. */
export function usePolledFeatures(): void {
  useEffect(() => {
    const controller = new AbortController();
    void repeat(
      () =>
        loadFeatures().then(
          () => true,
          () => false,
        ),
      INTERVAL_MS,
      controller.signal,
    );
    return () => controller.abort();
  }, []);
}

/** Reads a route that responds with one object. */
export async function readOnce<Data>(name: string, query: Arguments): Promise<Data> {
  return linesOf(await request(urlOf(name, query), {}))[0] as Data;
}

/** Requests a change, and then refreshes the page's data. */
export async function post<Result>(name: string, body: object): Promise<Result> {
  try {
    return JSON.parse(await request(`api/${name}`, { method: 'POST', body: JSON.stringify(body) }));
  } finally {
    refreshes.value += 1;
  }
}

function entriesOf(query: Arguments): string[][] {
  return Object.entries(query).flatMap(([key, value]) => (value === undefined ? [] : [[key, `${value}`]]));
}

function urlOf(name: string, query: Arguments): string {
  return `api/${name}?${new URLSearchParams(entriesOf(query))}`;
}

/** `read` returns whether it has succeeded. A failed read is repeated soon, whatever the interval. */
async function repeat(read: () => Promise<boolean>, intervalMs: number, signal: AbortSignal): Promise<void> {
  while (!signal.aborted) {
    if (document.hidden) {
      await new Promise((resolve) =>
        document.addEventListener('visibilitychange', resolve, { once: true, signal }),
      );
      continue;
    }
    const startMs = performance.now();
    let isOverdue = false;
    const timer = setTimeout(() => {
      isOverdue = true;
      overduePolls.value += 1;
    }, OVERDUE_MS);
    const hasSucceeded = await read();
    clearTimeout(timer);
    if (isOverdue) overduePolls.value -= 1;
    const pauseMs = Math.min(PAUSE_MS_MAX, PAUSE_FACTOR * (performance.now() - startMs));
    await new Promise((resolve) =>
      setTimeout(resolve, Math.max(hasSucceeded ? intervalMs : INTERVAL_MS, pauseMs)),
    );
  }
}

async function request(url: string, init: RequestInit): Promise<string> {
  const signal = AbortSignal.any([AbortSignal.timeout(TIMEOUT_MS), ...(init.signal ? [init.signal] : [])]);
  let response: Response;
  let text: string;
  try {
    response = await fetch(url, { ...init, signal });
    text = await response.text();
    // A proxy responds in another format if it cannot reach the inspector.
    if (!response.headers.get('content-type')?.includes('json')) throw new Error(response.statusText);
  } catch (cause) {
    if (!init.signal?.aborted) isConnectionLost.value = true;
    throw new Error('The inspector did not respond. The request may still have taken effect.', { cause });
  }
  if (isConnectionLost.value) {
    isConnectionLost.value = false;
    // The system may have restarted with other machines.
    refreshes.value += 1;
  }
  if (!response.ok) throw new ApiFailure(JSON.parse(text).error);
  return text;
}

/** @throws ApiFailure if the stream ends with an error. */
function linesOf(text: string): unknown[] {
  const lines = text.split('\n').flatMap((line) => (line === '' ? [] : [JSON.parse(line)]));
  const last = lines.at(-1);
  if (last?.error !== undefined && Object.keys(last).length === 1) throw new ApiFailure(last.error);
  return lines;
}
