import { isSynodError } from '../../../actors/support/errors.ts';
import { isolatedCallback } from '../../../actors/support/isolated-callback.ts';
import type { Failure } from '../protocol.ts';
import { BadRequestError, PRIVATE_HEADERS } from '../requests.ts';
import { EventStreams } from './event-streams.ts';
import { failureOf, Refusal } from './failures.ts';
import {
  type ActorCall,
  type HandlerOptions,
  type ServedSystem,
  type Settings,
  settingsOf,
} from './options.ts';
import { checkOrigin, preflightResponse } from './origins.ts';
import { type Call, parseCall, WrongMethodError } from './parse-call.ts';
import { eventsOf, publicJsonOf, publicSnapshotOf, snapshotsOf } from './sources.ts';

/**
 * Returns a function that serves the actors of a system to untrusted clients, such as `connectActor` from
 * `synod/browser`. The function never rejects: every error becomes a response.
 *
 * @throws BadOptionError if an option is invalid, or `authorize` is missing.
 *
 * @example
 * const handler = createHandler(system, {
 *   basePath: '/actors',
 *   authorize: async ({ request, machine, id }) => machine === 'cart' && id === (await userOf(request)),
 *   view: { cart: ({ context }) => ({ total: context.total }) },
 * });
 * app.all('/actors/*', (c) => handler(c.req.raw));
 */
export function createHandler<Module>(
  system: ServedSystem<Module>,
  options: HandlerOptions<NoInfer<Module>>,
): (request: Request) => Promise<Response> {
  const served = system as unknown as ServedSystem;
  const settings = settingsOf(served, options as unknown as HandlerOptions);
  const streams = new EventStreams(settings);
  const onError = isolatedCallback('onError', settings.onError);

  return async (request) => {
    const describe = (thrown: unknown): Failure => failureOf(thrown, (error) => onError(error, request));
    const headers: Record<string, string> = { ...PRIVATE_HEADERS };
    let response: Response;
    try {
      Object.assign(headers, checkOrigin(request, settings.origins));
      if (request.method === 'OPTIONS' && 'access-control-allow-origin' in headers)
        response = preflightResponse(request);
      else {
        const call = await parseCall(request, served, settings);
        await authorize(request, call, settings);
        response = await respond(request, call, describe);
      }
    } catch (thrown) {
      const failure = describe(thrown);
      if (thrown instanceof WrongMethodError) headers.allow = thrown.allowed;
      response = Response.json(failure, { status: failure.error.status });
    }
    for (const [name, value] of Object.entries(headers))
      if (!response.headers.has(name)) response.headers.set(name, value);
    return response;
  };

  async function respond(
    request: Request,
    call: Call,
    describe: (thrown: unknown) => Failure,
  ): Promise<Response> {
    const { actor } = call;
    const { signal } = request;
    const probe = (stream: AbortSignal) => actor.getSnapshot({ signal: stream });
    switch (call.route) {
      case 'snapshot':
        return Response.json(publicSnapshotOf(actor, await actor.getSnapshot({ signal }), settings));
      case 'snapshots':
        return streams.open(request, snapshotsOf(actor, settings), probe, describe);
      case 'events':
        return streams.open(request, eventsOf(actor, call.after), probe, describe);
      case 'send':
        await actor.send(call.event, { idempotencyKey: call.idempotencyKey, signal });
        return Response.json({});
      case 'request': {
        const reply = await actor
          .request(call.event, { idempotencyKey: call.idempotencyKey, signal })
          .catch((error: unknown) => {
            throw isSynodError(error) ? error : new Refusal('SYNOD_REQUEST_REJECTED');
          });
        return Response.json(publicJsonOf({ reply }, `a reply of ${actor.machine}`));
      }
    }
  }
}

/** @throws BadRequestError unless the application allows the call. */
async function authorize(request: Request, call: Call, settings: Settings): Promise<void> {
  const { machine, id } = call.actor;
  const action = call.route === 'snapshots' ? 'snapshot' : call.route;
  const event = 'event' in call ? call.event : undefined;
  const decision: unknown = await settings.authorize({ request, action, machine, id, event } as ActorCall);
  if (decision !== true) throw new BadRequestError(403, 'the server has not authorized this call');
}
