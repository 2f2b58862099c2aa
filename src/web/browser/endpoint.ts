/* Single HTTP exchanges with the handler, and the rules for repeating them. */
import { jsonReader, TAGS } from '../json.ts';
import { type Failure, HEARTBEAT_MS } from '../protocol.ts';
import { badOption, ConnectedActorError } from './errors.ts';
import type { ConnectActorOptions } from './types.ts';

/** The server responds to a call within one heartbeat too. */
const SILENCE_MS = 3 * HEARTBEAT_MS;
const PAUSE = { firstMs: 250, maxMs: 5000 };

const read = jsonReader({
  tags: {
    ...TAGS,
    $error: { expected: '', accepts: () => true, read: () => new Error('hidden by the server') },
  },
  invalid: (path) => unexpected(`has invalid data at ${path}`),
});

export function unexpected(problem: string, status = 200): ConnectedActorError {
  const message = `the response ${problem}. Check that url leads to createHandler, and includes its basePath`;
  return new ConnectedActorError('SYNOD_BAD_RESPONSE', message, { status });
}

export function parse<Value>(text: string): Value {
  return read(JSON.parse(text), 'response') as Value;
}

export function errorOf({ error: { code, message, status } }: Failure): ConnectedActorError {
  return new ConnectedActorError(code, message, { status });
}

/** The URL and the headers of one actor. */
export class Endpoint {
  readonly #options: ConnectActorOptions;
  /** Undefined if the URL is relative and there is no page, as when a server renders a component. */
  readonly #url: URL | undefined;

  constructor(options: ConnectActorOptions) {
    const { url, machine, id } = Object(options) as ConnectActorOptions;
    if (typeof url !== 'string' && !(url instanceof URL)) throw badOption('url', 'the URL of the handler');
    // URLs treat these two segments as relative, however they are encoded.
    for (const [name, value] of Object.entries({ machine, id }))
      if (typeof value !== 'string' || /^\.{0,2}$|\p{Cs}/u.test(value))
        throw badOption(name, "a well-formed string other than '', '.' and '..'");
    this.#options = options;
    try {
      this.#url = new URL(url, (globalThis as { location?: URL }).location?.href);
      this.#url.pathname = [
        this.#url.pathname.replace(/\/+$/, ''),
        ...[machine, id].map(encodeURIComponent),
      ].join('/');
    } catch {}
  }

  get isReachable(): boolean {
    return /^https?:$/.test(this.#url?.protocol ?? '');
  }

  /** @throws ConnectedActorError if the URL cannot be resolved here. */
  assertReachable(): void {
    if (!this.isReachable)
      throw badOption('url', 'a URL that starts with http:// or https://, or a path in a page');
  }

  /**
   * Makes one request, and yields the text of its response as it arrives. Yields nothing only for the status 204.
   * @throws ConnectedActorError for every failure, including an abort and a silent connection.
   */
  async *exchange(
    route: string,
    init: { readonly headers: Record<string, string> & { accept: string }; readonly body?: string },
    signal: AbortSignal,
  ): AsyncGenerator<string, void> {
    const { headers, fetch = globalThis.fetch } = this.#options;
    const attempt = new AbortController();
    const abort = (): void => attempt.abort();
    let timer = setTimeout(abort, SILENCE_MS);
    let problem = 'was not called, because the `headers` option failed';
    signal.addEventListener('abort', abort);
    try {
      signal.throwIfAborted();
      const url = new URL(this.#url!);
      url.pathname += `/${route}`;
      const all = new Headers(typeof headers === 'function' ? await headers() : headers);
      for (const [name, value] of Object.entries(init.headers)) all.set(name, value);
      problem = 'does not respond, or does not allow the origin of this page';
      const response = await fetch(url.href, {
        ...init,
        method: init.body === undefined ? 'GET' : 'POST',
        headers: all,
        credentials: 'include',
        // Chromium would otherwise hold back a second tab's stream until the first has a response.
        cache: 'no-store',
        signal: attempt.signal,
      } as RequestInit);
      const { ok, status } = response;
      if (!ok) {
        const failure = (await response.json().catch(() => {})) as Partial<Failure> | undefined;
        throw failure?.error?.status === status
          ? errorOf(failure as Failure)
          : unexpected(`has the status ${status}`, status);
      }
      if (status === 204) return;
      if (!response.headers.get('content-type')?.startsWith(init.headers.accept))
        throw unexpected(`is not ${init.headers.accept}`);
      const reader = response.body!.getReader();
      const decoder = new TextDecoder();
      attempt.signal.addEventListener('abort', () => reader.cancel().catch(() => {}));
      for (;;) {
        const { done, value } = await reader.read();
        attempt.signal.throwIfAborted();
        // The time that the consumer takes is not silence.
        clearTimeout(timer);
        yield decoder.decode(value, { stream: !done });
        if (done) return;
        timer = setTimeout(abort, SILENCE_MS);
      }
    } catch (cause) {
      if (cause instanceof ConnectedActorError) throw cause;
      throw new ConnectedActorError('SYNOD_NOT_REACHED', `${this.#url!.origin} ${problem}`, { cause });
    } finally {
      clearTimeout(timer);
      signal.removeEventListener('abort', abort);
      abort();
    }
  }
}

/** Returns whether a later attempt may succeed. */
export function isTemporary({ status }: ConnectedActorError): boolean {
  return status === undefined || status === 408 || status === 429 || status >= 500;
}

/** Waits before the next attempt, for longer after each failure. Resolves early if the signal is aborted. */
export function pause(failures: number, signal: AbortSignal): Promise<void> {
  // The jitter spreads the clients of a server that has restarted.
  const ms = Math.min(PAUSE.firstMs * 2 ** failures, PAUSE.maxMs) * (1 - Math.random() / 2);
  return new Promise((resolve) => {
    const end = (): void => {
      clearTimeout(timer);
      signal.removeEventListener('abort', end);
      resolve();
    };
    const timer = setTimeout(end, signal.aborted ? 0 : ms);
    signal.addEventListener('abort', end);
  });
}
