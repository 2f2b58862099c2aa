/* Turns a request into a call. Nothing in a request is trusted. */
import type { EventObject } from 'xstate';
import { BadOptionError } from '../../../../actors/support/errors.ts';
import { checkOption } from '../../../../actors/support/options.ts';
import { IDEMPOTENCY_KEY_RULE } from '../../../client/client-options.ts';
import { ACTOR_ID } from '../../logic/addressing.ts';
import type { ActorReference } from '../../references/actor-reference.ts';
import { jsonReader, matching, TAGS } from '../json.ts';
import { SUBSCRIPTIONS_MAX, type SubscriptionRequest } from '../protocol.ts';
import { BadRequestError, eventCheck, keyInHeader, requestBodyOf } from '../requests.ts';
import type { ServedSystem, Settings } from './options.ts';
import type { ActorRoute } from './routes.ts';

export type Call = { readonly actor: ActorReference } & (
  | { readonly route: 'snapshot' | 'cancel' }
  | { readonly route: 'snapshots'; readonly lastId: string | undefined }
  | { readonly route: 'events'; readonly after: number | undefined }
  | {
      readonly route: 'send' | 'request';
      readonly event: EventObject;
      /** Returns the event as it was sent, even if `authorize` has modified it. */
      readonly original: () => unknown;
      readonly idempotencyKey: string | undefined;
    }
);

/** Fits the most subscriptions with the longest ids. */
const SUBSCRIPTIONS_BYTES_MAX = 2 * 1024 * 1024;

const checkEvent = eventCheck('xstate.', 'synod.');

const readEvent = jsonReader({
  tags: {
    ...TAGS,
    // The time to convert a number grows faster than its length.
    $bigint: {
      ...TAGS.$bigint!,
      expected: 'a string of up to 1000 digits',
      accepts: matching(/^-?\d{1,1000}$/),
    },
  },
  // Reply addresses, XState's markers for actors, and a key with which `Object.assign` would replace a prototype.
  reservedKeys: /^(synod\.|xstate\$\$type$|__proto__$)/,
  invalid: (path, value, expected) => new BadOptionError(abbreviated(path), value, expected),
});

/** @throws BadRequestError if the request is malformed or exceeds a limit. */
export async function parseCall(
  request: Request,
  { name: route, machine, id }: ActorRoute,
  system: ServedSystem,
  settings: Settings,
): Promise<Call> {
  try {
    const actor = actorOf(system, decoded(machine), decoded(id));
    const lastId = request.headers.get('last-event-id') ?? undefined;
    if (route === 'snapshot') return { actor, route };
    if (route === 'snapshots') return { actor, route, lastId };
    if (route === 'events') {
      requireListed(settings, 'publicEvents', actor.machine, 'read the events of');
      // When an `EventSource` reconnects, its URL still has the first offset.
      return { actor, route, after: offsetOf(lastId ?? new URL(request.url).searchParams.get('after')) };
    }
    if (route === 'cancel') {
      requireListed(settings, 'cancellable', actor.machine, 'cancel');
      // Only a page that may call the handler can send this type of body.
      await jsonOf(request, settings.bodyBytesMax, settings.stallMs);
      return { actor, route };
    }
    const header = request.headers.get('idempotency-key');
    const idempotencyKey = header === null ? undefined : keyInHeader(header);
    checkOption(IDEMPOTENCY_KEY_RULE, idempotencyKey, 'Idempotency-Key');
    const json = await jsonOf(request, settings.bodyBytesMax, settings.stallMs);
    const event = readEvent(json, 'event') as EventObject;
    checkEvent(event);
    return { actor, route, event, original: () => readEvent(json, 'event'), idempotencyKey };
  } catch (error) {
    throw error instanceof BadOptionError ? new BadRequestError(400, error.message) : error;
  }
}

/** @throws BadRequestError if the body of a request for a multiplexed stream is malformed or exceeds a limit. */
export async function parseSubscriptions(
  request: Request,
  { stallMs }: Settings,
): Promise<SubscriptionRequest[]> {
  const list = await jsonOf(request, SUBSCRIPTIONS_BYTES_MAX, stallMs);
  const isValid = (item: Partial<SubscriptionRequest> | null): boolean =>
    typeof item?.path === 'string' && (item.lastId === undefined || matching(/^[!-~]*$/)(item.lastId));
  if (Array.isArray(list) && list.length <= SUBSCRIPTIONS_MAX && list.every(isValid)) return list;
  throw new BadRequestError(400, `the body must be an array of up to ${SUBSCRIPTIONS_MAX} { path, lastId }`);
}

function requireListed(
  settings: Settings,
  option: 'cancellable' | 'publicEvents',
  machine: string,
  action: string,
): void {
  if (settings[option].includes(machine)) return;
  const message = `the server does not let clients ${action} this machine's actors. List it in the option \`${option}\``;
  throw new BadRequestError(403, message);
}

function decoded(segment: string): string {
  try {
    return decodeURIComponent(segment);
  } catch {
    throw new BadRequestError(400, 'the machine and the id must be percent-encoded UTF-8');
  }
}

function actorOf(system: ServedSystem, machine: string, id: string): ActorReference {
  checkOption(ACTOR_ID, id, 'id');
  try {
    return system.get(machine, id);
  } catch {
    // The message of the system lists all machines.
    throw new BadRequestError(
      404,
      'unknown machine; use the name under which the machines module exports it',
    );
  }
}

function offsetOf(text: string | null): number | undefined {
  if (text === null) return undefined;
  if (/^\d+$/.test(text) && Number.isSafeInteger(Number(text))) return Number(text);
  throw new BadRequestError(400, 'Last-Event-ID and after must be the offset of an event');
}

function abbreviated(path: string): string {
  return path.length > 80 ? `${path.slice(0, 80)}…` : path;
}

async function jsonOf(request: Request, bodyBytesMax: number, stallMs: number): Promise<unknown> {
  // A form cannot have this type, and a page of another origin must ask before it uses it.
  if (!/^application\/json\s*(;|$)/i.test(request.headers.get('content-type') ?? ''))
    throw new BadRequestError(415, 'the Content-Type must be application/json');
  return requestBodyOf(request, bodyBytesMax, stallMs);
}
