/* Calls `authorize`, and interprets its result. */
import type { EventObject } from 'xstate';
import { isSynodError } from '../../../../actors/support/errors.ts';
import { anyText, checkOptions, optionsOf } from '../../../../actors/support/options.ts';
import { AN_EVENT } from '../../logic/responses.ts';
import { HEARTBEAT_MS, isRandomKey, refusalWith } from '../protocol.ts';
import { BadRequestError } from '../requests.ts';
import { isAbout, Refusal, RefusedWithResponse } from './failures.ts';
import type { ActorCall, Allowed, AllowOptions, Settings } from './options.ts';
import type { Call } from './parse-call.ts';

/** No JSON value and no user record has this key. It is the same in every copy of Synod. */
const ALLOWED = Symbol.for('synod.allowed');
/** Shorter than the silence after which a client gives up, which a multiplexed stream never has. */
const AUTHORIZE_MS = 2.5 * HEARTBEAT_MS;

/** These say nothing about an actor. A bad option is a bug, which a repetition would not fix. */
const PASSED_CODES = ['SYNOD_CLOSED', 'SYNOD_BAD_OPTION'];

const OPTIONS = optionsOf<AllowOptions>({ caller: anyText, event: { ...AN_EVENT, isRequired: false } });

/**
 * Returns a result for `authorize` that allows the call, and says who is calling or which event the actor receives.
 *
 * @throws BadOptionError if an option is invalid.
 *
 * @example
 * const handler = createHandler(system, {
 *   authorize: async ({ request, event }) => {
 *     const user = await userOf(request);
 *     if (user === undefined) return new Response(null, { status: 401 });
 *     return allow({ caller: user.id, event: event && { ...event, by: user.id } });
 *   },
 * });
 */
export function allow<Event extends EventObject>(options: AllowOptions<Event> = {}): Allowed {
  checkOptions(OPTIONS, options);
  return { [ALLOWED]: { caller: options.caller, event: options.event } } as unknown as Allowed;
}

/** @throws BadRequestError unless the application allows the call, or Refusal if it has not decided. */
export async function authorize(request: Request, call: Call, settings: Settings): Promise<AllowOptions> {
  const { machine, id } = call.actor;
  const action = call.route === 'snapshots' ? 'snapshot' : call.route;
  const event = 'event' in call ? call.event : undefined;
  let decision: unknown;
  try {
    decision = await decisionOf(() =>
      settings.authorize({ request, action, machine, id, event } as ActorCall),
    );
  } catch (error) {
    if (isSynodError(error) && (PASSED_CODES.includes(error.code) || isAbout(error, call.actor))) throw error;
    // A missing actor other than the requested one is usually the user's session.
    const isMissing =
      isSynodError(error) && ['SYNOD_NO_SUCH_ACTOR', 'SYNOD_ACTOR_ENDED'].includes(error.code);
    if (!isMissing && !isResponse(error)) throw new Refusal('SYNOD_AUTHORIZE_FAILED', { cause: error });
    decision = error;
  }
  const allowed: AllowOptions | undefined = decision === true ? {} : Object(decision)[ALLOWED];
  if (allowed === undefined)
    throw isResponse(decision) && decision.status >= 400
      ? new RefusedWithResponse(decision)
      : new BadRequestError(403, refusalWith(403).message);
  if (mayMixUpCallers(call, allowed))
    throw new BadRequestError(
      403,
      'this call has its own idempotency key, which another user may choose too. Return allow({ caller }) from `authorize`',
    );
  return allowed;
}

/** Returns whether a second user with the same key would get the first user's reply, or lose an event of their own. */
function mayMixUpCallers(call: Call, { caller, event }: AllowOptions): boolean {
  if (caller !== undefined || !('event' in call)) return false;
  if (call.idempotencyKey === undefined || isRandomKey(call.idempotencyKey)) return false;
  return call.route === 'request' || event !== undefined;
}

/** Resolves with the result of `authorize`, or rejects if that takes too long. */
export async function decisionOf(decide: () => unknown): Promise<unknown> {
  let timer: NodeJS.Timeout | undefined;
  return Promise.race([
    decide(),
    new Promise((_, reject) => {
      const expire = (): void => reject(new Error(`authorize has not returned within ${AUTHORIZE_MS} ms`));
      timer = setTimeout(expire, AUTHORIZE_MS).unref();
    }),
  ]).finally(() => clearTimeout(timer));
}

/** Unlike `instanceof`, this works where an adapter has replaced the global class. */
export function isResponse(value: unknown): value is Response {
  return Object.prototype.toString.call(value) === '[object Response]';
}
