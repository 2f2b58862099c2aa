/* The console's client of the HTTP API. See docs/reference/routes.md. */

import { signal } from '@preact/signals';
import { useEffect, useState } from 'preact/hooks';
import { END_HEADER, END_HEADERS, END_LINE } from '../../api/end-marker.ts';
import { queryOf } from '../../api/query-text.ts';
import { loadFeatures, serverUrl } from '../features.ts';

const INTERVAL_MS = 1000;
/** After a slow response, polling pauses this many times as long, which limits the load on the system. */
const PAUSE_FACTOR = 4;
const PAUSE_MS_MAX = 3000;
/** The displayed data counts as stale while a poll has been pending for longer than this. */
const OVERDUE_MS = 3000;
const TIMEOUT_MS = 30_000;
const TOO_LARGE = {
  code: 'SYNOD_BAD_REQUEST',
  message: 'A proxy has rejected the request as too large. Narrow the filter, or raise its limit.',
};
const REFUSED = {
  code: 'SYNOD_UNAUTHORIZED',
  message: 'Access was refused. Reload the page to sign in again.',
};

export const isConnectionLost = signal(false);
/** The time of the last response, against which ages are measured. */
export const serverTime = signal(Date.now());
export const overduePolls = signal(0);
/** Incremented to make all polls read again immediately. */
const refreshes = signal(0);
let isRefreshScheduled = false;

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

interface Streaming<Line> {
  readonly signal?: AbortSignal | undefined;
  /** Receives the latest line whenever more have arrived. */
  readonly onLine?: (line: Line) => void;
}

/** Arguments that change only how much is read. The previous response stays on display while they change. */
const AMOUNTS: readonly string[] = ['limit', 'valueBytesMax'];

/**
 * Reads a route repeatedly, with one request at a time, while the page is visible. The data is the response's
 * lines, and keeps its identity until the response changes. Without a query, nothing is read.
 */
export function usePolledLines<Line>(
  name: string,
  query: object | undefined,
  intervalMs = INTERVAL_MS,
): Polled<Line[]> {
  const entries = Object.entries(query ?? {});
  const url = query && urlOf(name, query);
  const subject = JSON.stringify([name, entries.filter(([key]) => !AMOUNTS.includes(key))]);
  const [last, setLast] = useState<Polled<Line[]> & { readonly subject?: string; readonly text?: string }>(
    {},
  );
  useEffect(() => {
    if (url === undefined) return setLast({});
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
export function usePolled<Data>(name: string, query: object | undefined, intervalMs?: number): Polled<Data> {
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

/** Resolves with the lines of a route. Without a signal, the request has a timeout. */
export async function readOnce<Line>(name: string, query: object, signal?: AbortSignal): Promise<Line[]> {
  return linesOf(await request(urlOf(name, query), { signal }, signal === undefined)) as Line[];
}

/** Requests a change, and then refreshes the page's data. */
export async function post<Result>(
  name: string,
  body: object,
  streaming?: Streaming<Result>,
): Promise<Result> {
  try {
    // As plain text, the body passes the JSON parser of an application's server.
    const text = await request(`api/${name}`, { ...streaming, method: 'POST', body: JSON.stringify(body) });
    return linesOf(text).at(-1) as Result;
  } finally {
    refreshes.value += 1;
  }
}

function urlOf(name: string, query: object): string {
  return `api/${name}?${queryOf(query)}`;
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

async function request<Line>(
  url: string,
  { onLine, ...init }: Omit<RequestInit, 'signal'> & Streaming<Line>,
  hasTimeout = onLine === undefined,
): Promise<string> {
  const signal = AbortSignal.any([
    ...(hasTimeout ? [AbortSignal.timeout(TIMEOUT_MS)] : []),
    ...(init.signal ? [init.signal] : []),
  ]);
  let response: Response;
  let text: string;
  try {
    response = await fetch(serverUrl(url), { ...init, signal, headers: END_HEADERS, redirect: 'manual' });
    text = await (onLine && response.ok ? followLines(response, onLine) : response.text());
    const isJson = response.headers.get('content-type')?.includes('json');
    if (response.status === 413 && !isJson) throw new ApiFailure(TOO_LARGE);
    // The application's login responds in another format, as does a proxy that cannot reach the inspector.
    if (!isJson || (!response.ok && !text.startsWith('{"error":{"code":"SYNOD_')))
      throw response.type === 'opaqueredirect' || [401, 403].includes(response.status)
        ? new ApiFailure(REFUSED)
        : new Error(response.statusText);
    if (response.ok) text = withoutEnd(text, response.headers);
  } catch (cause) {
    if (cause instanceof ApiFailure) throw cause;
    if (!init.signal?.aborted) isConnectionLost.value = true;
    throw new Error(
      'The inspector did not respond, or its response was cut. The request may still have taken effect.',
      { cause },
    );
  }
  noteServerTime(response);
  if (isConnectionLost.value) {
    isConnectionLost.value = false;
    // The system may have restarted with other machines.
    scheduleRefresh();
  }
  if (!response.ok) throw new ApiFailure(JSON.parse(text).error);
  return text;
}

/** An immediate refresh would loop while some requests fail and others succeed, as they do when a server closes. */
function scheduleRefresh(): void {
  if (isRefreshScheduled) return;
  isRefreshScheduled = true;
  setTimeout(() => {
    isRefreshScheduled = false;
    refreshes.value += 1;
  }, INTERVAL_MS);
}

/** @throws Error if the response was cut, or ApiFailure if it ends with an error. */
function withoutEnd(text: string, headers: Headers): string {
  const end = `${END_LINE}\n`;
  if (`\n${text}`.endsWith(`\n${end}`)) return text.slice(0, -end.length);
  const isEmpty = linesOf(text).length === 0;
  const isStream = headers.get('content-type')!.includes('ndjson');
  if (isStream ? headers.has(END_HEADER) : isEmpty) throw new Error('the response was cut');
  return text;
}

/** Resolves with the last line, followed by the end marker if that has arrived. */
async function followLines<Line>({ body }: Response, onLine: (line: Line) => void): Promise<string> {
  const reader = body!.pipeThrough(new TextDecoderStream()).getReader();
  let [last, rest, end] = ['', '', ''];
  for (let chunk = await reader.read(); !chunk.done; chunk = await reader.read()) {
    const lines = (rest + chunk.value).split('\n');
    rest = lines.pop()!;
    if (lines.at(-1) === END_LINE) end = `${lines.pop()}\n`;
    last = lines.at(-1) ?? last;
    if (lines.length > 0) onLine(linesOf(last)[0] as Line);
  }
  return `${last}\n${end}`;
}

/** The header has only seconds, so the browser's clock is better unless it is wrong. */
function noteServerTime({ headers }: Response): void {
  const dateMs = Date.parse(headers.get('date') ?? '');
  const nowMs = Math.abs(dateMs - Date.now()) > OVERDUE_MS ? dateMs : Date.now();
  if (Math.abs(nowMs - serverTime.peek()) >= INTERVAL_MS / 2) serverTime.value = nowMs;
}

/** @throws ApiFailure if the stream ends with an error. */
function linesOf(text: string): unknown[] {
  const lines = text.split('\n').flatMap((line) => (line === '' ? [] : [JSON.parse(line)]));
  const last = lines.at(-1);
  if (last?.error !== undefined && Object.keys(last).length === 1) throw new ApiFailure(last.error);
  return lines;
}
