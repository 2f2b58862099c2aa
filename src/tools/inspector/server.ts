import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { ACTOR_SELECTION_RULES } from '../../../actors/core/inspection/views.ts';
import { BadOptionError, isSynodError } from '../../../actors/support/errors.ts';
import {
  anything,
  checkOptions,
  flag,
  listOf,
  optionsOf,
  required,
  text,
  whole,
} from '../../../actors/support/options.ts';
import { isError } from '../../../actors/support/realms.ts';
import { BadRequestError, bodyOf } from '../../durable/web/requests.ts';
import { Access } from './access.ts';
import { END_HEADER } from './api/end-marker.ts';
import { ReadOnlyError, readOnlyInspector } from './api/errors.ts';
import { type ApiRoutes, apiErrorReply } from './api/routes.ts';
import { HEADERS, jsonReply, sendReply, signalOf } from './http.ts';
import { LessonSessions } from './lesson-sessions.ts';
import { type Lesson, readLessons } from './lessons.ts';
import type { DataRequest, Features, LookRequest, OrderReply } from './messages.ts';
import { checkOrder } from './orders.ts';
import { pageFile } from './page-files.ts';
import { PageStream } from './page-stream.ts';
import type { Session } from './sessions/session.ts';
import { STATELY_RULE, statelyUrlOf } from './stately-option.ts';

/** The address on which the inspector listens, and who may use it. */
export interface InspectorOptions {
  /** The TCP port. Defaults to a free port. */
  readonly port?: number;
  /**
   * Defaults to 127.0.0.1. Anyone who can reach this address and knows the inspector's URL can crash nodes.
   */
  readonly host?: string;
  /**
   * The secret in the URL, which is also accepted as `Authorization: Bearer`. It has 32 to 256 letters, digits,
   * hyphens and underscores. Defaults to a new random token.
   */
  readonly token?: string | undefined;
  /** Rejects every change, from the page and from the HTTP API. Defaults to false. */
  readonly readOnly?: boolean;
  /** `false` hides the button "Open in Stately", and a URL replaces that of Stately's inspector. Defaults to true. */
  readonly stately?: boolean | string;
  /** The host names under which clients may reach the inspector, in addition to `localhost` and IP addresses. */
  readonly allowedHosts?: readonly string[];
}

const OPTIONS = optionsOf<InspectorOptions>({
  port: whole(0, 65_535),
  host: text,
  token: anything,
  readOnly: flag,
  stately: STATELY_RULE,
  allowedHosts: listOf(
    'host names without a port',
    (name) => typeof name === 'string' && /^[\w.-]+$/.test(name),
  ),
});

/** Matches the URL of an API request, with or without a token. */
const API_URL = /^(\/[^/?]*)?\/api\//;

/** The HTTP server of the inspector for one system. Access requires the secret token in its {@link url}. */
export class InspectorServer implements AsyncDisposable {
  readonly #session: Session;
  readonly #server: Server;
  readonly #access: Access;
  readonly #isReadOnly: boolean;
  readonly #api: ApiRoutes | undefined;
  readonly #statelyUrl: string | undefined;
  readonly #lessons: readonly Lesson[];
  readonly #lessonSessions = new LessonSessions((session) => this.#isShown(session));
  readonly #pages = new Map<PageStream, Session>();
  #origin = '';

  private constructor(session: Session, options: InspectorOptions, api: ApiRoutes | undefined) {
    this.#access = new Access(options.token, options.allowedHosts);
    this.#isReadOnly = options.readOnly ?? false;
    this.#api = api;
    this.#statelyUrl = statelyUrlOf(options.stately ?? true);
    this.#lessons = api === undefined && !this.#isReadOnly ? readLessons() : [];
    this.#session = session;
    this.#server = createServer((request, response) => {
      this.#handle(request, response).catch((error: unknown) =>
        API_URL.test(request.url ?? '') && !response.headersSent
          ? sendReply(response, apiErrorReply(error))
          : this.#fail(response, error),
      );
    });
  }

  /** Starts a server that owns `session` and disposes of it on shutdown. */
  static async open(
    session: Session,
    options: InspectorOptions = {},
    api?: ApiRoutes,
  ): Promise<InspectorServer> {
    checkOptions(OPTIONS, options);
    const { port = 0, host = '127.0.0.1' } = options;
    const inspector = new InspectorServer(session, options, api);
    try {
      // The workers of node:cluster would otherwise all get the same port for 0, but have different tokens.
      inspector.#server.listen({ port, host, exclusive: port === 0 });
      await once(inspector.#server, 'listening');
    } catch (cause) {
      await session[Symbol.asyncDispose]();
      const isTaken = (cause as NodeJS.ErrnoException).code === 'EADDRINUSE';
      if (isTaken) throw new BadOptionError('port', port, 'a free port, or omitted');
      throw new BadOptionError('host', host, `an address of this machine (${String(cause)})`);
    }
    const { port: boundPort, family, address } = inspector.#server.address() as AddressInfo;
    inspector.#origin = `http://${family === 'IPv6' ? `[${address}]` : address}:${boundPort}`;
    return inspector;
  }

  /** The URL of the page. Treat it as a secret: it grants full control of the system. */
  get url(): string {
    return `${this.#origin}/${this.#access.token}/`;
  }

  /** Stops the server and disconnects its pages. A system that was passed to `openInspector` keeps running. */
  async close(): Promise<void> {
    for (const page of this.#pages.keys()) page.close();
    this.#server.closeAllConnections();
    await new Promise((resolve) => this.#server.close(resolve));
    await this.#session[Symbol.asyncDispose]();
    await this.#lessonSessions[Symbol.asyncDispose]();
  }

  /** Calls {@link close}, for `await using`. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #handle(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const path = this.#access.targetOf(request);
    if (path.startsWith('api/')) {
      if (this.#api === undefined)
        throw new BadRequestError(
          404,
          'this inspector has no HTTP API. Pass an actor system to openInspector',
        );
      const reply = await this.#api.handle({
        target: path.slice('api/'.length),
        method: request.method,
        keys: request.headersDistinct['idempotency-key'],
        body: (bytesMax) => bodyOf(request, bytesMax),
        signal: signalOf(response),
        wantsEndMarker: END_HEADER in request.headers,
        isReadOnly: this.#isReadOnly,
      });
      return sendReply(response, reply);
    }
    const lesson = this.#lessons.find((one) => path.startsWith(pathOf(one)));
    if (lesson === undefined) return this.#servePage(this.#session, path, request, response);
    const [, id, rest] = /^([\da-f]{8})\/(.*)$/s.exec(path.slice(pathOf(lesson).length)) ?? [];
    if (id !== undefined)
      return this.#servePage(await this.#lessonSessions.sessionOf(lesson, id), rest!, request, response);
    const location = `/${this.#access.token}/${pathOf(lesson)}${randomBytes(4).toString('hex')}/`;
    response.writeHead(303, { ...HEADERS, location }).end();
  }

  #isShown(session: Session): boolean {
    return [...this.#pages.values()].includes(session);
  }

  async #servePage(
    session: Session,
    path: string,
    request: IncomingMessage,
    response: ServerResponse,
  ): Promise<void> {
    const { method } = request;
    if (method === 'GET' && path === 'events') return this.#stream(session, response);
    if (method === 'GET' && path === 'features') {
      const root = session === this.#session ? '' : '../../../';
      const features: Features = {
        hasConsole: this.#api !== undefined,
        isReadOnly: this.#isReadOnly,
        statelyUrl: this.#statelyUrl,
        ...(root !== '' && { homeUrl: root }),
        lessons: this.#lessons.map((lesson) => ({ title: lesson.title, url: root + pathOf(lesson) })),
      };
      return sendReply(response, jsonReply(features));
    }
    if (method === 'POST' && path === 'order') {
      if (this.#isReadOnly) throw readOnlyInspector();
      const order = await bodyOf(request);
      checkOrder(order);
      const result = await session.order(order);
      const reply: OrderReply = {
        ...(typeof result === 'string' ? { hint: result } : result && { answer: result }),
        cuts: session.history.cuts,
      };
      return sendReply(response, jsonReply(reply));
    }
    if (method === 'POST' && path === 'look') {
      const signal = signalOf(response);
      const answer = await session.look(await lookOf(request), signal);
      return sendReply(response, jsonReply(answer ?? {}, bigIntAsText));
    }
    if (method === 'POST' && path === 'sample') {
      const signal = signalOf(response);
      return sendReply(response, jsonReply(await session.sample((await lookOf(request)).at, signal)));
    }
    if (method === 'POST' && path === 'data') {
      const signal = signalOf(response);
      const body = await bodyOf(request);
      checkOptions(DATA, body);
      return sendReply(response, jsonReply((await session.compare(body as DataRequest, signal)) ?? null));
    }
    const file = method === 'GET' ? await pageFile(path) : undefined;
    if (file === undefined) return sendError(response, 404, 'the inspector has no such page');
    return sendReply(response, file);
  }

  async #stream(session: Session, response: ServerResponse): Promise<void> {
    const page = new PageStream(response, session);
    this.#pages.set(page, session);
    session.watched(true);
    response.on('close', () => {
      this.#pages.delete(page);
      session.watched(this.#isShown(session));
    });
    await page.begin();
  }

  #fail(response: ServerResponse, error: unknown): void {
    if (response.headersSent) {
      response.end();
      return;
    }
    if (isSynodError(error) && error.code === 'SYNOD_UNAUTHORIZED')
      sendError(response, 404, 'not found. Use the full URL that the inspector printed');
    else if (error instanceof BadRequestError) sendError(response, error.status, error.message);
    else if (error instanceof ReadOnlyError) sendError(response, 403, error.message);
    else if (error instanceof BadOptionError) sendError(response, 400, error.message);
    else if (isSynodError(error)) sendError(response, 409, error.message);
    else sendError(response, 500, isError(error) ? error.message : String(error));
  }
}

function pathOf({ name }: Lesson): string {
  return `lessons/${name}/`;
}

const DATA = required(optionsOf<DataRequest>({ at: whole(0), offset: required(whole(0)) }));
const LOOK = required(optionsOf<LookRequest>({ at: whole(0), ...ACTOR_SELECTION_RULES }));

async function lookOf(request: IncomingMessage): Promise<LookRequest> {
  const body = await bodyOf(request);
  checkOptions(LOOK, body);
  return body as LookRequest;
}

function bigIntAsText(_key: string, value: unknown): unknown {
  return typeof value === 'bigint' ? `${value}n` : value;
}

function sendError(response: ServerResponse, status: number, message: string): void {
  response.writeHead(status, { ...HEADERS, 'content-type': 'text/plain; charset=utf-8' }).end(`${message}\n`);
}
