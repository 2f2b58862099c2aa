import { SynodError } from '../../../actors/support/errors.ts';
import { isolatedCallback } from '../../../actors/support/isolated-callback.ts';
import { callback, checkOptions, flag, optionsOf, required } from '../../../actors/support/options.ts';
import { isAnalysingRoutes } from '../../durable/opening/stand-in.ts';
import type { QueueOperations } from '../../durable/queues/queue-reference.ts';
import { decisionOf, isResponse } from '../../durable/web/handler/authorization.ts';
import { stopperOf } from '../../durable/web/handler/event-streams.ts';
import { RefusedWithResponse } from '../../durable/web/handler/failures.ts';
import { MOUNT_RULES, normalizedBasePath } from '../../durable/web/handler/options.ts';
import { isOwnOrigin } from '../../durable/web/handler/origins.ts';
import { BadRequestError, requestBodyOf, STALL_MS } from '../../durable/web/requests.ts';
import { END_HEADER } from './api/end-marker.ts';
import { type ApiAction, apiErrorReply, apiRoutesOf } from './api/routes.ts';
import { type HttpReply, jsonReply } from './http.ts';
import type { Features } from './messages.ts';
import { pageFile } from './page-files.ts';
import { STATELY_RULE, statelyUrlOf } from './stately-option.ts';

/** A request for which `authorize` must decide. */
export interface ConsoleCall {
  readonly request: Request;
  /** The name of a route of the HTTP API, such as `show` or `retry-all`, or `page` for anything else. */
  readonly action: ApiAction | 'page';
  /** Whether the action changes anything. */
  readonly isChange: boolean;
}

/** Options for {@link createConsoleHandler}. */
export interface ConsoleHandlerOptions {
  /** The path of the page, such as `/admin/jobs`. Defaults to `/`. Requests must reach the handler with their whole path. */
  readonly basePath?: string;
  /**
   * Decides every request, including those for the page's files. Only `true` allows it. A `Response` with a status of 300 or
   * above is sent as the refusal, such as a redirect to your login.
   */
  readonly authorize: (
    call: ConsoleCall,
  ) => boolean | Response | undefined | Promise<boolean | Response | undefined>;
  /** Rejects every change, and hides the controls. Defaults to false. */
  readonly readOnly?: boolean;
  /** Shows the button "Open in Stately". A URL replaces that of Stately's inspector. Defaults to false. */
  readonly stately?: boolean | string;
  /** Receives the errors that `authorize` throws, for which the client gets 503. Defaults to `console.error`. */
  readonly onError?: (error: unknown, request: Request) => void;
}

const OPTIONS = required(
  optionsOf<ConsoleHandlerOptions>({
    ...MOUNT_RULES,
    readOnly: flag,
    stately: STATELY_RULE,
    onError: callback,
  }),
);

/**
 * Returns a function that serves the console and its HTTP API from your own server, behind your own login. Unlike
 * `openInspector`, it can neither trace nor crash nodes. The function never rejects: every error becomes a response.
 *
 * Another site can link to the console, but can neither frame it nor call its API. To show or change jobs, the console needs
 * at least one running worker.
 *
 * @throws BadOptionError if `system` or an option is invalid, or `authorize` is missing.
 *
 * @example
 * const handler = createConsoleHandler(system, {
 *   basePath: '/admin/jobs',
 *   authorize: async ({ request }) => (await userOf(request))?.id === 'admin',
 * });
 * app.all('/admin/jobs/*', (c) => handler(c.req.raw));
 */
export function createConsoleHandler(
  system: QueueOperations,
  options: ConsoleHandlerOptions,
): (request: Request) => Promise<Response> {
  checkOptions(OPTIONS, options);
  // A framework's build has only a stand-in for the system, and serves no request.
  let routes = isAnalysingRoutes() ? undefined : apiRoutesOf(system);
  const basePath = normalizedBasePath(options.basePath ?? '/');
  const onError = isolatedCallback('onError', options.onError ?? ((error) => console.error(error)));
  const { authorize, readOnly = false, stately = false } = options;

  /** Asks the application whether it allows a call. A response that `authorize` throws counts as its decision. */
  function decide(call: ConsoleCall): Promise<unknown> {
    return decisionOf(() => authorize(call)).catch((error: unknown) => {
      if (isResponse(error)) return error;
      onError(error, call.request);
      throw new SynodError(
        'SYNOD_AUTHORIZE_FAILED',
        "the server could not check the authorization. See the server's log",
      );
    });
  }

  async function respond(request: Request, signal: AbortSignal): Promise<HttpReply | Response> {
    routes ??= apiRoutesOf(system);
    const { pathname, search } = new URL(request.url);
    const path = `${pathname}/`.startsWith(basePath) ? pathname.slice(basePath.length) : undefined;
    const name = path?.startsWith('api/') ? path.slice('api/'.length) : undefined;
    // A link from another site must open the page, which has no data of its own.
    if ((name !== undefined || path === 'features') && !isOwnOrigin(request))
      throw new BadRequestError(
        403,
        'requests from pages of another origin are not allowed. A reverse proxy must pass on the Host header, with its port',
      );
    const call = { request, ...(routes.actionOf(name) ?? ({ action: 'page', isChange: false } as const)) };
    const decision = await decide(call);
    if (isResponse(decision) && decision.status >= 300) return new RefusedWithResponse(decision).copy();
    if (decision !== true)
      throw new BadRequestError(
        403,
        `the application does not allow the action '${call.action}'. Sign in as a user who may use it`,
      );
    if (name === undefined) return pageReply(request.method, pathname, path);
    const { method, headers } = request;
    const key = headers.get('idempotency-key');
    const body = (bytesMax: number): Promise<unknown> => requestBodyOf(request, bytesMax, STALL_MS);
    return routes.handle({
      target: name + search,
      method,
      keys: key === null ? undefined : [key],
      body,
      signal,
      wantsEndMarker: headers.has(END_HEADER),
      isReadOnly: readOnly,
    });
  }

  /**
   * Serves the page's files and its list of features.
   * @param path The part of `pathname` after the base path, or undefined if it is outside the base path.
   */
  async function pageReply(method: string, pathname: string, path: string | undefined): Promise<HttpReply> {
    if (path === undefined)
      throw new BadRequestError(
        404,
        `the path must start with the basePath ${basePath}. The server must not remove that part, as app.use() of Express does`,
      );
    if (path === 'features')
      return jsonReply({
        hasConsole: true,
        isReadOnly: readOnly,
        isMounted: true,
        statelyUrl: statelyUrlOf(stately),
      } satisfies Features);
    const file = method === 'GET' || method === 'HEAD' ? await pageFile(path) : undefined;
    if (file === undefined) throw new BadRequestError(404, 'the console has no such page');
    if (path !== '' || pathname.endsWith('/')) return file;
    // A redirect that adds the slash would loop in the frameworks that remove it.
    return { ...file, body: file.body.replaceAll('"page.', () => `"./${basePath.split('/').at(-2)}/page.`) };
  }

  return async (request) => {
    const stopper = stopperOf(request);
    const reply = await respond(request, stopper.signal).catch(apiErrorReply);
    if (isResponse(reply)) return reply;
    const { body, status, headers } = reply;
    const content =
      request.method === 'HEAD' ? null : typeof body === 'string' ? body : streamOf(body, stopper);
    return new Response(content, { status, headers });
  };
}

function streamOf(lines: AsyncGenerator<string>, stopper: AbortController): ReadableStream<Uint8Array> {
  return new ReadableStream({
    async pull(controller) {
      const { done, value } = await lines.next();
      if (done) controller.close();
      else controller.enqueue(Buffer.from(value));
    },
    async cancel() {
      stopper.abort();
      await lines.return(undefined);
    },
  });
}
