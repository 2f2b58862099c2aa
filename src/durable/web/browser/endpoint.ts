/* Single HTTP exchanges with the handler, and the rules for repeating them. */
import { doubledMs } from '../../../../actors/support/back-off.ts';
import { jsonReader, TAGS } from '../json.ts';
import { type Failure, HEARTBEAT_MS, refusalWith, UNAUTHORIZED_HEADER } from '../protocol.ts';
import { badOption, ConnectedActorError } from './errors.ts';
import { page } from './page.ts';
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

export function errorOf({ error }: Failure): ConnectedActorError {
  return new ConnectedActorError(error.code, error.message, error);
}

/** Returns the error for a response that has an error status or the wrong type. */
async function refusalOf(response: Response, type: string): Promise<ConnectedActorError> {
  const { ok, status, headers, redirected, url } = response;
  const isByAuthorize = headers.has(UNAUTHORIZED_HEADER);
  const failure = (ok || isByAuthorize || (await response.json().catch(() => {}))) as
    | Partial<Failure>
    | undefined;
  if (failure?.error?.status === status && /^SYNOD_/.test(failure.error.code))
    return errorOf(failure as Failure);
  // Middleware refuses a user with one of these statuses, or redirects to its login page.
  const isLoginRedirect = redirected && status < 500;
  const isByMiddleware = status === 401 || status === 403 || isLoginRedirect;
  if (!isByAuthorize && !isByMiddleware)
    return unexpected(ok ? `is not ${type}` : `has the status ${status}`, status);
  const error = refusalWith(status);
  const detail = redirected ? `redirected to ${url}` : `status ${status}`;
  return errorOf({ error: { ...error, message: `${error.message} (${detail})` } });
}

const functionIds = new WeakMap<object, number>();
let lastFunctionId = 0;

/** Returns a value for which JSON is equal if the option is. */
function identityOf(option: unknown): unknown {
  if (typeof option !== 'function') return option && [...new Headers(option as Record<string, string>)];
  if (!functionIds.has(option)) functionIds.set(option, ++lastFunctionId);
  return functionIds.get(option);
}

/** The URL and the headers of one actor. */
export class Endpoint {
  /** The actor's path, relative to the handler. */
  readonly path: string;
  readonly #options: ConnectActorOptions;
  /** The handler's URL. Undefined if it is relative and there is no page, as when a server renders a component. */
  readonly #url: URL | undefined;
  /** False while the server does not seem to multiplex the actor's streams. */
  mayShare = true;
  /** How many multiplexed streams with this actor the server has rejected. */
  rejections = 0;

  constructor(options: ConnectActorOptions) {
    const { url, machine, id } = Object(options) as ConnectActorOptions;
    if (typeof url !== 'string' && !(url instanceof URL)) throw badOption('url', 'the URL of the handler');
    // URLs treat these two segments as relative, however they are encoded.
    for (const [name, value] of Object.entries({ machine, id }))
      if (typeof value !== 'string' || /^\.{0,2}$|\p{Cs}/u.test(value))
        throw badOption(name, "a well-formed string other than '', '.' and '..'");
    this.#options = options;
    this.path = [machine, id].map(encodeURIComponent).join('/');
    try {
      this.#url = new URL(url, page.location?.href);
      this.#url.pathname = this.#url.pathname.replace(/\/*$/, '/');
    } catch {}
  }

  get origin(): string {
    return this.#url!.origin;
  }

  /** Endpoints with the same key can share a connection. Undefined if this one cannot. */
  get key(): string | undefined {
    const { headers, fetch } = this.#options;
    try {
      if (this.mayShare) return JSON.stringify([this.#url, identityOf(headers), identityOf(fetch)]);
    } catch {
      // `exchange` reports invalid headers.
    }
    return undefined;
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
   * @param path Relative to the handler.
   * @param onResponse Called before the text, unless the response is an error.
   * @throws ConnectedActorError for every failure, including an abort and a silent connection.
   */
  async *exchange(
    path: string,
    init: { readonly headers: Record<string, string> & { accept: string }; readonly body?: string },
    signal: AbortSignal,
    onResponse?: (response: Response) => void,
  ): AsyncGenerator<string, void> {
    const { headers, fetch = globalThis.fetch } = this.#options;
    const attempt = new AbortController();
    const abort = (): void => attempt.abort();
    let timer = setTimeout(abort, SILENCE_MS);
    let problem = 'was not called, because the `headers` option failed';
    signal.addEventListener('abort', abort);
    // A page in the back/forward cache would hold the connection until the reply. It repeats the request if it returns.
    if (path.endsWith('/request')) page.addEventListener?.('pagehide', abort);
    try {
      signal.throwIfAborted();
      const url = new URL(this.#url!);
      url.pathname += path;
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
      const { accept } = init.headers;
      if (!ok || (status !== 204 && !response.headers.get('content-type')?.startsWith(accept)))
        throw await refusalOf(response, accept);
      attempt.signal.throwIfAborted();
      onResponse?.(response);
      if (status === 204) return;
      const reader = response.body!.getReader();
      const decoder = new TextDecoder();
      attempt.signal.addEventListener('abort', () => reader.cancel().catch(() => {}));
      for (;;) {
        const { done, value } = await reader.read();
        attempt.signal.throwIfAborted();
        clearTimeout(timer);
        yield decoder.decode(value, { stream: !done });
        if (done) return;
        timer = setTimeout(abort, SILENCE_MS);
      }
    } catch (cause) {
      if (cause instanceof ConnectedActorError) throw cause;
      throw new ConnectedActorError('SYNOD_NOT_REACHED', `${this.origin} ${problem}`, { cause });
    } finally {
      clearTimeout(timer);
      signal.removeEventListener('abort', abort);
      page.removeEventListener?.('pagehide', abort);
      abort();
    }
  }
}

/** Returns the pause before the next attempt. The jitter spreads the clients of a server that has restarted. */
export function backoffMs(failures: number): number {
  return doubledMs(PAUSE.firstMs, failures, PAUSE.maxMs) * (1 - Math.random() / 2);
}
