import { setTimeout } from 'node:timers/promises';
import { isSynodError } from '../../../../actors/support/errors.ts';
import { isolatedCallback } from '../../../../actors/support/isolated-callback.ts';
import { RELAYED } from '../../client/call-limits.ts';
import { type Failure, MULTIPLEX_HEADER, UNAUTHORIZED_HEADER } from '../protocol.ts';
import { BadRequestError, PRIVATE_HEADERS } from '../requests.ts';
import { authorize } from './authorization.ts';
import { END, failureMessageOf, type Message, stopperOf, streamResponse } from './event-streams.ts';
import { failureOf, Refusal, RefusedWithResponse } from './failures.ts';
import { multiplex } from './multiplex.ts';
import {
  type Handler,
  type HandlerOptions,
  type ServedSystem,
  type Settings,
  settingsOf,
  type Views,
} from './options.ts';
import { checkOrigin, preflightResponse } from './origins.ts';
import { type Call, parseCall, parseSubscriptions } from './parse-call.ts';
import { checkMethod, methodsOf, routeOf, WrongMethodError } from './routes.ts';
import { eventsOf, publicJsonOf, snapshotsOf, Viewer } from './sources.ts';
import { Subscriptions } from './subscriptions.ts';

/** A client's new stream can arrive before the end of the one that it replaces, whose subscriptions still count. */
const REPLACEMENT_MS = 500;

/**
 * Returns a function that serves the actors of a system to untrusted clients, such as `connectActor` from
 * `synod/browser`. The function never rejects: every error becomes a response.
 *
 * On PostgreSQL, every process can serve every actor, so the handler needs no sticky sessions.
 *
 * @throws BadOptionError if an option is invalid, or `authorize` is missing.
 *
 * @example
 * const handler = createHandler(system, {
 *   basePath: '/actors',
 *   multiplex: true,
 *   authorize: async ({ request, machine, id }) => machine === 'cart' && id === (await userOf(request))?.id,
 *   view: { cart: ({ context }) => ({ total: context.total }) },
 * });
 * app.all('/actors/*', (c) => handler(c.req.raw));
 */
export function createHandler<Module, View extends Views<Module> = Views<Module>>(
  system: ServedSystem<Module>,
  options: HandlerOptions<NoInfer<Module>, View>,
): Handler<Module, View> {
  const served = system as unknown as ServedSystem;
  const service = new Service(served, settingsOf(served, options as unknown as HandlerOptions));
  return (request) => service.handle(request);
}

class Service {
  readonly basePath: string;
  readonly #system: ServedSystem;
  readonly #settings: Settings;
  readonly #subscriptions: Subscriptions;
  readonly #viewer: Viewer;
  readonly #onError: Settings['onError'];

  constructor(system: ServedSystem, settings: Settings) {
    this.basePath = settings.basePath;
    this.#system = system;
    this.#settings = settings;
    this.#subscriptions = new Subscriptions(settings.streamsMax);
    this.#viewer = new Viewer(settings.view);
    this.#onError = isolatedCallback('onError', settings.onError);
  }

  async handle(request: Request): Promise<Response> {
    const headers: Record<string, string> = { ...PRIVATE_HEADERS };
    if (this.#settings.multiplex) headers[MULTIPLEX_HEADER] = '1';
    let response: Response;
    try {
      Object.assign(headers, checkOrigin(request, this.#settings.origins));
      response =
        request.method === 'OPTIONS' && 'access-control-allow-origin' in headers
          ? preflightResponse(request)
          : await this.#route(request);
    } catch (thrown) {
      const failure = this.describe(thrown, request);
      if (thrown instanceof WrongMethodError) headers.allow = thrown.allowed;
      if (thrown instanceof RefusedWithResponse) {
        headers[UNAUTHORIZED_HEADER] = '1';
        response = thrown.copy();
      } else response = Response.json(failure, { status: failure.error.status });
    }
    if (request.method === 'HEAD') {
      void response.body?.cancel().catch(() => {});
      response = new Response(null, { status: response.status, headers: response.headers });
    }
    for (const [name, value] of Object.entries(headers))
      if (!response.headers.has(name)) response.headers.set(name, value);
    return response;
  }

  describe(thrown: unknown, request: Request): Failure {
    return failureOf(thrown, (error) => this.#onError(error, request));
  }

  async *follow(request: Request, signal: AbortSignal): AsyncGenerator<Message, boolean> {
    const route = routeOf(request, this.basePath);
    if (route.name !== 'snapshots' && route.name !== 'events')
      throw new BadRequestError(400, 'the path of a subscription must end with /snapshots or /events');
    const call = await parseCall(request, route, this.#system, this.#settings);
    const { caller } = await authorize(request, call, this.#settings);
    if (this.#subscriptions.isFull) await setTimeout(REPLACEMENT_MS);
    return yield* this.#messagesOf(call, caller, signal, true);
  }

  async #route(request: Request): Promise<Response> {
    const settings = this.#settings;
    const route = routeOf(request, this.basePath);
    if (request.method === 'OPTIONS')
      return new Response(null, { status: 204, headers: { allow: methodsOf(route) } });
    // Middleware that guards the exact path must see it. With `multiplex`, only `authorize` can guard an actor.
    if (route.withoutSlash !== undefined && !settings.multiplex)
      return new Response(null, { status: 308, headers: { location: route.withoutSlash } });
    checkMethod(request, route);
    if (route.name === 'multiplex') {
      // Unlike 404, this status is not logged as an error by browsers.
      if (!settings.multiplex) return new Response(null, { status: 204 });
      const subscriptions = await parseSubscriptions(request, settings);
      const stopper = stopperOf(request);
      return streamResponse(multiplex(request, subscriptions, this, stopper.signal), stopper, settings);
    }
    const call = await parseCall(request, route, this.#system, settings);
    const { caller, event } = await authorize(request, call, settings);
    const { actor } = call;
    if (call.route === 'snapshot') {
      const snapshot = await actor.getSnapshot({ signal: request.signal });
      return Response.json(this.#viewer.jsonOf(actor.machine, snapshot, caller));
    }
    if (call.route === 'cancel') return actor.cancel().then(() => Response.json({}));
    if (!('event' in call)) return this.#stream(request, call, caller);
    // Without the request's signal, a call completes even if its page is reloaded.
    const options = {
      idempotencyKey: call.idempotencyKey,
      [RELAYED]: { caller, event: event && call.original() },
    };
    if (call.route === 'send') return actor.send(event ?? call.event, options).then(() => Response.json({}));
    const reply = await actor.request(event ?? call.event, options).catch((error: unknown) => {
      throw isSynodError(error) ? error : new Refusal('SYNOD_REQUEST_REJECTED');
    });
    return Response.json(publicJsonOf({ reply }, `a reply of ${actor.machine}`));
  }

  /** The response waits for the first message, so that an earlier error gets its own status. */
  async #stream(request: Request, call: Call, caller: string | undefined): Promise<Response> {
    const stopper = stopperOf(request);
    const messages = this.#messagesOf(call, caller, stopper.signal, false);
    const first = await messages.next();
    // This status stops an `EventSource` from reconnecting.
    if (first.done) return new Response(null, { status: 204 });
    const describe = (error: unknown): Failure => this.describe(error, request);
    async function* all(next: IteratorResult<Message, boolean>): AsyncGenerator<Message, void> {
      try {
        for (; !next.done; next = await messages.next()) yield next.value;
        if (next.value) yield END;
      } catch (error) {
        yield failureMessageOf(describe(error));
      }
    }
    return streamResponse(all(first), stopper, this.#settings);
  }

  #messagesOf(
    call: Call,
    caller: string | undefined,
    signal: AbortSignal,
    isMultiplexed: boolean,
  ): AsyncGenerator<Message, boolean> {
    const { actor } = call;
    const source =
      call.route === 'events'
        ? eventsOf(actor, call.after)
        : snapshotsOf(
            actor,
            (snapshot) => this.#viewer.messageOf(actor.machine, snapshot, caller),
            'lastId' in call ? call.lastId : undefined,
            isMultiplexed,
          );
    return this.#subscriptions.follow(actor, source, signal);
  }
}
